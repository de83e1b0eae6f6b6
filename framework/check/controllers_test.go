package check

import (
	"context"
	"net/netip"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/service-conformance/conformance/internal/result"
)

var _ = ginkgo.Describe("the pace of the controllers", func() {
	// slowly simulates slow controllers: EndpointSlices list the pod that measures their latency only after the given number of reads.
	slowly := func(net *Network, idle int) {
		net.virtual = false
		fakeCandidate.nextClusterIPs = []string{"10.96.0.9"}
		reads := 0
		fakeCandidate.readyAddresses = func() (all []netip.Addr) {
			reads++
			if reads > idle {
				for a, pod := range fakeCandidate.pods {
					if strings.HasPrefix(pod.Name, "pace") {
						all = append(all, a)
					}
				}
			}
			return all
		}
	}
	hasPaceEvidence := func(text string) func(*testing.T, checkRun) {
		return func(t *testing.T, f checkRun) {
			for _, e := range f.Evidence {
				if e.Name == "pace" && strings.Contains(e.Value, text) {
					return
				}
			}
			t.Errorf("the evidence does not tell that %s: %+v", text, f.Evidence)
		}
	}
	holds := func(net *Network, condition func() bool) {
		ginkgo.GinkgoHelper()
		net.Converge(context.Background(), "a pod is listed", realTimeLimit, func(g gomega.Gomega) { g.Expect(condition()).To(gomega.BeTrue(), "listed") })
	}

	declareCheck("gives a demand more time where a plain pod took as long", func(_ context.Context, net *Network) {
		slowly(net, 3)
		holds(net, func() bool {
			fakeCandidate.mu.Lock()
			defer fakeCandidate.mu.Unlock()
			return len(fakeCandidate.pods) > 0 // holds only once the control pod exists, which is after the limit
		})
	}, wantResult{verdict: result.Conformant, extraAssertions: hasPaceEvidence("reconciled a control pod")})
	declareCheck("leaves a demand unmet where they follow a plain pod", func(_ context.Context, net *Network) {
		slowly(net, 0)
		holds(net, func() bool { return false })
	}, wantResult{verdict: result.NonConformant, message: []string{"a pod is listed", "listed"}, extraAssertions: hasPaceEvidence("reconciled a control pod")})
	declareCheck("leaves a demand unmet where they do nothing at all", func(_ context.Context, net *Network) {
		slowly(net, 1<<30)
		holds(net, func() bool { return false })
	}, wantResult{verdict: result.NonConformant, message: []string{"a pod is listed"}, extraAssertions: hasPaceEvidence("did not reconcile a control pod")})
})
