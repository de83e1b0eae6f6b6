package report

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// newTestCatalogue returns a catalogue with the given levels and dependencies. IDs that end in g belong to feature G, and the others to F.
func newTestCatalogue(t *testing.T, levels map[spec.ID]spec.Level, buildsOn string) *spec.Catalogue {
	t.Helper()
	text := "area: allocation\ndocuments:\n- {id: page, title: A page, url: 'https://example.com/', basis: document, asOf: v1.37}\nrequirements:\n"
	text += "- {id: alloc-of-g, statement: It holds., level: MAY, sources: [page#part], feature: G}\n"
	for id, level := range levels {
		feature := "F"
		if strings.HasSuffix(string(id), "g") {
			feature = "G"
		}
		text += fmt.Sprintf("- {id: %s, statement: It holds., level: %s, sources: [page#%[1]s], feature: %[3]s}\n", id, level, feature)
	}
	if buildsOn != "" {
		text += "buildsOn:\n" + buildsOn
	}
	c, err := spec.Load(fstest.MapFS{"spec/a.yaml": {Data: []byte(text)}}, "spec")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func withServiceCIDR(cidr string, r result.Result) result.Result {
	r.ServiceCIDR = cidr
	return r
}

// explained stands for the verdict of a requirement that has a probable cause.
const explained result.Verdict = "explained"

func verdictsByRequirement(r *Report) map[spec.ID]result.Verdict {
	got := map[spec.ID]result.Verdict{}
	for _, v := range r.Requirements {
		if got[v.ID] = v.Verdict; len(v.BlockedBy) > 0 {
			got[v.ID] = explained
		}
	}
	return got
}

const dependencyChainYAML = "- {because: x, requirements: [alloc-b], upon: [alloc-a]}\n- {because: x, requirements: [alloc-c], upon: [alloc-b]}\n"

func TestWhatBuildsOnAnUnmetRequirementIsBlocked(t *testing.T) {
	musts := map[spec.ID]spec.Level{"alloc-a": spec.Must, "alloc-b": spec.Must, "alloc-c": spec.Must}
	red, unknown, green := result.NonConformant, result.Unknown, result.Conformant
	excused := Expectations{Deviations: []Expectation{{Requirement: "alloc-a", Reason: "it does"}}}
	blockedExcused := Expectations{Deviations: []Expectation{{Requirement: "alloc-b", Reason: "it does"}}}
	interrupted := resultOf("alloc-b", "x", unknown)
	interrupted.Reason = result.Interrupted
	interrupted.MarkInterrupted()
	for name, c := range map[string]struct {
		levels       map[spec.ID]spec.Level
		results      []result.Result
		expectations Expectations
		want         map[spec.ID]result.Verdict
		exit         int
	}{
		"all red": {results: []result.Result{resultOf("alloc-a", "x", red), resultOf("alloc-b", "x", red), resultOf("alloc-c", "x", red)},
			want: map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": explained, "alloc-c": explained}, exit: 1},
		"through one that is met": {results: []result.Result{resultOf("alloc-a", "x", red), resultOf("alloc-b", "x", green), resultOf("alloc-c", "x", red)},
			want: map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": green, "alloc-c": explained}, exit: 1},
		"unknown is blocked too": {results: []result.Result{resultOf("alloc-a", "x", red), resultOf("alloc-b", "x", unknown)},
			want: map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": explained}, exit: 1},
		"interrupted is not": {results: []result.Result{resultOf("alloc-a", "x", red), interrupted},
			want: map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": unknown}, exit: 1},
		"unknown does not block": {results: []result.Result{resultOf("alloc-a", "x", unknown), resultOf("alloc-b", "x", red)},
			want: map[spec.ID]result.Verdict{"alloc-a": unknown, "alloc-b": red}, exit: 1},
		"a known deviation does not block": {expectations: excused, results: []result.Result{resultOf("alloc-a", "x", red), resultOf("alloc-b", "x", red)},
			want: map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": red}, exit: 1},
		"a known deviation is not blocked": {expectations: blockedExcused, results: []result.Result{resultOf("alloc-a", "x", red), resultOf("alloc-b", "x", red)},
			want: map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": red}, exit: 1},
		"a SHOULD does not block a MUST": {levels: map[spec.ID]spec.Level{"alloc-a": spec.Should, "alloc-b": spec.Must, "alloc-c": spec.Must},
			results: []result.Result{resultOf("alloc-a", "x", red), resultOf("alloc-b", "x", red)},
			want:    map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": red}, exit: 1},
		"a SHOULD blocks a SHOULD": {levels: map[spec.ID]spec.Level{"alloc-a": spec.Should, "alloc-b": spec.Should, "alloc-c": spec.Must},
			results: []result.Result{resultOf("alloc-a", "x", red), resultOf("alloc-b", "x", red), resultOf("alloc-c", "x", green)},
			want:    map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": explained, "alloc-c": green}, exit: 0},
		"what is met elsewhere blocks only there": {results: []result.Result{withServiceCIDR("10.0.0.0/24", resultOf("alloc-a", "x", red)), withServiceCIDR("10.0.0.0/20", resultOf("alloc-a", "x", green)),
			withServiceCIDR("10.0.0.0/20", resultOf("alloc-b", "x", red))},
			want: map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": red}, exit: 1},
		"what was not decided on the range blocks there": {results: []result.Result{withServiceCIDR("10.0.0.0/24", resultOf("alloc-a", "x", red)), withServiceCIDR("10.0.0.0/20", resultOf("alloc-b", "x", red))},
			want: map[spec.ID]result.Verdict{"alloc-a": red, "alloc-b": explained}, exit: 1},
	} {
		levels := musts
		if c.levels != nil {
			levels = c.levels
		}
		r := build(newTestCatalogue(t, levels, dependencyChainYAML), Run{Expectations: c.expectations}, c.results)
		if got := verdictsByRequirement(r); fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
		if r.ExitCode() != c.exit {
			t.Errorf("%s: exit code %d, want %d", name, r.ExitCode(), c.exit)
		}
	}
}

func TestADistantFailureBlocksOnlyTheSameResult(t *testing.T) {
	c := newTestCatalogue(t, map[spec.ID]spec.Level{"alloc-a": spec.Must, "alloc-b": spec.Must, "alloc-c": spec.Must}, dependencyChainYAML)
	accepted := resultOf("alloc-c", "x", result.NonConformant).WithOutcomes([]result.Outcome{
		{Requirement: "alloc-c", State: verdict.Violated, Observations: []verdict.Case{{Facts: bug.Facts{Observed: bug.Accepted}}}},
	})
	// Whether alloc-b passes or is listed under alloc-a, it is no link to a different wrong result.
	for _, between := range []result.Verdict{result.Conformant, result.NonConformant} {
		r := build(c, Run{}, []result.Result{resultOf("alloc-a", "x", result.NonConformant), resultOf("alloc-b", "x", between), accepted})
		if got := verdictsByRequirement(r)["alloc-c"]; got != result.NonConformant {
			t.Errorf("through a requirement that is %s: got %s", between, got)
		}
	}
}

func TestACheckOfSeveralRequirementsIsBlockedInSomeOfThem(t *testing.T) {
	c := newTestCatalogue(t, map[spec.ID]spec.Level{"alloc-a": spec.Must, "alloc-b": spec.Must, "alloc-c": spec.Must}, "- {because: x, requirements: [alloc-b], upon: [alloc-a]}\n")
	both := resultOf("alloc-b", "x", result.NonConformant)
	both.Requirements = []spec.ID{"alloc-b", "alloc-c"}
	apart := both.WithOutcomes([]result.Outcome{
		{Requirement: "alloc-b", State: verdict.Violated, Evidence: "x"},
		{Requirement: "alloc-c", State: verdict.Violated, Evidence: "x", Observations: []verdict.Case{{Facts: bug.Facts{Observed: bug.Accepted}}}},
	})
	r := build(c, Run{}, []result.Result{resultOf("alloc-a", "x", result.NonConformant), apart})
	if got := verdictsByRequirement(r); got["alloc-b"] != explained || got["alloc-c"] != result.NonConformant {
		t.Errorf("verdicts %v", got)
	}
	x := &r.Checks[slices.IndexFunc(r.Checks, func(x CheckVerdict) bool { return len(x.Requirements) == 2 })]
	if x.Verdict != result.NonConformant || x.BlockedBy["alloc-b"] == nil || x.BlockedBy["alloc-c"] != nil {
		t.Errorf("%+v", x)
	}
	// If a check stops at a failed assertion, a requirement that it did not reach is blocked by the same root cause as that failure.
	both.Failure.Violated, both.Failure.Undecided = []spec.ID{"alloc-b"}, []spec.ID{"alloc-c"}
	r = build(c, Run{}, []result.Result{resultOf("alloc-a", "x", result.NonConformant), both})
	if got := verdictsByRequirement(r); got["alloc-c"] != explained || len(r.Roots) != 1 || r.Roots[0] != (Root{"alloc-a", 2}) {
		t.Errorf("verdicts %v, roots %v", got, r.Roots)
	}
}

func TestTheVerdictNamesTheRoots(t *testing.T) {
	levels := map[spec.ID]spec.Level{"alloc-a": spec.Must, "alloc-b": spec.Must, "alloc-c": spec.Must, "alloc-d": spec.Must}
	red := func(ids ...spec.ID) (results []result.Result) {
		for _, id := range ids {
			results = append(results, resultOf(id, "x", result.NonConformant))
		}
		return results
	}
	for want, results := range map[string][]result.Result{
		"":                              {resultOf("alloc-a", "x", result.Conformant)},
		"1 requirement failed: alloc-b": red("alloc-b"),
		"1 requirement failed, blocking 2 more: alloc-a":                      red("alloc-c", "alloc-b", "alloc-a"),
		"2 requirements failed, blocking 1 more: alloc-b (blocks 1), alloc-d": red("alloc-c", "alloc-d", "alloc-b"),
		"2 requirements failed: alloc-a, alloc-d":                             red("alloc-a", "alloc-d"),
	} {
		r := build(newTestCatalogue(t, levels, dependencyChainYAML), Run{}, results)
		if got := r.RootsLine(); got != want {
			t.Errorf("%q, want %q", got, want)
		}
		var text strings.Builder
		r.WriteSummary(&text, Palette{})
		if want != "" && !strings.Contains(text.String(), `failed             The implementation breaks the rule "`+string(r.Roots[0].Requirement)) {
			t.Errorf("the summary does not name the first root:\n%s", &text)
		}
	}
}

func TestABlockedFailureIsAFailureInJUnitAndSaysWhy(t *testing.T) {
	musts := map[spec.ID]spec.Level{"alloc-a": spec.Must, "alloc-b": spec.Must, "alloc-c": spec.Must}
	r := build(newTestCatalogue(t, musts, dependencyChainYAML), Run{}, []result.Result{resultOf("alloc-a", "x", result.NonConformant), resultOf("alloc-c", "x", result.NonConformant)})
	xml, err := r.JUnit()
	if err != nil || !strings.Contains(string(xml), "probably because of alloc-a") || !strings.Contains(string(xml), `failures="2" errors="0" skipped="0"`) {
		t.Errorf("%v\n%s", err, xml)
	}
	data, err := json.Marshal(r)
	if err != nil || !strings.Contains(string(data), `"blockedBy":{"alloc-c":["alloc-a"]}`) || !strings.Contains(string(data), `"blockedBy":["alloc-a"]`) {
		t.Errorf("%v\n%s", err, data)
	}
	if c := r.Summary.Checks; c.NonConformant != 2 || c.Blocked != 0 || c.Conformant != 0 || c.Unknown != 0 {
		t.Errorf("counts %+v", c)
	}
	// Merging a stored report recomputes its verdicts.
	var read Report
	if err := json.Unmarshal(data, &read); err != nil {
		t.Fatal(err)
	}
	for _, x := range read.Checks {
		if x.Verdict != result.NonConformant {
			t.Errorf("%s was found %s", x.Check, x.Verdict)
		}
	}
}

// Blocking separates causes from their effects. It never improves the run's verdict, and every blocked requirement has a root.
func TestBlockingNeverMakesARunLookBetter(t *testing.T) {
	for seed := range effort.Samples(uint64(1500)) {
		rng := rand.New(rand.NewPCG(seed, 1))
		levels := map[spec.ID]spec.Level{}
		var ids []spec.ID
		for i := range 8 {
			id := spec.ID(fmt.Sprintf("alloc-r%d", i))
			if i > 0 && rng.IntN(2) == 0 {
				id += "g"
			}
			ids = append(ids, id)
			levels[id] = []spec.Level{spec.Must, spec.Must, spec.Should, spec.May}[rng.IntN(4)]
		}
		buildsOn := "- {because: x, requirements: ['*'], upon: [alloc-r0]}\n"
		for range rng.IntN(12) {
			a, b := rng.IntN(8), rng.IntN(8)
			if a == b {
				continue
			}
			buildsOn += fmt.Sprintf("- {because: x, requirements: [%s], upon: [%s]}\n", ids[max(a, b)], ids[min(a, b)])
		}
		var results []result.Result
		run := Run{}
		for i := range 12 {
			r := resultOf(ids[rng.IntN(8)], fmt.Sprint("c", i), []result.Verdict{result.Conformant, result.NonConformant, result.NonConformant, result.Unknown, result.NotApplicable}[rng.IntN(5)])
			if other := ids[rng.IntN(8)]; other != r.Requirements[0] && rng.IntN(2) == 0 {
				r.Requirements = append(r.Requirements, other)
				if r.Failure != nil && rng.IntN(2) == 0 {
					r.Failure.Violated, r.Failure.Undecided = r.Requirements[:1], r.Requirements[1:]
				}
			}
			if r.Failure != nil {
				r.Failure.Uses = [][][]string{nil, {{"G"}}, {{"G"}, {}}, {{"F"}}, {{"F", "G"}}, {{"F"}, {"G"}}}[rng.IntN(6)]
			}
			r.Uses = [][]string{nil, {"F"}, {"G"}, {"F", "G"}}[rng.IntN(4)]
			r.ServiceCIDR = []string{"", "10.0.0.0/24", "10.0.0.0/20"}[rng.IntN(3)]
			results = append(results, r)
		}
		if rng.IntN(2) == 0 {
			run.Expectations.Deviations = []Expectation{{Requirement: ids[rng.IntN(8)], Reason: "it does"}}
		}
		plain, blocked := build(newTestCatalogue(t, levels, ""), run, results), build(newTestCatalogue(t, levels, buildsOn), run, results)
		if plain.ExitCode() != blocked.ExitCode() || plain.Verdict != blocked.Verdict {
			t.Fatalf("seed %d: %s becomes %s:\n%s%+v", seed, plain.Verdict, blocked.Verdict, buildsOn, results)
		}
		got := verdictsByRequirement(blocked)
		for _, x := range blocked.Checks {
			for id, by := range x.BlockedBy {
				for _, root := range by {
					if got[root] != result.NonConformant {
						t.Fatalf("seed %d: %s is blocked by %s, which is %s", seed, id, root, got[root])
					}
				}
			}
			if len(x.BlockedBy) > 0 && x.KnownDeviation != nil {
				t.Fatalf("seed %d: a known deviation is blocked", seed)
			}
		}
		if n := blocked.Summary.Checks; n.Conformant != plain.Summary.Checks.Conformant {
			t.Fatalf("seed %d: %d conformant checks become %d", seed, plain.Summary.Checks.Conformant, n.Conformant)
		}
	}
}

// A check fails alloc-b before it reaches alloc-a. alloc-b depends on alloc-a, which is blocked in another check. The search for the root
// cause must not loop between the two requirements.
func TestWhatACheckDidNotComeToDoesNotGoBackToItself(t *testing.T) {
	c := newTestCatalogue(t, map[spec.ID]spec.Level{"alloc-a": spec.Must, "alloc-b": spec.Must, "alloc-x": spec.Must},
		"- {because: x, requirements: [alloc-b], upon: [alloc-a]}\n- {because: x, requirements: [alloc-a], upon: [alloc-x]}\n")
	both := withServiceCIDR("10.0.0.0/20", resultOf("alloc-b", "x", result.NonConformant))
	both.Requirements = []spec.ID{"alloc-b", "alloc-a"}
	both.Failure.Violated, both.Failure.Undecided = []spec.ID{"alloc-b"}, []spec.ID{"alloc-a"}
	r := build(c, Run{}, []result.Result{
		withServiceCIDR("10.0.0.0/24", resultOf("alloc-x", "x", result.NonConformant)), withServiceCIDR("10.0.0.0/20", resultOf("alloc-x", "x", result.Conformant)),
		withServiceCIDR("10.0.0.0/24", resultOf("alloc-a", "x", result.NonConformant)), both,
	})
	if line := r.RootsLine(); line != "1 requirement failed, blocking 2 more: alloc-x" {
		t.Errorf("%s\n%+v", line, r.Checks)
	}
}
