package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// entriesForOffset extends an earlier file's entries for the order of the bands to their offset, in a fill whose responses overlapped.
// Earlier releases took that overlap for a wrong order.
func (run *Run) entriesForOffset(result *check.Result) (implied []*Expectation) {
	if run.Expectations.Format >= currentFormat {
		return nil
	}
	for _, x := range run.Expectations.Deviations {
		if !x.tookOffsetForOrder(result.Evidence) || x.expired(run.Started) || !x.appliesTo(result.Check, &run.Candidate) {
			continue
		}
		for _, o := range result.Recorded() {
			if entry := x; o.State == verdict.Violated {
				entry.Requirement = o.Requirement
				implied = append(implied, &entry)
			}
		}
	}
	return implied
}

func (x *Expectation) tookOffsetForOrder(evidence []check.Evidence) bool {
	return x.Own && x.bug().Names(spec.AllocUpperBandFirst) &&
		slices.ContainsFunc(evidence, func(e check.Evidence) bool { return e.Name == verdict.OverlappingBands })
}
