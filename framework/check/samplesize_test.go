package check

import (
	"context"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

var _ = ginkgo.Describe("the sample of a wait", func() {
	// await runs one wait for the pods to answer. It reports whether the wait passed.
	await := func(ctx context.Context, net *Network, answer func() candidate.Outcome, pods ...candidate.Pod) bool {
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To != serviceVIP {
				return fakeCandidate.respondWithoutProxy(p)
			}
			return answer()
		}
		return net.Await(ctx, "a change", ConvergenceBound, Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(pods...)})[0].Failure == ""
	}
	start := func(ctx context.Context, net *Network, name string) candidate.Pod {
		return net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: name}, Node: "node-1"})
	}
	by := func(pod candidate.Pod) candidate.Outcome {
		return candidate.Outcome{Result: candidate.Answered, Pod: pod.PodName}
	}

	for name, wrong := range map[string]candidate.Outcome{"loses": outcomeWith(candidate.Dropped), "misroutes": answerFrom("old")} {
		declareCheck("fails a proxy that "+name+" 5% of the requests, once that has shown repeatedly", func(ctx context.Context, net *Network) {
			random, pod, repeatedly, passes := rand.New(rand.NewPCG(1, 0)), start(ctx, net, "app"), 0, 0
			for repeatedly < 200 {
				seen := 0
				passed := await(ctx, net, func() candidate.Outcome {
					if random.IntN(20) > 0 {
						return by(pod)
					}
					seen++
					return wrong
				}, pod)
				if seen > 3 {
					repeatedly++
				}
				if seen > 3 && passed {
					passes++
				}
			}
			gomega.Expect(passes).To(gomega.BeZero())
		}, wantResult{verdict: result.Conformant})

		declareCheck("passes a proxy that "+name+" requests until the deadline", func(ctx context.Context, net *Network) {
			random, pod := rand.New(rand.NewPCG(2, 0)), start(ctx, net, "app")
			for i := range 100 {
				converged := net.Now().Add(ConvergenceBound - time.Duration(i%2*random.IntN(int(ConvergenceBound))))
				passed := await(ctx, net, func() candidate.Outcome {
					if net.Now().Before(converged) && random.IntN(1+i) == 0 {
						return wrong
					}
					return by(pod)
				}, pod)
				gomega.Expect(passed).To(gomega.BeTrue())
			}
		}, wantResult{verdict: result.Conformant})
	}

	declareCheck("does not grow for a proxy that is wrong until it has applied the change", func(ctx context.Context, net *Network) {
		pod, converged, after := start(ctx, net, "app"), net.Now().Add(time.Second), 0
		await(ctx, net, func() candidate.Outcome {
			if net.Now().Before(converged) {
				return answerFrom("old")
			}
			after++
			return by(pod)
		}, pod)
		gomega.Expect(after).To(gomega.BeNumerically("<=", 3+31+3))
	}, wantResult{verdict: result.Conformant})

	declareCheck("reaches each backend that may answer", func(ctx context.Context, net *Network) {
		random, pods := rand.New(rand.NewPCG(3, 0)), []candidate.Pod{start(ctx, net, "a"), start(ctx, net, "b"), start(ctx, net, "c")}
		for range 100 {
			passed := await(ctx, net, func() candidate.Outcome {
				return []candidate.Outcome{by(pods[0]), by(pods[1]), outcomeWith(candidate.Refused)}[random.IntN(3)]
			}, pods...)
			gomega.Expect(passed).To(gomega.BeFalse())
		}
	}, wantResult{verdict: result.Conformant})
})

func TestSampleSizesFollowFromTheBound(t *testing.T) {
	if n := TrialsUntil(0.5); n != 30 { // 2^-30 < 1e-9 < 2^-29
		t.Errorf("TrialsUntil(0.5) = %d", n)
	}
	if n := TrialsUntil(1); n != 1 {
		t.Errorf("TrialsUntil(1) = %d", n)
	}
	if n := OrderedBy(); n != 13 { // 1/13! < 1e-9 < 1/12!
		t.Errorf("OrderedBy() = %d", n)
	}
}
