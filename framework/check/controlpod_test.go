package check

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

// poolingDataPlane is a data plane that pretends to reuse a pod from a pool whenever Pod.AnyName is set.
type poolingDataPlane struct{ candidate.DataPlane }

func (p poolingDataPlane) StartPod(ctx context.Context, pod candidate.Pod) (candidate.Pod, error) {
	if pod.AnyName {
		pod.Name = "pooled-" + pod.Name
	}
	return p.DataPlane.StartPod(ctx, pod)
}

var _ = ginkgo.Describe("the control of a failure", func() {
	// unanswered returns a check body that expects responses from a pooled backend. The network drops traffic to every pod that the predicate rejects.
	unanswered := func(reachable func(candidate.Pod) bool) TrafficBody {
		return func(ctx context.Context, net *Network) {
			net.plane = poolingDataPlane{net.plane}
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				if !reachable(fakeCandidate.pods[p.To.Addr()]) {
					return outcomeWith(candidate.Dropped)
				}
				return fakeCandidate.respondWithoutProxy(p)
			}
			net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(net.Backends(ctx, "app", "node-1")...)})
		}
	}
	declareCheck("is unknown in a network that reaches pooled pods but no new one", unanswered(func(p candidate.Pod) bool { return p.AnyName }),
		wantResult{verdict: result.Unknown, reason: "positive control: the client (host of node-0) cannot reach pod control-"})
	declareCheck("lets the failure stand in a network that reaches new pods", unanswered(func(candidate.Pod) bool { return true }),
		wantResult{verdict: result.NonConformant})

	// betweenNodes returns a check body that expects want for an external client. From node-0, only the given clients reach the pods of other nodes.
	betweenNodes := func(crosses func(candidate.Client) bool, want Want) TrafficBody {
		return func(ctx context.Context, net *Network) {
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				if fakeCandidate.pods[p.To.Addr()].Node != "node-0" && !crosses(p.From) {
					return outcomeWith(candidate.Dropped)
				}
				return fakeCandidate.respondWithoutProxy(p)
			}
			net.Expect(ctx, "nothing", Case{From: Outside("node-0"), To: serviceVIP, Want: want})
		}
	}
	inCluster := func(c candidate.Client) bool { return c.Gateway == "" }
	declareCheck("accepts a drop if external clients reach only the pods of their gateway", betweenNodes(inCluster, Dropped()), wantResult{verdict: result.Conformant})
	declareCheck("lets the failure stand in such a network", betweenNodes(inCluster, AnsweredBy(candidate.Pod{PodName: candidate.PodName{Name: "app"}})),
		wantResult{verdict: result.NonConformant})
	declareCheck("is unknown if pods do not reach other nodes either", betweenNodes(func(candidate.Client) bool { return false }, Dropped()),
		wantResult{verdict: result.Unknown, reason: "positive control: the client (pod control-"})

	declareCheck("starts no pod while the assertion holds", func(ctx context.Context, net *Network) {
		net.plane = poolingDataPlane{net.plane}
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: serviceVIP, Want: Dropped()})
		for _, p := range fakeCandidate.pods {
			if !p.AnyName {
				Abort("pod %s was started", p.Name)
			}
		}
	}, wantResult{verdict: result.Conformant})
})
