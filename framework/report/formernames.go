package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const (
	// currentFormat is the format of expectations files that were written since checks use the model of API writes.
	currentFormat = 2
	// lastWithoutFormat is the last catalogue version whose baselines have no format field.
	lastWithoutFormat = 28
)

// renamedEntries returns an entry for each failed case that a user's entry describes under a former name.
func (run *Run) renamedEntries(result *check.Result) (renamed []*Expectation) {
	for _, o := range result.Recorded() {
		for _, c := range o.Observations {
			for _, x := range run.Expectations.Deviations {
				if !x.expired(run.Started) && x.coversUnderFormerName(run, result, &o, &c) {
					x.Requirement, x.Pattern, x.Check, x.Symptom, x.Cases = o.Requirement, c.Facts.Pattern(), "", "", nil
					renamed = append(renamed, &x)
					break
				}
			}
		}
	}
	return renamed
}

// coversUnderFormerName reports whether a user's entry describes a failed case, and names a requirement of no lower level under which
// an earlier release reported it.
func (x *Expectation) coversUnderFormerName(run *Run, result *check.Result, o *check.Outcome, c *verdict.Case) bool {
	if c.Met || !x.Own || x.Inconclusive || !x.bug().Reaches(o.Requirement) || x.excludes(&run.Candidate) != "" {
		return false
	}
	names := func(ids ...spec.ID) bool { return slices.ContainsFunc(ids, x.bug().Names) }
	describes := x.Matches(c.Facts) && x.appliesTo(result.Check, &run.Candidate)
	switch {
	case describes && names(c.Formerly...):
		return true
	case run.Expectations.Format >= currentFormat:
		return false
	case len(c.Breaks) > 0: // the model of API writes finds a bug in more requests than an older file could describe
		sameResult := !x.Typed() || x.Observed.Has(c.Facts.Observed)
		return slices.ContainsFunc(slices.Concat(c.Breaks, c.Formerly), func(id spec.ID) bool {
			return names(id) || sameResult && names(spec.Default().Foundations(id)...)
		})
	case slices.ContainsFunc(result.Evidence, func(e check.Evidence) bool { return e.Name == verdict.OverlappingBands }):
		return describes && names(spec.AllocUpperBandFirst)
	case !describes || o.SetUp || x.Request == "":
		return false
	}
	then := catalogueAt(lastWithoutFormat).Checks[result.Check] // a wrong response counted against the main requirement of its check
	return len(then) > 0 && names(then[0].Requirements[0]) && !slices.Contains(then[0].Requirements, o.Requirement)
}

// showsUnderFormerName reports whether the entry, in any file format, covers a failure of the run under a former requirement name.
func (m *matcher) showsUnderFormerName(x *Expectation) bool {
	run := &Run{Candidate: m.Candidate}
	return slices.ContainsFunc(m.outcomes, func(f failure) bool {
		return slices.ContainsFunc(f.Observations, func(c verdict.Case) bool {
			return x.Matches(c.Facts) && x.coversUnderFormerName(run, &f.check.Result, f.Outcome, &c)
		})
	})
}
