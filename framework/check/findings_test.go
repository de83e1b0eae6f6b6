package check

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
)

var _ = ginkgo.Describe("Await", func() {
	declareCheck("does not fail a case whose last scout was slow, beside one that never holds", func(ctx context.Context, net *Network) {
		pod := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: "backend"}, Node: "node-1"})
		slow := netip.MustParseAddrPort("10.96.0.8:80")
		fakeCandidate.nextClusterIPs = []string{"10.96.0.9"}
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To == slow && p.Timeout != firstPrecheckTimeout {
				return answerFrom(pod.Name)
			}
			return fakeCandidate.respondWithoutProxy(p)
		}
		net.virtual = false // sendPrechecks, which probes each case once before the full sample, runs only on a real clock
		seen := net.Await(ctx, "a change", time.Nanosecond,
			Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(pod)},
			Case{From: Host("node-0"), To: slow, Want: AnsweredBy(podNamed(pod.Name))},
		)
		gomega.Expect(seen[0].Failure).NotTo(gomega.BeEmpty())
		gomega.Expect(seen[1].Failure).To(gomega.BeEmpty())
	}, wantResult{verdict: result.Conformant})

	declareCheck("shortens the default wait of a known deviation once its set-up works", func(ctx context.Context, net *Network) {
		net.virtual = false
		gomega.Expect(state.MayStopAtKnownFailure(ConvergenceBound)).To(gomega.BeFalse())
		defer func(before []bug.Known) { harness.Active.KnownBugs = before }(harness.Active.KnownBugs)
		harness.Active.KnownBugs = []bug.Known{{Bug: bug.Bug{Requirement: spec.ProxyClusterIPReachable}}}
		gomega.Expect(state.MayStopAtKnownFailure(ConvergenceBound)).To(gomega.BeFalse())
		net.Converge(ctx, "the set-up", ConvergenceBound, func(gomega.Gomega) {})
		gomega.Expect(state.MayStopAtKnownFailure(ConvergenceBound)).To(gomega.BeTrue())
		gomega.Expect(state.MayStopAtKnownFailure(time.Minute)).To(gomega.BeFalse())
	}, wantResult{verdict: result.Conformant})

	declareCheck("counts a failure in a concurrent step against the requirement", func(_ context.Context, _ *Network) {
		Concurrently(2, func(i int) { gomega.Expect(i).To(gomega.BeZero(), "the second step") })
		Record("went on", "after the failure")
	}, wantResult{verdict: result.NonConformant, message: []string{"the second step"}, extraAssertions: func(t *testing.T, f checkRun) {
		if len(f.Untested) > 0 || len(f.Evidence) > 0 {
			t.Errorf("untested: %+v, evidence: %+v", f.Untested, f.Evidence)
		}
	}})

	throughBalancer := func(p candidate.Probe, _ int) candidate.Outcome {
		if p.To == serviceVIP {
			return answerFrom("a")
		}
		return outcomeWith(candidate.Dropped)
	}
	formerPort := Case{From: Balanced(), To: netip.AddrPortFrom(serviceVIP.Addr(), 81), Want: Unanswered()}
	declareCheck("takes an answer through a load balancer as the control of its client", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = throughBalancer
		net.Expect(ctx, "a change", formerPort, Case{From: Balanced(), To: serviceVIP, Want: AnsweredBy(podNamed("a"))})
	}, wantResult{verdict: result.Conformant})
	declareCheck("does not trust the silence of a load balancer without a control", func(ctx context.Context, net *Network) {
		fakeCandidate.respond = throughBalancer
		lenient := formerPort // a timeout also satisfies this case, so it does not prove that the client has connectivity
		lenient.Want.Silent = false
		net.Expect(ctx, "a change", formerPort, lenient)
	}, wantResult{verdict: result.Unknown, reason: "positive control: "})
})
