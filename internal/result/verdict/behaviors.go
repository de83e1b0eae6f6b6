package verdict

import (
	"net/http"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// decideBehavior decides the row of one of the six behaviors. It also reports whether all requirements that define the behavior were decided.
func (v *Verdicts) decideBehavior(b *sixbehaviors.Behavior, claim *Claim, musts *failedMusts) (g Group, defined bool) {
	decided, excused, failed := 0, 0, false
	var outsiders []*Requirement
	for _, r := range v.Requirements {
		if slices.Contains(b.DefinedBy, r.ID) && r.decided() {
			decided++
			if r.Verdict == Excused {
				excused++
			}
		}
		switch {
		case r.Verdict != Failed:
		case b.Includes(r.ID):
			failed = failed || r.crashed || r.Level == spec.Must && !musts.isSideEffect(r.ID)
		case r.Level == spec.Must && musts.failsOtherBehavior(r.ID, b):
			failed, outsiders = true, append(outsiders, r)
		}
	}
	defined = decided == len(b.DefinedBy)
	g = v.decideGroup(b.Name, defined && !claim.Unfinished, func(r *Requirement) bool { return b.Includes(r.ID) })
	switch {
	case failed:
		g.Verdict, g.Members = Failed, append(g.Members, outsiders...)
	case g.Verdict == Failed: // only by side effects
		g.Verdict = Unknown
	case decided == 0:
		g.withdrawPass()
	case excused == decided:
		g.Verdict = Worse(g.Verdict, AsExpected)
	}
	return g, defined
}

// failedMusts has the failures of MUST requirements that no known deviation accepts. It tells which behaviors they count against.
type failedMusts struct {
	catalogue *spec.Catalogue
	failures  map[spec.ID][]*Outcome
	passes    map[spec.ID]int
	// accused has the behaviors that some failed case is evidence against.
	accused map[string]bool
	// wrongBandBoundary is set if a check saw the upper band allocated first, but with the wrong boundary between the bands.
	wrongBandBoundary bool
}

func (v *Verdicts) failedMusts(records []Record, catalogue *spec.Catalogue) *failedMusts {
	m := &failedMusts{catalogue: catalogue, failures: map[spec.ID][]*Outcome{}, passes: map[spec.ID]int{}, accused: map[string]bool{}}
	for i, r := range records {
		for k := range r.Outcomes {
			switch o := &r.Outcomes[k]; {
			case v.Outcomes[i][k].Verdict == Passed:
				m.passes[o.Requirement]++
			case v.Outcomes[i][k].Verdict == Failed && isMust(catalogue, o.Requirement):
				m.failures[o.Requirement] = append(m.failures[o.Requirement], o)
				for _, behavior := range o.evidenceAgainst() {
					m.accused[behavior] = true
				}
				failsOrderToo := func(p Outcome) bool { return p.Requirement == spec.AllocUpperBandFirst && p.Evidence == o.Evidence }
				if o.Requirement == spec.AllocBandOffsetFormula && !slices.ContainsFunc(r.Outcomes, failsOrderToo) {
					m.wrongBandBoundary = true
				}
			}
		}
	}
	return m
}

// evidenceAgainst returns the behaviors that the failed cases show to be broken. For example, a remote endpoint that answers despite a
// Local policy is evidence against traffic policies, even in a check of session affinity.
func (o *Outcome) evidenceAgainst() (behaviors []string) {
	own := sixbehaviors.Of(o.Requirement)
	if own == "" || o.SetUp {
		return nil
	}
	for _, c := range o.Facts(false) {
		if evident := c.Evident(); bug.Level(evident) == bug.Level(o.Requirement) && sixbehaviors.Of(evident) != "" {
			behaviors = append(behaviors, sixbehaviors.Of(evident))
		} else if canShowBroken(c, own) {
			behaviors = append(behaviors, own)
		}
	}
	return behaviors
}

// canShowBroken reports whether failed case c can show that a behavior is broken. If the API server rejects a valid request as
// invalid, that says nothing about whether it allocates unique IPs, or from which band.
func canShowBroken(c bug.Facts, behavior string) bool {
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

func (m *failedMusts) accuses(id spec.ID, behavior string) bool {
	return slices.ContainsFunc(m.failures[id], func(o *Outcome) bool { return slices.Contains(o.evidenceAgainst(), behavior) })
}

// isSideEffect reports whether requirement id probably fails only because another behavior is broken.
func (m *failedMusts) isSideEffect(id spec.ID) bool {
	own := sixbehaviors.Of(id)
	othersAccused := len(m.accused) > 1 || len(m.accused) == 1 && !m.accused[own]
	switch {
	case othersAccused && !m.accuses(id, own):
		return true
	case len(m.independentFailures(id)) > 0, m.wrongBandBoundary && id == spec.AllocBandOffsetFormula:
		return false
	case m.wrongBandBoundary && own == sixbehaviors.Of(spec.AllocUpperBandFirst): // a wrong offset also fails the checks of the order
		return true
	}
	return slices.ContainsFunc(m.catalogue.Foundations(id), func(base spec.ID) bool {
		return m.failures[base] != nil && sixbehaviors.Of(base) != "" && sixbehaviors.Of(base) != own
	})
}

// independentFailures returns the failures of requirement id that do not follow from a failed MUST that it builds on.
func (m *failedMusts) independentFailures(id spec.ID) []*Outcome {
	failures := slices.Clone(m.failures[id])
	for _, base := range m.catalogue.Foundations(id) {
		failures = m.withoutEffectsOf(base, failures)
	}
	return failures
}

// withoutEffectsOf deletes the failures that used what is broken in base. Such a failure has the settings that all failures of base share. If they
// share none, base must fail at least as often as it passes. Unless its requirement builds directly on base, it also shows the same wrong result.
func (m *failedMusts) withoutEffectsOf(base spec.ID, failures []*Outcome) []*Outcome {
	causes := slices.DeleteFunc(slices.Clone(m.failures[base]), func(c *Outcome) bool { return c.Incidental })
	if len(causes) == 0 {
		return failures
	}
	var settings []bug.Settings
	observed := map[string]bool{}
	for _, c := range causes {
		facts := c.Facts(false)
		observed[facts[0].Observed] = true
		for _, f := range facts {
			settings = append(settings, f.When)
		}
	}
	shared := bug.Pattern{When: bug.Common(settings...).Essential()}
	if !shared.Typed() && len(causes) < m.passes[base] {
		return failures
	}
	isBase := func(f spec.Foundation) bool { return f.ID == base }
	return slices.DeleteFunc(failures, func(o *Outcome) bool {
		facts := o.Facts(false)
		return slices.ContainsFunc(facts, shared.Matches) &&
			(observed[facts[0].Observed] || slices.ContainsFunc(m.catalogue.Get(o.Requirement).BuildsOn, isBase))
	})
}

// failsOtherBehavior reports whether requirement id fails behavior b, although it does not belong to b.
func (m *failedMusts) failsOtherBehavior(id spec.ID, b *sixbehaviors.Behavior) bool {
	failures := m.independentFailures(id)
	return m.accuses(id, b.Name) || needBehavior(failures, b.Name) || b.FailedByRefusal(id) && slices.ContainsFunc(failures, isRejectedCreate)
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
	"affinity-timeouts": {"sessionAffinity=ClientIP"},
	"traffic-policies":  {"internalTrafficPolicy=Local", "externalTrafficPolicy=Local"},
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
