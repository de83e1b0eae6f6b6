//go:build linux

package main

import (
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

const (
	nodePort = "freeze Service spec.ports.nodePort"
	affinity = "freeze Service spec.sessionAffinity"

	plainCheck     = "a: is quick"
	nodePortCheck  = "b: follows [update of spec.ports.nodePort]"
	slowCheck      = "c: is slow"
	generatedCheck = "d: generated: pairs 1"
)

// gated has a baseline for the kind of both mutations.
var gated = survivors{baseline: map[mutation.Kind]int{mutation.Freeze: 0}}

// fakeLab has checks that both mutations reach. Trials pass unless outcomes has a next outcome for them.
type fakeLab struct {
	outcomes map[reach][]outcome
	plans    []plan
}

func (l *fakeLab) run(_ context.Context, p plan) (results []result, _ error) {
	l.plans = append(l.plans, p)
	for name, m := range p {
		r := result{Check: name, Mutation: m, Outcome: passed, Seconds: float64(name[0]), Reached: []string{nodePort, affinity}}
		if next := l.outcomes[reach{name, m}]; len(next) > 0 {
			r.Outcome, l.outcomes[reach{name, m}] = next[0], next[1:]
		}
		results = append(results, r)
	}
	return results, nil
}

func newSearch(t *testing.T, l *fakeLab, path string, stages ...[]string) *search {
	t.Helper()
	j, err := openJournal(path, "fake")
	if err != nil {
		t.Fatal(err)
	}
	return &search{journal: j, labs: []runner{l.run}, out: io.Discard, stages: stages, mutations: []*mutation.Mutation{mutation.Named(nodePort), mutation.Named(affinity)}}
}

func TestLabsDivideTheMutations(t *testing.T) {
	first := &fakeLab{outcomes: map[reach][]outcome{{plainCheck, nodePort}: {failed}}}
	second := &fakeLab{outcomes: map[reach][]outcome{{plainCheck, affinity}: {failed}}}
	s := newSearch(t, first, "", []string{plainCheck})
	s.labs = append(s.labs, second.run)
	if err := s.complete(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !slices.EqualFunc(first.plans, []plan{{plainCheck: ""}, {plainCheck: nodePort}}, maps.Equal) || !slices.EqualFunc(second.plans, []plan{{plainCheck: affinity}}, maps.Equal) {
		t.Errorf("the labs ran %v and %v", first.plans, second.plans)
	}
	if err := s.score(gated); err != nil {
		t.Error(err)
	}
}

func TestSearch(t *testing.T) {
	all := []string{plainCheck, nodePortCheck, slowCheck}
	baseline := plan{plainCheck: "", nodePortCheck: "", slowCheck: ""}
	both := plan{nodePortCheck: nodePort, plainCheck: affinity}
	for name, c := range map[string]struct {
		stages   [][]string
		confirm  bool
		tries    int
		outcomes map[reach][]outcome
		plans    []plan
		caught   bool
	}{
		"tries the checks that name the field, and stops at a catch": {
			stages:   [][]string{all},
			outcomes: map[reach][]outcome{{nodePortCheck, nodePort}: {failed}, {nodePortCheck, affinity}: {failed}},
			plans:    []plan{baseline, both, {nodePortCheck: affinity}}, caught: true,
		},
		"runs no other checks if those in focus catch everything": {
			stages:   [][]string{all[:2], all[2:]},
			outcomes: map[reach][]outcome{{nodePortCheck, nodePort}: {failed}, {plainCheck, affinity}: {failed}},
			plans:    []plan{{plainCheck: "", nodePortCheck: ""}, both}, caught: true,
		},
		"does not use a check that fails without a mutation": {
			stages:   [][]string{{plainCheck}},
			outcomes: map[reach][]outcome{{plainCheck, ""}: {failed}},
			plans:    []plan{{plainCheck: ""}},
		},
		"repeats a disturbed trial alone": {
			stages: [][]string{all}, tries: 1,
			outcomes: map[reach][]outcome{{nodePortCheck, nodePort}: {disturbed, passed}, {plainCheck, affinity}: {disturbed, failed}},
			plans:    []plan{baseline, both, {nodePortCheck: nodePort}, {plainCheck: affinity}},
		},
		"does not count a failure that does not repeat": {
			stages: [][]string{all}, tries: 1, confirm: true,
			outcomes: map[reach][]outcome{{nodePortCheck, nodePort}: {failed, passed}, {plainCheck, affinity}: {failed, failed}},
			plans:    []plan{baseline, both, both},
		},
	} {
		t.Run(name, func(t *testing.T) {
			l, path := &fakeLab{outcomes: c.outcomes}, filepath.Join(t.TempDir(), "journal")
			for range 2 { // the second search finds everything in the journal
				s := newSearch(t, l, path, c.stages...)
				s.confirm, s.tries = c.confirm, c.tries
				if err := s.complete(t.Context()); err != nil {
					t.Fatal(err)
				}
				if !slices.EqualFunc(l.plans, c.plans, maps.Equal) {
					t.Errorf("ran %v, want %v", l.plans, c.plans)
				}
				if err := s.score(gated); (err == nil) != c.caught {
					t.Errorf("score() = %v", err)
				}
			}
		})
	}
}

func TestResultsOf(t *testing.T) {
	p := plan{plainCheck: nodePort, slowCheck: affinity}
	altered := []reach{{plainCheck, nodePort}}
	for _, c := range []struct {
		verdict check.Verdict
		known   *report.Expectation
		reached []reach
		broken  bool
		want    outcome
	}{
		{check.Conformant, nil, altered, true, passed},
		{check.NonConformant, nil, altered, false, failed},
		{check.Blocked, nil, altered, false, failed},
		{check.NonConformant, nil, altered, true, disturbed},
		{check.NonConformant, nil, nil, false, inconclusive},
		{check.NonConformant, &report.Expectation{}, altered, false, inconclusive},
		{check.Unknown, nil, altered, false, inconclusive},
	} {
		r := &report.Report{Checks: []report.CheckVerdict{{Result: check.Result{Check: plainCheck, Verdict: c.verdict}, KnownDeviation: c.known}}}
		if got := (&options{}).resultsOf(p, r, c.reached, c.broken)[0].Outcome; got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestSelection(t *testing.T) {
	o := options{focus: []string{"*[update of *]", "c"}, skip: []string{slowCheck}, sample: 5, seed: 7}
	stages, err := o.selectChecks(map[string][]string{plainCheck: {"a"}, nodePortCheck: {"b"}, slowCheck: {"c"}})
	if err != nil || !slices.EqualFunc(stages, [][]string{{nodePortCheck}, {plainCheck}}, slices.Equal) {
		t.Errorf("got the stages %q, %v", stages, err)
	}
	first, _ := o.selectMutations()
	again, _ := o.selectMutations()
	o.seed++
	other, _ := o.selectMutations()
	if len(first) != 5 || !slices.Equal(first, again) || slices.Equal(first, other) {
		t.Errorf("the samples %v, %v and %v do not follow their seeds", first, again, other)
	}
}

func TestGeneratedChecksComeFirst(t *testing.T) {
	stages, err := (&options{}).selectChecks(map[string][]string{plainCheck: nil, targetedChecks[0]: nil, generatedCheck: nil})
	if err != nil || !slices.EqualFunc(stages, [][]string{{generatedCheck}, {targetedChecks[0]}, {plainCheck}}, slices.Equal) {
		t.Errorf("got the stages %q, %v", stages, err)
	}
}

func TestJournalForgetsBaselinesOfOtherMutations(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	appendLine(path, result{Proxy: "fake", Check: plainCheck, Outcome: passed})
	appendLine(path, result{Proxy: "fake", Check: plainCheck, Mutation: nodePort, Outcome: failed})
	if j, err := openJournal(path, "fake"); err != nil || len(j.baselines) != 0 || len(j.trials) != 1 {
		t.Errorf("got %+v, %v, want only the trial", j, err)
	}
}

func TestJournalRefusesAnotherFile(t *testing.T) {
	for _, content := range []string{"notes\n", `{"name":"other"}`} {
		path := filepath.Join(t.TempDir(), "file")
		os.WriteFile(path, []byte(content), 0o600)
		if _, err := openJournal(path, "fake"); err == nil {
			t.Errorf("opened a file with %q as a journal", content)
		}
	}
}
