package verdict

import (
	"net/http"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// decideBehavior decides the row of one of the six behaviors. It also reports whether all requirements that define the behavior were decided.
func (v *Verdicts) decideBehavior(b *sixbehaviors.Behavior, claim *Claim, failures map[spec.ID][]*Outcome) (g Group, defined bool) {
	decided, excused := 0, 0
	var outsiders []*Requirement
	for _, r := range v.Requirements {
		if slices.Contains(b.DefinedBy, r.ID) && r.decided() {
			decided++
			if r.Verdict == Excused {
				excused++
			}
		}
		if r.Verdict == Failed && !b.Includes(r.ID) && failsOtherBehavior(r.ID, failures[r.ID], b) {
			outsiders = append(outsiders, r)
		}
	}
	defined = decided == len(b.DefinedBy)
	g = v.decideGroup(b.Name, defined && !claim.Unfinished, func(r *Requirement) bool { return b.Includes(r.ID) })
	switch {
	case g.Verdict == Failed || outsiders != nil:
		g.Verdict, g.Members = Failed, append(g.Members, outsiders...)
	case decided == 0:
		g.withdrawPass()
	case excused == decided:
		g.Verdict = Worse(g.Verdict, AsExpected)
	}
	return g, defined
}

// failedMusts returns the failures of MUST requirements that no known deviation accepts.
func (v *Verdicts) failedMusts(records []Record, catalogue *spec.Catalogue) map[spec.ID][]*Outcome {
	failures := map[spec.ID][]*Outcome{}
	for i, r := range records {
		for k := range r.Outcomes {
			if o := &r.Outcomes[k]; v.Outcomes[i][k].Verdict == Failed && isMust(catalogue, o.Requirement) {
				failures[o.Requirement] = append(failures[o.Requirement], o)
			}
		}
	}
	return failures
}

// failsOtherBehavior reports whether the failures of requirement id fail behavior b, although id does not belong to b.
func failsOtherBehavior(id spec.ID, failures []*Outcome, b *sixbehaviors.Behavior) bool {
	return slices.ContainsFunc(failures, func(o *Outcome) bool { return o.showsBroken(b) }) || needBehavior(failures, b.Name) ||
		b.FailedByRefusal(id) && slices.ContainsFunc(failures, isRejectedCreate)
}

// showsBroken reports whether a failed case of another behavior's MUST is evidence against b. For example, a remote endpoint that
// answers despite a Local policy is evidence against traffic policies, even in a check of session affinity.
func (o *Outcome) showsBroken(b *sixbehaviors.Behavior) bool {
	return sixbehaviors.Of(o.Requirement) != "" && !o.SetUp && slices.ContainsFunc(o.Facts(false), func(c bug.Facts) bool {
		return bug.Level(c.Evident()) == bug.Level(o.Requirement) && b.Includes(c.Evident())
	})
}

// isRejectedCreate reports whether the API server rejected a create request after the check's setup had succeeded.
func isRejectedCreate(o *Outcome) bool {
	return !o.SetUp && slices.ContainsFunc(o.Facts(false), func(f bug.Facts) bool {
		rejected := f.Observed == bug.Status(http.StatusUnprocessableEntity) || f.Observed == bug.Status(http.StatusInternalServerError)
		return f.Request == "create" && rejected
	})
}

// settingsByBehavior maps a behavior to the Service settings that turn it on.
var settingsByBehavior = map[string][]string{
	"session-affinity": {"sessionAffinity=ClientIP"},
	"traffic-policies": {"internalTrafficPolicy=Local", "externalTrafficPolicy=Local"},
}

// needBehavior reports whether failures of traffic occur only with a behavior turned on: in a minimized scenario, or in every failed case.
func needBehavior(failures []*Outcome, behavior string) bool {
	lacks := func(f bug.Facts) bool {
		return f.From == "" || !slices.ContainsFunc(settingsByBehavior[behavior], bug.Set(f.When).Has)
	}
	always := len(failures) > 0
	for _, o := range failures {
		facts := o.Facts(false)
		if o.Context != nil && len(o.Context.Needs) > 0 && !lacks(facts[0]) {
			return true
		}
		always = always && !slices.ContainsFunc(facts, lacks)
	}
	return always
}
