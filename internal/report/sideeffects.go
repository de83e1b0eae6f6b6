package report

import (
	"net/http"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// failsItsBehavior reports whether requirement q fails its behavior (a group of requirements; see sixbehaviors.Behavior). If q's failures are probably side effects of
// a bug in another behavior, q's behavior is only inconclusive. The result affects neither the exit code nor a profile.
func (r *Report) failsItsBehavior(q *verdict.Requirement, v *verdict.Verdicts) bool {
	switch {
	case !q.Broken:
		return false
	case q.Level != spec.Must:
		return slices.ContainsFunc(r.failures(), func(f failure) bool { return f.Requirement == q.ID && f.Reason == verdict.Crashed })
	case r.failsOnlyIndirectly(q.ID):
		return false
	case q.ID == spec.AllocBandOffsetFormula && r.provesBandBoundaryWrong(), q.Verdict != verdict.Blocked:
		return true
	case sixbehaviors.Of(q.ID) == sixbehaviors.Of(spec.AllocUpperBandFirst) && r.provesBandBoundaryWrong(): // a wrong band offset also fails the band order checks
		return false
	}
	return !slices.ContainsFunc(v.Requirements, func(base *verdict.Requirement) bool {
		behavior := sixbehaviors.Of(base.ID)
		return base.Broken && base.Level == spec.Must && behavior != "" && behavior != sixbehaviors.Of(q.ID) && slices.Contains(r.catalogue().Foundations(q.ID), base.ID)
	})
}

// failsOnlyIndirectly reports whether the failures of requirement id are probably side effects of another bug. They are if none of them shows
// directly that id's sixbehaviors.Behavior is broken, while another failure shows that a different behavior is.
func (r *Report) failsOnlyIndirectly(id spec.ID) (elsewhere bool) {
	for _, f := range r.failures() {
		switch behavior := sixbehaviors.Of(f.Requirement); {
		case behavior == "" || f.SetUp || f.knownDeviation() != nil || !slices.ContainsFunc(f.Facts(false), func(c bug.Facts) bool { return isEvidenceAgainst(behavior, c) }):
		case f.Requirement == id:
			return false
		case behavior != sixbehaviors.Of(id) && bug.Level(f.Requirement) == bug.Level(id):
			elsewhere = true
		}
	}
	return elsewhere
}

// isEvidenceAgainst reports whether failed case c can show that the behavior is broken. For example, if the API server rejects a valid request as
// invalid, that says nothing about whether it allocates unique IPs, or from which band.
func isEvidenceAgainst(behavior string, c bug.Facts) bool {
	invalid := c.Observed == bug.Status(http.StatusUnprocessableEntity)
	switch behavior {
	case sixbehaviors.Of(spec.AllocUnique):
		return !invalid && c.Observed != bug.Missing
	case sixbehaviors.Of(spec.AllocUpperBandFirst):
		return !invalid
	case sixbehaviors.Of(spec.AllocBandOffsetFormula):
		return !invalid || strings.HasPrefix(c.Field, "spec.clusterIP")
	}
	return true
}

// provesBandBoundaryWrong reports whether a check saw the upper band of a Service CIDR allocated first, but with the wrong boundary between the bands.
func (r *Report) provesBandBoundaryWrong() bool {
	return slices.ContainsFunc(r.failures(), func(f failure) bool {
		return f.Requirement == spec.AllocBandOffsetFormula && f.knownDeviation() == nil &&
			!slices.ContainsFunc(f.check.Outcomes, func(o result.Outcome) bool {
				return o.Requirement == spec.AllocUpperBandFirst && o.State == verdict.Violated && o.Evidence == f.Evidence
			})
	})
}
