package report

import (
	"fmt"
	"slices"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/framework/words"
)

// behavior is a group of requirements that every summary reports on.
type behavior struct {
	Name         string   `json:"name"`
	Requirements []string `json:"requirements"` // globs
}

var behaviors = sync.OnceValue(func() (all []behavior) {
	if err := yaml.UnmarshalStrict(fixtures.Behaviors, &all); err != nil {
		panic(fmt.Sprintf("embedded behaviors.yaml: %v", err))
	}
	return all
})

// behaviorResult is what a run found of a behavior. Name and Result are keys of words.
type behaviorResult struct {
	Name, Result, Class string
	Counts
}

// behaviorResults returns the result of each behavior. As for the run, only MUST requirements can fail it.
func (r *Report) behaviorResults() (all []behaviorResult) {
	requirements, catalogue := slices.Clone(r.Requirements), r.catalogue()
	for _, id := range r.unasked(catalogue) {
		requirements = append(requirements, RequirementVerdict{ID: id, Level: catalogue.Get(id).Level, Verdict: check.NotJudged})
	}
	for _, b := range behaviors() {
		var globs []func(string) bool
		for _, pattern := range b.Requirements {
			globs = append(globs, spec.Glob(pattern))
		}
		x, owed := behaviorResult{Name: b.Name}, Counts{}
		for _, v := range requirements {
			if !slices.ContainsFunc(globs, func(matches func(string) bool) bool { return matches(string(v.ID)) }) {
				continue
			}
			x.add(v.Verdict, v.KnownDeviation)
			if v.Level == spec.Must && !v.OutOfScope {
				owed.add(v.Verdict, v.KnownDeviation)
			}
		}
		x.Result, x.Class = resultOf(x.Counts, owed)
		all = append(all, x)
	}
	return all
}

// resultOf returns the word and the style class for a group of requirements, given the MUSTs in scope among them.
func resultOf(all, owed Counts) (word, class string) {
	switch {
	case owed.Unexcused() > 0, all.Conformant == 0 && all.Unexcused() > 0:
		return "failed", "bad"
	case owed.Undecided() > 0, all.Decided() == 0 && all.Undecided() > 0:
		return "inconclusive", "unknown"
	case all.Binding() == 0:
		return "not-applicable", "na"
	case all.Decided() == 0:
		return "not-judged", "unjudged"
	case all.Conformant == 0:
		return "excused", "known"
	case owed.NotJudged > 0:
		return "passed-in-part", "unjudged"
	}
	return "passed", "good"
}

// behaviorsRow groups the behaviors by result, for the terminal.
func (r *Report) behaviorsRow() summaryRow {
	var g grouping
	for _, b := range r.behaviorResults() {
		name := words.Say(b.Name).String()
		if b.KnownDeviations > 0 && b.Conformant > 0 {
			name += fmt.Sprintf(" (%d excused)", b.KnownDeviations)
		}
		g.add(words.Say(b.Result).String(), name)
	}
	return summaryRow{Label: "behaviors", Items: g.items()}
}
