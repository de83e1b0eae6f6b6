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

var _ = ginkgo.Describe("Services that share or pass on addresses", func() {
	ownNode := check.Needs(spec.OwnNodes, spec.TwoNodes)
	addresses := All(RequestsClusterIP(1), RequestsNodePorts(1), ExternalIPs(0), Ingress(1))
	sharing := AtOnce(Service("a", Ingress(0), Endpoints(A0, A1)), Service("b", Ingress(0), PortNumber(81), Endpoints(A2)))

	engine.Declare(engine.Row{ID: "proxy-service-removed-2", Requirement: spec.ProxyServiceRemoved,
		Title: "routes a deleted Service's addresses to the endpoints of the Service that reuses them", Steps: Steps{
			When("a Service is created", Service("a", addresses, Endpoints(A0, A1))),
			When("another takes its place", Delete("a"), Service("b", addresses, Endpoints(A2))),
		}})

	engine.Declare(engine.Row{ID: "proxy-external-ip-reachable-3", Requirement: spec.ProxyExternalIPReachable,
		Title: "routes each port of a shared external IP to the Service that defines it", Steps: Steps{
			When("both are created", Service("a", ExternalIPs(0), Endpoints(A0)), Service("b", ExternalIPs(0), PortNumber(81), IdlePortFirst, Endpoints(A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-external-ip-shared-1", Requirement: spec.ProxyExternalIPShared, Options: engine.Options{check.Needs(spec.RoutedClient)}, Ignores: scenario.ToNodePort,
		Title: "keeps the policies, endpoints and deletion of two Services on one external IP independent", Steps: Steps{
			When("both are created", Service("a", RequestsNodePorts(1), ExternalIPs(0), ExternalLocal, AffinityClientIP, Endpoints(A0, A1)),
				Service("b", RequestsNodePorts(2), ExternalIPs(0), PortNumber(81), Endpoints(A1, A2))),
			When("they swap their policies", Service("a", ExternalCluster, AffinityNone), Service("b", ExternalLocal)),
			When("one is deleted", Delete("a"), Service("b", ExternalCluster)),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-reachable-2", Requirement: spec.ProxyLoadBalancerReachable, Options: engine.Options{check.Needs(spec.RoutedClient)},
		Title: "routes a load balancer IP to the Service whose status currently lists it", Steps: Steps{
			When("both are created", Service("a", Ingress(0), Endpoints(A0, A1)), Service("b", Ingress(1), Endpoints(A2))),
			When("they lose their addresses", Service("a", Ingress()), Service("b", Ingress())), // so that the swap never gives both the same IP and port
			When("each gets that of the other", Service("a", Ingress(1)), Service("b", Ingress(0))),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-address-shared-3", Requirement: spec.ProxyLoadBalancerAddressShared,
		Title: "routes to the right Service after two Services on one load balancer IP swap ports", Steps: Steps{
			When("both are created", sharing), When("they swap ports", Service("a", PortNumber(81)), Service("b", PortNumber(80))),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-address-shared-4", Requirement: spec.ProxyLoadBalancerAddressShared, Options: engine.Options{ownNode},
		Title: "serves both Services that share a load balancer IP after the proxy restarts", Steps: Steps{
			When("both are created", sharing), When("the proxy restarts", ProxyRestarts, Service("c", Endpoints(A0))),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-address-shared-5", Requirement: spec.ProxyLoadBalancerAddressShared, Services: []string{"a", "b", "c"},
		Title: "serves two new Services that share a load balancer IP while a third Service is deleted", Steps: Steps{
			When("the third is created", Service("c", Ingress(1), Endpoints(A0, A1))), When("the others replace it", sharing, Delete("c")),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-address-shared-2", Requirement: spec.ProxyLoadBalancerAddressShared, Options: engine.Options{check.Claiming(spec.FeatureUDP)},
		Title: "serves a TCP and a UDP Service independently on the same load balancer IP and port", Steps: Steps{
			When("both are created", Service("a", Ingress(0), OnlyProtocol(corev1.ProtocolTCP), Endpoints(A0, A1)), Service("b", Ingress(0), OnlyProtocol(corev1.ProtocolUDP), Endpoints(A2))),
			When("one is deleted", Delete("a")),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-local-3", Requirement: spec.ProxyLoadBalancerLocal, Options: engine.Options{ownNode, check.LoadBalancers(1), check.Claiming(spec.FeatureHealthCheckNodePort)},
		Title: "generated: load-balances to a node that joins and gets the only endpoint, with externalTrafficPolicy Local", Steps: Steps{
			When("the Service is created", NodeLeaves, Service("a", Provisioned, ExternalLocal, Endpoints(A1))),
			When("a node joins", NodeJoins, Service("a", Endpoints(Numbered(scenario.ChangingNode)))),
			When("it leaves", NodeLeaves, Service("a", Endpoints(A0))),
		}})

	// The third step creates Service "waiting", then changes the port of "holder". Once the new port is served, the load balancer controller has seen both.
	engine.Declare(engine.Row{ID: "proxy-loadbalancer-created-7", Requirement: spec.ProxyLoadBalancerCreated, Services: []string{"waiting", "holder", "first"}, Options: engine.Options{check.LoadBalancers(2)},
		Title: "generated: provisions a Service that waits for its loadBalancerIP once the holder is deleted", Steps: Steps{
			When("a Service gets an address", Service("first", Provisioned, Endpoints(A0))),
			When("another requests the released address", Delete("first"), Service("holder", Provisioned, RequestsAddressOf("first"), Endpoints(A1))),
			When("a third requests it too", Service("waiting", Provisioned, RequestsAddressOf("first"), Pending(true), Endpoints(A2)), Service("holder", PortNumber(81))),
			When("the holder is deleted", Delete("holder"), Service("waiting", Pending(false))),
		}})

	engine.Declare(engine.Row{ID: "proxy-loadbalancer-created-8", Requirement: spec.ProxyLoadBalancerCreated, Services: []string{"waiting", "holder"}, Options: engine.Options{check.LoadBalancers(2)},
		Title: "generated: provisions a Service that found the address pool exhausted once an address is released", Steps: Steps{
			When("a Service gets the only address", Service("holder", Provisioned, SingleAddressPool, Endpoints(A1))),
			When("another is created", Service("waiting", Provisioned, SingleAddressPool, Pending(true), Endpoints(A2)), Service("holder", PortNumber(81))),
			When("the holder is deleted", Delete("holder"), Service("waiting", Pending(false))),
		}})

	engine.Declare(engine.Row{ID: "proxy-endpoint-removed-4", Requirement: spec.ProxyEndpointRemoved, Options: engine.Options{check.Long()},
		Title: "generated: follows updates of Services that have been unchanged for minutes", Steps: Steps{
			When("they are created", Service("a", Endpoints(A0, A1)), Service("b", RequestsNodePorts(1), ExternalIPs(0), Endpoints(A1)), Service("c", Ingress(1), Endpoints(A2))),
			When("they change much later", MinutesPass, Service("a", Endpoints(A1, A2)), Service("b", RequestsNodePorts(2), PortNumber(81)), Delete("c")),
		}})
})
