package affinity

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// clientsWithDistinctIPs returns clients with distinct source IPs, for connecting to node ports on node 0. They are all external if the test
// environment has an external client with many source IPs. Otherwise they are three client pods, plus the single-IP external client, if any.
func clientsWithDistinctIPs(ctx context.Context, net *check.Network) []candidate.Client {
	ginkgo.GinkgoHelper()
	switch {
	case net.Has(spec.RoutedClient):
		return kit.ManyClients(net.Node(0))
	case net.Has(spec.ExternalClient):
		return append(kit.ClientPods(ctx, net), check.Outside(net.Node(0)))
	}
	return kit.ClientPods(ctx, net)
}

func countDifferentPods(a, b []candidate.PodName) int {
	n := 0
	for i := range a {
		if a[i] != b[i] {
			n++
		}
	}
	return n
}

// createAffinityService creates a NodePort Service with session affinity, and an EndpointSlice for pods. The returned function replaces the endpoints.
func createAffinityService(ctx context.Context, net *check.Network, name string, pods ...candidate.Pod) (*corev1.Service, func(pods ...candidate.Pod)) {
	ginkgo.GinkgoHelper()
	svc := net.Expose(ctx, kit.Exposed(name, kit.Sticky(), kit.WithoutSelector(), kit.OnNodePorts()))
	slice := net.CreateSlice(ctx, net.Slice(svc, pods...))
	return svc, func(pods ...candidate.Pod) {
		slice.Endpoints = net.Slice(svc, pods...).Endpoints
		slice = net.UpdateSlice(ctx, slice)
	}
}

var _ = ginkgo.Describe("session affinity", func() {
	engine.Declare(engine.Row{ID: "proxy-affinity-client-ip-1", Requirement: spec.ProxyAffinityClientIP, Options: engine.Options{check.KeepsTimeline()},
		Title: "keeps each client on one pod with sessionAffinity ClientIP, via the cluster IP and node ports", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1, A2), TypeNodePort, AffinityClientIP)).Then(
				From(Pods(0, 2), Hosts(1)).To(ClusterIP).And(Outside().To(NodePort)).Gets(PinnedTo(A0, A1, A2))),
		}})

	check.It(spec.ProxyAffinityClientIP, "applies session affinity again after a Service loses and regains its endpoints", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
			svc, list := createAffinityService(ctx, net, "app", pods...)
			cases := kit.FromEach(clientsWithDistinctIPs(ctx, net), kit.OnNode(net, 0, svc), corev1.ProtocolTCP)
			kit.Settle(ctx, net, "the Service is created", cases, pods...)
			list()
			net.Expect(ctx, "its endpoints are removed", check.Case{From: check.Outside(net.Node(0)), To: kit.OnNode(net, 0, svc), Want: check.NotBy(pods...)})
			list(pods...)
			chosen := kit.Settle(ctx, net, "its endpoints are restored", cases, pods...)
			kit.Stay(ctx, net, "every client reconnects", cases, chosen)
		})

	check.It(spec.ProxyAffinityClientIP, "keeps a client on one pod per Service when it uses two Services with session affinity", check.KeepsTimeline(), check.Backends(4),
		func(ctx context.Context, net *check.Network) {
			one := net.Backends(ctx, "one", net.Node(0), net.Node(1), net.Node(2))
			two := net.Backends(ctx, "two", net.Node(0), net.Node(1), net.Node(2))
			first := net.Expose(ctx, kit.Exposed("one", kit.Sticky(), kit.OnNodePorts()))
			second := net.Expose(ctx, kit.Exposed("two", kit.Sticky(), kit.OnNodePorts()))
			clients := clientsWithDistinctIPs(ctx, net)
			toFirst, toSecond := kit.FromEach(clients, kit.OnNode(net, 0, first), corev1.ProtocolTCP), kit.FromEach(clients, kit.OnNode(net, 0, second), corev1.ProtocolTCP)
			atFirst := kit.Settle(ctx, net, "the first Service is created", toFirst, one...)
			atSecond := kit.Settle(ctx, net, "the second Service is created", toSecond, two...)
			kit.Stay(ctx, net, "every client has used the second Service too", toFirst, atFirst)
			kit.Stay(ctx, net, "every client has used the first Service again", toSecond, atSecond)
		})

	check.It(spec.ProxyAffinityClientIP, "keeps a client on one pod for each port of a Service with session affinity", check.KeepsTimeline(), check.Aside(spec.ProxyAffinityScopeDeclared),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
			ports := check.WithPorts(check.Port("a", corev1.ProtocolTCP, 80, check.BackendPort), check.Port("b", corev1.ProtocolTCP, 81, check.BackendPort))
			clients := clientsWithDistinctIPs(ctx, net)
			differOn := func(name string) int {
				svc := net.Expose(ctx, check.Service(name, kit.Selecting("app"), ports, kit.Sticky(), kit.OnNodePorts()))
				a := kit.FromEach(clients, kit.OnNode(net, 0, svc), corev1.ProtocolTCP)
				b := kit.FromEach(clients, kit.OnNodePort(net, 0, svc, 1), corev1.ProtocolTCP)
				atA := kit.Settle(ctx, net, "the Service is created", a, pods...)
				// Connect to the second port in reverse client order. A round-robin proxy would otherwise give each client the same pod on both ports.
				slices.Reverse(b)
				atB := kit.Settle(ctx, net, "every client has used the first port", b, pods...)
				slices.Reverse(atB)
				kit.Stay(ctx, net, "every client has used the second port too", a, atA)
				return countDifferentPods(atA, atB)
			}
			differ := differOn("app")
			check.Record("clients with different pods on the two ports", "%d of %d", differ, len(clients))
			switch net.Declared(spec.AffinityScope) {
			case "service":
				check.Separately(func() {
					Expect(differ).To(BeZero(), "clients with different pods on the two ports; affinity is declared to be per Service")
				}, spec.ProxyAffinityScopeDeclared)
			case "port":
				for tried := len(clients); differ == 0 && tried < check.TrialsUntil(1-1/float64(len(pods))); tried += len(clients) {
					differ = differOn(net.Name("app")) // retry with a new Service, because a few clients may all get the same pod on both ports by chance
				}
				check.Separately(func() {
					Expect(differ).NotTo(BeZero(), "clients with different pods on the two ports; affinity is declared to be per port")
				}, spec.ProxyAffinityScopeDeclared)
			}
		})

	check.It(spec.ProxyAffinityClientIP, "preserves session affinity when the Service gains a label or port, or another Service is created", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
			svc := net.Expose(ctx, kit.Exposed("app", kit.Sticky(), kit.WithoutSelector(), kit.OnNodePorts()))
			slice := net.CreateSlice(ctx, net.Slice(svc, pods...))
			cases := kit.FromEach(clientsWithDistinctIPs(ctx, net), kit.OnNode(net, 0, svc), corev1.ProtocolTCP)
			chosen := kit.Settle(ctx, net, "the Service is created", cases, pods...)
			net.Change(ctx, svc.Name, `{"metadata":{"labels":{"changed":"yes"},"annotations":{"example.com/changed":"yes"}}}`)
			kit.Settled(ctx, net, check.Host(net.Node(0)))
			kit.Stay(ctx, net, "the Service is labeled and another Service is created", cases, chosen)
			ports, err := json.Marshal(append(slices.Clone(svc.Spec.Ports), check.Port("more", corev1.ProtocolTCP, 81, check.BackendPort)))
			check.Must(err)
			changed := net.Change(ctx, svc.Name, fmt.Sprintf(`{"spec":{"ports":%s}}`, ports))
			slice.Ports = net.Slice(changed, pods...).Ports // reuse the slice, because a separate check covers Services with several slices
			net.UpdateSlice(ctx, slice)
			added := kit.OnNodePort(net, 0, changed, 2)
			net.Expect(ctx, "a port is added to the Service", check.Case{From: check.Outside(net.Node(0)), To: added, Want: check.AnsweredBy(pods...)})
			kit.Stay(ctx, net, "a port has been added to the Service", cases, chosen)
		})

	check.It(spec.ProxyAffinityClientIP, "keeps a client on one node-local pod with session affinity and Local traffic policies", check.KeepsTimeline(), check.Backends(3),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(0), net.Node(0), net.Node(1), net.Node(2))
			local := pods[:3]
			svc := net.Expose(ctx, kit.Exposed("app", kit.Sticky(), kit.OnNodePorts(), kit.InternalLocal, kit.ExternalLocal))
			inside := net.ClientPod(ctx, net.Node(0))
			cases := append(
				kit.FromEach(kit.ManyClients(net.Node(0)), kit.OnNode(net, 0, svc), corev1.ProtocolTCP),
				kit.FromEach([]candidate.Client{inside, inside, check.Host(net.Node(0))}, check.ServiceAddress(svc, kit.ExposedPort), corev1.ProtocolTCP)...)
			cases[len(cases)-2].Protocol = corev1.ProtocolUDP
			chosen := kit.Settle(ctx, net, "the Service is created", cases, local...)
			kit.Stay(ctx, net, "every client is pinned to a pod", cases, chosen)
		})

	engine.Declare(engine.Row{ID: "proxy-affinity-client-ip-6", Requirement: spec.ProxyAffinityClientIP, Options: engine.Options{check.KeepsTimeline(), check.Also(spec.ProxyAffinityNone)},
		Title: "turns session affinity on and off when sessionAffinity is updated", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1, A2))).Then(Pods(0).To(ClusterIP).Gets(EachOf(A0, A1, A2))).Deciding(spec.ProxyAffinityNone),
			When("sessionAffinity becomes ClientIP", Service("app", AffinityClientIP)).Then(Pods(0).To(ClusterIP).Gets(PinnedTo(A0, A1, A2))).Deciding(spec.ProxyAffinityClientIP),
			When("sessionAffinity becomes None", Service("app", AffinityNone)).Then(Pods(0).To(ClusterIP).Gets(EachOf(A0, A1, A2))).Deciding(spec.ProxyAffinityNone),
		}})

	engine.Declare(engine.Row{ID: "proxy-affinity-none-1", Requirement: spec.ProxyAffinityNone, Options: engine.Options{check.KeepsTimeline()},
		Title: "spreads one client's connections over all endpoints with sessionAffinity None", Steps: Steps{
			When("the Service is created", Service("app", Selects(A0, A1, A2), TypeNodePort)).Then(
				Pods(0).To(ClusterIP).And(Hosts(1).To(ClusterIP).Port(0), Outside(2).To(NodePort)).Gets(EachOf(A0, A1, A2))),
		}})

	check.It(spec.ProxyAffinityClientsIndependent, "does not pin all client IPs to the same pod with sessionAffinity ClientIP", check.KeepsTimeline(), check.Needs(spec.RoutedClient),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
			// The Service name is unique to this check, because a proxy may carry affinity over from a deleted Service with the same name and pods.
			svc, _ := createAffinityService(ctx, net, "independent", pods...) // all endpoints exist before any client is pinned
			for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
				to := kit.OnNode(net, 0, svc)
				if protocol == corev1.ProtocolUDP {
					to = kit.OnNodePort(net, 0, svc, 1)
				}
				used := map[candidate.PodName]int{}
				for _, pod := range kit.Settle(ctx, net, "the Service is created, "+string(protocol), kit.FromEach(clientsWithDistinctIPs(ctx, net), to, protocol), pods...) {
					used[pod]++
				}
				check.Record("clients per pod, "+string(protocol), "%v", used)
				// The probability that 32 clients all get the same one of three pods is 3 * 3^-32.
				Expect(len(used)).To(BeNumerically(">", 1), "pods reached by %d clients with distinct source IPs, %s", candidate.ClientAddresses, protocol)
			}
		})

	check.It(spec.ProxyAffinityBackendLost, "moves only the clients that session affinity pinned to a pod when that pod is deleted", check.KeepsTimeline(), check.Aside(spec.ProxyAffinityBackendAdded),
		func(ctx context.Context, net *check.Network) {
			pods, port := kit.UnsharedBackends(ctx, net, "app", 8086, net.Node(0), net.Node(1), net.Node(2))
			svc := net.Expose(ctx, kit.Exposed("app", port, kit.Sticky(), kit.OnNodePorts()))
			expectOnlyAffectedClientsMove(ctx, net, svc, pods, "a pod is deleted", func(pod candidate.Pod, _ []candidate.Pod) { net.Remove(ctx, pod) })
		})

	check.It(spec.ProxyAffinityBackendLost, "moves only the clients that session affinity pinned to a pod when that pod becomes unready", check.KeepsTimeline(), check.Aside(spec.ProxyAffinityBackendAdded),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
			svc := net.Expose(ctx, kit.Exposed("app", kit.Sticky(), kit.OnNodePorts()))
			expectOnlyAffectedClientsMove(ctx, net, svc, pods, "a pod becomes unready", func(pod candidate.Pod, _ []candidate.Pod) { net.SetReady(ctx, pod, false) })
		})

	check.It(spec.ProxyAffinityBackendLost, "moves only the clients pinned to a pod that leaves the Service but still backs another Service", check.KeepsTimeline(), check.Aside(spec.ProxyAffinityBackendAdded),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
			keeper := net.Expose(ctx, kit.Exposed("keeper", kit.WithoutSelector()))
			net.CreateSlice(ctx, net.Slice(keeper, pods...))
			svc, endpoints := createAffinityService(ctx, net, "app", pods...)
			expectOnlyAffectedClientsMove(ctx, net, svc, pods, "a pod leaves the Service but still backs another one",
				func(_ candidate.Pod, left []candidate.Pod) { endpoints(left...) })
		})

	check.It(spec.ProxyAffinityFirstPacket, "answers the first SYN or datagram of each new client with sessionAffinity ClientIP", func(ctx context.Context, net *check.Network) {
		pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
		expectFirstPacketAnswered(ctx, net, corev1.ProtocolTCP, pods, clients)
		if net.Claims(spec.FeatureUDP) {
			expectFirstPacketAnswered(ctx, net, corev1.ProtocolUDP, pods, clients)
		}
	})

	check.It(spec.ProxyAffinityBackendAdded, "preserves session affinity when endpoints are added", check.KeepsTimeline(), check.Backends(3),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(0), net.Node(1), net.Node(2))
			svc, endpoints := createAffinityService(ctx, net, "app", pods[:2]...)
			cases := kit.FromEach(clientsWithDistinctIPs(ctx, net), kit.OnNode(net, 0, svc), corev1.ProtocolTCP)
			chosen := kit.Settle(ctx, net, "the Service is created", cases, pods[:2]...)
			endpoints(pods...)
			kit.Settled(ctx, net, check.Host(net.Node(0)))
			kit.Stay(ctx, net, "endpoints have been added", cases, chosen)
		})
})

// expectFirstPacketAnswered fails only if the first packet of every client is lost. It adds Services, each new to the clients, until one
// is answered, or until that many losses are less likely than check.FalseAlarm on a network that drops one packet in six.
func expectFirstPacketAnswered(ctx context.Context, net *check.Network, protocol corev1.Protocol, pods []candidate.Pod, clients []candidate.Client) {
	ginkgo.GinkgoHelper()
	answered, tried := false, 0
	for !answered && tried < check.TrialsUntil(5./6) {
		svc := kit.ExposeSelectorless(ctx, net, net.Name("app"), kit.Sticky())
		net.CreateSlice(ctx, net.Slice(svc, pods...))
		kit.Settled(ctx, net, clients...)
		cases := kit.FromEach(clients, check.ServiceAddress(svc, kit.ExposedPort), protocol)
		for i, c := range cases {
			o := net.Send(ctx, candidate.Probe{From: c.From, To: c.To, Protocol: protocol})[0][0]
			answered, cases[i].Want = answered || o.Result == candidate.Answered && o.Repeated == 0, check.AnsweredBy(pods...)
		}
		net.Expect(ctx, "the clients connect again", cases...)
		tried += len(cases)
	}
	subject := check.As("the first %s packets of new clients", protocol).Expected("answered").Observed("all %d were lost, and later ones were answered", tried)
	Expect(answered, subject).To(BeTrue())
}

// expectOnlyAffectedClientsMove pins clients to the pods of svc, and calls disablePod to take one pod out of service. It asserts that the clients of
// that pod get pinned to one of the remaining pods, and that all other clients keep their pod.
func expectOnlyAffectedClientsMove(ctx context.Context, net *check.Network, svc *corev1.Service, pods []candidate.Pod, what string, disablePod func(pod candidate.Pod, left []candidate.Pod)) {
	ginkgo.GinkgoHelper()
	clients := clientsWithDistinctIPs(ctx, net)
	chosen := kit.Settle(ctx, net, "the Service is created", kit.FromEach(clients, kit.OnNode(net, 0, svc), corev1.ProtocolTCP), pods...)
	lost := chosen[0]
	k := slices.IndexFunc(pods, func(pod candidate.Pod) bool { return pod.PodName == lost })
	left := slices.Delete(slices.Clone(pods), k, k+1)
	disablePod(pods[k], left)
	var movers, stayers []candidate.Client
	var kept []candidate.PodName
	for i, c := range clients {
		if chosen[i] == lost {
			movers = append(movers, c)
		} else {
			stayers, kept = append(stayers, c), append(kept, chosen[i])
		}
	}
	check.Record("clients pinned to the removed or unready pod", "%d of %d", len(movers), len(clients))
	check.Deciding(func() {
		moved := kit.FromEach(movers, kit.OnNode(net, 0, svc), corev1.ProtocolTCP)
		to := kit.Settle(ctx, net, what, moved, left...)
		kit.Stay(ctx, net, "the clients of the removed or unready pod have moved to another pod", moved, to)
	}, spec.ProxyAffinityBackendLost)
	check.Deciding(func() {
		kit.Stay(ctx, net, "the pod that other clients were pinned to is removed or unready", kit.FromEach(stayers, kit.OnNode(net, 0, svc), corev1.ProtocolTCP), kept)
	}, spec.ProxyAffinityBackendAdded)
}
