package generated

import (
	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/model/scenario"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("single requirements from every node", func() {
	balanced, zoned := All(Endpoints(A0, A1, A2, B0), Ingress(2)), All(Selector(scenario.AllBackends), PreferClose)

	engine.Declare(engine.Row{ID: "proxy-external-local-cluster-ip-type-1", Requirement: spec.ProxyExternalLocalClusterIPType, Options: engine.Options{check.Needs(spec.RoutedClient)},
		Title: "applies externalTrafficPolicy Local to the external IP of a Service of type ClusterIP", Steps: Steps{
			When("it has an external IP", Service("app", Endpoints(A0, A1, A2), ExternalIPs(0), ExternalLocal)).Then(Outside().To(ExternalIP)),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-without-node-ports-1", Requirement: spec.ProxyLoadBalancerWithoutNodePorts, Options: engine.Options{check.Needs(spec.RoutedClient)},
		Title: "serves a load balancer IP when allocateLoadBalancerNodePorts is false", Steps: Steps{
			When("the policy is Cluster", Service("app", balanced, NoNodePorts)).Then(Outside().To(LoadBalancerIP)),
			When("the policy is Local", Service("app", balanced, NoNodePorts, ExternalLocal)).Then(Outside().To(LoadBalancerIP)),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-ip-mode-vip-1", Requirement: spec.ProxyLoadBalancerIPModeVIP, Options: engine.Options{check.Needs(spec.RoutedClient)},
		Title: "serves a load balancer IP with ipMode VIP on every node", Steps: Steps{
			When("ipMode is VIP", Service("app", balanced, IPMode(corev1.LoadBalancerIPModeVIP))).Then(Outside().To(LoadBalancerIP)),
		}})

	engine.Declare(engine.Row{ID: "proxy-unready-endpoint-avoided-2", Requirement: spec.ProxyUnreadyEndpointAvoided,
		Title: "sends no traffic to an endpoint that a manually created EndpointSlice marks not ready", Steps: Steps{
			When("it is serving", Service("app", Endpoints(A0.Conditions(new(false), new(true), new(false)), A1, A2))).Then(Pods().To(ClusterIP), Hosts(0).To(ClusterIP).Port(0)),
			When("its other conditions are unset", Service("app", Endpoints(A0.Conditions(new(false), nil, nil), A1, A2))).Then(Pods(0).To(ClusterIP).Port(0)),
		}})

	engine.Declare(engine.Row{ID: "proxy-publish-not-ready-traffic-1", Requirement: spec.ProxyPublishNotReadyTraffic, Options: engine.Options{check.Backends(3)},
		Title: "sends traffic to unready pods with publishNotReadyAddresses", Steps: Steps{
			When("the field is set", Service("app", Selector(scenario.BackHalf), PublishNotReady)).Then(Pods(0).To(ClusterIP)),
			When("the field is not set", Service("app", Selector(scenario.BackHalf))).Then(Pods(0).To(ClusterIP)),
		}})

	engine.Declare(engine.Row{ID: "proxy-traffic-distribution-local-first-1", Requirement: spec.ProxyTrafficDistributionLocalFirst,
		Title: "gives internalTrafficPolicy Local precedence over trafficDistribution", Steps: Steps{
			When("both are set", Service("app", zoned, InternalLocal)).Then(Pods().To(ClusterIP)),
		}})

	engine.Declare(engine.Row{ID: "proxy-traffic-distribution-local-first-2", Requirement: spec.ProxyTrafficDistributionLocalFirst,
		Title: "gives externalTrafficPolicy Local precedence over trafficDistribution", Steps: Steps{
			When("it has node ports", Service("app", zoned, TypeNodePort, ExternalLocal)).Then(Outside().To(NodePort)),
			When("it has external addresses", Service("app", zoned, Exposed, ExternalLocal)).Then(Outside(0).To(ExternalIP).Port(0), Outside(1).To(LoadBalancerIP).Port(1)),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-source-ranges-2", Requirement: spec.ProxyLoadBalancerSourceRanges, Options: engine.Options{check.Needs(spec.RoutedClient)},
		Title: "enforces loadBalancerSourceRanges with externalTrafficPolicy Local", Steps: Steps{
			When("both are set", Service("app", balanced, ExternalLocal, SourceRanges(scenario.FirstExternal))).Then(From(Outside(), OtherOutside(0)).To(LoadBalancerIP)),
		}})

	engine.Declare(engine.Row{ID: "proxy-nodeport-reachable-4", Requirement: spec.ProxyNodePortReachable, Options: engine.Options{check.Backends(3)},
		Title: "routes external clients to a hostNetwork pod through the node port of every node", Steps: Steps{
			When("the policy is Cluster", Service("app", Endpoints(H1), TypeNodePort)).Then(Outside().To(NodePort), Hosts(0).To(NodePort).Port(0)),
			When("the policy is Local", Service("app", Endpoints(H0, H1), TypeNodePort, ExternalLocal)).Then(Outside(0, 1).To(NodePort).Alternating()),
		}})
})
