package verdict

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// listUnderCauses marks outcomes as Blocked if another failure explains them, so that one bug does not look like dozens.
// This only structures the report: a Blocked failure keeps its Effect, and fails its profile. A cause always stays Failed.
func listUnderCauses(records []Record, decisions [][]Decision, policy Policy, catalogue *spec.Catalogue) {
	f := failures{catalogue, policy, map[requirementOnCIDR]bool{}, map[spec.ID]*extent{}}
	for i, r := range records {
		for k := range r.Outcomes {
			f.add(&r.Outcomes[k], r.ServiceCIDR, decisions[i][k].Verdict)
		}
	}
	causes, roots := map[*Decision][]spec.ID{}, map[spec.ID]bool{}
	for i, r := range records {
		for k, o := range r.Outcomes {
			if d := &decisions[i][k]; d.Verdict == Failed || d.Verdict == Unknown && o.Reason != Interrupted {
				causes[d] = f.causes(&r, decisions[i], &o)
				roots[o.Requirement] = roots[o.Requirement] || d.Verdict == Failed && len(causes[d]) == 0
			}
		}
	}
	for d, ids := range causes {
		ids = slices.DeleteFunc(ids, func(id spec.ID) bool { return !roots[id] })
		if len(ids) > 0 {
			d.Verdict, d.Causes = Blocked, slices.Compact(slices.Sorted(slices.Values(ids)))
		}
	}
}

// requirementOnCIDR keys results by Service CIDR, because a requirement may pass on one cluster and fail on another.
type requirementOnCIDR struct {
	id   spec.ID
	cidr string
}

// extent is how widely a requirement failed.
type extent struct {
	failed, passed int
	// settings are those that all its failed checks had in common.
	settings []string
	// results are the kinds of wrong result that its checks observed.
	results map[string]bool
}

type failures struct {
	catalogue *spec.Catalogue
	policy    Policy
	on        map[requirementOnCIDR]bool // true if it failed, false if it passed, absent if undecided
	extents   map[spec.ID]*extent
}

func (f *failures) add(o *Outcome, cidr string, v Verdict) {
	failed := v == Failed && !o.Incidental
	if !failed && v != Passed {
		return
	}
	at, e := requirementOnCIDR{o.Requirement, cidr}, f.extents[o.Requirement]
	f.on[at] = f.on[at] || failed
	if e == nil {
		e = &extent{results: map[string]bool{}}
		f.extents[at.id] = e
	}
	if !failed {
		e.passed++
		return
	}
	for _, c := range o.Facts(false) {
		e.results[c.Observed] = true
	}
	e.failed++
	if e.failed == 1 {
		e.settings = slices.Clone(o.Settings)
	}
	e.settings = slices.DeleteFunc(e.settings, func(s string) bool { return !slices.Contains(o.Settings, s) || o.failsWithout(s) })
}

// destinationAddedBy maps each setting that only adds a kind of address to a Service to that kind.
var destinationAddedBy = map[string]string{"type=NodePort": ToNodePort, "type=LoadBalancer": ToLoadBalancer, "ingress": ToLoadBalancer, "externalIPs": ToExternalIP}

// failsWithout reports whether a case of traffic failed without using the protocol or the address that a setting adds.
func (o *Outcome) failsWithout(setting string) bool {
	protocol, isProtocol := strings.CutPrefix(setting, "protocol=")
	return slices.ContainsFunc(o.Observations, func(c Case) bool {
		to := c.Destination
		return !c.Met && to.Kind != "" && (isProtocol && to.Protocol != protocol || destinationAddedBy[setting] != "" && to.Kind != destinationAddedBy[setting])
	})
}

// explains reports whether a failed check used what is broken about the requirement base. It must have had every setting
// that the failed checks of base share. If they share none, base must have failed at least as often as it passed.
func (f *failures) explains(base spec.ID, o *Outcome) bool {
	e := f.extents[base]
	switch {
	case e == nil || e.failed == 0:
		return false
	case f.policy.IgnoreSettings || o.State != Violated:
		return true
	case o.Reason == Crashed:
		return false
	case len(e.settings) == 0:
		return e.failed >= e.passed
	}
	return !slices.ContainsFunc(e.settings, func(s string) bool { return !slices.Contains(o.Settings, s) })
}

// sameResult reports whether an outcome has a wrong result that a check of a failed requirement also observed.
func (f *failures) sameResult(base spec.ID, o *Outcome) bool {
	return slices.ContainsFunc(o.Facts(false), func(c bug.Facts) bool { return f.extents[base].results[c.Observed] })
}

// reaches reports whether the bug of a failed requirement can have spread to one that builds on it. Either the requirements
// between the two failed as well, or the outcome has the same wrong result. Within one area, it is enough that they did not pass.
func (f *failures) reaches(base, id spec.ID, o *Outcome) bool {
	if f.policy.IgnoreDistance || o.State != Violated || f.sameResult(base, o) {
		return true
	}
	connected, sameArea := []spec.ID{id}, f.catalogue.Get(id).Area == f.catalogue.Get(base).Area
	for i := 0; i < len(connected); i++ {
		for _, next := range f.catalogue.Get(connected[i]).BuildsOn {
			if e := f.extents[next.ID]; (e == nil && sameArea || e != nil && e.failed > 0) && !slices.Contains(connected, next.ID) {
				connected = append(connected, next.ID)
			}
		}
	}
	return slices.Contains(connected, base)
}

func (f *failures) causes(r *Record, decisions []Decision, o *Outcome) []spec.ID {
	causes := f.failedFoundations(o.Requirement, r.ServiceCIDR, o)
	for k, other := range r.Outcomes {
		switch {
		case o.State == NotReached && decisions[k].Verdict == Failed: // that failure ended the check
			deeper := f.causes(r, decisions, &other)
			causes = append(causes, deeper...)
			if len(deeper) == 0 {
				causes = append(causes, other.Requirement)
			}
		case o.State == Violated && o.SetUp && o.Incidental && other.State == NotReached: // the set-up depends on the prerequisites of all the check's requirements
			causes = append(causes, f.failedFoundations(other.Requirement, r.ServiceCIDR, o)...)
		}
	}
	return slices.DeleteFunc(causes, func(id spec.ID) bool {
		return o.State == Violated && id == o.Requirement || Level(f.catalogue, id) < Level(f.catalogue, o.Requirement)
	})
}

// failedFoundations returns the deepest requirements that id builds on and whose failure explains the outcome.
func (f *failures) failedFoundations(id spec.ID, cidr string, o *Outcome) []spec.ID {
	failed := slices.DeleteFunc(slices.Clone(f.catalogue.Foundations(id)), func(base spec.ID) bool {
		here, tested := f.on[requirementOnCIDR{base, cidr}]
		return !f.explains(base, o) || !f.reaches(base, id, o) || tested && !here || Level(f.catalogue, base) < Level(f.catalogue, id)
	})
	return slices.DeleteFunc(slices.Clone(failed), func(base spec.ID) bool {
		return slices.ContainsFunc(f.catalogue.Foundations(base), func(deeper spec.ID) bool { return slices.Contains(failed, deeper) })
	})
}

// Level ranks a requirement by its level. MUST is the highest.
func Level(catalogue *spec.Catalogue, id spec.ID) int {
	if q := catalogue.Get(id); q != nil {
		return slices.Index([]spec.Level{spec.May, spec.Should, spec.Must}, q.Level)
	}
	return -1
}
