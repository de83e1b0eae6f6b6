package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// currentFormat is that of the expectations files whose entries were written with the model of API writes in place.
const currentFormat = 2

// lastWithoutFormat is the last catalogue whose baselines predate it.
const lastWithoutFormat = 28

// entriesForWrites extends the entries of an earlier file to what the model of writes has found in a check. The model sees a known bug in
// more requests than the entry could describe, so a case is taken for that bug if it breaks a requirement that the entry names, or
// one that builds on it.
func (run *Run) entriesForWrites(result *check.Result) (implied []*Expectation) {
	if run.Expectations.Format >= currentFormat {
		return nil
	}
	for _, o := range result.Recorded() {
		for _, c := range o.Observations {
			i := slices.IndexFunc(run.Expectations.Deviations, func(x Expectation) bool {
				return x.Own && !x.Inconclusive && !x.expired(run.Started) && x.excludes(&run.Candidate) == "" &&
					(x.foresees(&c) || x.appliesTo(result.Check, &run.Candidate) && x.hadOtherRequirement(result.Check, &o, c.Facts))
			})
			if i >= 0 {
				x := run.Expectations.Deviations[i]
				x.Requirement, x.Pattern, x.Check, x.Symptom, x.Cases = o.Requirement, c.Facts.Pattern(), "", "", nil
				implied = append(implied, &x)
			}
		}
	}
	return implied
}

func (x *Expectation) foresees(c *verdict.Case) bool {
	return slices.ContainsFunc(c.Breaks, func(id spec.ID) bool {
		return x.bug().Names(id) || slices.ContainsFunc(spec.Default().Foundations(id), x.bug().Names)
	})
}

// hadOtherRequirement reports whether the entry describes a wrong response under the main requirement of its check. Earlier releases
// reported it there, if the check did not test the requirement that the response really breaks.
func (x *Expectation) hadOtherRequirement(name string, o *check.Outcome, c bug.Facts) bool {
	if o.SetUp || x.Request == "" || !x.Matches(c) {
		return false
	}
	then := catalogueAt(lastWithoutFormat).Checks[name]
	return len(then) > 0 && x.bug().Names(then[0].Requirements[0]) && !slices.Contains(then[0].Requirements, o.Requirement)
}

func (x *Expectation) showsUnderOtherRequirement(f failure) bool {
	return x.tookOffsetForOrder(f.check.Evidence) || slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return x.hadOtherRequirement(f.check.Check, f.Outcome, c) })
}
