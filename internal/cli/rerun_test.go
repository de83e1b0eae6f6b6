package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/report/bundle"
)

func expectExitAndOutput(t *testing.T, dir string, code int, want string, args ...string) string {
	t.Helper()
	stdout, stderr, got := runConformance(t, dir, args...)
	if got != code || !strings.Contains(stdout+stderr, want) {
		t.Errorf("%q: exit code %d, want %d and %q\n%s%s", args, got, code, want, stdout, stderr)
	}
	return stdout
}

func TestRerunsMergeIntoOneResult(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	expectExit(t, dir, 1, "run --report-dir a --seed 1 --fault port-names-repeated --focus api-port-names-unique-1")
	expectExit(t, dir, 0, "run --report-dir b --seed 2 --focus api-type-values-1")
	expectExit(t, dir, 1, "report merge b a --out conformance-report")
	expectExitAndOutput(t, dir, 0, "1 check failed before a retry", "run", "--rerun", "conformance-report")
	if r := openDefaultReport(t, dir); len(r.Checks) != 2 || r.Selection.MergedRuns != 3 {
		t.Errorf("got %d checks of %d runs, want 2 of 3", len(r.Checks), r.Selection.MergedRuns)
	}
	for _, name := range []string{"junit_01.xml", "requirements.xml", "report.md", "report.html"} {
		if !strings.Contains(mustReadFile(t, filepath.Join(dir, "conformance-report", name)), "failed before a retry") {
			t.Errorf("%s does not show the retry", name)
		}
	}
	if stale, _ := filepath.Glob(filepath.Join(dir, "*/previous/*.xml")); len(stale) > 0 {
		t.Errorf("CI would collect %q", stale)
	}
}

func TestBehaviorsAreSelectedByName(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	expectExitAndOutput(t, dir, 0, "proxy-affinity-timeout (MUST)", "explain", "session", "affinity")
	expectExitAndOutput(t, dir, 64, "did you mean conflicts?", "list", "--focus", "conflict")
	out := expectExitAndOutput(t, dir, 0, "proxy-affinity-timeout-1", "list", "--focus", "session affinity,band-offsets", "--skip", "band offsets")
	if strings.Contains(out, "alloc-band-") {
		t.Errorf("a skipped behavior is selected:\n%s", out)
	}
}

func TestOutputSaysWhatToDoNext(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustWriteFile(t, filepath.Join(dir, "art.zip"), "PK\x03\x04"+strings.Repeat("{", 40))
	expectExitAndOutput(t, dir, 64, "unzip it", "report", "badge", "art.zip")
	out := expectExitAndOutput(t, dir, 2, "not applicable     proxy-affinity-timeout: ", "run", "--focus", "proxy-affinity-timeout-1", "--feature=-SessionAffinity")
	if strings.Contains(out, "DualStack") || !strings.Contains(out, "built-in reference") || !strings.Contains(out, "--tier cluster") {
		t.Errorf("want the reference to be named, and no unrelated profile:\n%s", out)
	}
	const id = "proxy-traffic-distribution-same-node"
	if out, _, _ := runConformance(t, dir, "run", "--focus", id, "--profile", "ServiceCIDR"); !strings.Contains(out, "--focus '"+id+": *'") {
		t.Errorf("no hint at a narrower focus:\n%s", out)
	}
}

func TestMetricsOfAPublishedBundleHaveItsMode(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r, err := bundle.OpenReport(storedBundlePath)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, r.Submitter.Project, r.Submitter.Version, "dsr", "bundle.tar.gz")
	mustWriteFile(t, file, mustReadFile(t, storedBundlePath))
	expectExitAndOutput(t, dir, 0, "metrics.prom", "report", "render", file, "--format", "metrics", "--to", "out")
	if !strings.Contains(mustReadFile(t, filepath.Join(dir, "out/metrics.prom")), `variant="dsr"`) {
		t.Error("the labels lack the mode")
	}
}
