package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const upperBand = spec.AllocUpperBandFirst

// allocating returns the result of an allocation check of a requirement, with a further outcome for the bands unless state is empty.
func allocating(id spec.ID, state verdict.State) check.Result {
	var outcomes []check.Outcome
	if id != upperBand {
		outcomes = append(outcomes, check.Outcome{Requirement: id, State: verdict.Held})
	}
	if state != "" {
		o := check.Outcome{Requirement: upperBand, State: state, Evidence: "why"}
		o.Varies, o.Incidental = state == verdict.Violated, state == verdict.Violated && id == spec.AllocDuplicateRefused
		outcomes = append(outcomes, o)
	}
	return check.Result{Suite: "allocation", Check: string(id) + ": a", Failure: &check.Failure{Message: "why"}}.WithOutcomes(outcomes)
}

func drawing(id spec.ID, cases ...bug.Facts) check.Result {
	r := seeing(id, "generated", cases...)
	if len(cases) > 0 {
		r.Outcomes[0].Incidental, r.Failure.Diagnosed = true, true
	}
	return r
}

func TestAMergeAndADiffClearTheSameFailures(t *testing.T) {
	type results = []check.Result
	chance, lucky := allocating(spec.AllocDuplicateRefused, verdict.Violated), allocating(spec.AllocDuplicateRefused, "")
	failedSample, sample := allocating(spec.AllocDynamicRandom, verdict.Violated), allocating(spec.AllocDynamicRandom, verdict.Bounded)
	fill, drawn := allocating(upperBand, verdict.Held), results{drawing(localDrops, fallsBack)}
	for name, c := range map[string]struct {
		first, second results
		change        func(first, second *Run)
		cleared       bool
	}{
		"a lucky allocation":          {results{chance}, results{lucky, sample}, nil, false},
		"a small sample":              {results{failedSample}, results{sample}, nil, false},
		"a fill, and the same checks": {results{chance, failedSample}, results{lucky, sample, fill}, nil, true},
		"a sample that showed it too": {results{chance, failedSample}, results{sample, fill}, nil, true},
		"a fill that never showed it": {results{chance, fill}, results{fill}, nil, false},
		"a fill alone":                {results{chance, failedSample}, results{fill}, nil, false},
		"the same scenarios":          {drawn, results{drawing(localDrops)}, nil, true},
		"other scenarios":             {drawn, results{drawing(localDrops)}, func(_, b *Run) { b.Seed++ }, false},
		"fewer scenarios":             {drawn, results{drawing(localDrops)}, func(a, _ *Run) { a.Selection.Slow = true }, false},
		"more scenarios":              {drawn, results{drawing(localDrops)}, func(_, b *Run) { b.Selection.Slow = true }, true},
	} {
		a, b := runAt(1), runAt(2)
		if c.change != nil {
			c.change(&a, &b)
		}
		first, second := Build(a, c.first), Build(b, c.second)
		merged, err := MergeRuns(first, second)
		if err != nil {
			t.Fatal(err)
		}
		changes := Changes(first, second)
		if fixed := slices.ContainsFunc(changes, func(c Change) bool { return c.Kind == Fix }); fixed != c.cleared || merged.ExitCode() == 0 != c.cleared {
			t.Errorf("%s: the merge exits %d with %q, and the diff has %+v", name, merged.ExitCode(), merged.ExpectationNotes, changes)
		}
	}
}

func TestANewBugNeedsAnEarlierPass(t *testing.T) {
	const isNew, isUntried = "1 new bug, 0 fixed bugs, 0 requirements no longer tested", "0 new bugs, 0 fixed bugs, 0 requirements no longer tested, 1 failure"
	old := Build(runAt(1), []check.Result{seeing(localDrops, "a"), drawing(localDrops)})
	for name, c := range map[string]struct {
		results []check.Result
		seed    int64
		want    string
	}{
		"a check that passed": {[]check.Result{seeing(localDrops, "a", fallsBack)}, 2, isNew},
		"another check":       {[]check.Result{seeing(localDrops, "b", fallsBack)}, 1, isUntried},
		"both":                {[]check.Result{seeing(localDrops, "a", fallsBack), seeing(spec.ProxyEveryWay, "b", fallsBack)}, 1, isNew},
		"the same scenarios":  {[]check.Result{drawing(localDrops, fallsBack)}, 1, isNew},
		"other scenarios":     {[]check.Result{drawing(localDrops, fallsBack)}, 2, isUntried},
	} {
		run := runAt(2)
		run.Seed = c.seed
		if changes := Changes(old, Build(run, c.results)); !Regressed(changes) || !strings.HasPrefix(countBugs(changes), c.want) {
			t.Errorf("%s: the diff has %s", name, countBugs(changes))
		}
		run.Selection.Baseline = &BaselineRun{Experiment{Seed: 1}, []string{string(localDrops) + ": b", string(spec.ProxyEveryWay) + ": b"}}
		for i, name := range run.Selection.Baseline.Untried {
			run.Selection.Baseline.Untried[i] = spec.DefaultCheckNames().ID(name)
		}
		job := Build(run, c.results)
		if regressed, untried := job.SinceBaseline(); job.ExitCode() != 1 || len(regressed) > 0 != (c.want == isNew) || len(untried) > 0 == (c.want == isNew) {
			t.Errorf("%s: the job has the regressions %v, and %v untried", name, regressed, untried)
		}
	}
}

func TestAnEntryIsUnusedOnlyInTheExperimentOfItsBaseline(t *testing.T) {
	passed, silent := passing(localDrops, "a", fallsBack), overTCP
	silent.Observed = bug.NoAnswer
	stopped := seeing(spec.ProxyHairpin, "b").WithOutcomes([]check.Outcome{{Requirement: localDrops, State: verdict.Inconclusive, Evidence: "why"}})
	for name, c := range map[string]struct {
		run       string
		selection Selection
		other     []check.Result
		unused    bool
	}{
		"the same run":             {"{seed: 1, quick: true}", Selection{Quick: true}, nil, true},
		"another suite":            {"{seed: 1}", Selection{Suites: []string{"allocation"}, Unasked: []spec.ID{localDrops}}, nil, false},
		"a wider run":              {"{seed: 1, quick: true}", Selection{}, nil, true},
		"a narrower run":           {"{seed: 1, quick: true}", Selection{Quick: true, Smoke: true}, nil, false},
		"another seed":             {"{seed: 2}", Selection{}, nil, false},
		"without the slow checks":  {"{seed: 1, slow: true}", Selection{}, nil, false},
		"no record, a full run":    {"null", Selection{}, nil, true},
		"no record, a partial run": {"null", Selection{Focus: []string{"a"}, Unasked: []spec.ID{localDrops}}, nil, false},
		"an inconclusive check":    {"{seed: 1}", Selection{}, []check.Result{stopped}, false},
		"the bug in another case":  {"{seed: 1}", Selection{}, []check.Result{drawing(localDrops, overTCP)}, false},
		"another bug":              {"{seed: 1}", Selection{}, []check.Result{drawing(localDrops, silent)}, true},
	} {
		file := knownFallback + "run: " + c.run + "\n"
		run := Run{Seed: 1, Selection: &c.selection, Expectations: ownList(t, file)}
		if e := run.Expectations.Run; e != nil {
			run.Selection.Baseline = &BaselineRun{Experiment: *e}
		}
		r := Build(run, append(c.other, passed))
		_, notes := updated(t, r, file)
		if len(r.UnusedExpectations) > 0 != c.unused || strings.Contains(fmt.Sprint(r.ExpectationNotes), "remove it") != c.unused ||
			strings.Contains(notes, "no longer fails") != c.unused {
			t.Errorf("%s: the run notes %q, and the update %q", name, r.ExpectationNotes, notes)
		}
	}
}

func TestABaselineRecordsItsWidestRun(t *testing.T) {
	known, other := seeing(localDrops, "a", fallsBack), seeing(spec.ProxyUDPForwarded, "c", noAnswer)
	quick, proxy := Selection{Quick: true}, Selection{Quick: true, Suites: []string{"proxy"}}
	for name, c := range map[string]struct {
		file         string
		selection    Selection
		results      []check.Result
		want         string
		intermittent bool
	}{
		"a new file":            {"", proxy, []check.Result{known}, "run: {seed: 1, quick: true, suite: proxy, ", false},
		"a wider run":           {"run: {seed: 1, smoke: true} # ours\n" + knownFallback, quick, []check.Result{other}, "# ours\nrun: {seed: 1, quick: true, ", false},
		"a narrower run":        {"run:\n  seed: 1\n" + knownFallback, quick, []check.Result{other}, "run:\n  seed: 1\ndev", false},
		"another seed":          {"run: {seed: 2}\n" + knownFallback, Selection{}, []check.Result{other}, "run: {seed: 2}\n", true},
		"another suite":         {"run: {seed: 1, quick: true, suite: apischema}\n" + knownFallback, proxy, []check.Result{other}, "suite: [apischema, proxy]", false},
		"all entries are shown": {knownFallback, quick, []check.Result{known}, "run: {seed: 1, quick: true, ", false},
		"an entry is not shown": {knownFallback, quick, []check.Result{other}, "", false},
	} {
		r := Build(Run{Seed: 1, Selection: &c.selection}, c.results)
		text, _ := updated(t, r, c.file)
		if !strings.Contains(text, c.want) || strings.Contains(text, "run:") != (c.want != "") || strings.Contains(text, "intermittent: true") != c.intermittent {
			t.Errorf("%s:\n%s", name, text)
		}
		if again, _ := updated(t, r, text); again != text {
			t.Errorf("%s: a second update gives\n%s", name, again)
		}
	}
}

func TestAMalformedRunIsRefused(t *testing.T) {
	for run, want := range map[string]string{
		"{seed: x}": "seed", "{quik: true}": `unknown field "quik"`, "{smoke: true, slow: true}": "only one of",
		"{focus: " + strings.Repeat("a", maxPatternLength+1) + "}": "patterns",
	} {
		if _, err := parseExpectations("f", []byte(knownFallback+"run: "+run)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40s: %v", run, err)
		}
	}
}

func TestARetryIsFlakyInJUnit(t *testing.T) {
	r, err := MergeRuns(Build(runAt(1), []check.Result{seeing(localDrops, "a", fallsBack)}), Build(runAt(2), []check.Result{seeing(localDrops, "a")}))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		render func(*Report) ([]byte, error)
		want   [2]int
	}{"junit": {(*Report).JUnit, [2]int{1, 0}}, "requirements": {(*Report).RequirementsJUnit, [2]int{1, 0}}, "prow": {ProwJUnit().Render, [2]int{0, 1}}} {
		data, err := c.render(r)
		text := string(data)
		if got := [2]int{strings.Count(text, "<flakyFailure "), strings.Count(text, "<failure ")}; err != nil || got != c.want ||
			name == "prow" && strings.Count(text, `<testcase name="`+string(localDrops)) != 2 {
			t.Errorf("%s: %v flaky and plain failures, error %v", name, got, err)
		}
	}
}

func TestARequirementThatAKnownBugNoLongerBlocksIsNotFixed(t *testing.T) {
	stopped := seeing(localDrops, "a", fallsBack)
	stopped = stopped.WithOutcomes(append(stopped.Outcomes, check.Outcome{Requirement: spec.ProxyHairpin, State: verdict.NotReached}))
	results, job := []check.Result{stopped, seeing(spec.ProxyHairpin, "b")}, runAt(2)
	job.Expectations = ownList(t, knownFallback)
	changes := Changes(Build(runAt(1), results), Build(job, results))
	if i := slices.IndexFunc(changes, func(c Change) bool { return c.Requirement == spec.ProxyHairpin }); i < 0 || changes[i].Kind != New {
		t.Errorf("%+v", changes)
	}
}
