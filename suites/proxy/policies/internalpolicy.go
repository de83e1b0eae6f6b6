package policies

import (
	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("internalTrafficPolicy Cluster", func() {
	engine.Declare(engine.Row{ID: "proxy-internal-cluster-all-endpoints-1", Requirement: spec.ProxyInternalClusterAllEndpoints,
		Title: "spreads cluster IP traffic evenly over all endpoints with internalTrafficPolicy Cluster", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1))).Then(
				From(Pods(0, 2), Hosts(1)).To(ClusterIP).Port(0).Gets(Evenly(A0, B0, A1)),
				From(Pods(1, 2), Hosts(2, 0)).To(ClusterIP).Alternating().Gets(EachOf(A0, B0, A1))),
		}})
})

var _ = ginkgo.Describe("internalTrafficPolicy Local", func() {
	engine.Declare(engine.Row{ID: "proxy-internal-local-node-endpoints-1", Requirement: spec.ProxyInternalLocalNodeEndpoints,
		Title: "sends cluster IP traffic only to node-local endpoints with internalTrafficPolicy Local", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), InternalLocal)).Then(
				From(Pods(0), Hosts(0)).To(ClusterIP).Gets(EachOf(A0, B0)),
				From(Pods(1), Hosts(1)).To(ClusterIP).Gets(AnyOf(A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-internal-local-node-endpoints-2", Requirement: spec.ProxyInternalLocalNodeEndpoints, Options: engine.Options{check.KeepsTimeline()},
		Title: "applies an update of internalTrafficPolicy from Cluster to Local and back", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1))).Then(Pods(0, 1).To(ClusterIP).Alternating().Gets(EachOf(A0, B0, A1))),
			When("internalTrafficPolicy becomes Local", Service("app", InternalLocal)).Then(
				Pods(0).To(ClusterIP).Port(0).Gets(EachOf(A0, B0)), Pods(1).To(ClusterIP).Port(0).Gets(AnyOf(A1))),
			When("internalTrafficPolicy becomes Cluster", Service("app", InternalCluster)).Then(Pods(0, 1).To(ClusterIP).Alternating().Gets(EachOf(A0, B0, A1))),
		}})

	served, unserved := Pods(0).To(ClusterIP).Port(0).Gets(EachOf(A0, B0)), From(Pods(2), Hosts(2)).To(ClusterIP).Gets(NoAnswer)
	engine.Declare(engine.Row{ID: "proxy-internal-local-drops-1", Requirement: spec.ProxyInternalLocalDrops, Options: engine.Options{check.KeepsTimeline(), check.Long()}, Spare: []Backend{A1},
		Title: "serves no cluster IP traffic on a node without local endpoints with internalTrafficPolicy Local", Steps: Steps{
			When("the Service is created", Absent(A2), Service("app", Selects(A0, B0, A1, A2), InternalLocal)).Then(served, unserved),
			When("an endpoint is added on the node", Ready(A2)).Then(unserved.Alternating().Gets(AnyOf(A2))),
			When("the node's only endpoint is removed", Absent(A2)).Then(unserved, served),
		}})

	engine.Declare(engine.Row{ID: "proxy-internal-policy-scope-1", Requirement: spec.ProxyInternalPolicyScope, Options: engine.Options{check.MayFail(spec.ProxyInternalLocalNodeEndpoints)},
		Title: "does not apply internalTrafficPolicy Local to node ports, external IPs and load balancer IPs", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), Exposed, InternalLocal)).Then(
				Pods(0).To(ClusterIP).Port(0).Gets(EachOf(A0, B0)).About(spec.ProxyInternalLocalNodeEndpoints), // control: shows that the Local policy has taken effect
				Outside(0, 2).To(ExternalAddresses).Gets(EachOf(A0, B0, A1)).Essential()),
		}})

	engine.Declare(engine.Row{ID: "proxy-internal-local-from-cluster-1", Requirement: spec.ProxyInternalLocalFromCluster, Options: engine.Options{check.MayFail(spec.ProxyInternalLocalNodeEndpoints)},
		Title: "does not apply internalTrafficPolicy Local to a pod's traffic to node ports, external IPs and load balancer IPs", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), Exposed, InternalLocal)).Then(
				Pods(0).To(ClusterIP).Port(0).Gets(EachOf(A0, B0)).About(spec.ProxyInternalLocalNodeEndpoints), // control: shows that the Local policy has taken effect
				Pods(2).To(ExternalIP, LoadBalancerIP).And(Pods(2).To(NodePortOn(0)).Port(0)).Gets(EachOf(A0, B0, A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-internal-local-from-cluster-2", Requirement: spec.ProxyInternalLocalFromCluster,
		Title: "applies neither Local traffic policy to in-cluster traffic to external and load balancer IPs", Steps: Steps{
			When("a Service with both policies Local is created", Service("app", Selects(A0, B0, A1), Exposed, ExternalLocal, InternalLocal)).Then(
				From(Pods(0, 2), Hosts(1, 2)).To(ExternalIP, LoadBalancerIP).Gets(EachOf(A0, B0, A1))),
		}})
})
