package report

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
)

// shardsOf returns the reports of n shards of a run, as if read from files. shardOf assigns each result to a shard.
func shardsOf(t fatalReporter, run Run, results []result.Result, n int, shardOf func(result.Result) int) (shards []ShardReport) {
	for i := range n {
		mine := slices.DeleteFunc(slices.Clone(results), func(r result.Result) bool { return shardOf(r) != i })
		part := run
		part.Planned = len(mine)
		selection := *run.Selection
		selection.Shard = &Shard{Shard: environment.Shard{Index: i + 1, Of: n}, Checks: len(results)}
		selection.Arguments = append(slices.Clone(selection.Arguments), fmt.Sprintf("--shard=%d/%d", i+1, n), "--report-dir", fmt.Sprint("part-", i))
		part.Selection = &selection
		data, err := json.Marshal(Build(part, mine))
		if err != nil {
			t.Fatal(err)
		}
		r, err := Decode(data)
		if err != nil {
			t.Fatal(err)
		}
		shards = append(shards, ShardReport{Path: fmt.Sprint("part-", i+1), Report: r})
	}
	return shards
}

type fatalReporter interface {
	Fatal(args ...any)
	Fatalf(format string, args ...any)
}

// randomRun generates a run with known deviations, and results that block each other.
func randomRun(t *rapid.T) (Run, []result.Result) {
	all := spec.Default().Requirements
	// Requirements that build on each other, so that some block others.
	var ids []spec.ID
	for range rapid.IntRange(1, 12).Draw(t, "requirements") {
		r := rapid.SampledFrom(all).Draw(t, "requirement")
		ids = append(ids, r.ID)
		if below := spec.Default().Foundations(r.ID); len(below) > 0 {
			ids = append(ids, rapid.SampledFrom(below).Draw(t, "foundation"))
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	var results []result.Result
	var deviations []Expectation
	for _, id := range ids {
		for k := range rapid.IntRange(1, 3).Draw(t, "checks") {
			v := rapid.SampledFrom([]result.Verdict{result.Conformant, result.Conformant, result.NonConformant, result.Unknown, result.NotApplicable}).Draw(t, "verdict")
			r := resultOf(id, fmt.Sprint("check ", k), v)
			r.Suite, r.Seconds = "proxy", float64(rapid.IntRange(0, 9).Draw(t, "seconds"))
			r.Convergence = []result.Convergence{{What: "it", Seconds: r.Seconds / 7}}
			if other := rapid.SampledFrom(ids).Draw(t, "other"); other != id {
				r.Requirements = append(r.Requirements, other)
			}
			for _, cidr := range []string{"10.96.0.0/24", "10.96.0.0/16"}[:rapid.IntRange(0, 2).Draw(t, "ranges")] {
				ranged := r
				ranged.ServiceCIDR = cidr
				results = append(results, ranged)
			}
			if len(results) == 0 || results[len(results)-1].Check != r.Check {
				results = append(results, r)
			}
		}
		if rapid.Bool().Draw(t, "listed") {
			deviations = append(deviations, Expectation{Requirement: id, Reason: "r", Check: rapid.SampledFrom([]string{"", "*: check 1"}).Draw(t, "which"), Own: rapid.Bool().Draw(t, "own")})
		}
	}
	return Run{
		SuiteVersion: "v1", Started: time.Unix(1, 0), Duration: time.Second, Seed: 7, Planned: len(results),
		Expectations: Expectations{Deviations: deviations, FailOnUnexpectedPass: rapid.Bool().Draw(t, "strict")},
		Candidate:    candidate.Description{Implementation: "kubernetes", Version: "v1.37.1", Tier: "cluster", Capabilities: []spec.Capability{spec.SingleStack}},
		Selection:    &Selection{Expectations: "published", Claimed: 9, Arguments: []string{"run"}},
	}, results
}

// Fix the seed, because with a random seed the 20 inputs of -short may miss a kind of run that a test needs. The flag -rapid.seed overrides it.
func init() { _ = flag.Set("rapid.seed", "1") }

// The merged report must equal, byte for byte, what one process would have written. Blocking, known deviations, unexpected
// passes, profiles and the exit code depend on the results of all shards.
func TestMergedShardsAreTheReportOfOneRun(t *testing.T) {
	seen := map[string]bool{}
	rapid.Check(t, func(t *rapid.T) {
		run, results := randomRun(t)
		whole := Build(run, results)
		n := rapid.IntRange(1, 5).Draw(t, "n")
		choice := map[string]int{}
		shards := shardsOf(t, run, results, n, func(r result.Result) int {
			if _, before := choice[r.Check]; !before {
				choice[r.Check] = rapid.IntRange(0, n-1).Draw(t, "shard")
			}
			return choice[r.Check]
		})
		for _, s := range shards {
			if s.Verdict == result.Conformant || len(s.UnexpectedPasses) > 0 {
				t.Fatalf("a shard alone is %s, with expected failures that pass: %v", s.Verdict, s.UnexpectedPasses)
			}
		}
		rand.New(rand.NewPCG(1, uint64(len(results)))).Shuffle(n, func(i, k int) { shards[i], shards[k] = shards[k], shards[i] })
		merged, err := MergeShards(shards)
		if err != nil {
			t.Fatal(err)
		}
		got, want := asJSON(merged), asJSON(whole)
		if string(got) != string(want) || merged.ExitCode() != whole.ExitCode() {
			t.Fatalf("%s", diffExcerpt(got, want)+", want "+diffExcerpt(want, got))
		}
		seen[string(whole.Verdict)] = true
		if slices.ContainsFunc(whole.Checks, func(c CheckVerdict) bool { return len(c.BlockedBy) > 0 }) {
			seen["blocked"] = true
		}
		if len(whole.UnexpectedPasses) > 0 {
			seen["passes"] = true
		}
	})
	for _, what := range []string{"blocked", "passes", string(result.NonConformant), string(Unlisted)} {
		if !seen[what] {
			t.Errorf("no run had %s: it showed nothing of that", what)
		}
	}
}

// Each shard has two clusters. A check for one cluster's Service CIDR, and a deviation that only one cluster shows, are in
// different shards.
func TestShardsOfARunOnSeveralClusters(t *testing.T) {
	must := requirement(t, spec.Must)
	fixed := func(v result.Verdict) result.Result {
		return withServiceCIDR("10.97.0.0/28", resultOf(must, "fixed", v))
	}
	clusters := map[string][]result.Result{
		"10.96.0.0/24": {fixed(result.NotApplicable), resultOf(must, "a", result.Conformant), resultOf(must, "b", result.NonConformant)},
		"10.97.0.0/28": {fixed(result.Conformant), resultOf(must, "a", result.Conformant), resultOf(must, "b", result.Conformant)},
	}
	run := Run{
		Started: time.Unix(1, 0), Duration: time.Second, Selection: &Selection{Expectations: "published"},
		Candidate:    candidate.Description{Implementation: "kubernetes", Tier: "kind", Capabilities: []spec.Capability{spec.SingleStack}},
		Expectations: Expectations{Deviations: []Expectation{{Requirement: must, Reason: "r"}}},
	}
	// mergeClusters returns the merged report of both clusters for the named checks.
	mergeClusters := func(run Run, names ...string) *Report {
		var parts []Part
		for _, cidr := range []string{"10.96.0.0/24", "10.97.0.0/28"} {
			mine := slices.DeleteFunc(slices.Clone(clusters[cidr]), func(r result.Result) bool {
				return !slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(r.Check, ": "+name) })
			})
			of := run
			of.Planned = len(mine)
			parts = append(parts, Part{cidr, Build(of, mine)})
		}
		return Merge(run, parts)
	}
	var shards []ShardReport
	for i, names := range [][]string{{"fixed", "a"}, {"b"}} {
		of := run
		of.Selection = &Selection{Expectations: "published", Shard: &Shard{Shard: environment.Shard{Index: i + 1, Of: 2}, Checks: 3}}
		shards = append(shards, ShardReport{fmt.Sprint(i), mergeClusters(of, names...)})
	}
	merged, err := MergeShards(shards)
	if err != nil {
		t.Fatal(err)
	}
	whole := mergeClusters(run, "fixed", "a", "b")
	if got, want := asJSON(merged), asJSON(whole); string(got) != string(want) || len(merged.Checks) != 5 || merged.Verdict != result.Conformant {
		t.Errorf("%s, %d checks: %s", merged.Verdict, len(merged.Checks), diffExcerpt(got, want)+", want "+diffExcerpt(want, got))
	}
}

func threeShards(t *testing.T) []ShardReport {
	t.Helper()
	must := requirement(t, spec.Must)
	results := []result.Result{resultOf(must, "0", result.Conformant), resultOf(must, "1", result.Conformant), resultOf(must, "2", result.Conformant)}
	run := Run{
		SuiteVersion: "v1", Started: time.Unix(1, 0), Duration: time.Second, Seed: 7, Expectations: Expectations{Deviations: []Expectation{{Requirement: must, Check: "*: none", Reason: "r"}}},
		Candidate: candidate.Description{
			Implementation: "kubernetes", Version: "v1.37.1", Tier: "cluster", Capabilities: []spec.Capability{spec.SingleStack},
			Admission: &environment.Admission{Refused: map[string]string{"ExternalIPs": "services \"a\" is refused"}},
		},
		Selection: &Selection{Expectations: "published", Claimed: 9},
	}
	return shardsOf(t, run, results, 3, func(r result.Result) int { return int(r.Check[len(r.Check)-1] - '0') })
}

func TestShardsThatDoNotFitAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		spoil func(s []ShardReport) []ShardReport
		want  string
	}{
		"missing":      {func(s []ShardReport) []ShardReport { return slices.Delete(s, 1, 2) }, "shard 2/3 is missing: found 2 of 3"},
		"missing last": {func(s []ShardReport) []ShardReport { return s[:2] }, "shard 3/3 is missing: found 2 of 3"},
		"doubled":      {func(s []ShardReport) []ShardReport { s[2] = ShardReport{"again", s[0].Report}; return s }, "part-1 and again are both shard 1/3"},
		"whole":        {func(s []ShardReport) []ShardReport { s[1].Selection.Shard = nil; return s }, "part-2 is the report of a whole run: it can be merged only with other whole runs"},
		"no selection": {func(s []ShardReport) []ShardReport { s[1].Selection = nil; return s }, "part-2 is the report of a whole run"},
		"no shard":     {func(s []ShardReport) []ShardReport { s[1].Selection.Shard.Index = 4; return s }, "part-2 has the invalid shard number 4/3"},
		"other number": {func(s []ShardReport) []ShardReport { s[1].Selection.Shard.Of = 4; return s }, "part-1 and part-2 are from different runs: shard 1/3 of 3 checks, and shard 2/4 of 3 checks"},
		"other checks": {func(s []ShardReport) []ShardReport { s[1].Selection.Shard.Checks = 4; return s }, "shard 1/3 of 3 checks, and shard 2/3 of 4 checks"},
		"interrupted":  {func(s []ShardReport) []ShardReport { s[1].Interrupted, s[1].NotRun = true, 4; return s }, "part-2 is incomplete, 4 checks did not finish: run shard 2/3 again"},
		"catalogue":    {func(s []ShardReport) []ShardReport { s[1].Catalogue = "sha256:0"; return s }, "part-2 uses a different catalogue from this binary: merge it with conformance v1"},
		"nothing":      {func(s []ShardReport) []ShardReport { s[1].Candidate = candidate.Description{}; return s }, "part-2 tested nothing because it had no cluster: run shard 2/3 again"},
		"suite":        {func(s []ShardReport) []ShardReport { s[1].SuiteVersion = "v2"; return s }, `part-1 and part-2 are from different runs: suiteVersion is "v1" in the first and "v2" in the second`},
		"seed":         {func(s []ShardReport) []ShardReport { s[2].Seed = 8; return s }, `part-1 and part-3 are from different runs: seed is 7 in the first and 8 in the second`},
		"version":      {func(s []ShardReport) []ShardReport { s[1].Candidate.Version = "v1.36.0"; return s }, `candidate.version is "v1.37.1" in the first and "v1.36.0" in the second`},
		"capability":   {func(s []ShardReport) []ShardReport { s[1].Candidate.Capabilities = nil; return s }, `candidate.capabilities is ["single-stack"] in the first and nothing in the second`},
		"refusal": {func(s []ShardReport) []ShardReport {
			s[1].Candidate.Admission = &environment.Admission{}
			return s
		}, `candidate.admission is {"refused":{"ExternalIPs":""}} in the first and {} in the second`},
		"flags":     {func(s []ShardReport) []ShardReport { s[1].Selection.Focus = []string{"alloc-*"}; return s }, `selection.focus is nothing in the first and ["alloc-*"] in the second`},
		"slow":      {func(s []ShardReport) []ShardReport { s[1].Selection.Slow = true; return s }, `selection.slow is nothing in the first and true in the second`},
		"list":      {func(s []ShardReport) []ShardReport { s[1].Expectations = nil; return s }, `expectations is [{`},
		"submitter": {func(s []ShardReport) []ShardReport { s[1].Submitter = &Submitter{Project: "p"}; return s }, `submitter is nothing in the first and {`},
		"other program": {func(s []ShardReport) []ShardReport {
			s[1].Checks = append(s[1].Checks, s[0].Checks[0])
			return s
		}, "part-1 and part-2 are from different runs: both have check "},
	} {
		t.Run(name, func(t *testing.T) {
			r, err := MergeShards(c.spoil(threeShards(t)))
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") || r != nil {
				t.Errorf("got %v\nwant %s", err, c.want)
			}
		})
	}
}

func TestWhatDiffersFromPlaceToPlaceKeepsNoShardsApart(t *testing.T) {
	s := threeShards(t)
	s[1].Candidate.Surroundings = []environment.Surrounding{{Clients: "pods", Says: "silence"}}
	s[1].Candidate.Admission.Refused["ExternalIPs"] = "services \"b\" is refused"
	s[1].Selection.Arguments = []string{"run", "--kubeconfig", "elsewhere"}
	s[1].Started, s[2].Seconds = time.Unix(0, 0), 9
	s[1].Ended = []EndedProgram{{Program: "proxy-node-1", How: "exit status 1", Log: "logs/proxy-node-1.log"}}
	r, err := MergeShards(s)
	if err != nil {
		t.Fatal(err)
	}
	if !r.Started.Equal(time.Unix(0, 0)) || r.Seconds != 10 || r.Verdict != result.Unknown || r.Ended[0].Log != "logs/shard-2/proxy-node-1.log" || r.Interrupted {
		t.Errorf("began %s, took %v s, is %s, ended %+v", r.Started, r.Seconds, r.Verdict, r.Ended)
	}
	if s[1].Report.Ended[0].Log != "logs/proxy-node-1.log" {
		t.Error("the report of a shard was changed")
	}
}

// A shard's own report is at best conformant in part, follows the schema, and names the shard in its output formats.
func TestTheReportOfAShardSaysSo(t *testing.T) {
	s := threeShards(t)[1]
	if s.Verdict != InPart || s.ExitCode() != ExitConformant || !strings.HasSuffix(s.VerdictLine(), "; shard 2/3") {
		t.Errorf("verdict %s, exit code %d, %s", s.Verdict, s.ExitCode(), s.VerdictLine())
	}
	page, err := s.HTML()
	if err != nil || !strings.Contains(string(page), "2/3") {
		t.Errorf("the page does not name the shard: %v", err)
	}
	raw, err := os.ReadFile(filepath.Join("..", "..", "docs", "report.schema.json"))
	if err != nil {
		t.Fatal(err)
	}
	if problems := validateAgainst(t, raw, asJSON(s.Report)); len(problems) > 0 {
		t.Error(problems)
	}
}

func TestArgumentsOfTheWholeRun(t *testing.T) {
	for given, want := range map[string]string{
		"run --shard 1/3 --seed 7":                       "run --seed 7",
		"run --shard=index/3 --report-dir=/x --sonobuoy": "run --sonobuoy",
		"run --report-dir x --focus a":                   "run --focus a",
		"run --shard":                                    "run",
	} {
		if got := strings.Join(withoutShardFlags(strings.Fields(given)), " "); got != want {
			t.Errorf("%s: %s, want %s", given, got, want)
		}
	}
}

func TestShardsOfAPlanMayHaveDifferentClusters(t *testing.T) {
	for want, change := range map[string]func(*Report){
		"<nil>":                func(*Report) {},
		"divided the clusters": func(r *Report) { r.Selection.Shard.Plan = "other" },
		"candidate.version":    func(r *Report) { r.Candidate.Version = "v1.1.0" },
		"candidate.proxyMode":  func(r *Report) { r.Candidate.ProxyMode = "ipvs" },
	} {
		shards := threeShards(t)
		for i, s := range shards {
			s.Selection.Shard.Plan, s.Candidate.Capabilities = "plan", nil
			if i > 0 {
				s.Candidate.Capabilities, s.Candidate.ProxyMode = []spec.Capability{spec.DataPlane}, "nftables"
			}
		}
		change(shards[2].Report)
		if _, err := MergeShards(shards); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
