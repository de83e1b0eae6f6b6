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

// condition is a state that an endpoint can be in.
type condition struct {
	name                        string
	ready, serving, terminating bool
}

// conditions are the states that an EndpointSlice tells of.
var conditions = []condition{
	{"ready", true, true, false},
	{"draining", false, true, true},  // terminating, still serving
	{"finished", false, false, true}, // terminating, no longer serving
	{"unready", false, false, false},
}

const (
	isReady = 1 << iota
	isDraining
	isFinished
	isUnready
	allMixes
)

// mixName names a mix of conditions.
func mixName(mix int) string {
	var names []string
	for k, c := range conditions {
		if mix&(1<<k) != 0 {
			names = append(names, c.name)
		}
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, "-")
}

// mixture is a set of mixes: those that have some conditions and lack others.
type mixture struct{ has, lacks int }

func (m mixture) String() string {
	if m.has == 0 {
		return "not " + mixName(m.lacks)
	}
	if m.lacks == 0 {
		return mixName(m.has)
	}
	return mixName(m.has) + ", not " + mixName(m.lacks)
}

// mixed are Services, one for every mix of a mixture. Each has endpoints on the first node, one for every condition of the mix, and,
// where asked for, a ready one on the second node. The pods are shared.
type mixed struct {
	mixture
	ready, draining candidate.Pod
	services        []*corev1.Service
	// local are the pods on the first node.
	local []candidate.Pod
}

func newMixed(ctx context.Context, net *check.Network, which mixture, readyElsewhere bool, options ...check.ServiceOption) *mixed {
	ginkgo.GinkgoHelper()
	pods := net.Backends(ctx, "app", net.Node(0), net.Node(0), net.Node(0), net.Node(0), net.Node(1))
	m := &mixed{mixture: which, ready: pods[0], draining: pods[1], local: pods[:4]}
	var mixes []int
	for mix := range allMixes {
		if mix&which.has == which.has && mix&which.lacks == 0 {
			mixes = append(mixes, mix)
		}
	}
	m.services = make([]*corev1.Service, len(mixes))
	check.Concurrently(len(mixes), func(i int) {
		svc := net.Expose(ctx, kit.Exposed(mixName(mixes[i]), append(slices.Clone(options), kit.WithoutSelector(), kit.OnNodePorts())...))
		slice := net.Slice(svc)
		for k, c := range conditions {
			if mixes[i]&(1<<k) != 0 {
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

// expect looks at every Service. It demands what a pod on the i-th node gets from the cluster IP, and what a client
// outside gets from the node port of the first node.
func (m *mixed) expect(ctx context.Context, net *check.Network, i int, internal, external check.Want) {
	ginkgo.GinkgoHelper()
	client := net.ClientPod(ctx, net.Node(i))
	m.await(ctx, net, client, append(m.internal(client, internal), m.external(net, external)...))
}

func (m *mixed) internal(client candidate.Client, want check.Want) (cases []check.Case) {
	for _, svc := range m.services {
		cases = append(cases, check.Case{From: client, To: check.ServiceAddress(svc, kit.ExposedPort), Want: want})
	}
	return cases
}

func (m *mixed) external(net *check.Network, want check.Want) (cases []check.Case) {
	for _, svc := range m.services {
		cases = append(cases, check.Case{From: check.Outside(net.Node(0)), To: kit.OnNodePort(net, 0, svc, 1), Protocol: corev1.ProtocolUDP, Want: want})
	}
	return cases
}

func (m *mixed) await(ctx context.Context, net *check.Network, client candidate.Client, cases []check.Case) {
	ginkgo.GinkgoHelper()
	// That nobody answers says nothing of proxies that have not come to these Services yet.
	cases = append(cases, kit.CaughtUp(ctx, net, m.ready, client, check.Host(net.Node(0)))...)
	net.Expect(ctx, fmt.Sprintf("Services are created with every combination of endpoint states on a node (%s)", m.mixture), cases...)
}

var _ = ginkgo.Describe("a terminating endpoint", func() {
	check.It(spec.ProxyTerminatingLocalUsed, "uses a serving, terminating endpoint with a Local traffic policy when the node has no ready one", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := newMixed(ctx, net, mixture{has: isDraining, lacks: isReady}, true, kit.InternalLocal, kit.ExternalLocal)
			m.expect(ctx, net, 0, kit.OnlyBy(4, m.draining), kit.OnlyBy(4, m.draining))
		})

	check.It(spec.ProxyTerminatingLocalUsed, "does not use a terminating endpoint that is not serving with a Local traffic policy", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := newMixed(ctx, net, mixture{lacks: isReady | isDraining}, true, kit.InternalLocal, kit.ExternalLocal)
			client, none := net.ClientPod(ctx, net.Node(0)), check.NotBy(m.local...)
			m.await(ctx, net, client, append(
				dropped(spec.ProxyInternalLocalDrops, m.internal(client, none)...), dropped(spec.ProxyExternalLocalDrops, m.external(net, none)...)...))
		})

	check.It(spec.ProxyTerminatingAvoided, "avoids terminating endpoints with a Local traffic policy while the node has a ready one", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := newMixed(ctx, net, mixture{has: isReady}, true, kit.InternalLocal, kit.ExternalLocal)
			m.expect(ctx, net, 0, kit.OnlyBy(5, m.ready), kit.OnlyBy(5, m.ready))
		})

	check.It(spec.ProxyTerminatingAvoided, "avoids terminating endpoints with a Cluster traffic policy while a ready one exists", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := newMixed(ctx, net, mixture{has: isReady}, false)
			m.expect(ctx, net, 2, kit.OnlyBy(4, m.ready), kit.OnlyBy(4, m.ready))
		})

	check.It(spec.ProxyTerminatingClusterUsed, "uses a serving, terminating endpoint with a Cluster traffic policy when no ready one exists", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := newMixed(ctx, net, mixture{has: isDraining, lacks: isReady}, false)
			m.expect(ctx, net, 2, kit.OnlyBy(3, m.draining), kit.OnlyBy(3, m.draining))
		})

	check.It(spec.ProxyTerminatingClusterUsed, "does not use a terminating endpoint that is not serving with a Cluster traffic policy", check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			m := newMixed(ctx, net, mixture{lacks: isReady | isDraining}, false)
			none := check.Unanswered()
			m.expect(ctx, net, 2, none, none)
		})
})

var _ = ginkgo.Describe("a pod that terminates", func() {
	check.It(spec.ProxyTerminatingDrains, "sends traffic to a node's last, terminating pod until it exits with externalTrafficPolicy Local", check.MayFail(spec.ProxyExternalLocalDrops), check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.ExternalLocal)
			last := check.AnsweredBy(pods[0])
			net.Expect(ctx, "the Service is created", kit.Arrivals(net, 0, svc, addresses, last)...)
			kit.Settled(ctx, net, pods[1], check.Host(net.Node(0)))
			kit.EveryRequest(ctx, net, func() {
				net.Terminate(ctx, pods[0])
				// That the node has followed shows at the cluster IP: its policy is Cluster, and another pod is ready.
				net.Expect(ctx, "the last pod on a node starts terminating", append(
					kit.Arrivals(net, 0, svc, addresses, kit.OnlyBy(2, pods[0])),
					kit.ClusterIPCalls(svc, kit.OnlyBy(2, pods[1]), check.Host(net.Node(0)))...)...)
			}, kit.Connections(kit.Arrivals(net, 0, svc, addresses, last))...)
			net.Remove(ctx, pods[0])
			// A pod that is gone is as silent as what is demanded: the node must have followed.
			kit.ExpectListed(ctx, net, svc, "the last pod on a node has exited", pods[1])
			kit.Settled(ctx, net, pods[1], check.Host(net.Node(0)))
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

	traffic = Pods(2).To(ClusterIP).Port(0).And(Outside(2).To(NodePort))
	engine.Declare(engine.Row{ID: "proxy-terminating-cluster-used-3", Requirement: spec.ProxyTerminatingClusterUsed, Options: engine.Options{check.KeepsTimeline()},
		Title: "sends traffic to terminating pods with a Cluster traffic policy when all pods are terminating", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1), TypeNodePort)).Then(traffic.Gets(EachOf(A0, A1))),
			When("one of two pods starts terminating", Terminating(A0)).Then(traffic.Gets(AnyOf(A1))),
			When("all pods are terminating", Terminating(A1)).Then(traffic.Gets(EachOf(A0, A1))),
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
		kit.Settled(ctx, net, pods[0], clients...)
		for i := range held {
			held[i].Connection = "held"
		}
		net.ExpectNow(ctx, "connections are opened", held...)
		net.Terminate(ctx, pods[0])
		kit.ExpectSlices(ctx, net, svc, "the pod starts terminating", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(found, check.As("the EndpointSlices")).NotTo(ContainElement(HaveField("Endpoints", ContainElement(HaveField("Conditions.Ready", HaveValue(BeTrue()))))))
		})
		kit.Settled(ctx, net, net.Backends(ctx, "marker", net.Node(1))[0], clients...)
		net.ExpectNow(ctx, "the only pod is terminating", held...)
	})

	check.It(spec.ProxyTerminatingConnectionsKept, "keeps established connections to a terminating pod, even after it stops being ready", check.KeepsTimeline(), check.Aside(spec.ProxyBackendChangeLossless),
		func(ctx context.Context, net *check.Network) {
			// Its readiness changes while it terminates, so it has a name.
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
			kit.Settled(ctx, net, first, kit.Hosts(net)...)
			net.ExpectNow(ctx, "connections are opened", held(check.AnsweredBy(first))...)
			second := net.Backends(ctx, "app", net.Node(2))[0]
			net.Expect(ctx, "a second endpoint is added", fresh(check.AnsweredByEach(first, second))...)
			kit.EveryRequest(ctx, net, func() {
				net.Terminate(ctx, first)
				net.Expect(ctx, "the first endpoint starts terminating", fresh(kit.OnlyBy(2, second))...)
			}, held(check.AnsweredBy(first))...)
			// Not serving either, the pod gets no new connection even where it is the only one.
			net.SetReady(ctx, first, false)
			net.SetReady(ctx, second, false)
			net.Expect(ctx, "no endpoint is ready, and the terminating one is not serving", fresh(check.Unanswered())...)
			net.ExpectNow(ctx, "a pod with open connections is terminating and not serving", check.About(spec.ProxyBackendChangeLossless, held(check.AnsweredBy(first))...)...)
		})
})
