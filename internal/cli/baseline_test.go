package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func TestAJobSkipsItsKnownFailuresUntilTheyAreFixed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const run, job = "run --suite proxy --focus proxy-internal-local-drops-1,proxy-hairpin-1 ", "--expectations baseline.yaml "
	const known = "--fault internal-local-falls-back "
	expectExit(t, dir, 1, run+known+"--seed 1")
	expectExit(t, dir, 0, "report baseline conformance-report --update baseline.yaml")
	out, _, code := runConformance(t, dir, strings.Fields(run+job+known+"--seed 2 --reference-seed 3")...)
	for _, want := range []string{"verdict: no new failures, 1 known", "1 check skipped", "unguarded", "expected failure"} {
		if code != 0 || !strings.Contains(out, want) || strings.Contains(out, "band offsets") {
			t.Errorf("the summary lacks %q, or has a row of the API server:\n%s", want, out)
		}
	}
	for _, file := range []string{"junit_01.xml", "requirements.xml"} {
		text := mustReadFile(t, filepath.Join(dir, "conformance-report", file))
		if !strings.Contains(text, "Not triaged") || strings.Contains(text, "></skipped>") || strings.Contains(text, "alloc-") {
			t.Errorf("%s must have the reason, and only what was selected:\n%s", file, text)
		}
	}

	expectExit(t, dir, 0, run+job+known+"--run-listed")
	expectCommandPrints(t, dir, 1, "1 new failure, a pod cannot reach itself", run+job+known+"--fault hairpin-lost")
	expectExit(t, dir, 1, run+job+"--fail-on-unexpected-pass")
	expectCommandPrints(t, dir, 0, "now passing", run+job+"--run-listed")
	expectExit(t, dir, 0, "report baseline conformance-report --update baseline.yaml --prune")
	expectExit(t, dir, 1, run+job+known)
}

func TestAnEmptyExpectationsFileFailsARunOnAShould(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "empty.yaml"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const run = "run --focus proxy-terminating-connections-kept-1 --fault unready-connections-cut"
	expectExit(t, dir, 0, run)
	expectExit(t, dir, 1, run+" --expectations empty.yaml")
}

func TestABaselineOfAnotherCatalogueGetsAWarning(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "old.yaml"), []byte("run: {seed: 1, catalogue: 29}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	expectExitAndOutput(t, dir, 0, "the baseline is of catalogue 29", "run", "--focus", "proxy-hairpin-1", "--expectations", "old.yaml")
}

func TestThePublishedBaselinesAreShortAndHideNoBrokenAffinity(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	paths, err := filepath.Glob("../../hack/candidates/*/kind/baseline.yaml")
	if err != nil || len(paths) < 2 {
		t.Fatal(paths, err)
	}
	for _, path := range paths {
		dir, text := t.TempDir(), mustReadFile(t, path)
		if err := os.WriteFile(filepath.Join(dir, "baseline.yaml"), []byte(text), 0o600); err != nil || len(text) >= 9000 {
			t.Fatalf("%s has %d bytes, error %v", path, len(text), err)
		}
		expectExit(t, dir, 1, "run --suite proxy --quick --fail-fast --fault no-affinity --expectations baseline.yaml")
	}
}

func TestPruneKeepsWhatANarrowerRunCannotShow(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const run = "run --focus proxy-internal-local-drops-1 --seed 1 "
	expectExit(t, dir, 1, run+"--fault internal-local-falls-back")
	expectExit(t, dir, 64, "report baseline conformance-report --update b.yaml --prune")
	expectExit(t, dir, 0, "report baseline conformance-report --update b.yaml")
	expectCommandPrints(t, dir, 0, "run with DualStack", run+"--expectations b.yaml --run-listed --feature=-DualStack")
	expectExit(t, dir, 0, "report baseline conformance-report --update b.yaml --prune")
	if text := mustReadFile(t, filepath.Join(dir, "b.yaml")); !strings.Contains(text, "- proxy-internal-local-drops-1") {
		t.Errorf("the entry is gone:\n%s", text)
	}
}

func TestAPremiseIsBlamedOnlyIfTheCasePassesWithoutIt(t *testing.T) {
	t.Parallel()
	for fault, blamed := range map[string]bool{"hints-ignored": false, "ready-unset-is-not": true} {
		r, _ := runOnReference(t, "--seed", "1", "--fault", fault, "--focus", "proxy-every-way-4")
		text, _, err := report.Baseline(report.BaselineOptions{}, r)
		if err != nil || strings.Contains(string(text), "proxy-ready-unset-used") != blamed || strings.Count(string(text), "- requirement") != 1 {
			t.Errorf("%s: error %v\n%s", fault, err, text)
		}
	}
	expectExit(t, t.TempDir(), 1, "run --seed 1 --slow --fault internal-policy-on-external-traffic --focus proxy-every-way-13")
}
