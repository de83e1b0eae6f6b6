// Package explain says which failures probably cause others. It changes no verdict.
package explain

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Record is the result of one check.
type Record struct {
	ServiceCIDR string
	Outcomes    []verdict.Outcome
}

// Causes returns, for each check, the failed requirements that explain its outcomes.
func Causes(records []Record, decisions [][]verdict.Decision, catalogue *spec.Catalogue) []map[spec.ID][]spec.ID {
	f := failureIndex{catalogue, map[requirementOnCIDR]bool{}, map[spec.ID]*requirementStats{}}
	for i, r := range records {
		for k := range r.Outcomes {
			f.add(&r.Outcomes[k], r.ServiceCIDR, decisions[i][k].Verdict)
		}
	}
	causes, roots := map[*verdict.Decision][]spec.ID{}, map[spec.ID]bool{}
	for i, r := range records {
		for k, o := range r.Outcomes {
			if d := &decisions[i][k]; d.Verdict == verdict.Failed || d.Verdict == verdict.Unknown && o.Reason != verdict.Interrupted {
				causes[d] = f.causesOf(&r, decisions[i], &o)
				roots[o.Requirement] = roots[o.Requirement] || d.Verdict == verdict.Failed && len(causes[d]) == 0
			}
		}
	}
	all := make([]map[spec.ID][]spec.ID, len(records))
	for i, r := range records {
		for k, o := range r.Outcomes {
			if ids := slices.DeleteFunc(causes[&decisions[i][k]], func(id spec.ID) bool { return !roots[id] }); len(ids) > 0 {
				if all[i] == nil {
					all[i] = map[spec.ID][]spec.ID{}
				}
				all[i][o.Requirement] = slices.Compact(slices.Sorted(slices.Values(ids)))
			}
		}
	}
	return all
}

// requirementOnCIDR keys results by Service CIDR, because a requirement may pass on one cluster and fail on another.
type requirementOnCIDR struct {
	id   spec.ID
	cidr string
}

type requirementStats struct {
	failedCount, passedCount int
	commonSettings           []string
	// wrongResults holds the kinds of wrong result that the requirement's checks observed.
	wrongResults map[string]bool
}

type failureIndex struct {
	catalogue    *spec.Catalogue
	failedOnCIDR map[requirementOnCIDR]bool // true if the requirement failed, false if it passed, absent if neither
	stats        map[spec.ID]*requirementStats
}

func (f *failureIndex) add(o *verdict.Outcome, cidr string, v verdict.Verdict) {
	failed := v == verdict.Failed && !o.Incidental
	if !failed && v != verdict.Passed {
		return
	}
	at, e := requirementOnCIDR{o.Requirement, cidr}, f.stats[o.Requirement]
	f.failedOnCIDR[at] = f.failedOnCIDR[at] || failed
	if e == nil {
		e = &requirementStats{wrongResults: map[string]bool{}}
		f.stats[at.id] = e
	}
	if !failed {
		e.passedCount++
		return
	}
	for _, c := range o.Facts(false) {
		e.wrongResults[c.Observed] = true
	}
	e.failedCount++
	if e.failedCount == 1 {
		e.commonSettings = slices.Clone(o.Settings)
	}
	e.commonSettings = slices.DeleteFunc(e.commonSettings, func(s string) bool { return !slices.Contains(o.Settings, s) || failsWithout(o, s) })
}

// destinationKindBySetting maps a setting that only gives a Service another address, such as a node port, to that kind of destination.
var destinationKindBySetting = map[string]string{"type=NodePort": verdict.ToNodePort, "type=LoadBalancer": verdict.ToLoadBalancer, "ingress": verdict.ToLoadBalancer, "externalIPs": verdict.ToExternalIP}

// failsWithout reports whether a traffic case failed without using what the setting adds, for example a TCP case if the setting is "protocol=UDP".
func failsWithout(o *verdict.Outcome, setting string) bool {
	protocol, isProtocol := strings.CutPrefix(setting, "protocol=")
	return slices.ContainsFunc(o.Observations, func(c verdict.Case) bool {
		to := c.Destination
		return !c.Met && to.Kind != "" && (isProtocol && to.Protocol != protocol || destinationKindBySetting[setting] != "" && to.Kind != destinationKindBySetting[setting])
	})
}

// explains reports whether the failure of base, a requirement that o's requirement depends on, can explain outcome o. If all failures of base
// share some Service settings, o must have those settings too. Otherwise base must have failed at least as often as it passed.
func (f *failureIndex) explains(base spec.ID, o *verdict.Outcome) bool {
	e := f.stats[base]
	switch {
	case e == nil || e.failedCount == 0:
		return false
	case o.State != verdict.Violated:
		return true
	case o.Reason == verdict.Crashed:
		return false
	case len(e.commonSettings) == 0:
		return e.failedCount >= e.passedCount
	}
	return !slices.ContainsFunc(e.commonSettings, func(s string) bool { return !slices.Contains(o.Settings, s) })
}

// hasSameWrongResult reports whether outcome o shows a kind of wrong result that was also observed for the prerequisite requirement base.
func (f *failureIndex) hasSameWrongResult(base spec.ID, o *verdict.Outcome) bool {
	return slices.ContainsFunc(o.Facts(false), func(c bug.Facts) bool { return f.stats[base].wrongResults[c.Observed] })
}

// canHaveCaused reports whether the failure of the prerequisite base can have caused outcome o of requirement id. It can if both show
// the same wrong result, or if a chain of failed dependencies leads from id to base. If both are in one suite (spec.Area), the chain
// may also include requirements that neither passed nor failed.
func (f *failureIndex) canHaveCaused(base, id spec.ID, o *verdict.Outcome) bool {
	if o.State != verdict.Violated || f.hasSameWrongResult(base, o) {
		return true
	}
	connected, sameArea := []spec.ID{id}, f.catalogue.Get(id).Area == f.catalogue.Get(base).Area
	for i := 0; i < len(connected); i++ {
		for _, next := range f.catalogue.Get(connected[i]).BuildsOn {
			if e := f.stats[next.ID]; (e == nil && sameArea || e != nil && e.failedCount > 0) && !slices.Contains(connected, next.ID) {
				connected = append(connected, next.ID)
			}
		}
	}
	return slices.Contains(connected, base)
}

func (f *failureIndex) causesOf(r *Record, decisions []verdict.Decision, o *verdict.Outcome) []spec.ID {
	causes := f.failedPrerequisites(o.Requirement, r.ServiceCIDR, o)
	for k, other := range r.Outcomes {
		switch {
		case o.State == verdict.NotReached && decisions[k].Verdict == verdict.Failed: // the other failure ended the check
			deeper := f.causesOf(r, decisions, &other)
			causes = append(causes, deeper...)
			if len(deeper) == 0 {
				causes = append(causes, other.Requirement)
			}
		case o.State == verdict.Violated && o.SetUp && o.Incidental && other.State == verdict.NotReached: // setup failed: blame prerequisites of unreached requirements too
			causes = append(causes, f.failedPrerequisites(other.Requirement, r.ServiceCIDR, o)...)
		}
	}
	return slices.DeleteFunc(causes, func(id spec.ID) bool {
		return o.State == verdict.Violated && id == o.Requirement || Level(f.catalogue, id) < Level(f.catalogue, o.Requirement)
	})
}

// failedPrerequisites returns the most basic prerequisites of requirement id whose failure explains outcome o.
func (f *failureIndex) failedPrerequisites(id spec.ID, cidr string, o *verdict.Outcome) []spec.ID {
	failed := slices.DeleteFunc(slices.Clone(f.catalogue.Foundations(id)), func(base spec.ID) bool {
		here, tested := f.failedOnCIDR[requirementOnCIDR{base, cidr}]
		return !f.explains(base, o) || !f.canHaveCaused(base, id, o) || tested && !here || Level(f.catalogue, base) < Level(f.catalogue, id)
	})
	return slices.DeleteFunc(slices.Clone(failed), func(base spec.ID) bool {
		return slices.ContainsFunc(f.catalogue.Foundations(base), func(deeper spec.ID) bool { return slices.Contains(failed, deeper) })
	})
}

// Level returns the rank of a requirement's level: 0 for MAY, 1 for SHOULD, 2 for MUST, and -1 for any other level or an unknown ID.
func Level(catalogue *spec.Catalogue, id spec.ID) int {
	if q := catalogue.Get(id); q != nil {
		return slices.Index([]spec.Level{spec.May, spec.Should, spec.Must}, q.Level)
	}
	return -1
}
