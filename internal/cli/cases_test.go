package cli

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func runOnReference(t *testing.T, args ...string) (*report.Report, map[spec.ID]result.Verdict) {
	t.Helper()
	dir := t.TempDir()
	stdout, stderr, _ := runConformance(t, dir, append([]string{"run", "--slow=false", "--seed", "1", "--report-dir", "out"}, args...)...)
	r, err := report.Open(filepath.Join(dir, "out"))
	if err != nil {
		t.Fatalf("%v: %v\n%s%s", args, err, stdout, stderr)
	}
	if problems := r.Problems(); len(problems) > 0 {
		t.Errorf("%v: %v", args, problems)
	}
	verdicts := map[spec.ID]result.Verdict{}
	for _, v := range r.Requirements {
		verdicts[v.ID] = v.Verdict
	}
	return r, verdicts
}

func TestAVerdictFollowsFromAssertionsAboutItsRequirement(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	type verdicts = map[spec.ID]result.Verdict
	for name, c := range map[string]struct {
		args string
		want verdicts
	}{
		"a /28 has no static band": {
			"--service-cidr 10.96.0.0/28 --focus alloc-static-whole-lower-band",
			verdicts{spec.AllocStaticWholeLowerBand: result.NotJudged, spec.AllocStaticUpperBand: result.Conformant},
		},
		"a broken path costs only its own requirement": {
			"--fault external-ips-not-served --focus proxy-service-removed --skip *generated:*",
			verdicts{spec.ProxyServiceRemoved: result.Conformant, spec.ProxyExternalIPReachable: result.NonConformant},
		},
		"a failed set-up blocks the check's own requirement": {
			"--fault cluster-ip-not-served --focus proxy-service-removed --skip *generated:*",
			verdicts{spec.ProxyServiceRemoved: result.Unknown, spec.ProxyServiceAdded: result.NonConformant},
		},
		"an internal client does not decide a requirement about external ones": {
			"--lacking external-client --focus proxy-tcp-forwarded --focus proxy-nodeport-reachable --focus proxy-external-local-node-endpoints",
			verdicts{spec.ProxyTCPForwarded: result.Conformant, spec.ProxyNodePortReachable: result.Conformant, spec.ProxyExternalLocalNodeEndpoints: result.NotJudged},
		},
		"one node does not decide a Local policy": {
			"--lacking two-nodes --focus proxy-endpoint-added --focus proxy-policy-ready-backends",
			verdicts{spec.ProxyEndpointAdded: result.Conformant, spec.ProxyPolicyReadyBackends: result.NotJudged},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, got := runOnReference(t, strings.Fields(c.args)...)
			for id, want := range c.want {
				if got[id] != want {
					t.Errorf("%s is %q, want %q", id, got[id], want)
				}
			}
		})
	}
}

func TestSmallClustersFailNoCorrectProxy(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for _, lacking := range []string{"three-nodes,routed-client", "two-nodes,external-client"} {
		t.Run(lacking, func(t *testing.T) {
			t.Parallel()
			r, _ := runOnReference(t, "--suite", "proxy", "--lacking", lacking)
			if n := r.Summary.Checks; n.NonConformant+n.Unknown > 0 || n.Conformant == 0 {
				t.Errorf("checks: %+v", n)
			}
			for _, c := range r.Checks { // the generated "pairs" checks adapt to the cluster's size, so they must pass and not be skipped
				if strings.Contains(c.Check, "generated: pairs ") && c.Requirements[0] == spec.ProxyEveryWay && r.Candidate.Has(spec.TwoNodes) && c.Verdict != result.Conformant {
					t.Errorf("%s is %s: %s", c.Check, c.Verdict, c.Reason)
				}
			}
			omitted := harness.Omissions(&r.Candidate)
			for _, o := range omitted {
				if !slices.ContainsFunc(r.Checks, func(c report.CheckVerdict) bool { return slices.Contains(c.Omitted, o) }) {
					t.Errorf("no check says that it left out %s", o.Path)
				}
			}
			if len(omitted) < 2 {
				t.Errorf("left out: %v", omitted)
			}
		})
	}
}

func TestExplainSaysWhichPathsASmallClusterLeavesOut(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	stdout, _, code := runConformance(t, t.TempDir(), "explain", "--lang", "en", string(spec.ProxyServiceRemoved))
	if code != 0 || !strings.Contains(stdout, "external clients to external IPs") || !strings.Contains(stdout, "--outside") {
		t.Errorf("exit code %d:\n%s", code, stdout)
	}
}
