package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// currentFormat is that of the expectations files whose entries were written with the model of API writes in place.
const currentFormat = 2

// entriesForWrites extends the entries of an earlier file to what the model of writes has found in a check. The model sees a known bug in
// more requests than the entry could describe, so a case is taken for that bug if it breaks a requirement that the entry names, or
// one that builds on it.
func (run *Run) entriesForWrites(result *check.Result) (implied []*Expectation) {
	if run.Expectations.Format >= currentFormat {
		return nil
	}
	for _, o := range result.Recorded() {
		for _, c := range o.Observations {
			i := slices.IndexFunc(run.Expectations.Deviations, func(x Expectation) bool { return run.foresees(&x, &c) })
			if i >= 0 {
				x := run.Expectations.Deviations[i]
				x.Requirement, x.Pattern, x.Check, x.Symptom, x.Cases = o.Requirement, c.Facts.Pattern(), "", "", nil
				implied = append(implied, &x)
			}
		}
	}
	return implied
}

func (run *Run) foresees(x *Expectation, c *verdict.Case) bool {
	return x.Own && !x.Inconclusive && slices.ContainsFunc(c.Breaks, func(id spec.ID) bool {
		return x.bug().Names(id) || slices.ContainsFunc(spec.Default().Foundations(id), x.bug().Names)
	}) && !x.expired(run.Started) && x.excludes(&run.Candidate) == ""
}
