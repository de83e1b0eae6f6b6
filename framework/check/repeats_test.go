package check

import (
	"context"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/control"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
)

var _ = ginkgo.Describe("after a requirement has failed", func() {
	// servedAfter expects a pod to answer directly, and through a Service that is served only after a delay.
	servedAfter := func(delay time.Duration, failed spec.ID) TrafficBody {
		return func(ctx context.Context, net *Network) {
			harness.Active.Failed = func() []spec.ID { return []spec.ID{failed} }
			defer func() { harness.Active.Failed = nil }()
			pod := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: "backend"}, Node: "node-1"})
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				if p.To == serviceVIP && fakeCandidate.virtualTime >= delay {
					return answerFrom(pod.Name)
				}
				return fakeCandidate.respondWithoutProxy(p)
			}
			direct := Case{From: Host("node-0"), To: control.PodAddress(pod, serviceVIP.Addr()), Want: AnsweredBy(pod)}
			net.Expect(ctx, "a change", direct, Case{From: Host("node-0"), To: serviceVIP, Want: AnsweredBy(podNamed(pod.Name))})
		}
	}
	const own, late = spec.ProxyClusterIPReachable, 25 * time.Second

	declareCheck("gives a slow proxy the full time for it", servedAfter(late, own), wantResult{verdict: result.Conformant})
	declareCheck("fails it again after the full time", servedAfter(time.Hour, own),
		wantResult{verdict: result.NonConformant, message: []string{"not met within 30s"}})
})
