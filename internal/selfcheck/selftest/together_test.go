package selftest

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/util/glob"
	_ "github.com/service-conformance/conformance/suites/allocation"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

// ipvsLikeFaults are the faults that match the known deviations of kube-proxy in IPVS mode.
const ipvsLikeFaults = "external-local-falls-back internal-local-falls-back external-local-from-inside affinity-never-expires"

// All cases are in this one test, because a process can run the checks only once.
func TestFaultsTogetherHideNoOther(t *testing.T) {
	effort.Sweep(t)
	const externalLocal = "*generated: applies externalTrafficPolicy Local*"
	cases := []struct {
		setup, mode, faults, focus string
		fails                      []spec.ID // the requirements that must fail; if nil, the run must exit 0
	}{
		{"kind", environment.IPVS, ipvsLikeFaults, "proxy-*: *", nil},
		{"kind", environment.DefaultProxyMode, "external-local-from-inside", externalLocal, []spec.ID{spec.ProxyExternalLocalFromCluster}},
		{"kind", environment.IPVS, ipvsLikeFaults + " external-local-ignored-on-third-port", externalLocal, []spec.ID{spec.ProxyExternalLocalNodeEndpoints}},
		{"kind", environment.IPVS, ipvsLikeFaults + " terminating-mixed-with-ready", "proxy-terminating-avoided: *", []spec.ID{spec.ProxyTerminatingAvoided}},
		{"kind", environment.IPVS, ipvsLikeFaults + " affinity-lost-on-change", "proxy-affinity-client-ip: *", []spec.ID{spec.ProxyAffinityClientIP}},
		{"certificate-16", environment.DefaultProxyMode, "band-offset-no-maximum lower-band-kept", "*divides added ServiceCIDRs*", []spec.ID{spec.AllocBandOffsetMaximum, spec.AllocUpperBandFirst}},
		{"certificate-16", environment.DefaultProxyMode, "band-offset-no-maximum lower-band-recycled node-port-lower-band-recycled", "*upper band while Services are repeatedly created and deleted", []spec.ID{spec.AllocUpperBandFirst, spec.AllocNodePortUpperBandFirst}},
	}
	runs, results := make([]report.Run, len(cases)), make([][]result.Result, len(cases))
	var turns []runner.Turn
	for i, c := range cases {
		setup := &Setups()[slices.IndexFunc(Setups(), func(s Setup) bool { return s.Name == c.setup })]
		cluster := imitateWithFaults(t, setup, c.faults)
		what := cluster.Describe()
		what.ProxyMode = c.mode // this only selects which known deviations apply
		expectations, err := report.RunExpectations(&what)
		if err != nil {
			t.Fatal(err)
		}
		runs[i] = report.Run{Candidate: what, Expectations: expectations, Started: time.Now()}
		turn := runner.Turn{Only: map[string]bool{}, Options: runner.Options{Selection: setup.selection(), Candidate: cluster, RunID: RunID, Seed: seed}}
		turn.KnownBugs = runs[i].KnownBugs()
		turn.Sink = func(e result.Event) {
			if e.Result != nil {
				results[i] = append(results[i], *e.Result)
			}
		}
		for _, d := range harness.All() {
			if glob.Compile(c.focus)(d.Name) {
				turn.Only[d.Name], turn.Only[result.DisplayName(d.Name, setup.ServiceCIDR)] = true, true
			}
		}
		turns = append(turns, turn)
	}
	runner.InTurn(t.Context(), turns)
	for i, c := range cases {
		r := report.Build(runs[i], results[i])
		var broken []spec.ID
		for k := range r.Checks {
			broken = append(broken, r.Checks[k].BrokenMusts()...)
		}
		if (r.ExitCode() == report.ExitConformant) != (c.fails == nil) || slices.ContainsFunc(c.fails, func(id spec.ID) bool { return !slices.Contains(broken, id) }) {
			var summary strings.Builder
			r.WriteSummary(&summary, report.Palette{})
			t.Errorf("%s in %s mode: want failures of %v, got %v:\n%s", c.faults, c.mode, c.fails, broken, &summary)
		}
	}
}

func imitateWithFaults(t *testing.T, setup *Setup, names string) candidate.Candidate {
	t.Helper()
	faults, err := fault.Parse(strings.Fields(names)...)
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := setup.Imitate(reference.Options{Faults: faults, Apart: true, Seed: seed})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cluster.Close(context.Background()) })
	return cluster
}
