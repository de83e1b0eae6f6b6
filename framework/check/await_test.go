package check

import (
	"context"
	"net/netip"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

var _ = ginkgo.Describe("polling in real time", func() {
	second := netip.AddrPortFrom(serviceVIP.Addr(), 81)
	// lagging returns cases for two ports of a slow proxy. Pod "old" answers on both until the first port has had three requests. After that,
	// "backend" answers on the first port, and the pod named by secondBy on the second. The returned map counts the early requests per port.
	lagging := func(net *Network, secondBy string) (cases []Case, before map[uint16]int) {
		net.virtual = false
		fakeCandidate.nextClusterIPs = []string{serviceVIP.Addr().String()}
		before = map[uint16]int{}
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			switch {
			case p.To.Addr() != serviceVIP.Addr():
				return fakeCandidate.respondWithoutProxy(p)
			case before[serviceVIP.Port()] < 3:
				before[p.To.Port()]++
				return answerFrom("old")
			case p.To == second:
				return answerFrom(secondBy)
			}
			return answerFrom("backend")
		}
		for _, to := range []netip.AddrPort{serviceVIP, second} {
			cases = append(cases, Case{From: Host("node-0"), To: to, Want: AnsweredBy(podNamed("backend"))})
		}
		return cases, before
	}

	declareCheck("sends one case of a node until the node has changed", func(ctx context.Context, net *Network) {
		cases, before := lagging(net, "backend")
		net.Expect(ctx, "the endpoint is replaced", cases...)
		gomega.Expect(before[second.Port()]).To(gomega.BeNumerically("<", before[serviceVIP.Port()]-1))
	}, wantResult{verdict: result.Conformant})

	declareCheck("does not poll a case that a timeout meets", func(ctx context.Context, net *Network) {
		net.virtual = false
		requests := 0
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To != serviceVIP {
				return fakeCandidate.respondWithoutProxy(p)
			}
			requests++
			return outcomeWith(candidate.Dropped)
		}
		want := NotBy(podNamed("backend"))
		want.Silent = false
		net.ExpectWithin(ctx, "the Service is deleted", 5*time.Second, Case{From: Host("node-0"), To: serviceVIP, Want: want})
		gomega.Expect(requests).To(gomega.Equal(1 + 2*want.Shots)) // one precheck request, then want.Shots each for the poll and the confirmation
	}, wantResult{verdict: result.Conformant})

	declareCheck("fails such a case if a backend answers after a timeout", func(ctx context.Context, net *Network) {
		net.virtual = false
		fakeCandidate.nextClusterIPs = []string{serviceVIP.Addr().String()}
		requests := 0
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To != serviceVIP {
				return fakeCandidate.respondWithoutProxy(p)
			}
			requests++
			if requests == 1 {
				return outcomeWith(candidate.Dropped)
			}
			return answerFrom("backend")
		}
		want := NotBy(podNamed("backend"))
		want.Silent = false
		net.ExpectWithin(ctx, "the Service is deleted", 10*realTimeLimit, Case{From: Host("node-0"), To: serviceVIP, Want: want})
	}, wantResult{verdict: result.NonConformant, message: []string{"by backend"}})

	declareCheck("fails a case that was not polled", func(ctx context.Context, net *Network) {
		cases, _ := lagging(net, "old")
		net.ExpectWithin(ctx, "the endpoint is replaced", 10*realTimeLimit, cases...)
	}, wantResult{verdict: result.NonConformant, message: []string{second.String(), "by old"}})
})

var _ = ginkgo.Describe("a wait with many cases", func() {
	// many returns the body of a check that probes many ports. The callback gives the outcome of the nth request to a port.
	many := func(answer func(port, n int) candidate.Outcome) TrafficBody {
		return func(ctx context.Context, net *Network) {
			fakeCandidate.nextClusterIPs = []string{serviceVIP.Addr().String()}
			requests := map[uint16]int{}
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				if p.To.Addr() != serviceVIP.Addr() {
					return fakeCandidate.respondWithoutProxy(p)
				}
				requests[p.To.Port()]++
				return answer(int(p.To.Port()), requests[p.To.Port()])
			}
			var cases []Case
			for port := range uint16(2 * manyCasesThreshold) {
				cases = append(cases, Case{From: Host("node-0"), To: netip.AddrPortFrom(serviceVIP.Addr(), port+1), Want: AnsweredBy(podNamed("backend"))})
			}
			net.Expect(ctx, "the Services are created", cases...)
		}
	}
	declareCheck("passes although no two polls in a row are free of errors", many(func(port, n int) candidate.Outcome {
		if n == port {
			return outcomeWith(candidate.Refused)
		}
		return answerFrom("backend")
	}), wantResult{verdict: result.Conformant})
	declareCheck("fails a case that is never answered, but not one that only loses its scouts", func(ctx context.Context, net *Network) {
		pod := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: "backend"}, Node: "node-1"})
		net.virtual, fakeCandidate.nextClusterIPs = false, []string{"10.96.0.9"}
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			switch precheck := p.Count == 1 && p.Repeats == 0; {
			case p.To.Addr() != serviceVIP.Addr():
				return fakeCandidate.respondWithoutProxy(p)
			case p.To.Port() == 1, p.To.Port() == 2 && precheck:
				return outcomeWith(candidate.Dropped)
			}
			return answerFrom(pod.Name)
		}
		var cases []Case
		for port := range uint16(2 * manyCasesThreshold) {
			cases = append(cases, Case{From: Host("node-0"), To: netip.AddrPortFrom(serviceVIP.Addr(), port+1), Want: AnsweredBy(podNamed(pod.Name))})
		}
		seen := net.Await(ctx, "the Services are created", realTimeLimit, cases...)
		gomega.Expect(seen[0].Failure).NotTo(gomega.BeEmpty())
		gomega.Expect(seen[1].Failure).To(gomega.BeEmpty())
	}, wantResult{verdict: result.Conformant})
	declareCheck("fails one case that is wrong now and then", many(func(port, n int) candidate.Outcome {
		if port == 7 && n%5 == 0 {
			return answerFrom("old")
		}
		return answerFrom("backend")
	}), wantResult{verdict: result.NonConformant, message: []string{"by old"}})
})
