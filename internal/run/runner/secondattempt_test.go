package runner

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func resultEvent(name string, v result.Verdict, transient bool) result.Event {
	return result.Event{Check: name, Transient: transient, Result: &result.Result{Check: name, Requirements: []spec.ID{spec.AllocUnique}, Verdict: v, Reason: "of " + name}}
}

// Each check must have exactly one result after two attempts, and only an inconclusive result may be replaced.
func TestEveryCheckHasOneResult(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		results := map[string][]result.Result{}
		f := &attempts{sink: func(e result.Event) {
			if e.Result != nil {
				results[e.Check] = append(results[e.Check], *e.Result)
			}
		}}
		first := map[string]result.Verdict{}
		transient := 0
		for i := range rapid.IntRange(0, 30).Draw(t, "checks") {
			name := fmt.Sprint("check ", i)
			first[name] = rapid.SampledFrom([]result.Verdict{result.Conformant, result.NonConformant, result.Unknown}).Draw(t, "first")
			isTransient := first[name] == result.Unknown && rapid.Bool().Draw(t, "passing")
			if isTransient {
				transient++
			}
			f.pass(resultEvent(name, first[name], isTransient))
		}
		again := slices.Concat(f.next()...)
		want := min(transient, maxUnexplainedRetries)
		if len(again) != want {
			t.Fatalf("%d of %d transient results get a second attempt, want %d", len(again), transient, want)
		}
		second := map[string]result.Verdict{}
		for _, name := range again {
			if first[name] != result.Unknown {
				t.Fatalf("%s was %s and runs again", name, first[name])
			}
			if rapid.Bool().Draw(t, "runs") {
				second[name] = rapid.SampledFrom([]result.Verdict{result.Conformant, result.NonConformant, result.Unknown}).Draw(t, "second")
				f.pass(resultEvent(name, second[name], true))
			}
		}
		f.settle()
		f.pass(resultEvent("too late", result.Conformant, true))
		if len(results) != len(first)+1 {
			t.Fatalf("%d results of %d checks", len(results)-1, len(first))
		}
		for name, was := range first {
			want, attempts := was, 1
			if v, ok := second[name]; ok {
				want, attempts = v, 2
			}
			if len(results[name]) != 1 || results[name][0].Verdict != want {
				t.Errorf("%s: %v, want %s", name, results[name], want)
			} else if recorded := len(results[name][0].Evidence); recorded != attempts-1 {
				t.Errorf("%s tells of %d earlier attempts, want %d", name, recorded, attempts-1)
			}
		}
	})
}

// If the retry is interrupted, the result of the first attempt must stay.
func TestAnInterruptedSecondAttemptIsNone(t *testing.T) {
	var got []result.Result
	f := &attempts{sink: func(e result.Event) {
		if e.Result != nil {
			got = append(got, *e.Result)
		}
	}}
	f.pass(resultEvent("a", result.Unknown, true))
	f.next()
	e := resultEvent("a", result.Unknown, false)
	e.Result.Outcomes = []result.Outcome{{State: verdict.Inconclusive, Reason: verdict.Interrupted}}
	f.pass(e)
	f.settle()
	if len(got) != 1 || got[0].Reason != "of a" {
		t.Errorf("got %v", got)
	}
}

func TestDisturbedChecksAreRepeatedWithinALimit(t *testing.T) {
	var got []result.Result
	a := &attempts{sink: func(e result.Event) {
		if e.Result != nil {
			got = append(got, *e.Result)
		}
	}}
	var names []string
	for i := range 3 * maxUnexplainedRetries {
		names = append(names, fmt.Sprint(i))
	}
	for ; len(names) > 0; names = slices.Concat(a.next()...) {
		for _, name := range names {
			e := resultEvent(name, result.Unknown, false)
			e.Disturbed = true
			a.pass(e)
		}
	}
	if len(got) != 3*maxUnexplainedRetries || slices.ContainsFunc(got, func(r result.Result) bool { return r.Verdict != result.Unknown || len(r.Evidence) != maxRetries }) {
		t.Errorf("got %v", got)
	}
}

func TestOnlyTheSameRequestBeforeTwoOutagesIsAFailure(t *testing.T) {
	after := func(v result.Verdict, number int, digest string) result.Event {
		e := resultEvent("a", v, false)
		e.Disturbed, e.Result.Outage = v == result.Unknown, &verdict.Outage{Requests: []verdict.Request{{Number: number, Digest: digest, Command: "kubectl " + digest}}}
		return e
	}
	for name, c := range map[string]struct {
		attempts []result.Event
		want     result.Verdict
	}{
		"the same request":          {[]result.Event{after(result.Unknown, 1, "x"), after(result.Unknown, 1, "x")}, result.NonConformant},
		"although the check passed": {[]result.Event{after(result.Conformant, 1, "x"), after(result.Conformant, 1, "x")}, result.NonConformant},
		"with another in between":   {[]result.Event{after(result.Unknown, 1, "x"), after(result.Unknown, 2, "y"), after(result.Unknown, 1, "x")}, result.NonConformant},
		"once":                      {[]result.Event{after(result.Unknown, 1, "x"), resultEvent("a", result.Conformant, false)}, result.Conformant},
		"other requests":            {[]result.Event{after(result.Unknown, 1, "x"), after(result.Unknown, 1, "y"), after(result.Unknown, 2, "x"), after(result.Unknown, 3, "z")}, result.Unknown},
	} {
		var got []result.Result
		a := &attempts{sink: func(e result.Event) {
			if e.Result != nil {
				got = append(got, *e.Result)
			}
		}}
		for i, e := range c.attempts {
			a.pass(e)
			if again := len(a.next()) > 0; again != (i < len(c.attempts)-1) {
				t.Errorf("%s: another attempt after number %d: %t", name, i+1, again)
			}
		}
		if len(got) != 1 || got[0].Verdict != c.want || len(got[0].Attempts) != len(c.attempts)-1 {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
	}
}

// With a baseline, a known bug and an outage in the same check must not leave the job inconclusive. The retry must not clear the bug either.
func TestACheckThatFailedBeforeItWasDisturbedIsRetriedAndKeepsItsFailure(t *testing.T) {
	failure := func(field string) result.Outcome {
		return result.Outcome{Requirement: spec.APIExternalNameSyntax, State: verdict.Violated, Observations: []verdict.Case{{Facts: bug.Facts{Field: field}}}}
	}
	event := func(disturbed bool, outcomes ...result.Outcome) result.Event {
		return result.Event{Check: "a", Disturbed: disturbed, Result: new(result.Result{Check: "a"}.WithOutcomes(outcomes))}
	}
	passed := result.Outcome{Requirement: spec.APIPatchValidation, State: verdict.Held}
	for name, c := range map[string]struct {
		retry       []result.Outcome
		failedCases int
	}{
		"the retry does not test it":   {[]result.Outcome{passed}, 1},
		"the retry passes it":          {[]result.Outcome{passed, {Requirement: spec.APIExternalNameSyntax, State: verdict.Held}}, 1},
		"the retry fails the case too": {[]result.Outcome{passed, failure("a")}, 2}, // once for each attempt
		"the retry fails another case": {[]result.Outcome{passed, failure("b")}, 2},
	} {
		var got []result.Result
		a := &attempts{sink: func(e result.Event) {
			if e.Result != nil {
				got = append(got, *e.Result)
			} else if e.Postponed != "an outage" {
				t.Errorf("%s: postponed because of %q", name, e.Postponed)
			}
		}}
		a.pass(event(true, failure("a"), result.Outcome{Requirement: spec.APIPatchValidation, State: verdict.Inconclusive, Reason: verdict.Disturbed, Evidence: "an outage"}))
		if len(a.next()) != 1 {
			t.Fatalf("%s: the check is not retried", name)
		}
		a.pass(event(false, c.retry...))
		if len(got) != 1 || !got[0].FollowsFromOutcomes() || got[0].VerdictOn(spec.APIPatchValidation) != result.Conformant ||
			!got[0].Violates(spec.APIExternalNameSyntax) || len(got[0].Outcomes[1].Observations) != c.failedCases {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
