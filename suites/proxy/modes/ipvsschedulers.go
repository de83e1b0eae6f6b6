package modes

import (
	"context"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// wantRoundRobinOrder returns the expectation that the pods respond in round-robin order, for several rounds.
func wantRoundRobinOrder(pods ...candidate.Pod) check.Want {
	const rounds = 5
	answered := check.AnsweredByEach(pods...)
	return check.Want{Text: answered.Text + " in round-robin order", Shots: rounds * len(pods), Met: func(os []candidate.Outcome) bool {
		for i, o := range os {
			if i >= len(pods) && o.Pod != os[i-len(pods)].Pod {
				return false
			}
		}
		return answered.Met(os)
	}}
}

// setUpServiceWithIPVSScheduler adds a node that uses the given IPVS scheduler, a client pod on that node, and a Service with three backends.
func setUpServiceWithIPVSScheduler(ctx context.Context, net *check.Network, scheduler string) (candidate.Node, candidate.Client, []candidate.Pod, *corev1.Service) {
	ginkgo.GinkgoHelper()
	node, client := addIPVSNodeWithClient(ctx, net, candidate.ProxyConfiguration{Scheduler: scheduler})
	pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
	svc := kit.ExposeSelectorless(ctx, net, "app", kit.OnNodePorts())
	net.CreateSlice(ctx, net.Slice(svc, pods...))
	return node, client, pods, svc
}

// leastConnectionsCheckBody returns the body of a check for an IPVS scheduler that counts open connections. Whenever one endpoint has fewer open
// connections than all the others, it must get every short connection, and also the next long-lived one.
func leastConnectionsCheckBody(scheduler string) check.TrafficBody {
	return func(ctx context.Context, net *check.Network) {
		_, from, pods, svc := setUpServiceWithIPVSScheduler(ctx, net, scheduler)
		to := check.ServiceAddress(svc, kit.ExposedPort)
		net.Expect(ctx, "the Service is created", check.Case{From: from, To: to, Want: check.AnsweredBy(pods...), Shots: 2})
		kit.Settled(ctx, net, from)
		free := slices.Clone(pods)
		for round := range 2 {
			for i := range pods {
				if len(free) == 1 {
					net.ExpectNow(ctx, fmt.Sprintf("every endpoint except %s has %d open connections, and that endpoint has %d", free[0].Name, round+1, round),
						check.Case{From: from, To: to, Want: check.AnsweredBy(free...), Shots: 3 * len(pods)})
				}
				held := check.Case{From: from, To: to, Connection: fmt.Sprintf("held-%d-%d", round, i), Want: check.AnsweredBy(free...), Shots: 1}
				by := net.ExpectNow(ctx, fmt.Sprintf("%d connections are held open", round*len(pods)+i), held)[0][0].Pod
				free = slices.DeleteFunc(free, func(p candidate.Pod) bool { return p.PodName == by })
			}
			free = slices.Clone(pods)
		}
	}
}

var _ = ginkgo.Describe("the IPVS scheduler", func() {
	check.It(spec.ProxyIPVSSchedulerRr, "chooses endpoints in round-robin order with the IPVS scheduler rr",
		func(ctx context.Context, net *check.Network) {
			_, client, pods, svc := setUpServiceWithIPVSScheduler(ctx, net, "rr")
			net.Expect(ctx, "the Service is created", check.Case{From: client, To: check.ServiceAddress(svc, kit.ExposedPort), Want: wantRoundRobinOrder(pods...)})
		})

	check.It(spec.ProxyIPVSSchedulerLc, "chooses the endpoint with the fewest open connections with the IPVS scheduler lc", leastConnectionsCheckBody("lc"))
	check.It(spec.ProxyIPVSSchedulerSed, "chooses the endpoint with the shortest expected delay with the IPVS scheduler sed", leastConnectionsCheckBody("sed"))
	check.It(spec.ProxyIPVSSchedulerNq, "chooses an idle endpoint, or else the least loaded one, with the IPVS scheduler nq", leastConnectionsCheckBody("nq"))

	check.It(spec.ProxyIPVSSchedulerDh, "sends all connections for a cluster IP to one endpoint with the IPVS scheduler dh", check.Needs(spec.RoutedClient),
		func(ctx context.Context, net *check.Network) {
			node, client, pods, svc := setUpServiceWithIPVSScheduler(ctx, net, "dh")
			clients := append(kit.ManyClients(node.Name)[:4], client, net.ClientPod(ctx, node.Name))
			cases := func(want check.Want) []check.Case {
				var cases []check.Case
				for _, from := range clients {
					cases = append(cases, check.Case{From: from, To: check.ServiceAddress(svc, kit.ExposedPort), Want: want})
				}
				return cases
			}
			outcomes := net.Expect(ctx, "the Service is created", cases(check.AlwaysBySame(pods...))...)
			chosen := candidate.Pod{PodName: outcomes[0][0].Pod}
			net.Expect(ctx, "one client has consistently reached "+chosen.Name, cases(check.AnsweredBy(chosen))...)
		})

	check.It(spec.ProxyIPVSSchedulerSh, "chooses the endpoint by client IP with the IPVS scheduler sh",
		func(ctx context.Context, net *check.Network) {
			node, _, pods, svc := setUpServiceWithIPVSScheduler(ctx, net, "sh")
			at := kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, check.Want{})[0].To
			cases := kit.FromEach(kit.ManyClients(node.Name), at, corev1.ProtocolTCP)
			chosen := kit.Settle(ctx, net, "the Service is created", cases, pods...)
			used := map[candidate.PodName]int{}
			for _, name := range chosen {
				used[name]++
			}
			check.Record("backends reached by the clients", "%v", used)
			Expect(len(used)).To(BeNumerically(">", 1), "backends reached by %d clients", len(cases))
			kit.Stay(ctx, net, "every client is pinned to a backend", cases, chosen)
		})
})
