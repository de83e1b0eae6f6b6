package explain

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// requirement is what a run has shown of a failed requirement.
type requirement struct {
	*spec.Requirement
	foundations []spec.ID
	// checks are those that failed it, and passes has the Service CIDR of each that passed it.
	checks []int
	passes []string
	// declared is set if a check that set out to test it failed it.
	declared bool
}

// wrongResult is what went wrong in a case: the kind of result, and the API field.
type wrongResult struct{ observed, field string }

func resultOf(c bug.Facts) wrongResult { return wrongResult{c.Observed, c.Field} }

// symptom has the failures of one requirement whose first case has the same wrong result.
type symptom struct {
	*requirement
	result   wrongResult
	failures []Failure
	checks   []int
	// cases are the distinct failed cases, and held those that passed beside them. pattern is what the failed ones have in common.
	cases, held []bug.Facts
	pattern     bug.Pattern
	// trigger has the settings of pattern that can cause a bug, and triggers has those of each case.
	trigger          bug.Settings
	triggers         []bug.Settings
	traffic, crashed bool
}

func requirementOf(catalogue *spec.Catalogue, id spec.ID) *spec.Requirement {
	return cmp.Or(catalogue.Get(id), &spec.Requirement{ID: id})
}

func level(q *spec.Requirement) int {
	return slices.Index([]spec.Level{spec.May, spec.Should, spec.Must}, q.Level)
}

func symptomsOf(failures []Failure, passes Passes, catalogue *spec.Catalogue) (symptoms []*symptom) {
	type key struct {
		id     spec.ID
		result wrongResult
	}
	requirements, byKey := map[spec.ID]*requirement{}, map[key]*symptom{}
	for _, f := range failures {
		id := f.Requirement
		if requirements[id] == nil {
			requirements[id] = &requirement{Requirement: requirementOf(catalogue, id), foundations: catalogue.Foundations(id), passes: passes[id]}
		}
		q, k := requirements[id], key{id, resultOf(f.Cases[0])}
		q.checks, q.declared = append(q.checks, f.Check), q.declared || !f.Incidental
		if byKey[k] == nil {
			byKey[k] = &symptom{requirement: q, result: k.result}
			symptoms = append(symptoms, byKey[k])
		}
	}
	// A case may show that it breaks another requirement than its check is about, as when a remote endpoint answers despite a Local policy in
	// a check of session affinity. It counts toward that requirement, if that has the same symptom in a failure of its own.
	claimant := func(f Failure, accepts func(key) bool) key {
		for _, id := range []spec.ID{f.Cases[0].Evident(), f.Cases[0].Breaks} {
			if k := (key{id, resultOf(f.Cases[0])}); accepts(k) && level(requirements[id].Requirement) >= level(requirements[f.Requirement].Requirement) {
				return k
			}
		}
		return key{f.Requirement, resultOf(f.Cases[0])}
	}
	hasOwn := map[key]bool{}
	for _, f := range failures {
		if k := claimant(f, func(k key) bool { return byKey[k] != nil }); k.id == f.Requirement {
			hasOwn[k] = true
		}
	}
	for _, f := range failures {
		s := byKey[claimant(f, func(k key) bool { return hasOwn[k] })]
		s.failures, s.checks = append(s.failures, f), append(s.checks, f.Check)
		s.requirement.checks = append(s.requirement.checks, f.Check)
	}
	symptoms = slices.DeleteFunc(symptoms, func(s *symptom) bool { return len(s.failures) == 0 })
	for _, s := range symptoms {
		s.summarize()
	}
	return symptoms
}

// summarize derives the cases, the pattern and the triggers from s.failures.
func (s *symptom) summarize() {
	s.requirement.checks = slices.Compact(slices.Sorted(slices.Values(s.requirement.checks)))
	seen := map[bug.Facts]bool{}
	for _, f := range s.failures {
		s.crashed = s.crashed || f.Reason == verdict.Crashed
		s.held = append(s.held, slices.DeleteFunc(f.Facts(true), func(c bug.Facts) bool { return c == bug.Facts{} })...)
		for _, c := range f.Cases {
			if c.When = c.When.Defined(); !seen[c] {
				seen[c], s.cases, s.triggers = true, append(s.cases, c), append(s.triggers, c.When.Triggering())
			}
		}
	}
	s.triggers = slices.Compact(slices.Sorted(slices.Values(s.triggers)))
	s.pattern = bug.Generalize(s.ID, s.cases, s.held, s.worksSometimes())
	s.trigger, s.traffic = s.pattern.When.Triggering(), s.cases[0].From != ""
}

// worksSometimes reports whether the requirement passed in some check, or may do so because no failed check set out to test it.
func (q *requirement) worksSometimes() bool { return len(q.passes) > 0 || !q.declared }
