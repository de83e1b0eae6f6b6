package check

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

var _ = ginkgo.Describe("an assertion on published addresses", func() {
	// Only serviceVIP works, and it is not the address that was published first.
	stale, other := netip.MustParseAddr("10.96.0.8"), netip.MustParseAddr("10.96.0.9")
	publishing := func(inTurn ...[]netip.Addr) TrafficBody {
		return func(ctx context.Context, net *Network) {
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				if p.To == serviceVIP {
					return answerFrom("a")
				}
				return fakeCandidate.respondWithoutProxy(p)
			}
			addresses, reads := []netip.Addr{stale}, 0
			published := func() []netip.Addr { reads++; return inTurn[(reads-1)%len(inTurn)] }
			net.ExpectAtPublished(ctx, "nothing", ConvergenceBound, &addresses, published, func(all []netip.Addr) (cases []Case) {
				for _, a := range all {
					cases = append(cases, Case{From: Host("node-0"), To: netip.AddrPortFrom(a, serviceVIP.Port()), Want: AnsweredBy(podNamed("a"))})
				}
				return cases
			})
		}
	}
	declareCheck("follows a withdrawn address to its successor", publishing([]netip.Addr{stale}, nil, []netip.Addr{serviceVIP.Addr()}), wantResult{verdict: result.Conformant})
	declareCheck("fails for a dead address that stays published", publishing([]netip.Addr{serviceVIP.Addr(), stale}), wantResult{verdict: result.NonConformant, message: []string{"10.96.0.8"}})
	declareCheck("fails if no address is published any more", publishing(nil), wantResult{verdict: result.NonConformant, message: []string{"10.96.0.8"}})
	declareCheck("fails for dead addresses that keep changing", publishing([]netip.Addr{other}, []netip.Addr{stale}), wantResult{verdict: result.NonConformant})
})
