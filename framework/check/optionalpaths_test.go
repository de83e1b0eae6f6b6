package check

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
)

type dataPlaneWithExternalIP struct{ candidate.DataPlane }

var sharedExternalIP = netip.MustParseAddr("198.18.0.1")

func (dataPlaneWithExternalIP) ExternalAddresses() []netip.Addr {
	return []netip.Addr{sharedExternalIP}
}

var _ = ginkgo.Describe("an optional path", func() {
	const limit = time.Second
	external := netip.AddrPortFrom(sharedExternalIP, 80)
	// expectBoth expects a pod to reach a Service on its cluster IP, which the named backend serves, and on its external IP, which nothing serves.
	// probed says that the run tried that path before its checks.
	expectBoth := func(backend string, probed bool) TrafficBody {
		return func(ctx context.Context, net *Network) {
			net.virtual, net.plane = false, dataPlaneWithExternalIP{net.plane}
			client := net.ClientPod(ctx, "node-0")
			optional := Case{From: client, To: external, ToExternalIP: true, Want: AnsweredBy(podNamed("backend"))}
			if probed {
				net.description.Unserved = []string{contract.OptionalPath{Feature: spec.FeatureExternalIPs, Client: "pod", Protocol: "TCP"}.String()}
			}
			harness.Active.MaxWait = limit
			defer func() { harness.Active.MaxWait = 0 }()
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				for _, pod := range fakeCandidate.pods {
					if strings.HasPrefix(pod.Name, "plain") && p.To.Addr().String() == "10.96.0.99" {
						return candidate.Outcome{Result: candidate.Answered, Pod: pod.PodName, PodPort: BackendPort}
					}
				}
				if p.To == serviceVIP {
					return answerFrom(backend)
				}
				return fakeCandidate.respondWithoutProxy(p)
			}
			net.Expect(ctx, "the Service is created", optional, Case{From: client, To: serviceVIP, Want: AnsweredBy(podNamed("backend"))})
		}
	}
	triedPlainService := func(want bool) func(*testing.T, checkRun) {
		return func(t *testing.T, f checkRun) {
			if got := slices.ContainsFunc(f.Evidence, func(e result.Evidence) bool { return e.Name == "optional path" }); got != want {
				t.Errorf("tried a plain Service: %t, want %t", got, want)
			}
		}
	}
	declareCheck("is left out once a plain Service lacks it", expectBoth("backend", false),
		wantResult{verdict: result.Conformant, extraAssertions: triedPlainService(true)})
	declareCheck("is tried again by the next check", expectBoth("backend", false),
		wantResult{verdict: result.Conformant, extraAssertions: triedPlainService(true)})
	declareCheck("is not tried if the run found it unserved", expectBoth("backend", true),
		wantResult{verdict: result.Conformant, extraAssertions: triedPlainService(false)})
	declareCheck("hides no failure of another path", expectBoth("stranger", false), wantResult{verdict: result.NonConformant, message: []string{"stranger"}})
})
