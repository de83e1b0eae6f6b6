package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const upperBandID = spec.AllocUpperBandFirst

// allocationResult returns the result of an allocation check for id. If state is not empty, the result has an outcome with that state for upperBandID.
func allocationResult(id spec.ID, state verdict.State) result.Result {
	var outcomes []result.Outcome
	if id != upperBandID {
		outcomes = append(outcomes, result.Outcome{Requirement: id, State: verdict.Held})
	}
	if state != "" {
		o := result.Outcome{Requirement: upperBandID, State: state, Evidence: "why"}
		o.Varies, o.Incidental = state == verdict.Violated, state == verdict.Violated && id == spec.AllocDuplicateRefused
		outcomes = append(outcomes, o)
	}
	return result.Result{Suite: "allocation", Check: string(id) + ": a", Failure: &result.Failure{Message: "why"}}.WithOutcomes(outcomes)
}

func generatedCheckResult(id spec.ID, cases ...bug.Facts) result.Result {
	r := resultWithFailedCases(id, "generated", cases...)
	if len(cases) > 0 {
		r.Outcomes[0].Incidental, r.Failure.Diagnosed = true, true
	}
	return r
}

func TestAMergeAndADiffClearTheSameFailures(t *testing.T) {
	type results = []result.Result
	chance, lucky := allocationResult(spec.AllocDuplicateRefused, verdict.Violated), allocationResult(spec.AllocDuplicateRefused, "")
	failedSample, sample := allocationResult(spec.AllocDynamicRandom, verdict.Violated), allocationResult(spec.AllocDynamicRandom, verdict.Bounded)
	fill, drawn := allocationResult(upperBandID, verdict.Held), results{generatedCheckResult(localDropsID, remoteAnswerOverUDP)}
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
		"the same scenarios":          {drawn, results{generatedCheckResult(localDropsID)}, nil, true},
		"other scenarios":             {drawn, results{generatedCheckResult(localDropsID)}, func(_, b *Run) { b.Seed++ }, false},
		"fewer scenarios":             {drawn, results{generatedCheckResult(localDropsID)}, func(a, _ *Run) { a.Selection.Slow = true }, false},
		"more scenarios":              {drawn, results{generatedCheckResult(localDropsID)}, func(_, b *Run) { b.Selection.Slow = true }, true},
	} {
		a, b := runStartedAt(1), runStartedAt(2)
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
	old := Build(runStartedAt(1), []result.Result{resultWithFailedCases(localDropsID, "a"), generatedCheckResult(localDropsID)})
	for name, c := range map[string]struct {
		results []result.Result
		seed    int64
		want    string
	}{
		"a check that passed": {[]result.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)}, 2, isNew},
		"another check":       {[]result.Result{resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP)}, 1, isUntried},
		"both":                {[]result.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(spec.ProxyEveryWay, "b", remoteAnswerOverUDP)}, 1, isNew},
		"the same scenarios":  {[]result.Result{generatedCheckResult(localDropsID, remoteAnswerOverUDP)}, 1, isNew},
		"other scenarios":     {[]result.Result{generatedCheckResult(localDropsID, remoteAnswerOverUDP)}, 2, isUntried},
	} {
		run := runStartedAt(2)
		run.Seed = c.seed
		if changes := Changes(old, Build(run, c.results)); !Regressed(changes) || !strings.HasPrefix(summarizeBugCounts(changes), c.want) {
			t.Errorf("%s: the diff has %s", name, summarizeBugCounts(changes))
		}
	}
}

func TestAnEntryIsUnusedOnlyWithTheSamplesOfItsBaseline(t *testing.T) {
	passed, silent := resultWithFailedCases(localDropsID, "a"), remoteAnswerOverTCP
	silent.Observed = bug.NoAnswer
	stopped := resultWithFailedCases(spec.ProxyHairpin, "b").WithOutcomes([]result.Outcome{{Requirement: localDropsID, State: verdict.Inconclusive, Evidence: "why"}})
	for name, c := range map[string]struct {
		run       string
		selection Selection
		other     []result.Result
		unused    bool
	}{
		"the same run":             {"{seed: 1}", Selection{Quick: true}, nil, true},
		"another suite":            {"{seed: 1}", Selection{Suites: []string{"allocation"}, Unasked: []spec.ID{localDropsID}}, nil, false},
		"a wider run":              {"{seed: 1, quick: true}", Selection{}, nil, true},
		"a narrower run":           {"{seed: 1, quick: true}", Selection{Quick: true, Smoke: true}, nil, false},
		"another seed":             {"{seed: 2}", Selection{}, nil, false},
		"no record, a full run":    {"null", Selection{}, nil, true},
		"no record, a partial run": {"null", Selection{Focus: []string{"a"}, Unasked: []spec.ID{localDropsID}}, nil, false},
		"an inconclusive check":    {"{seed: 1}", Selection{}, []result.Result{stopped}, false},
		"the bug in another case":  {"{seed: 1}", Selection{}, []result.Result{generatedCheckResult(localDropsID, remoteAnswerOverTCP)}, false},
		"another bug":              {"{seed: 1}", Selection{}, []result.Result{generatedCheckResult(localDropsID, silent)}, true},
	} {
		file := remoteAnswerYAML + "run: " + c.run + "\nwithout: [" + strings.Join(reportOf(passed).lacking(), ", ") + "]\n"
		run := Run{Seed: 1, Selection: &c.selection, Expectations: parseUserExpectations(t, file)}
		run.Selection.BaselineSeed, run.Selection.BaselineWithout = run.Expectations.Seed, run.Expectations.Without
		r := Build(run, append(c.other, passed))
		_, notes := mustUpdateBaseline(t, r, file)
		if len(r.UnusedExpectations) > 0 != c.unused || strings.Contains(fmt.Sprint(r.ExpectationNotes), "removes it") != c.unused ||
			strings.Contains(notes, "no longer fails") != c.unused {
			t.Errorf("%s: the run notes %q, and the update %q", name, r.ExpectationNotes, notes)
		}
	}
}

func TestARetryIsFlakyInJUnit(t *testing.T) {
	r, err := MergeRuns(Build(runStartedAt(1), []result.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)}), Build(runStartedAt(2), []result.Result{resultWithFailedCases(localDropsID, "a")}))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		render func(*Report) ([]byte, error)
		want   [2]int
	}{"junit": {(*Report).JUnit, [2]int{1, 0}}, "requirements": {(*Report).RequirementsJUnit, [2]int{1, 0}}, "prow": {(*Report).prowJUnit, [2]int{0, 1}}} {
		data, err := c.render(r)
		text := string(data)
		if got := [2]int{strings.Count(text, "<flakyFailure "), strings.Count(text, "<failure ")}; err != nil || got != c.want ||
			name == "prow" && strings.Count(text, `<testcase name="`+string(localDropsID)) != 2 {
			t.Errorf("%s: %v flaky and plain failures, error %v", name, got, err)
		}
	}
}

func TestARequirementThatAKnownBugNoLongerBlocksIsNotFixed(t *testing.T) {
	stopped := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)
	stopped = stopped.WithOutcomes(append(stopped.Outcomes, result.Outcome{Requirement: spec.ProxyHairpin, State: verdict.NotReached}))
	results, job := []result.Result{stopped, resultWithFailedCases(spec.ProxyHairpin, "b")}, runStartedAt(2)
	job.Expectations = parseUserExpectations(t, remoteAnswerYAML)
	changes := Changes(Build(runStartedAt(1), results), Build(job, results))
	if i := slices.IndexFunc(changes, func(c Change) bool { return c.Requirement == spec.ProxyHairpin }); i < 0 || changes[i].Kind != New {
		t.Errorf("%+v", changes)
	}
}

func TestABugThatAJobDoesNotDiagnoseIsNotFixed(t *testing.T) {
	first, job := Build(runStartedAt(1), []result.Result{generatedCheckResult(localDropsID, remoteAnswerOverUDP)}), runStartedAt(2)
	job.Expectations = parseUserExpectations(t, remoteAnswerYAML+"  also: proxy-hairpin\n")
	passed := generatedCheckResult(localDropsID)
	for fixed, results := range map[bool][]result.Result{true: {passed}, false: {passed, generatedCheckResult(spec.ProxyHairpin, remoteAnswerOverUDP)}} {
		if changes := Changes(first, Build(job, results)); slices.ContainsFunc(changes, func(c Change) bool { return c.Kind == Fix }) != fixed {
			t.Errorf("want fixed to be %t: %+v", fixed, changes)
		}
	}
}

func TestABlockedRequirementIsNotFixedWhileItsCauseShowsElsewhere(t *testing.T) {
	stopped := generatedCheckResult(localDropsID, remoteAnswerOverUDP)
	stopped = stopped.WithOutcomes(append(stopped.Outcomes, result.Outcome{Requirement: spec.ProxyHairpin, State: verdict.NotReached}))
	first, job := Build(runStartedAt(1), []result.Result{stopped}), runStartedAt(2)
	job.Expectations = parseUserExpectations(t, remoteAnswerYAML+"  also: proxy-every-way\n")
	passed := []result.Result{generatedCheckResult(localDropsID), resultWithFailedCases(spec.ProxyHairpin, "b")}
	for fixed, results := range map[bool][]result.Result{true: passed, false: append(passed, generatedCheckResult(spec.ProxyEveryWay, remoteAnswerOverUDP))} {
		changes := Changes(first, Build(job, results))
		if slices.ContainsFunc(changes, func(c Change) bool { return c.Requirement == spec.ProxyHairpin && c.Kind == Fix }) != fixed {
			t.Errorf("want fixed to be %t: %+v", fixed, changes)
		}
	}
}

// shrunkFailure returns the result of a generated check that failed the case original, and reports it as the smaller case shrunk.
func shrunkFailure(shrunk, original bug.Facts) result.Result {
	r := generatedCheckResult(localDropsID, shrunk)
	r.Outcomes[0].Observations[0].Similar, r.Outcomes[0].Observations[0].Shrunk = []bug.Facts{original}, true
	return r
}

func TestAShrunkFailureIsNotFixedWhileItsOriginalCaseFails(t *testing.T) {
	shrunk := bug.Facts{When: "updated=true", From: "pod", To: "clusterIP", Observed: bug.Unbalanced}
	original := bug.Facts{When: "dualStack=true", From: "external", To: "nodePort", Observed: bug.NoAnswer}
	first := Build(runStartedAt(1), []result.Result{shrunkFailure(shrunk, original)})
	job := generatedCheckResult(spec.ProxyNodePortReachable, original)
	job.Check = first.Checks[0].Check
	job = job.WithOutcomes(append(job.Outcomes, result.Outcome{Requirement: localDropsID, State: verdict.Held}))
	for fixed, res := range map[bool]result.Result{true: generatedCheckResult(localDropsID), false: job} {
		if changes := Changes(first, Build(runStartedAt(2), []result.Result{res})); slices.ContainsFunc(changes, func(c Change) bool { return c.Kind == Fix }) != fixed {
			t.Errorf("want fixed to be %t: %+v", fixed, changes)
		}
	}
}

func TestOneOfTwoBugsInAScenarioCanBeFixed(t *testing.T) {
	const otherID = spec.ProxyHealthCheckLocalEndpoints
	second := bug.Facts{Observed: "http-200", From: "external", To: "healthCheckNodePort", Breaks: otherID}
	own, scenario := resultWithFailedCases(otherID, "own", second), generatedCheckResult(localDropsID, remoteAnswerOverUDP, second)
	old := Build(runStartedAt(1), []result.Result{own, scenario})
	for fixed, left := range map[bool][]bug.Facts{true: {second}, false: {second, remoteAnswerOverUDP}} {
		renamed := generatedCheckResult(otherID, left...)
		renamed.Check, renamed.Requirements = scenario.Check, scenario.Requirements
		renamed.Outcomes = append(renamed.Outcomes, result.Outcome{Requirement: localDropsID, State: verdict.Held})
		changes := Changes(old, Build(runStartedAt(2), []result.Result{own, renamed}))
		if slices.ContainsFunc(changes, func(c Change) bool { return c.Kind == Fix }) != fixed {
			t.Errorf("want fixed to be %t: %+v", fixed, changes)
		}
	}
}

func TestADiffSaysThatSkippedChecksShowNoFix(t *testing.T) {
	known, passed := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(spec.ProxyHairpin, "b")
	file, _ := mustUpdateBaseline(t, reportOf(known), "")
	for _, runListed := range []bool{false, true} {
		job := jobWith(t, file, Selection{RunListed: runListed}, known, passed)
		if notes := ComparisonNotes(job, job); (len(notes) == 0) != runListed {
			t.Errorf("--run-listed=%t: %q", runListed, notes)
		}
	}
}
