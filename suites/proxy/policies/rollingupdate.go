package policies

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// rollingUpdate is a Service with a pod on each of the first two nodes, and clients that keep using it while the pods are replaced.
type rollingUpdate struct {
	svc             *corev1.Service
	pods            []candidate.Pod // the ready pod of each node
	paths           []check.Case    // the client (From) and destination (To) of each connection to test
	openConnections []check.Case    // long-lived connections, each of which must stay with the pod that it first reached
}

// startRollingUpdate waits until every path (a client and a destination) reaches one of the pods, and then opens a long-lived connection on each path.
func startRollingUpdate(ctx context.Context, net *check.Network, svc *corev1.Service, pods []candidate.Pod, paths ...check.Case) *rollingUpdate {
	ginkgo.GinkgoHelper()
	r := &rollingUpdate{svc: svc, pods: pods, paths: net.WithinClaims(paths...)}
	by := check.AnsweredBy(pods...)
	net.Expect(ctx, "the Service is created", r.newConnectionCases(by)...)
	kit.Settled(ctx, net, check.Host(pods[0].Node), check.Host(pods[1].Node))
	for _, c := range r.newConnectionCases(by) {
		c.Connection = "held"
		r.openConnections = append(r.openConnections, c)
	}
	for k, outcomes := range check.NeedSent(net.ExpectNow(ctx, "connections are opened", r.openConnections...)) {
		i := slices.IndexFunc(pods, func(p candidate.Pod) bool { return p.PodName == outcomes[0].Pod })
		r.openConnections[k].Want = check.AnsweredBy(pods[i])
	}
	return r
}

// newConnectionCases returns a case for each of r.paths that opens new connections and has the given expectation.
func (r *rollingUpdate) newConnectionCases(want check.Want) []check.Case {
	cases := slices.Clone(r.paths)
	for i := range cases {
		cases[i].Want = want
	}
	return cases
}

// replacePod replaces the pod on the i-th node as a rolling update does: the new pod becomes ready, and then the old pod starts
// terminating, keeps serving for a while, and exits. The given requirement fails if traffic does not move to the new pod.
// Connections that are lost during the replacement fail only the stricter requirement proxy-backend-change-lossless.
func (r *rollingUpdate) replacePod(ctx context.Context, net *check.Network, i int, requirement spec.ID) {
	ginkgo.GinkgoHelper()
	old := r.pods[i]
	next := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: net.Name("app")}, Node: old.Node, Labels: old.Labels, Unready: true})
	all := append(slices.Clone(r.pods), next)
	check.Deciding(func() {
		kit.Lossless(ctx, net, spec.ProxyBackendChangeLossless, func() {
			net.SetReady(ctx, next, true)
			net.Terminate(ctx, old)
			r.pods[i] = next
			net.Expect(ctx, "a new pod is ready and the pod it replaces is terminating", r.newConnectionCases(kit.OnlyBy(len(all), r.pods...))...)
		}, r.newConnectionCases(check.AnsweredBy(all...))...)
	}, requirement)
	check.Deciding(func() {
		net.ExpectNow(ctx, "a pod with open connections is terminating", r.openConnections...)
	}, spec.ProxyTerminatingConnectionsKept)
	r.openConnections = slices.DeleteFunc(r.openConnections, func(c check.Case) bool {
		return c.Want.Met([]candidate.Outcome{{Result: candidate.Answered, Pod: old.PodName}})
	})
	// r.openConnections no longer includes the connections to the old pod, so the pod can now be removed.
	current := check.AnsweredBy(r.pods...)
	check.Deciding(func() {
		kit.Lossless(ctx, net, spec.ProxyBackendChangeLossless, func() {
			net.Remove(ctx, old)
			kit.ExpectListed(ctx, net, r.svc, "the terminating pod has exited", r.pods...)
			net.Expect(ctx, "the terminating pod has exited, then another Service is created",
				append(r.newConnectionCases(current), kit.CaughtUp(ctx, net, check.Host(net.Node(0)), check.Host(net.Node(1)))...)...)
		}, r.newConnectionCases(current)...)
	}, requirement)
}

var _ = ginkgo.Describe("a rolling update", func() {
	check.It(spec.ProxyBackendChangeTransparent, "loses no connection during a rolling update with internalTrafficPolicy Local", check.KeepsTimeline(),
		check.Also(spec.ProxyTerminatingConnectionsKept), check.Aside(spec.ProxyBackendChangeLossless),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app", kit.InternalLocal))
			to := check.ServiceAddress(svc, kit.ExposedPort)
			r := startRollingUpdate(ctx, net, svc, pods,
				check.Case{From: net.ClientPod(ctx, net.Node(0)), To: to}, check.Case{From: check.Host(net.Node(0)), To: to},
				check.Case{From: net.ClientPod(ctx, net.Node(1)), To: to})
			for i := range pods {
				r.replacePod(ctx, net, i, spec.ProxyBackendChangeTransparent)
			}
		})

	check.It(spec.ProxyTerminatingDrains, "loses no connection in a rolling update or scale-down with externalTrafficPolicy Local", check.KeepsTimeline(),
		check.Also(spec.ProxyTerminatingConnectionsKept), check.Aside(spec.ProxyBackendChangeLossless),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts(), kit.ExternalLocal))
			r := startRollingUpdate(ctx, net, svc, pods,
				check.Case{From: kit.Arriving(net, 0), To: kit.OnNode(net, 0, svc)}, check.Case{From: kit.Arriving(net, 1), To: kit.OnNode(net, 1, svc)})
			for i := range pods {
				r.replacePod(ctx, net, i, spec.ProxyTerminatingDrains)
			}
			check.Deciding(func() {
				by := check.AnsweredBy(r.pods...)
				kit.EveryRequest(ctx, net, func() {
					net.Terminate(ctx, r.pods[0])
					// Cluster IP traffic is not subject to the Local policy, so it moves to the other node's pod. That shows that the proxy has synced.
					net.Expect(ctx, "the last pod on a node starts terminating",
						append(r.newConnectionCases(by), kit.ClusterIPCalls(svc, kit.OnlyBy(2, r.pods[1]), check.Host(net.Node(0)))...)...)
				}, r.newConnectionCases(by)...)
			}, spec.ProxyTerminatingDrains)
		})
})
