package check

import (
	"context"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

const realTimeLimit = 50 * time.Millisecond

var _ = ginkgo.Describe("the pace of nodes", func() {
	plain := netip.MustParseAddrPort("10.96.0.9:80")
	// served sets up the fake nodes. Every node serves the Service under test, but slowNode does so only once caughtUp returns true.
	// servesBaseline selects the nodes that serve the trivial Service with which the suite measures their latency.
	served := func(net *Network, slowNode string, servesBaseline func(node string) bool, caughtUp func() bool) {
		net.virtual = false
		fakeCandidate.nextClusterIPs = []string{plain.Addr().String()}
		fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
			sender, _, _ := strings.Cut(p.From.Pod.Name, "-client-") // a shared client pod is named after its node
			switch {
			case p.To == serviceVIP && (p.From.Node != slowNode || caughtUp()):
				return answerFrom("backend")
			case p.To == plain && servesBaseline(sender):
				for _, pod := range fakeCandidate.pods {
					if strings.HasPrefix(pod.Name, "pace") {
						return candidate.Outcome{Result: candidate.Answered, Pod: pod.PodName, PodPort: BackendPort}
					}
				}
			}
			return fakeCandidate.respondWithoutProxy(p)
		}
	}
	cases := func(nodes ...string) (all []Case) {
		for _, node := range nodes {
			all = append(all, Case{From: Host(node), To: serviceVIP, Want: AnsweredBy(podNamed("backend"))})
		}
		return all
	}
	never := func() bool { return false }
	everywhere := func(string) bool { return true }
	nowhere := func(string) bool { return false }
	hasPace := func(t *testing.T, f checkRun) {
		for _, e := range f.Evidence {
			if e.Name == "pace" {
				return
			}
		}
		t.Errorf("the evidence does not tell the pace: %+v", f.Evidence)
	}

	declareCheck("makes a demand unknown that one node does not meet, where that node follows nothing else either", func(ctx context.Context, net *Network) {
		served(net, "node-2", func(node string) bool { return node != "node-2" }, never)
		net.ExpectWithin(ctx, "the Service is created", realTimeLimit, cases("node-0", "node-1", "node-2")...)
	}, wantResult{verdict: result.Unknown, reason: "nodes node-2 did not serve a control Service"})
	declareCheck("leaves a demand unmet that one node does not meet, where that node follows a plain Service", func(ctx context.Context, net *Network) {
		served(net, "node-2", everywhere, never)
		net.ExpectWithin(ctx, "the Service is created", realTimeLimit, cases("node-0", "node-2")...)
	}, wantResult{verdict: result.NonConformant, message: []string{"node-2"}, extraAssertions: hasPace})
	declareCheck("leaves a demand unmet that no node meets, where none follows a plain Service", func(ctx context.Context, net *Network) {
		served(net, "node-2", nowhere, never)
		net.ExpectWithin(ctx, "the Service is created", realTimeLimit, cases("node-2")...)
	}, wantResult{verdict: result.NonConformant, message: []string{"node-2"}})
	// stalling makes a backend accept each connection, and respond only within LossTimeout, if at all. It counts the requests that waited so long.
	stalling := func(responds bool, longWaits *int) TrafficBody {
		return func(ctx context.Context, net *Network) {
			served(net, "", everywhere, never)
			others := fakeCandidate.respond
			fakeCandidate.respond = func(p candidate.Probe, request int) candidate.Outcome {
				if p.To != serviceVIP || responds && p.Timeout >= LossTimeout {
					return others(p, request)
				}
				if p.Timeout >= LossTimeout {
					*longWaits++
				}
				return candidate.Outcome{Result: candidate.Dropped, Stranger: true}
			}
			net.ExpectWithin(ctx, "the Service is created", realTimeLimit, cases("node-0")...)
		}
	}
	var longWaits int
	declareCheck("passes a backend that is slower than every poll but the last", stalling(true, new(0)), wantResult{verdict: result.Conformant})
	declareCheck("waits long only once for a backend that never responds", stalling(false, &longWaits), wantResult{
		verdict: result.NonConformant,
		extraAssertions: func(t *testing.T, _ checkRun) {
			if longWaits != 1 {
				t.Errorf("%d requests had the long timeout", longWaits)
			}
		},
	})
	for name, c := range map[string]struct {
		lag  time.Duration
		want wantResult
	}{
		"is unknown if the proxy of the check's own node is throttled": {600 * time.Millisecond, wantResult{verdict: result.Unknown, reason: "nodes own took"}},
		"fails if that proxy serves other Services at once":            {0, wantResult{verdict: result.NonConformant, message: []string{"own"}}},
		"fails if that proxy serves nothing":                           {time.Hour, wantResult{verdict: result.NonConformant, message: []string{"own"}}},
	} {
		declareCheck(name, func(ctx context.Context, net *Network) {
			asked := sync.OnceValue(time.Now)
			served(net, "own", func(string) bool { return time.Since(asked()) >= c.lag }, never)
			net.ExpectWithin(ctx, "the Service is created", 20*realTimeLimit, cases("own")...)
		}, c.want)
	}

	declareCheck("gives a demand more time where a plain Service took as long", func(ctx context.Context, net *Network) {
		exposed := false
		served(net, "node-2", func(string) bool { exposed = true; return true }, func() bool { return exposed })
		net.ExpectWithin(ctx, "the Service is created", realTimeLimit, cases("node-0", "node-2")...)
	}, wantResult{verdict: result.Conformant, extraAssertions: hasPace})
})
