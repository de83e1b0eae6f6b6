package policies

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// endpointState is a named combination of the three conditions of an endpoint.
type endpointState struct {
	name                        string
	ready, serving, terminating bool
}

// endpointStates are the states that an endpoint can have. A state set is a bit mask in which bit k stands for endpointStates[k].
var endpointStates = []endpointState{
	{"ready", true, true, false},
	{"draining", false, true, true},  // terminating, still serving
	{"finished", false, false, true}, // terminating, no longer serving
	{"unready", false, false, false},
}

const (
	stateReady = 1 << iota
	stateDraining
	stateTerminatingNotServing
	stateUnready
	stateSetCount // the number of possible combinations of the four bits above
)

func stateSetName(stateSet int) string {
	var names []string
	for k, c := range endpointStates {
		if stateSet&(1<<k) != 0 {
			names = append(names, c.name)
		}
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, "-")
}

// stateSetFilter selects the sets of endpoint states that contain all requiredStates and no excludedStates. Both are bit masks.
type stateSetFilter struct{ requiredStates, excludedStates int }

func (m stateSetFilter) String() string {
	if m.requiredStates == 0 {
		return "not " + stateSetName(m.excludedStates)
	}
	if m.excludedStates == 0 {
		return stateSetName(m.requiredStates)
	}
	return stateSetName(m.requiredStates) + ", not " + stateSetName(m.excludedStates)
}

// endpointStateServices holds one Service for each set of endpoint states that the filter selects. A Service has one endpoint on the first
// node for each state in its set, and optionally a ready endpoint on the second node. All the Services share the same pods.
type endpointStateServices struct {
	stateSetFilter
	readyPod, drainingPod candidate.Pod
	services              []*corev1.Service
	firstNodePods         []candidate.Pod
}

func createEndpointStateServices(ctx context.Context, net *check.Network, filter stateSetFilter, readyElsewhere bool, options ...check.ServiceOption) *endpointStateServices {
	ginkgo.GinkgoHelper()
	pods := net.Backends(ctx, "app", net.Node(0), net.Node(0), net.Node(0), net.Node(0), net.Node(1))
	m := &endpointStateServices{stateSetFilter: filter, readyPod: pods[0], drainingPod: pods[1], firstNodePods: pods[:4]}
	var stateSets []int
	for stateSet := range stateSetCount {
		if stateSet&filter.requiredStates == filter.requiredStates && stateSet&filter.excludedStates == 0 {
			stateSets = append(stateSets, stateSet)
		}
	}
	m.services = make([]*corev1.Service, len(stateSets))
	check.Concurrently(len(stateSets), func(i int) {
		svc := net.Expose(ctx, kit.Exposed(stateSetName(stateSets[i]), append(slices.Clone(options), kit.WithoutSelector(), kit.OnNodePorts())...))
		slice := net.Slice(svc)
		for k, c := range endpointStates {
			if stateSets[i]&(1<<k) != 0 {
				e := check.Endpoint(pods[k], net.PrimaryFamily())
				e.Conditions = discoveryv1.EndpointConditions{Ready: &c.ready, Serving: &c.serving, Terminating: &c.terminating}
				slice.Endpoints = append(slice.Endpoints, e)
			}
		}
		if readyElsewhere {
			slice.Endpoints = append(slice.Endpoints, check.Endpoint(pods[4], net.PrimaryFamily()))
		}
		net.CreateSlice(ctx, slice)
		m.services[i] = svc
	})
	if slices.Contains(m.services, nil) {
		check.Abort("a Service could not be created")
	}
	return m
}

// expectTraffic asserts two things for every Service: traffic from a pod on the i-th node to the cluster IP meets wantInternal, and
// traffic from an external client to the first node's node port meets wantExternal.
func (m *endpointStateServices) expectTraffic(ctx context.Context, net *check.Network, i int, wantInternal, wantExternal check.Want) {
	ginkgo.GinkgoHelper()
	client := net.ClientPod(ctx, net.Node(i))
	m.expectCasesAfterSync(ctx, net, client, append(m.clusterIPCases(client, wantInternal), m.nodePortCases(net, wantExternal)...))
}

func (m *endpointStateServices) clusterIPCases(client candidate.Client, want check.Want) (cases []check.Case) {
	for _, svc := range m.services {
		cases = append(cases, check.Case{From: client, To: check.ServiceAddress(svc, kit.ExposedPort), Want: want})
	}
	return cases
}

func (m *endpointStateServices) nodePortCases(net *check.Network, want check.Want) (cases []check.Case) {
	for _, svc := range m.services {
		cases = append(cases, check.Case{From: check.Outside(net.Node(0)), To: kit.OnNodePort(net, 0, svc, 1), Protocol: corev1.ProtocolUDP, Want: want})
	}
	return cases
}

func (m *endpointStateServices) expectCasesAfterSync(ctx context.Context, net *check.Network, client candidate.Client, cases []check.Case) {
	ginkgo.GinkgoHelper()
	// A case that expects no response would pass even before the proxies have seen these Services. So also wait until they serve a newer Service.
	cases = append(cases, kit.CaughtUp(ctx, net, client, check.Host(net.Node(0)))...)
	net.Expect(ctx, fmt.Sprintf("Services are created with every combination of endpoint states on a node (%s)", m.stateSetFilter), cases...)
}

var _ = ginkgo.Describe("a terminating endpoint", func() {
	check.It(spec.ProxyTerminatingLocalUsed, "uses a serving, terminating endpoint with a Local traffic policy when the node has no ready one", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := createEndpointStateServices(ctx, net, stateSetFilter{requiredStates: stateDraining, excludedStates: stateReady}, true, kit.InternalLocal, kit.ExternalLocal)
			m.expectTraffic(ctx, net, 0, kit.OnlyBy(4, m.drainingPod), kit.OnlyBy(4, m.drainingPod))
		})

	check.It(spec.ProxyTerminatingLocalUsed, "does not use a terminating endpoint that is not serving with a Local traffic policy", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := createEndpointStateServices(ctx, net, stateSetFilter{excludedStates: stateReady | stateDraining}, true, kit.InternalLocal, kit.ExternalLocal)
			client, none := net.ClientPod(ctx, net.Node(0)), check.NotBy(m.firstNodePods...)
			m.expectCasesAfterSync(ctx, net, client, append(
				addNoResponseCases(spec.ProxyInternalLocalDrops, m.clusterIPCases(client, none)...), addNoResponseCases(spec.ProxyExternalLocalDrops, m.nodePortCases(net, none)...)...))
		})

	check.It(spec.ProxyTerminatingAvoided, "avoids terminating endpoints with a Local traffic policy while the node has a ready one", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := createEndpointStateServices(ctx, net, stateSetFilter{requiredStates: stateReady}, true, kit.InternalLocal, kit.ExternalLocal)
			m.expectTraffic(ctx, net, 0, kit.OnlyBy(5, m.readyPod), kit.OnlyBy(5, m.readyPod))
		})

	check.It(spec.ProxyTerminatingAvoided, "avoids terminating endpoints with a Cluster traffic policy while a ready one exists", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := createEndpointStateServices(ctx, net, stateSetFilter{requiredStates: stateReady}, false)
			m.expectTraffic(ctx, net, 2, kit.OnlyBy(4, m.readyPod), kit.OnlyBy(4, m.readyPod))
		})

	check.It(spec.ProxyTerminatingClusterUsed, "uses a serving, terminating endpoint with a Cluster traffic policy when no ready one exists", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := createEndpointStateServices(ctx, net, stateSetFilter{requiredStates: stateDraining, excludedStates: stateReady}, false)
			m.expectTraffic(ctx, net, 2, kit.OnlyBy(3, m.drainingPod), kit.OnlyBy(3, m.drainingPod))
		})

	check.It(spec.ProxyTerminatingClusterUsed, "does not use a terminating endpoint that is not serving with a Cluster traffic policy", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := createEndpointStateServices(ctx, net, stateSetFilter{excludedStates: stateReady | stateDraining}, false)
			none := check.Unanswered()
			m.expectTraffic(ctx, net, 2, none, none)
		})
})

var _ = ginkgo.Describe("a pod that terminates", func() {
	check.It(spec.ProxyTerminatingDrains, "sends traffic to a node's last, terminating pod until it exits with externalTrafficPolicy Local", check.MayFail(spec.ProxyExternalLocalDrops), check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.ExternalLocal)
			last := check.AnsweredBy(pods[0])
			net.Expect(ctx, "the Service is created", kit.Arrivals(net, 0, svc, addresses, last)...)
			kit.Settled(ctx, net, check.Host(net.Node(0)))
			kit.EveryRequest(ctx, net, func() {
				net.Terminate(ctx, pods[0])
				// Cluster IP traffic is not subject to the Local policy, so it moves to the other node's pod. That shows that the proxy has synced.
				net.Expect(ctx, "the last pod on a node starts terminating", append(
					kit.Arrivals(net, 0, svc, addresses, kit.OnlyBy(2, pods[0])),
					kit.ClusterIPCalls(svc, kit.OnlyBy(2, pods[1]), check.Host(net.Node(0)))...)...)
			}, kit.Connections(kit.Arrivals(net, 0, svc, addresses, last))...)
			net.Remove(ctx, pods[0])
			// Wait until the node has applied the removal. Before that, traffic gets no response merely because the pod is gone.
			kit.ExpectListed(ctx, net, svc, "the last pod on a node has exited", pods[1])
			kit.Settled(ctx, net, check.Host(net.Node(0)))
			net.Expect(ctx, "the last pod on a node has exited", check.About(spec.ProxyExternalLocalDrops, kit.Arrivals(net, 0, svc, addresses, check.Unanswered())...)...)
		})

	engine.Declare(engine.Row{ID: "proxy-terminating-health-check-fails-1", Requirement: spec.ProxyTerminatingHealthCheckFails, Options: engine.Options{check.Also(spec.ProxyTerminatingDrains), check.Claiming(spec.FeatureHealthCheckNodePort)},
		Title: "returns 503 on healthCheckNodePort but keeps serving when all of a node's pods are terminating", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, B0, A1), TypeLoadBalancer, ExternalLocal, Ingress(0))).Then(
				Outside(0, 1).To(HealthCheck).Gets(Healthy)).Deciding(spec.ProxyTerminatingHealthCheckFails),
			When("all pods on a node start terminating", Terminating(A0, B0)).Then(
				Outside(0).To(HealthCheck).Gets(Unhealthy), Outside(1).To(HealthCheck).Gets(Healthy)).Deciding(spec.ProxyTerminatingHealthCheckFails),
			When("the health check fails on a node whose pods are terminating").Then(
				Outside(0).To(NodePort, LoadBalancerIP).Gets(EachOf(A0, B0)), Outside(0).To(HealthCheck).Gets(Unhealthy)).Deciding(spec.ProxyTerminatingDrains),
		}})

	app, traffic := All(Selects(A0, B0, A1), TypeNodePort), Pods(0).To(ClusterIP).Port(0).And(Outside(0).To(NodePort))
	engine.Declare(engine.Row{ID: "proxy-terminating-avoided-3", Requirement: spec.ProxyTerminatingAvoided, Options: engine.Options{check.KeepsTimeline()},
		Title: "stops sending new connections to a terminating pod while other pods are ready", Steps: Steps{
			When("the Services are created", Service("cluster", app), Service("local", app, InternalLocal, ExternalLocal)).Then(
				traffic.Of("cluster").Gets(EachOf(A0, B0, A1)), traffic.Of("local").Gets(EachOf(A0, B0))),
			When("a pod starts terminating", Terminating(A0)).Then(traffic.Of("cluster").Gets(EachOf(B0, A1)), traffic.Of("local").Gets(AnyOf(B0))),
		}})

	inside, outside := Pods(0).To(ClusterIP).Port(0), Outside(0).To(NodePort).Port(0)
	engine.Declare(engine.Row{ID: "proxy-terminating-avoided-4", Requirement: spec.ProxyTerminatingAvoided,
		Options: engine.Options{check.MayFail(spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalNodeEndpoints)},
		Title:   "stops using a node's terminating endpoint with a Local traffic policy once the node gets a ready one", Steps: Steps{
			// A proxy may use the terminating endpoint here, or drop the traffic.
			When("a node's only endpoint is terminating",
				Service("app", Endpoints(A0.Draining(), A1), TypeNodePort, InternalLocal, ExternalLocal)).Then(
				inside.Gets(NoneOf(A1)).About(spec.ProxyInternalLocalNodeEndpoints),
				outside.Gets(NoneOf(A1)).About(spec.ProxyExternalLocalNodeEndpoints)).SeenBy(Pods(0)),
			When("the node gets a ready endpoint", Service("app", Endpoints(A0.Draining(), B0, A1))).Then(inside.And(outside).Gets(AnyOf(B0))),
		}})

	// With publishNotReadyAddresses, the EndpointSlice controller keeps a terminating pod ready, whether or not it passes its readiness probe.
	serving, notServing := A0.Conditions(new(true), new(true), new(true)), A0.Conditions(new(true), new(false), new(true))
	published, bothLocal := All(PublishNotReady, TypeNodePort), All(InternalLocal, ExternalLocal)
	engine.Declare(engine.Row{ID: "proxy-policy-ready-backends-2", Requirement: spec.ProxyPolicyReadyBackends,
		Title: "sends traffic to a terminating endpoint that publishNotReadyAddresses keeps ready, with Cluster and Local traffic policies", Steps: Steps{
			When("Services are created whose only endpoint is ready and terminating",
				Service("serving", published, Endpoints(serving)), Service("not-serving", published, Endpoints(notServing)),
				Service("local", published, bothLocal, Endpoints(notServing))).Then(
				inside.And(outside).Of("serving", "not-serving", "local").Gets(AnyOf(A0))),
		}})

	traffic = Pods(2).To(ClusterIP).Port(0).And(Outside(2).To(NodePort))
	engine.Declare(engine.Row{ID: "proxy-terminating-cluster-used-3", Requirement: spec.ProxyTerminatingClusterUsed, Options: engine.Options{check.KeepsTimeline()},
		Title: "sends traffic to terminating pods with a Cluster traffic policy when all pods are terminating", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort)).Then(traffic.Gets(EachOf(A0, A1))),
			When("one of two pods starts terminating", Terminating(A0)).Then(traffic.Gets(AnyOf(A1))),
			When("all pods are terminating", Terminating(A1)).Then(traffic.Gets(EachOf(A0, A1))),
		}})

	a, b := TCP("a", 80, 8080), TCP("b", 81, 8080)
	engine.Declare(engine.Row{ID: "proxy-terminating-cluster-used-4", Requirement: spec.ProxyTerminatingClusterUsed,
		Title: "uses a terminating endpoint for a port that has no ready one, although another port has", Steps: Steps{
			When("only the first of two ports has a ready endpoint",
				Service("app", Ports(a, b)), Slice("app", 1, Ports(a), Endpoints(A0)), Slice("app", 2, Ports(b), Endpoints(A1.Draining()))).Then(
				Pods(0).To(ClusterIP).Port(0).Gets(AnyOf(A0)), Pods(0).To(ClusterIP).Port(1).Gets(AnyOf(A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-terminating-local-used-5", Requirement: spec.ProxyTerminatingLocalUsed,
		Title: "keeps using a node's only endpoint with a Local traffic policy after it starts terminating", Steps: Steps{
			When("the Service is created", Service("app", Endpoints(A0, A1), TypeNodePort, bothLocal)).Then(inside.And(outside).Gets(AnyOf(A0))),
			When("a node's only endpoint starts terminating", Service("app", Endpoints(A0.Draining(), A1))).Then(inside.And(outside).Gets(AnyOf(A0))).SeenBy(Pods(0)),
		}})

	engine.Declare(engine.Row{ID: "proxy-terminating-drains-3", Requirement: spec.ProxyTerminatingDrains,
		Options: engine.Options{check.MayFail(spec.ProxyTerminatingAvoided)},
		Title:   "serves external traffic from a node's only endpoint after it starts terminating with externalTrafficPolicy Local", Steps: Steps{
			When("the Service is created", Service("app", Endpoints(A0, A1), Exposed, ExternalLocal)).Then(Outside(0).To(ExternalAddresses).Gets(AnyOf(A0))),
			When("a node's only endpoint starts terminating", Service("app", Endpoints(A0.Draining(), A1))).Then(
				Outside(0).To(ExternalAddresses).Gets(AnyOf(A0)), inside.Gets(AnyOf(A1)).About(spec.ProxyTerminatingAvoided)),
		}})

	engine.Declare(engine.Row{ID: "proxy-condition-unset-1", Requirement: spec.ProxyConditionUnset,
		Title: "treats an endpoint's unset serving condition as true and unset terminating condition as false", Steps: Steps{
			When("Services are created whose endpoints set only some of their conditions",
				Service("serving-unset", Endpoints(A0.Conditions(new(false), nil, new(true)))),
				Service("serving-false", Endpoints(A0.Conditions(new(false), new(false), new(true)))),
				Service("terminating-unset", Endpoints(A0.Conditions(new(false), nil, nil)))).Then(
				Pods().To(ClusterIP).Of("serving-unset").Gets(AnyOf(A0)), Pods().To(ClusterIP).Of("serving-false", "terminating-unset").Gets(NoAnswer)).SeenBy(Pods()),
		}})

	check.It(spec.ProxyTerminatingConnectionsKept, "keeps established connections to the only pod of a Service while it terminates", func(ctx context.Context, net *check.Network) {
		pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0))
		svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
		held := append(kit.Connections(kit.ToClusterIP(svc, check.AnsweredBy(pods...), clients...)), check.Case{From: kit.Arriving(net, 1), To: kit.OnNode(net, 1, svc), Want: check.AnsweredBy(pods...)})
		net.Expect(ctx, "the Service is created", held...)
		kit.Settled(ctx, net, clients...)
		for i := range held {
			held[i].Connection = "held"
		}
		net.ExpectNow(ctx, "connections are opened", held...)
		net.Terminate(ctx, pods[0])
		kit.ExpectSlices(ctx, net, svc, "the pod starts terminating", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(found, check.As("the EndpointSlices")).NotTo(ContainElement(HaveField("Endpoints", ContainElement(HaveField("Conditions.Ready", HaveValue(BeTrue()))))))
		})
		kit.Settled(ctx, net, clients...)
		net.ExpectNow(ctx, "the only pod is terminating", held...)
	})

	check.It(spec.ProxyTerminatingConnectionsKept, "keeps established connections to a terminating pod, even after it stops being ready", check.KeepsTimeline(), check.Aside(spec.ProxyBackendChangeLossless),
		func(ctx context.Context, net *check.Network) {
			// An explicit name keeps the pod from being reused by other checks, which matters because this check makes it terminating and unready.
			first := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: net.Name("app")}, Node: net.Node(0), Labels: map[string]string{"app": "app"}})
			client := net.ClientPod(ctx, net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			held := func(want check.Want) []check.Case {
				return []check.Case{
					{From: client, To: check.ServiceAddress(svc, kit.ExposedPort), Connection: "cluster IP", Want: want},
					{From: check.Host(net.Node(2)), To: check.ServiceAddress(svc, kit.ExposedPort), Connection: "cluster IP, host", Want: want},
					{From: kit.Arriving(net, 1), To: kit.OnNode(net, 1, svc), Connection: "node port", Want: want},
				}
			}
			fresh := func(want check.Want) []check.Case {
				return []check.Case{
					{From: client, To: check.ServiceAddress(svc, kit.ExposedPort), Want: want},
					{From: check.Host(net.Node(2)), To: check.ServiceAddress(svc, kit.ExposedPort), Want: want},
					{From: kit.Arriving(net, 1), To: kit.OnNode(net, 1, svc), Want: want},
				}
			}
			net.Expect(ctx, "the Service is created", fresh(check.AnsweredBy(first))...)
			kit.Settled(ctx, net, kit.Hosts(net)...)
			net.ExpectNow(ctx, "connections are opened", held(check.AnsweredBy(first))...)
			second := net.Backends(ctx, "app", net.Node(2))[0]
			net.Expect(ctx, "a second endpoint is added", fresh(check.AnsweredByEach(first, second))...)
			kit.EveryRequest(ctx, net, func() {
				net.Terminate(ctx, first)
				net.Expect(ctx, "the first endpoint starts terminating", fresh(kit.OnlyBy(2, second))...)
			}, held(check.AnsweredBy(first))...)
			// A pod that is terminating and not serving gets no new connection, even if no other endpoint is ready.
			net.SetReady(ctx, first, false)
			net.SetReady(ctx, second, false)
			net.Expect(ctx, "no endpoint is ready, and the terminating one is not serving", fresh(check.Unanswered())...)
			net.ExpectNow(ctx, "a pod with open connections is terminating and not serving", check.About(spec.ProxyBackendChangeLossless, held(check.AnsweredBy(first))...)...)
		})
})
