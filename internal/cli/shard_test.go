package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

func TestEveryCheckIsInOneShard(t *testing.T) {
	runner.Plan(runner.Selection{})
	all := harness.Declarations()
	for n := 1; n <= 50; n++ {
		shards := runner.Divide(all, n)
		sizes := make([]int, n)
		for _, d := range all {
			if i := shards[d.Name]; i < 1 || i > n {
				t.Fatalf("%q is in shard %d of %d", d.Name, i, n)
			}
			sizes[shards[d.Name]-1]++
		}
		if len(shards) != len(all) || slices.Min(sizes) < len(all)/(2*n) {
			t.Errorf("%d checks are in %d shards: %v", len(shards), n, sizes)
		}
	}
}

// plannedRuns returns how many times each check that s selects will run. The second result lists the requirements that need other Service CIDRs.
func plannedRuns(s runner.Selection) (results map[string]int, others []string) {
	runner.Plan(s)
	results = map[string]int{}
	for _, d := range harness.Declarations() {
		if d.Runs > 0 {
			results[d.Name] = d.Runs
		}
		if d.OtherRanges {
			others = append(others, string(d.Requirements[0]))
		}
	}
	return results, others
}

// Together the shards must run each selected check exactly once, and all must omit the same requirements.
func TestShardsOfASelectionAreItsParts(t *testing.T) {
	for name, s := range map[string]runner.Selection{
		"all": {}, "suites": {Suites: []string{"allocation", "apischema"}}, "focus": {Focus: []string{"proxy-*"}, Skip: []string{"proxy-s*"}},
		"ranges": {Focus: []string{"alloc-*"}, ServiceCIDRs: []string{"10.96.0.0/22"}}, "workers of a proxy": {ClaimedSuites: []string{"proxy"}, Slow: true},
	} {
		whole, left := plannedRuns(s)
		together := map[string]int{}
		for i := 1; i <= 3; i++ {
			s.Shard = environment.Shard{Index: i, Of: 3}
			part, others := plannedRuns(s)
			if !slices.Equal(left, others) {
				t.Errorf("%s: shard %s leaves out %v, the whole run %v", name, s.Shard, others, left)
			}
			for check, runs := range part {
				if together[check] != 0 {
					t.Errorf("%s: %q is in shard %s and in another one", name, check, s.Shard)
				}
				together[check] = runs
			}
		}
		if !maps.Equal(whole, together) {
			t.Errorf("%s: the shards run %d checks, the whole run %d", name, len(together), len(whole))
		}
	}
}

// The shard of a check must not depend on the Service CIDRs that a process tests, because each kind cluster has different CIDRs.
func TestClustersOfARunDivideAlike(t *testing.T) {
	s := runner.Selection{Focus: []string{"alloc-*"}, Shard: environment.Shard{Index: 2, Of: 3}}
	want, _ := plannedRuns(s)
	for _, cidr := range []string{"10.96.0.0/24", "10.96.0.0/16", "fd00:10:96::/112"} {
		s.ServiceCIDRs = []string{cidr}
		got, _ := plannedRuns(s)
		for name := range got {
			if want[name] == 0 {
				t.Errorf("on %s shard %s has %q", cidr, s.Shard, name)
			}
		}
	}
}

func TestParseShard(t *testing.T) {
	for _, c := range []struct{ text, index, want string }{
		{"1/1", "", "1/1"}, {"3/3", "7", "3/3"}, {"index/3", "0", "1/3"}, {"index/3", "2", "3/3"},
		{"x", "", "expected NUMBER/TOTAL"}, {"1/0", "", "expected NUMBER/TOTAL"}, {"1/", "", "expected NUMBER/TOTAL"}, {"1/2/3", "", "expected NUMBER/TOTAL"},
		{"/3", "", "must be between 1/3 and 3/3"}, {"0/3", "", "must be between 1/3 and 3/3"}, {"4/3", "", "must be between 1/3 and 3/3"}, {"-1/3", "", "must be between 1/3 and 3/3"},
		{"index/3", "", "JOB_COMPLETION_INDEX is not set"}, {"index/3", "3", `JOB_COMPLETION_INDEX is "3" but must be between 0 and 2: the Job must have 3 completions`},
		{"index/3", "x", `JOB_COMPLETION_INDEX is "x"`}, {"Index/3", "1", "must be between"},
	} {
		s, err := parseShard(c.text, c.index)
		got := s.String()
		if err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, c.want) || (err != nil) == (len(c.want) == 3) {
			t.Errorf("--shard %s with index %q: %s, want %s", c.text, c.index, got, c.want)
		}
	}
}

// runInShards tests the reference implementation in n shards, with one or two workers each, and merges their reports. It returns the directory of the
// merged report, and the output and exit code of the merge.
func runInShards(t *testing.T, n int, args ...string) (reportDir, stdout, stderr string, code int) {
	t.Helper()
	dir := t.TempDir()
	merge := []string{"report", "merge", "--out", "merged"}
	for i := n; i >= 1; i-- {
		part := fmt.Sprint("part-", i)
		all := append(slices.Clone(args), "--report-dir", part, "--shard", fmt.Sprintf("%d/%d", i, n), "--parallel", fmt.Sprint(1+i%3/2))
		if stdout, stderr, code := runConformance(t, dir, all...); code != report.ExitConformant && code != report.ExitNonConformant {
			t.Fatalf("%v: exit code %d\n%s%s", all, code, stdout, stderr)
		}
		merge = append(merge, part)
	}
	stdout, stderr, code = runConformance(t, dir, merge...)
	return filepath.Join(dir, "merged"), stdout, stderr, code
}

// failureMessages returns the full messages of the failed checks, which the terminal truncates.
func failureMessages(t *testing.T, reportDir string) string {
	t.Helper()
	r, err := report.Open(reportDir)
	if err != nil {
		return err.Error()
	}
	b := &strings.Builder{}
	for i := range r.Checks {
		if f := r.Checks[i].Failure; f != nil {
			fmt.Fprintf(b, "%s: %s\n%v\n", r.Checks[i].Check, f.Message, r.Checks[i].Evidence)
		}
	}
	return b.String()
}

// normalizedReport returns the report.json in reportDir without the times, addresses and namespace names that vary between runs.
func normalizedReport(t *testing.T, reportDir string) []byte {
	t.Helper()
	r, err := report.Open(reportDir)
	if err != nil {
		t.Fatal(err)
	}
	r.Started, r.Seconds, r.TimeToConsistency = time.Time{}, 0, nil
	r.Selection.Arguments = slices.DeleteFunc(r.Selection.Arguments, func(word string) bool { return word == "--parallel" || word == "1" || word == "2" })
	r.Selection.RerunFlags = nil
	for i := range r.Checks {
		c := &r.Checks[i]
		c.Seconds, c.Evidence, c.Convergence = 0, nil, nil
		for k := range c.Outcomes {
			o := &c.Outcomes[k]
			o.Evidence, o.Cases, o.Observations, o.Context, o.Transcript = "", nil, nil, nil, nil
		}
		if f := c.Failure; f != nil {
			f.Message, f.Cases, f.Reproduce, f.Offending, f.Transcript = "", nil, nil, nil, nil
		}
	}
	data, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// The test compares an unsharded run of the reference with three merged shards. It does so once without a fault, and once with a
// proxy fault whose failure keeps requirements in other shards from being tested.
func TestARunInShardsIsTheRun(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	for name, args := range map[string][]string{
		"conformant": {"run", "--seed", "7", "--slow=false", "--focus", "alloc-static-*,api-type-*,proxy-dns-srv-*,proxy-ipvs-*,proxy-every-way-4"},
		"faulty":     {"run", "--seed", "7", "--slow=false", "--fault", "cluster-ip-not-served", "--max-wait", "1s", "--focus", "proxy-clusterip-*,proxy-service-*,proxy-affinity-*", "--skip", "*generated:*"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			_, _, wantCode := runConformance(t, dir, args...)
			merged, stdout, stderr, code := runInShards(t, 3, args...)
			got, want := normalizedReport(t, merged), normalizedReport(t, filepath.Join(dir, "conformance-report"))
			if !bytes.Equal(got, want) {
				t.Errorf("the merged report is another one than that of the run: %s", firstDifference(got, want))
			}
			if name == "faulty" && !bytes.Contains(want, []byte(`"blockedBy"`)) {
				t.Error("the fault blocks nothing")
			}
			if code != wantCode || !strings.Contains(stdout, "verdict: ") {
				t.Errorf("exit code %d, want %d\n%s%s\n%s", code, wantCode, stdout, stderr, failureMessages(t, merged))
			}
			for _, format := range report.DefaultFormats() {
				if info, err := os.Stat(filepath.Join(merged, format.File)); err != nil || info.Size() == 0 {
					t.Errorf("%s was not written: %v", format.File, err)
				}
			}
		})
	}
}

func firstDifference(got, want []byte) string {
	a, b := strings.Split(string(got), "\n"), strings.Split(string(want), "\n")
	for i := range min(len(a), len(b)) {
		if a[i] != b[i] {
			return fmt.Sprintf("line %d\n%s\nwant\n%s", i+1, strings.Join(a[max(0, i-4):min(len(a), i+3)], "\n"), strings.Join(b[max(0, i-4):min(len(b), i+3)], "\n"))
		}
	}
	return fmt.Sprintf("%d lines, want %d", len(a), len(b))
}

// The expectations file lists a requirement whose checks are spread over all shards. Only the merge can tell that the requirement passed unexpectedly.
func TestAnExpectedFailureThatPassesIsDecidedOverAllShards(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "list.yaml"), []byte("deviations: [{requirement: alloc-dynamic-assigned, reason: it does}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i := 1; i <= 2; i++ {
		args := []string{"run", "--focus", "alloc-dynamic-assigned", "--expectations", "list.yaml", "--fail-on-unexpected-pass",
			"--shard", fmt.Sprintf("%d/2", i), "--report-dir", fmt.Sprint(i)}
		if stdout, stderr, code := runConformance(t, dir, args...); code != report.ExitConformant {
			t.Errorf("shard %d: exit code %d\n%s%s", i, code, stdout, stderr)
		}
	}
	stdout, stderr, code := runConformance(t, dir, "report", "merge", "1", "2", "--out", "all")
	if code != report.ExitNonConformant || !strings.Contains(stdout, "alloc-dynamic-assigned passed, but is listed as a known deviation: it does") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
}

// A merge that fails must also leave an existing report in the output directory in place.
func TestMergeWritesNothingUnlessAllShardsFit(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	shard := func(name string, args ...string) {
		t.Helper()
		all := append([]string{"run", "--focus", "alloc-dynamic-assigned", "--report-dir", name}, args...)
		if stdout, stderr, code := runConformance(t, dir, all...); code != report.ExitConformant {
			t.Fatalf("%v: exit code %d\n%s%s", all, code, stdout, stderr)
		}
	}
	shard("1", "--shard", "1/2")
	shard("2", "--shard", "2/2")
	shard("seed", "--shard", "2/2", "--seed", "9")
	shard("whole")
	before, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{
		"1":                "conformance: shard 2/2 is missing: found 1 of 2\n",
		"1 1":              "conformance: 1 and 1 are both shard 1/2\n",
		"1 seed":           "conformance: 1 and seed are from different runs: seed is 1 in the first and 9 in the second\n",
		"1 whole":          "conformance: whole is the report of a whole run: it can be merged only with other whole runs\n",
		"1 2 --out 1":      "conformance: --out 1 holds one of the reports: specify another directory\n",
		"1 nowhere":        "conformance: read report: stat nowhere: no such file or directory\n",
		"1 2 --out ./2///": "conformance: --out ./2/// holds one of the reports: specify another directory\n",
	} {
		if _, stderr, code := runConformance(t, dir, append([]string{"report", "merge", "--out", "out"}, strings.Fields(args)...)...); code != report.ExitUsage || stderr != want {
			t.Errorf("merge %s: exit code %d, %swant %s", args, code, stderr, want)
		}
	}
	after, err := os.ReadDir(dir)
	if err != nil || len(after) != len(before) {
		t.Errorf("it left %v: %v", after, err)
	}
	// Merge a bare report.json, such as one extracted from a pod log, with a report directory that has logs.
	if err := os.MkdirAll(filepath.Join(dir, "1", report.LogsFolder), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "1", report.LogsFolder, "proxy.log"), []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second merge writes over the first
		stdout, stderr, code := runConformance(t, dir, "report", "merge", "2/report.json", "1", "--out", "out")
		if code != report.ExitConformant {
			t.Fatalf("exit code %d\n%s%s", code, stdout, stderr)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "out", "logs", "shard-1", "proxy.log")); err != nil {
		t.Error(err)
	}
}

// Three shards run concurrently on one fake cluster, with checks that request specific node ports and addresses.
func TestShardsOfOneClusterMeetInPeace(t *testing.T) {
	effort.Sweep(t)
	t.Parallel()
	cluster, dir := startFakeCluster(t, fakeClusterOptions{cidrs: "10.96.0.0/16"}), t.TempDir()
	const n = 3
	type ended struct {
		outputText string
		code       int
	}
	all := make(chan ended)
	for i := range n {
		go func() {
			stdout, stderr, code := runConformanceWithEnv(t, dir, []string{fmt.Sprintf("%s=%d", completionIndexEnvVar, i), "TMPDIR=" + dir}, "run", "--tier", "cluster", "--kubeconfig", cluster.kubeconfig,
				"--suite", "apischema,allocation", "--expectations", "none", "--shard", fmt.Sprintf("index/%d", n), "--report-dir", fmt.Sprint(i), "--parallel", "4")
			all <- ended{stdout + stderr, code}
		}()
	}
	for range n {
		if e := <-all; e.code != report.ExitConformant {
			t.Errorf("exit code %d\n%s", e.code, e.outputText)
		}
	}
	if stdout, stderr, code := runConformance(t, dir, "report", "merge", "0", "1", "2", "--out", "all"); code != report.ExitConformant || !strings.Contains(stdout, "tier cluster") && !strings.Contains(stdout, "verdict: conformant") {
		t.Errorf("exit code %d\n%s%s", code, stdout, stderr)
	}
}
