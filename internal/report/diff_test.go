package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func reportWithVerdicts(level spec.Level, of map[spec.ID]result.Verdict, known ...spec.ID) *Report {
	r := &Report{}
	for id, v := range of {
		r.Requirements = append(r.Requirements, RequirementVerdict{ID: id, Level: level, Verdict: v, KnownDeviation: slices.Contains(known, id)})
	}
	return r
}

func TestChangesBetweenReportsAreTold(t *testing.T) {
	good, bad, unknown, na := result.Conformant, result.NonConformant, result.Unknown, result.NotApplicable
	for _, c := range []struct {
		old, now result.Verdict // "" where the report does not have the requirement
		kind     Kind           // "" for no change
		worse    bool           // whether Regressed is true if the requirement is a MUST
	}{
		{good, good, "", false}, {bad, bad, "", false}, {"", good, New, false}, {"", bad, New, true}, {good, "", Gone, false},
		{good, bad, Regression, true}, {good, unknown, Regression, true}, {unknown, bad, Regression, true},
		{bad, good, Fix, false}, {bad, unknown, Gone, false}, {unknown, good, New, false},
		{na, good, New, false}, {na, bad, New, true}, {na, unknown, New, false}, {good, na, Gone, false}, {bad, na, Gone, false},
	} {
		of := func(v result.Verdict) map[spec.ID]result.Verdict {
			if v == "" {
				return nil
			}
			return map[spec.ID]result.Verdict{"a": v}
		}
		changes := Changes(reportWithVerdicts(spec.Must, of(c.old)), reportWithVerdicts(spec.Must, of(c.now)))
		kind := Kind("")
		if len(changes) == 1 {
			kind = changes[0].Kind
		}
		if kind != c.kind || Regressed(changes) != c.worse {
			t.Errorf("%q to %q: %v, regressed %v", c.old, c.now, changes, Regressed(changes))
		}
		if should := Changes(reportWithVerdicts(spec.Should, of(c.old)), reportWithVerdicts(spec.Should, of(c.now))); Regressed(should) != (kind == Regression) {
			t.Errorf("%q to %q of a SHOULD: regressed %v", c.old, c.now, Regressed(should))
		}
	}
	bads := map[spec.ID]result.Verdict{"a": bad}
	if changes := Changes(reportWithVerdicts(spec.Must, bads), reportWithVerdicts(spec.Must, bads, "a")); len(changes) != 1 || changes[0].Kind != Relisted || changes[0].New != "known deviation" {
		t.Errorf("what a list excuses now: %v", changes)
	}
	if changes := Changes(reportWithVerdicts(spec.Must, bads, "a"), reportWithVerdicts(spec.Must, bads)); !Regressed(changes) {
		t.Errorf("what a list excuses no longer: %v", changes)
	}
}

func TestChangesAreInOrderAndCounted(t *testing.T) {
	old := reportWithVerdicts(spec.Must, map[spec.ID]result.Verdict{"a": result.Conformant, "b": result.NonConformant, "c": result.Conformant, "d": result.Conformant})
	now := reportWithVerdicts(spec.Must, map[spec.ID]result.Verdict{"a": result.NonConformant, "b": result.Conformant, "d": result.Unknown, "e": result.Conformant})
	changes := Changes(old, now)
	var said []string
	for _, c := range changes {
		said = append(said, fmt.Sprintf("%s %s", c.Kind, c.Requirement))
	}
	if got := strings.Join(said, ", "); got != "regression a, regression d, fix b, new e, gone c" {
		t.Errorf("the changes are %s", got)
	}
	if got := CountedPhrase(changes).String(); got != "Regressions: 2, fixes: 1, new: 1, gone: 1." {
		t.Errorf("counted: %s", got)
	}
}

func TestOnlyAPublishedIntermittentDeviationIsNoRegression(t *testing.T) {
	passed := reportWithVerdicts(spec.Must, map[spec.ID]result.Verdict{"a": result.Conformant})
	passed.Checks = []CheckVerdict{{Result: result.Result{Requirements: []spec.ID{"a"}, Verdict: result.Conformant}}}
	race := &Expectation{Intermittent: true}
	for name, c := range map[string]struct {
		excuses     []*Expectation
		comes, goes Kind
	}{
		"intermittent":          {[]*Expectation{race}, Intermittent, Intermittent},
		"beside a constant one": {[]*Expectation{race, {}}, Regression, Fix},
		"beside a new failure":  {[]*Expectation{race, nil}, Regression, Fix},
		"from a baseline":       {[]*Expectation{{Intermittent: true, Own: true}}, Regression, Fix},
	} {
		failed := reportWithVerdicts(spec.Must, map[spec.ID]result.Verdict{"a": result.NonConformant}, "a")
		for _, x := range c.excuses {
			got := CheckVerdict{KnownDeviation: x}
			got.Requirements, got.Verdict = []spec.ID{"a"}, result.NonConformant
			failed.Checks = append(failed.Checks, got)
		}
		comes, goes := Changes(passed, failed), Changes(failed, passed)
		if comes[0].Kind != c.comes || goes[0].Kind != c.goes || Regressed(comes) != (c.comes == Regression) {
			t.Errorf("%s: %v, and in reverse %v", name, comes, goes)
		}
	}
}
