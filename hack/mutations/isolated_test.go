//go:build linux

package main

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

func TestIsolatedSearch(t *testing.T) {
	const whole, split = "ignore sessionAffinity when spec.type is NodePort", "ignore timeoutSeconds on item 3 of spec.ports"
	checks := []string{plainCheck, nodePortCheck, slowCheck}
	l := &fakeLab{outcomes: map[reach][]outcome{
		{plainCheck, split}: {failed}, {plainCheck, controlPrefix + split}: {failed}, // the split alone fails it
		{slowCheck, split}: {failed},
	}}
	path := filepath.Join(t.TempDir(), "journal")
	for range 2 { // the second search finds everything in the journal
		s := newSearch(t, l, path, checks)
		s.isolated, s.mutations = true, []*mutation.Mutation{mutation.Named(whole), mutation.Named(split)}
		for i, name := range checks {
			s.note(result{Check: name, Outcome: passed, Seconds: float64(i), Reached: []string{whole, split}})
		}
		if err := s.complete(t.Context()); err != nil {
			t.Fatal(err)
		}
		if want := []plan{
			{plainCheck: whole}, {nodePortCheck: whole, slowCheck: whole},
			{plainCheck: split}, {plainCheck: controlPrefix + split}, {nodePortCheck: split, slowCheck: split}, {slowCheck: controlPrefix + split},
		}; !slices.EqualFunc(l.plans, want, maps.Equal) {
			t.Errorf("ran %v, want %v", l.plans, want)
		}
		if score, err := s.quickScore(); err != nil || score.Mutations[0].CaughtBy != "" || score.Mutations[1].CaughtBy != slowCheck {
			t.Errorf("got %+v, %v", score, err)
		}
	}
}

func TestCheckThatFailsUnderLoadGivesNoScore(t *testing.T) {
	s := newSearch(t, &fakeLab{}, "", []string{plainCheck})
	s.isolated, s.mutations = true, ofKind(mutation.Ignore)[:controlInterval]
	baseline := result{Check: plainCheck, Outcome: passed}
	for _, m := range s.mutations {
		baseline.Reached = append(baseline.Reached, m.Name)
	}
	s.note(baseline)
	s.labs[0] = func(_ context.Context, p plan) ([]result, error) {
		return []result{{Check: plainCheck, Mutation: p.only(), Outcome: failed}}, nil
	}
	if err := s.complete(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.quickScore(); err == nil {
		t.Error("the score was accepted")
	}
}

func TestQuickCountsOnlyMusts(t *testing.T) {
	for name, c := range map[string]struct {
		level   spec.Level
		excused map[spec.ID]report.Expectation
		broken  bool
		want    []outcome // the second check did not run, and stays untried only if --fail-fast stopped the run
	}{
		"a MUST":            {level: spec.Must, want: []outcome{failed}},
		"a SHOULD":          {level: spec.Should, want: []outcome{passed, inconclusive}},
		"a known deviation": {level: spec.Must, excused: map[spec.ID]report.Expectation{"a": {}}, want: []outcome{passed, inconclusive}},
		"a broken proxy":    {level: spec.Must, broken: true, want: []outcome{inconclusive}},
	} {
		r := &report.Report{Requirements: []report.RequirementVerdict{{ID: "a", Level: c.level}}, Checks: []report.CheckVerdict{{
			Result:  check.Result{Check: plainCheck, Verdict: check.NonConformant, Outcomes: []verdict.Outcome{{Requirement: "a", State: verdict.Violated}}},
			Excused: c.excused,
		}}}
		var got []outcome
		for _, res := range (&options{quick: true, isolated: true}).resultsOf(plan{plainCheck: affinity, slowCheck: affinity}, r, []reach{{plainCheck, affinity}}, c.broken) {
			got = append(got, res.Outcome)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestDraw(t *testing.T) {
	write := func(_ context.Context, states []mutation.State) (rules []string, _ error) {
		for _, state := range states {
			rules = append(rules, string(state))
		}
		return rules, nil
	}
	uncompared := mutation.Named("freeze Node spec.taints")
	from := slices.Concat(ofKind(mutation.Ignore)[:6], []*mutation.Mutation{uncompared})
	first, _, _ := draw(t.Context(), write, from, 6, 1)
	again, _, _ := draw(t.Context(), write, from, 3, 1)
	other, _, _ := draw(t.Context(), write, from, 6, 2)
	if len(first) != 6 || slices.Contains(first, uncompared) || !slices.Equal(first[:3], again) || slices.Equal(first, other) {
		t.Errorf("drew %v, %v and %v", first, again, other)
	}
	if _, _, err := draw(t.Context(), write, from, 7, 1); err == nil {
		t.Error("drew more mutations than have an effect")
	}
}
