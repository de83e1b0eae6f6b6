package cli

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// rareFaultFlags inject a fault that rarely shows: only one in 256 randomly allocated addresses is wrongly taken from the lower band.
const rareFaultFlags = "--smoke --fault one-pool --parallel 1 --service-cidr 10.96.0.0/16"

func expectCommandPrints(t *testing.T, dir string, code int, want, command string) string {
	t.Helper()
	return expectExitAndOutput(t, dir, code, want, strings.Fields(command)...)
}

func TestAPassingSampleClearsNothing(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	out := expectCommandPrints(t, dir, 1, "Rerun", "run "+rareFaultFlags+" --seed 4 --focus api-*,alloc-duplicate-refused-2,alloc-dynamic-random-1")
	if !strings.Contains(out, ",alloc-upper-band-first:?*") {
		t.Errorf("the command leaves out the requirement's own checks:\n%s", out)
	}
	mustWriteFile(t, filepath.Join(dir, "first/report.json"), mustReadFile(t, filepath.Join(dir, "conformance-report/report.json")))
	expectExit(t, dir, 1, "run "+rareFaultFlags+" --rerun conformance-report")
	if out, _, _ := runConformance(t, dir, "report", "diff", "first", "conformance-report"); strings.Contains(out, "Fixed bugs") {
		t.Error(out)
	}
}

func TestAFocusOnItsBehaviorClearsAFixedBug(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const run = "run --smoke --suite allocation --seed 1 --report-dir "
	expectExit(t, dir, 1, run+"a --fault lower-band-first")
	expectExit(t, dir, 0, run+"b --focus upper-band-first")
	runConformance(t, dir, "report", "merge", "a", "b", "--out", "conformance-report") // ignore the exit code, because the fault breaks other behaviors too
	if v := openDefaultReport(t, dir).ByID()["alloc-upper-band-first"]; v.Verdict != "conformant" {
		t.Errorf("the merged report has %+v", v)
	}
	expectCommandPrints(t, dir, 0, "failed before a retry", "run --smoke --rerun a --report-dir a")
}

func TestOnlyAllChecksOfARequirementMakeItsPassUnexpected(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	mustWriteFile(t, filepath.Join(dir, "k.yaml"), "{format: 2, extends: built-in, deviations: [{requirement: proxy-affinity-client-ip, reason: known}]}")
	expectExit(t, dir, 0, "run --smoke --seed 1 --fault affinity-not-for-unconnected-udp --focus proxy-affinity-client-ip --expectations k.yaml")
	mustWriteFile(t, filepath.Join(dir, "k.yaml"), "{format: 2, deviations: [{requirement: proxy-dns-reverse, reason: known}]}")
	expectCommandPrints(t, dir, 1, "update the list", "run --focus proxy-dns-reverse --expectations k.yaml --fail-on-unexpected-pass")
}

func TestABaselineCoversTheChecksThatADroppedWriteEnds(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const run = "run --focus alloc-service-cidr-overlap-unique --fault dynamic-create-resets"
	expectExit(t, dir, 1, run)
	expectExit(t, dir, 0, "report baseline conformance-report --update k.yaml")
	expectExit(t, dir, 0, run+" --expectations k.yaml --run-listed")
}

func TestARerunDoesNotDisplaceAShard(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const run = "run --focus api-port-names-unique-1,api-type-values-1 --fault port-names-repeated "
	red := ""
	for _, n := range []string{"1", "2"} {
		if _, _, code := runConformance(t, dir, strings.Fields(run+"--shard "+n+"/2 --report-dir part-"+n)...); code == 1 {
			red = "part-" + n
		}
	}
	expectCommandPrints(t, dir, 64, "merge all shards", "run --rerun "+red+" --report-dir "+red)
	expectExit(t, dir, 1, "report merge part-1 part-2 --out all")
	expectCommandPrints(t, dir, 0, "failed before a retry", "run --rerun all --report-dir all")
}

func TestAMergeComparesTheContentOfExpectations(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const run, file = "run --seed 1 --focus api-type-values-1 --report-dir ", "format: 2\ndeviations: [{requirement: proxy-hairpin, reason: r}]\n"
	mustWriteFile(t, filepath.Join(dir, "base.yaml"), file)
	expectExit(t, dir, 0, run+"a --expectations base.yaml")
	mustWriteFile(t, filepath.Join(dir, "base.yaml"), "# A comment.\n"+file)
	expectExit(t, dir, 0, run+"b --expectations ./base.yaml")
	mustWriteFile(t, filepath.Join(dir, "base.yaml"), strings.Replace(file, "proxy-hairpin", "api-type-values", 1))
	runConformance(t, dir, strings.Fields(run+"c --expectations base.yaml")...)
	expectExit(t, dir, 0, "report merge a b --out all")
	expectCommandPrints(t, dir, 64, "different content", "report merge a c --out all")
}

func TestABugThatAnotherCheckMetIsFixedOnlyIfAllChecksRun(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	dir := t.TempDir()
	const own, both = "run --seed 1 --focus api-cluster-ip-chosen", "run --seed 1 --focus api-cluster-ip-chosen,alloc-refused-create-leaks-nothing"
	expectExit(t, dir, 1, both+" --fault create-idempotent")
	expectExit(t, dir, 0, "report baseline conformance-report --update b.yaml")
	for command, fixed := range map[string]bool{own + " --fault create-idempotent": false, "run --slow=false": true} {
		expectExit(t, dir, 0, command+" --expectations b.yaml --run-listed")
		unused := openDefaultReport(t, dir).UnusedExpectations
		if slices.ContainsFunc(unused, func(x report.Expectation) bool { return x.Requirement == spec.APIClusterIPChosen }) != fixed {
			t.Errorf("%s: the unused entries are %+v", command, unused)
		}
	}
}

func TestTheSummaryAndTheDefectShowTheSimplestCheck(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const run, simplest = "run --seed 1 --fault affinity-not-on-node-ports --focus proxy-affinity-client-ip-4", "Check     proxy-affinity-client-ip-1:"
	if out := expectCommandPrints(t, dir, 1, "alike)", run); strings.Count(out, " wrong\n") != 1 {
		t.Errorf("want one wrong row:\n%s", out)
	}
	expectCommandPrints(t, dir, 1, simplest, run+",proxy-affinity-client-ip-1,proxy-affinity-client-ip-10")
	if out := expectCommandPrints(t, dir, 0, simplest, "report defect conformance-report proxy-affinity-client-ip"); strings.Index(out, "Check ") != strings.Index(out, simplest) {
		t.Errorf("another check comes first:\n%s", out)
	}
	expectCommandPrints(t, dir, 0, "EXTERNAL_CLIENT", "report defect conformance-report proxy-affinity-client-ip --script")
}
