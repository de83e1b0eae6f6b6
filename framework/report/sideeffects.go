package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// failsOwnRow reports whether a requirement fails its behavior. It does not if its failures are probably side effects of a bug in
// another behavior, which leaves its own inconclusive. This affects neither the exit code nor a profile.
func (r *Report) failsOwnRow(q *verdict.Requirement, v *verdict.Verdicts) bool {
	switch {
	case !q.Broken:
		return false
	case q.Level != spec.Must:
		return slices.ContainsFunc(r.failures(), func(f failure) bool { return f.Requirement == q.ID && f.Reason == verdict.Crashed })
	case q.ID == spec.AllocBandOffsetFormula && r.provesOffsetWrong(), q.Verdict != verdict.Blocked:
		return true
	case spec.BehaviorOf(q.ID) == spec.BehaviorOf(spec.AllocUpperBandFirst) && r.provesOffsetWrong(): // its checks take the offset for granted
		return false
	}
	return !slices.ContainsFunc(v.Requirements, func(base *verdict.Requirement) bool {
		row := spec.BehaviorOf(base.ID)
		return base.Broken && base.Level == spec.Must && row != "" && row != spec.BehaviorOf(q.ID) && slices.Contains(r.catalogue().Foundations(q.ID), base.ID)
	})
}

// provesOffsetWrong reports whether a check saw the bands of a Service CIDR in the right order, but meet in the wrong place.
func (r *Report) provesOffsetWrong() bool {
	return slices.ContainsFunc(r.failures(), func(f failure) bool {
		return f.Requirement == spec.AllocBandOffsetFormula && f.known() == nil &&
			!slices.ContainsFunc(f.check.Outcomes, func(o check.Outcome) bool {
				return o.Requirement == spec.AllocUpperBandFirst && o.State == verdict.Violated && o.Evidence == f.Evidence
			})
	})
}
