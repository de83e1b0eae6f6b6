package check

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
)

// poolingPlane returns a pooled pod whenever any name will do.
type poolingPlane struct{ candidate.DataPlane }

func (p poolingPlane) StartPod(ctx context.Context, pod candidate.Pod) (candidate.Pod, error) {
	if pod.AnyName {
		pod.Name = "pooled-" + pod.Name
	}
	return p.DataPlane.StartPod(ctx, pod)
}

var _ = ginkgo.Describe("the control of a failure", func() {
	// unanswered expects answers from a pooled backend, in a network where only some pods can be reached at all.
	unanswered := func(reachable func(candidate.Pod) bool) TrafficBody {
		return func(ctx context.Context, net *Network) {
			net.plane = poolingPlane{net.plane}
			script.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				if !reachable(script.pods[p.To.Addr()]) {
					return outcome(candidate.Dropped)
				}
				return script.podsOnly(p)
			}
			net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: vip, Want: AnsweredBy(net.Backends(ctx, "app", "node-1")...)})
		}
	}
	it("is unknown in a network that reaches pooled pods but no new one", unanswered(func(p candidate.Pod) bool { return p.AnyName }),
		wantResult{verdict: Unknown, reason: "positive control: the client (host of node-0) cannot reach pod control-"})
	it("lets the failure stand in a network that reaches new pods", unanswered(func(candidate.Pod) bool { return true }),
		wantResult{verdict: NonConformant})

	it("starts no pod while the assertion holds", func(ctx context.Context, net *Network) {
		net.plane = poolingPlane{net.plane}
		net.Expect(ctx, "nothing", Case{From: Host("node-0"), To: vip, Want: Dropped()})
		for _, p := range script.pods {
			if !p.AnyName {
				Abort("pod %s was started", p.Name)
			}
		}
	}, wantResult{verdict: Conformant})
})
