package cli

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/testutil/effort"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

func TestExploringPassesTheReferenceInPart(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	stdout := expectExitAndOutput(t, dir, 0, "time was up", "run", "--explore", "1ns", "--seed", "1")
	r := openDefaultReport(t, dir)
	for _, c := range r.Checks {
		if c.Verdict != result.Conformant || slices.ContainsFunc(harness.All(), func(d harness.Declaration) bool { return d.Name == c.Check }) {
			t.Errorf("%s is %s, or is in the catalogue", c.Check, c.Verdict)
		}
		covered := fmt.Sprintf("%d histories with %d steps", c.Search.Histories, c.Search.Steps)
		if c.Search.Combinations == 0 || !strings.Contains(stdout, covered) || !strings.Contains(mustReadFile(t, dir+"/conformance-report/report.md"), covered) {
			t.Errorf("%s: %+v is not in the summary, or not in report.md:\n%s", c.Check, c.Search, stdout)
		}
	}
	if len(r.Checks) != 4 || !r.Selection.Partial() {
		t.Errorf("%d checks ran, selection %+v", len(r.Checks), r.Selection)
	}
}

func TestTheReportOfASearchDoesNotGrowWithItsRounds(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	dir := t.TempDir()
	expectExit(t, dir, 0, "run --explore 3s --suite proxy --seed 2")
	for _, c := range openDefaultReport(t, dir).Checks {
		if len(c.Convergence) > 30 || len(c.Evidence) > 100 {
			t.Errorf("%s has %d entries of convergence and %d of evidence", c.Check, len(c.Convergence), len(c.Evidence))
		}
	}
}

func TestWhatHasNoSearchIsRefusedWithItsCause(t *testing.T) {
	t.Parallel()
	expectExitAndOutput(t, t.TempDir(), 64, "has no search", "run", "--explore", "1s", "--suite", "apischema")
	expectExit(t, t.TempDir(), 0, "run --explore 1ms --seed 1 --focus alloc-finalizer-keeps,proxy-affinity-timeout,traffic-policies,field-rules")
}

var rerunLine = regexp.MustCompile(`Rerun +\S+ (run .*)`)

func TestThePrintedCommandReplaysAFindingUntilItIsFixed(t *testing.T) {
	t.Parallel()
	for _, selection := range effort.Cases([]string{
		"allocation --fault duplicate-accepted", "allocation --fault last-update-leaks", "proxy --fault unready-endpoint-used", "proxy --fault internal-local-ignored",
		"proxy --fault affinity-to-lost-endpoint", "proxy --fault affinity-never-expires",
	}) {
		dir := t.TempDir()
		stdout := expectExitAndOutput(t, dir, 1, "--replay", strings.Fields("run --explore 5m --fail-fast --seed 1 --suite "+selection)...)
		saved := 0
		for _, c := range openDefaultReport(t, dir).Checks {
			saved += len(cmp.Or(c.Search, &search.Record{}).Findings)
		}
		if files, _ := filepath.Glob(dir + "/conformance-report/findings/*"); len(files) > saved {
			t.Errorf("%s: the report has %d findings, but the files are %q", selection, saved, files)
		}
		expectExit(t, dir, 1, rerunLine.FindStringSubmatch(stdout)[1]+" --report-dir again")
		expectExit(t, dir, 0, "run --replay conformance-report/findings --report-dir fixed")
		expectExitAndOutput(t, dir, 0, "Fixed bugs", "report", "diff", "conformance-report", "fixed")
	}
}

func TestRerunRepeatsASearch(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const run = "run --seed 1 --fault cluster-ip-mutable "
	expectExit(t, dir, 1, run+"--explore 5m --suite allocation --fail-fast --report-dir a")
	expectExit(t, dir, 1, run+"--rerun a --fail-fast")
}

func TestAShorterSearchClearsNoFailure(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	var run string
	for seed, code := 1, 1; code == 1 && seed < 10; seed++ { // until the first histories of a seed miss the bug
		run = fmt.Sprintf("run --suite allocation --seed %d --fault last-update-leaks ", seed)
		_, _, code = runConformance(t, dir, strings.Fields(run+"--explore 1ns --report-dir short")...)
	}
	expectExit(t, dir, 1, run+"--explore 5m --report-dir long")
	expectExit(t, dir, 1, "report merge long short --out merged")
	if files, _ := filepath.Glob(dir + "/merged/findings/*"); len(files) == 0 || !strings.Contains(mustReadFile(t, dir+"/merged/report.md"), "--replay merged/findings/") {
		t.Errorf("the merged report does not replay its own files, %q", files)
	}
	if stdout, _, _ := runConformance(t, dir, "report", "diff", "short", "long"); !strings.Contains(stdout, "0 new bugs") {
		t.Errorf("the shorter search did not get as far:\n%s", stdout)
	}
}

func TestASearchGoesOnPastItsBaselineWithANewSeed(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for _, c := range []struct{ suite, known, other string }{
		{"proxy", "address-taken-over-lost", "internal-local-ignored"},
		{"allocation", "node-port-leaks", "cluster-ip-mutable"},
	} {
		dir := t.TempDir()
		run := "run --suite " + c.suite + " --fault " + c.known
		expectExit(t, dir, 1, run+" --explore 5s --seed 1 --report-dir first")
		baseline := expectExitAndOutput(t, dir, 0, "observed:", "report", "baseline", "first")
		if strings.Contains(baseline, "\nseed:") {
			t.Errorf("the search is recorded as a run of the fixed checks:\n%s", baseline)
		}
		mustWriteFile(t, dir+"/baseline.yaml", baseline)
		// A search ends at its first failure, so the next one may meet the same bug with another trigger.
		for updates := 0; ; updates++ {
			stdout, stderr, code := runConformance(t, dir, strings.Fields(run+" --explore 3s --seed 1 --expectations baseline.yaml")...)
			if code == 0 {
				break
			}
			if code != 1 || updates == 3 {
				t.Fatalf("exit code %d after %d updates of the baseline\n%s%s", code, updates, stdout, stderr)
			}
			expectExit(t, dir, 0, "report baseline conformance-report --update baseline.yaml")
		}
		for _, c := range openDefaultReport(t, dir).Checks {
			if c.Search.Ended != search.TimeUp {
				t.Errorf("%s: %+v", c.Check, c.Search)
			}
		}
		expectExit(t, dir, 1, run+","+c.other+" --explore 5m --seed 1 --fail-fast --expectations baseline.yaml")
	}
	dir := t.TempDir()
	mustWriteFile(t, dir+"/baseline.yaml", "format: 2\nrun: {seed: 1}\ndeviations: []\n")
	expectExit(t, dir, 0, "run --explore 1ns --suite allocation --expectations baseline.yaml")
	if openDefaultReport(t, dir).Seed == 1 {
		t.Error("the search took the seed of the baseline")
	}
}

// Users keep their findings, so these files must replay in every later release.
func TestStoredFindingsReplay(t *testing.T) {
	t.Parallel()
	findings, err := filepath.Abs("testdata/findings")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	expectExitAndOutput(t, dir, 0, "replayed", "run", "--replay", findings)
	expectExitAndOutput(t, dir, 1, "FAILED  "+string(spec.AllocFinalizerKeeps), "run", "--replay", findings, "--fault", "last-update-leaks")
	expectExitAndOutput(t, dir, 1, "FAILED  proxy-internal-local", "run", "--replay", findings, "--fault", "internal-local-ignored")
}

func TestAReplayShowsAFixInADiffAndAMerge(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	expectExit(t, dir, 1, "run --explore 5m --suite allocation --seed 1 --fault cluster-ip-mutable --report-dir a")
	expectExit(t, dir, 0, "run --replay a/findings --report-dir b")
	if out := expectCommandPrints(t, dir, 0, "Fixed bugs", "report diff a b"); strings.Contains(out, "No longer tested") {
		t.Error(out)
	}
	expectCommandPrints(t, dir, 0, "fixed: the search of writes", "report merge a b --out merged")
}

func TestAFindingThatCannotRunIsNamedAndFailsTheRun(t *testing.T) {
	t.Parallel()
	dir, s := t.TempDir(), startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"})
	finding := func(search, steps string) string {
		return fmt.Sprintf(`{"format": 1, "search": %q, "requirement": "alloc-unique", "history": [%s]}`, search, steps)
	}
	const create = `{"service": 0, "create": "a ClusterIP Service", "verb": "update"}`
	mustWriteFile(t, dir+"/plain.json", finding("writes", create))
	expectExitAndOutput(t, dir, 0, "replayed 1 finding", s.arguments("run --replay plain.json")...)
	traffic := mustReadFile(t, "testdata/findings/proxy-internal-local-node-endpoints-3eaa503c.json")
	for _, content := range []string{
		finding("dual-stack writes", create), traffic,
		finding("writes", create+`, {"service": 0, "changes": ["list an external IP twice"], "verb": "update"}`),
	} {
		mustWriteFile(t, dir+"/other.json", content)
		expectExitAndOutput(t, dir, 2, "other.json was not replayed", s.arguments("run --replay plain.json --replay other.json")...)
	}
	expectExit(t, dir, 0, strings.Join(s.arguments("run --replay other.json --allow-disruptive"), " "))
	mustWriteFile(t, dir+"/other.json", traffic)
	expectCommandPrints(t, dir, 0, "excludes its search: other.json", "run --replay plain.json --replay other.json --suite allocation")
	mustWriteFile(t, dir+"/i.yaml", "suites: [allocation]\n")
	expectCommandPrints(t, dir, 2, "other.json was not replayed", "run --replay plain.json --replay other.json --implementation i.yaml")
}

func TestASearchOfAClusterInUseGoesOnPastWithheldSteps(t *testing.T) {
	t.Parallel()
	dir, s := t.TempDir(), startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16,fd00::/108"})
	events, err := s.admin.CoreV1().Services("").Watch(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var watching sync.WaitGroup
	watching.Go(func() {
		for e := range events.ResultChan() {
			if svc, ok := e.Object.(*corev1.Service); ok && hazard.Of(svc, corev1.IPv4Protocol) != "" {
				t.Errorf("the search stored %s", hazard.Of(svc, corev1.IPv4Protocol))
			}
		}
	})
	expectExitAndOutput(t, dir, 0, "time was up", s.arguments("run --suite allocation --explore 2s --seed 5")...)
	events.Stop()
	watching.Wait()
	if !strings.Contains(mustReadFile(t, dir+"/conformance-report/report.json"), `"withheld"`) {
		t.Error("no step was withheld")
	}
	for _, c := range openDefaultReport(t, dir).Checks {
		if c.Search.Ended != search.TimeUp {
			t.Errorf("%s: %+v", c.Check, c.Search)
		}
	}
	faults, err := fault.Parse("cluster-ip-mutable")
	if err != nil {
		t.Fatal(err)
	}
	s = startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16", faults: faults})
	expectExitAndOutput(t, dir, 1, "FAILED  api-cluster-ip-immutable", s.arguments("run --suite allocation --explore 5m --seed 5")...)
}

func TestAFileThatIsNoFindingIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	expectExitAndOutput(t, dir, 64, "has no .json file", "run", "--replay", ".")
	for content, want := range map[string]string{
		`{}`:                           "is not a finding",
		`{"format": 2}`:                "use a newer one",
		`{"format": 1, "search": "x"}`: "unknown search",
		`{"format": 1, "search": "traffic", "history": {}}`:                  "at least one state",
		`{"format": 1, "search": "writes", "history": [{"changes": ["x"]}]}`: "step 1",
	} {
		mustWriteFile(t, dir+"/f.json", content)
		expectExitAndOutput(t, dir, 64, want, "run", "--replay", "f.json")
	}
}

// --explore stops at its first failure, so the test does not take the full ten minutes.
func TestExploringAndThePlanShrinkABugThatNeedsTwoChanges(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	const fault = "run --seed 1 --suite allocation --fault last-update-leaks "
	for _, selection := range []string{"--explore 10m", "--focus *generated:?keeps?the?fields*?NodePort?Service?right*"} {
		dir := t.TempDir()
		stdout, _, code := runConformance(t, dir, strings.Fields(fault+selection)...)
		r := openDefaultReport(t, dir)
		if code != 1 || len(r.Roots) != 1 || r.Roots[0].Requirement != spec.AllocFinalizerKeeps || !strings.Contains(stdout, "conflicts          failed") {
			t.Fatalf("%s: exit code %d\n%s", selection, code, stdout)
		}
		// The minimal sequence has four steps: create, delete, the last update, and a request for the leaked value. A type change may add a fifth.
		if !strings.Contains(stdout, "Action    1. ") || !strings.Contains(stdout, "  4. ") || strings.Contains(stdout, "  6. ") {
			t.Errorf("%s: the failure was not shrunk:\n%s", selection, stdout)
		}
	}
}

func TestExploringReachesEdgeValuesAndClosedHealthPorts(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for arguments, id := range map[string]spec.ID{
		"--suite allocation --fault app-protocol-lower-case":      spec.APIAppProtocolSyntax,
		"--suite allocation --fault cluster-ips-contradiction":    spec.APIClusterIPsFirst,
		"--suite proxy --fault health-check-port-kept-by-deleted": spec.ProxyHealthCheckPortCloses,
		"--suite allocation --fault chosen-both-refused":          spec.APIClusterIPsChosen,
		"--suite proxy --fault affinity-timeout-change-ignored":   spec.ProxyAffinityTimeout,
	} {
		expectExitAndOutput(t, t.TempDir(), 1, "FAILED  "+string(id), strings.Fields("run --seed 1 --explore 10m --fail-fast "+arguments)...)
	}
}

func TestExploringGoesOnPastAKnownDeviation(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	dir := t.TempDir()
	mustWriteFile(t, dir+"/known.yaml", "format: 2\ndeviations:\n- {requirement: alloc-finalizer-keeps, request: create, observed: http-422, reason: known}\n")
	stdout, _, code := runConformance(t, dir, strings.Fields("run --seed 1 --suite allocation --explore 10m --expectations known.yaml --fault last-update-leaks,protocol-change-frees-node-port")...)
	if code != 1 || !strings.Contains(stdout, "FAILED  "+string(spec.APINodePortInUse)) {
		t.Errorf("the second bug was not found: exit code %d\n%s", code, stdout)
	}
}

func TestAnEntryForAnUnstableFindingExcusesOnlySearches(t *testing.T) {
	t.Parallel()
	const run = "run --suite proxy --fault external-ips-not-served"
	dir := t.TempDir()
	expectExit(t, dir, 1, run+" --explore 1s --seed 1")
	path := dir + "/conformance-report/report.json"
	mustWriteFile(t, path, strings.ReplaceAll(mustReadFile(t, path), `"facts":`, `"unstable": true, "facts":`))
	baseline := expectExitAndOutput(t, dir, 0, bug.SearchGlob, "report", "baseline", "conformance-report")
	if strings.Contains(baseline, "when:") {
		t.Errorf("the settings of an unstable finding are taken for its trigger:\n%s", baseline)
	}
	mustWriteFile(t, dir+"/baseline.yaml", baseline)
	expectExit(t, dir, 1, run+" --focus proxy-external-ip-reachable-1 --expectations baseline.yaml")
}
