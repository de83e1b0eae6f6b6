package cli

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/catches"
	"github.com/service-conformance/conformance/internal/run/quick"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestQuickSelectsExactlyItsChecksOnOneCluster(t *testing.T) {
	f := parsedFlags(t, "--tier=kind", "--quick")
	p, err := f.plan(io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	if n := len(p.Declarations.Selected()); n != len(quick.Checks()) {
		t.Errorf("%d checks are selected, want %d", n, len(quick.Checks()))
	}
	if clusters, err := f.kind.planClusters(f, p); err != nil || len(clusters) != 1 || clusters[0].Workers != 2 || clusters[0].Spares != 1 {
		t.Errorf("clusters %+v, error %v", clusters, err)
	}
}

func TestTheFastRunsCatchOrdinaryBugsOfOtherFeatures(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for flags, faults := range map[string][]string{
		"--smoke --suite allocation": {"last-node-port-refused"},
		"--smoke --suite proxy":      {"source-ranges-ignored", "external-name-proxied", "dns-srv-target-port", "stale-udp-flow", "hints-ignored"},
		"--quick --suite proxy":      {"node-port-change-ignored", "terminating-connections-cut", "unready-connections-cut"},
	} {
		for _, name := range faults {
			expectExit(t, t.TempDir(), report.ExitNonConformant, "run --fail-fast --seed 1 --expectations "+os.DevNull+" "+flags+" --fault "+name)
		}
	}
}

func TestAQuickRunDecidesEveryBehavior(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	dir := t.TempDir()
	stdout, stderr, _ := runConformance(t, dir, "run", "--quick", "--slow=false")
	if r, err := report.Open(filepath.Join(dir, "conformance-report")); err != nil || !r.PassesEveryBehavior() ||
		r.Verdict != report.InPart || !strings.Contains(stdout, "verdict: all six behaviors passed, ") || strings.Contains(stdout, "conformant in part") {
		t.Errorf("error %v\n%s%s", err, stdout, stderr)
	}
}

// A run on kind without --slow must catch the same faults in the six main Service behaviors as a run with --slow.
func TestSlowChecksRefuseNoFurtherFaultOfTheSixBehaviors(t *testing.T) {
	effort.Sweep(t)
	t.Setenv(runAsProgramEnvVar, "1")
	o := selftest.Options{Worker: []string{os.Args[0], "selftest", "worker"}, Parallel: 2, Setups: slices.Clone(selftest.Setups()[:1]), Recheck: true}
	o.Setups[0].Slow = true
	for _, f := range fault.All() {
		if slices.ContainsFunc(f.Breaks, quick.OfBehavior) && catches.Stored()[catches.Key{Fault: f.Name, Setup: "kind"}].Escape != "" {
			o.Faults = append(o.Faults, f)
		}
	}
	card, err := selftest.FindEscapes(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	for key, entry := range card.Table {
		if entry.Check != "" {
			t.Errorf("only --slow refuses %s, by %s", key.Fault, entry.Check)
		}
	}
}

func TestASmokeRunTouchesEveryBehaviorAndSaysWhatComesNext(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	stdout, stderr, code := runConformance(t, t.TempDir(), "run", "--smoke")
	if code != 0 || strings.Count(stdout, "passed in part") != 6 || !strings.Contains(stdout, "run --quick next") || !strings.Contains(stdout, "partial run (--smoke)") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
	for _, name := range []string{"band-offset-no-minimum", "lower-band-first", "duplicate-accepted", "port-names-repeated", "no-affinity", "affinity-never-expires", "internal-local-ignored"} {
		expectExit(t, t.TempDir(), report.ExitNonConformant, "run --smoke --fail-fast --fault "+name)
	}
}

func TestAQuickRunIsPartialAndNoCertification(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stdout, stderr, code := runConformance(t, dir, "run", "--quick", "--focus", "api-type-*", "--skip", "api-type-change")
	r, err := report.Open(filepath.Join(dir, "conformance-report"))
	if err != nil || code != report.ExitConformant || !strings.Contains(stdout, "partial run (--quick)") || !strings.Contains(stdout, "verdict: conformant in part") {
		t.Fatalf("exit code %d, %v\n%s%s", code, err, stdout, stderr)
	}
	if s := r.Selection; !s.Quick || !slices.Equal(s.Skip, []string{"api-type-change"}) || !(&report.Selection{Quick: true}).Partial() {
		t.Errorf("selection %+v", s)
	}
	for _, c := range r.Checks {
		if !slices.Contains(quick.Checks(), c.Check) {
			t.Errorf("%q ran", c.Check)
		}
	}
	for args, want := range map[string]string{"certify --quick": "--quick cannot be used with certify", "certify --smoke": "--smoke cannot be used with certify", "run --smoke --quick": "first pass", "run --quick --slow": "omit --slow or --quick"} {
		if outputText := expectExit(t, dir, report.ExitUsage, args); !strings.Contains(outputText, want) {
			t.Errorf("%s: %s", args, outputText)
		}
	}
}

func TestASmokeRunCatchesMissingBandsWithASmallSample(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	s, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/18", faults: fault.Of(fault.Named("one-pool"))}), t.TempDir()
	stdout, stderr, code := runConformance(t, dir, s.arguments("run --smoke --seed 1 --focus alloc-upper-band-first-13")...)
	stored, err := os.ReadFile(filepath.Join(dir, "conformance-report", "report.json"))
	if err != nil || code != report.ExitNonConformant || !regexp.MustCompile(`\b100\d dynamically allocated addresses`).Match(stored) {
		t.Errorf("exit code %d, %v\n%s%s", code, err, stdout, stderr)
	}
}
