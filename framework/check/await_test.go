package check

import (
	"context"
	"net/netip"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
)

var _ = ginkgo.Describe("polling in real time", func() {
	second := netip.AddrPortFrom(vip.Addr(), 81)
	// lagging returns cases for two ports. The first port is served correctly from its fourth request on, and from then
	// on the pod secondBy answers on the second. before counts the requests to each port until then.
	lagging := func(net *Network, secondBy string) (cases []Case, before map[uint16]int) {
		net.virtual = false
		script.virtualIPs = []string{vip.Addr().String()}
		before = map[uint16]int{}
		script.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			switch {
			case p.To.Addr() != vip.Addr():
				return script.podsOnly(p)
			case before[vip.Port()] < 3:
				before[p.To.Port()]++
				return by("old")
			case p.To == second:
				return by(secondBy)
			}
			return by("backend")
		}
		for _, to := range []netip.AddrPort{vip, second} {
			cases = append(cases, Case{From: Host("node-0"), To: to, Want: AnsweredBy(podNamed("backend"))})
		}
		return cases, before
	}

	it("sends one case of a node until the node has changed", func(ctx context.Context, net *Network) {
		cases, before := lagging(net, "backend")
		net.Expect(ctx, "the endpoint is replaced", cases...)
		gomega.Expect(before[second.Port()]).To(gomega.BeNumerically("<", before[vip.Port()]-1))
	}, wantResult{verdict: Conformant})

	it("does not poll a case that a timeout meets", func(ctx context.Context, net *Network) {
		net.virtual = false
		requests := 0
		script.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To != vip {
				return script.podsOnly(p)
			}
			requests++
			return outcome(candidate.Dropped)
		}
		want := NotBy(podNamed("backend"))
		want.Silent = false
		net.ExpectWithin(ctx, "the Service is deleted", 5*time.Second, Case{From: Host("node-0"), To: vip, Want: want})
		gomega.Expect(requests).To(gomega.Equal(1 + 2*want.Shots)) // a scout, the poll and the confirmation
	}, wantResult{verdict: Conformant})

	it("fails such a case if a backend answers after a timeout", func(ctx context.Context, net *Network) {
		net.virtual = false
		script.virtualIPs = []string{vip.Addr().String()}
		requests := 0
		script.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			if p.To != vip {
				return script.podsOnly(p)
			}
			requests++
			if requests == 1 {
				return outcome(candidate.Dropped)
			}
			return by("backend")
		}
		want := NotBy(podNamed("backend"))
		want.Silent = false
		net.ExpectWithin(ctx, "the Service is deleted", 10*pacedBound, Case{From: Host("node-0"), To: vip, Want: want})
	}, wantResult{verdict: NonConformant, message: []string{"by backend"}})

	it("fails a case that was not polled", func(ctx context.Context, net *Network) {
		cases, _ := lagging(net, "old")
		net.ExpectWithin(ctx, "the endpoint is replaced", 10*pacedBound, cases...)
	}, wantResult{verdict: NonConformant, message: []string{second.String(), "by old"}})
})

var _ = ginkgo.Describe("a wait with many cases", func() {
	// many returns a check of many ports, in which answer gives the outcome of the nth request to each.
	many := func(answer func(port, n int) candidate.Outcome) TrafficBody {
		return func(ctx context.Context, net *Network) {
			script.virtualIPs = []string{vip.Addr().String()}
			requests := map[uint16]int{}
			script.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				if p.To.Addr() != vip.Addr() {
					return script.podsOnly(p)
				}
				requests[p.To.Port()]++
				return answer(int(p.To.Port()), requests[p.To.Port()])
			}
			var cases []Case
			for port := range uint16(2 * manyCases) {
				cases = append(cases, Case{From: Host("node-0"), To: netip.AddrPortFrom(vip.Addr(), port+1), Want: AnsweredBy(podNamed("backend"))})
			}
			net.Expect(ctx, "the Services are created", cases...)
		}
	}
	it("passes although no two polls in a row are free of errors", many(func(port, n int) candidate.Outcome {
		if n == port {
			return outcome(candidate.Refused)
		}
		return by("backend")
	}), wantResult{verdict: Conformant})
	it("fails a case that is never answered, but not one that only loses its scouts", func(ctx context.Context, net *Network) {
		pod := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: "backend"}, Node: "node-1"})
		net.virtual, script.virtualIPs = false, []string{"10.96.0.9"}
		script.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			switch scout := p.Count == 1 && p.Repeats == 0; {
			case p.To.Addr() != vip.Addr():
				return script.podsOnly(p)
			case p.To.Port() == 1, p.To.Port() == 2 && scout:
				return outcome(candidate.Dropped)
			}
			return by(pod.Name)
		}
		var cases []Case
		for port := range uint16(2 * manyCases) {
			cases = append(cases, Case{From: Host("node-0"), To: netip.AddrPortFrom(vip.Addr(), port+1), Want: AnsweredBy(podNamed(pod.Name))})
		}
		seen := net.Await(ctx, "the Services are created", pacedBound, cases...)
		gomega.Expect(seen[0].Failure).NotTo(gomega.BeEmpty())
		gomega.Expect(seen[1].Failure).To(gomega.BeEmpty())
	}, wantResult{verdict: Conformant})
	it("fails one case that is wrong now and then", many(func(port, n int) candidate.Outcome {
		if port == 7 && n%5 == 0 {
			return by("old")
		}
		return by("backend")
	}), wantResult{verdict: NonConformant, message: []string{"by old"}})
})
