package check

import (
	"context"
	"net/netip"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result"
)

type restartableDataPlane struct {
	candidate.DataPlane
	candidate.NodeOwner
}

func (restartableDataPlane) StartProxy(context.Context, string, candidate.ProxyConfiguration) error {
	return nil
}

func (restartableDataPlane) AddNode(_ context.Context, node candidate.Node, _ candidate.ProxyConfiguration) (candidate.Node, error) {
	return node, nil
}

var _ = ginkgo.Describe("a starting proxy", func() {
	const limit = 400 * time.Millisecond
	fails := wantResult{verdict: result.NonConformant, message: []string{"own"}}
	for name, c := range map[string]struct {
		steps string
		// If late is set, the proxy starts serving once the time limit has expired and the control requests are sent. Otherwise it never does.
		late bool
		want wantResult
	}{
		"gets extra time on a new node":                  {"add", true, wantResult{verdict: result.Conformant}},
		"gets extra time after a restart":                {"add pass restart", true, wantResult{verdict: result.Conformant}},
		"gets extra time although another path works":    {"add pass-from-pod", true, wantResult{verdict: result.Conformant}},
		"fails if it never serves the path":              {"add", false, fails},
		"fails if it is late on a path that has worked":  {"add pass", true, fails},
		"fails if it is late after its startup deadline": {"add expire", true, fails},
	} {
		declareCheck(name, func(ctx context.Context, net *Network) {
			net.virtual, net.plane = false, restartableDataPlane{DataPlane: net.plane}
			baseline := netip.MustParseAddrPort("10.96.0.9:80")
			fakeCandidate.nextClusterIPs = []string{baseline.Addr().String()}
			serving := true
			fakeCandidate.respond = func(p candidate.Probe, _ int) candidate.Outcome {
				for _, pod := range fakeCandidate.pods {
					if p.To == baseline && strings.HasPrefix(pod.Name, "pace") {
						return candidate.Outcome{Result: candidate.Answered, Pod: pod.PodName, PodPort: BackendPort}
					}
				}
				if p.To != serviceVIP {
					serving = serving || c.late
				} else if serving {
					return answerFrom("backend")
				}
				return fakeCandidate.respondWithoutProxy(p)
			}
			expect := func(from candidate.Client) {
				net.ExpectWithin(ctx, "the Service changes", limit, Case{From: from, To: serviceVIP, Want: AnsweredBy(podNamed("backend"))})
			}
			for step := range strings.FieldsSeq(c.steps) {
				switch step {
				case "add":
					_, err := net.OwnNodes().AddNode(ctx, candidate.Node{Name: "own"}, candidate.ProxyConfiguration{})
					Must(err)
				case "restart":
					Must(net.OwnNodes().StartProxy(ctx, "own", candidate.ProxyConfiguration{}))
				case "pass":
					expect(Host("own"))
				case "pass-from-pod":
					expect(net.ClientPod(ctx, "own"))
				case "expire":
					net.proxyStartups["own"] = proxyStartup{deadline: time.Now()}
				}
			}
			serving = false
			expect(Host("own"))
		}, c.want)
	}
})
