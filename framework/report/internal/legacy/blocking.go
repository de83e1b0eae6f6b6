package legacy

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file decides, for reports below revision 3, which failures are probably caused by other failures. Such failures are called blocked.

// requirementOnCIDR keys results by Service CIDR, because a requirement may pass on one cluster and fail on another.
type requirementOnCIDR struct {
	id   spec.ID
	cidr string
}

// failureIndex indexes the failed requirements that no known deviation covers.
type failureIndex struct {
	*verdictBuilder
	failedOn, hasVerdictOn map[requirementOnCIDR]bool
	failedAnywhere         map[spec.ID]bool
	violationsByFeature    map[string][]violation
	// hasUnblockedViolation and rootCauses cache the results of featureHasUnblockedViolation and rootCausesIn.
	hasUnblockedViolation map[string]bool
	rootCauses            map[string][]spec.ID
}

func (d *failureIndex) addCheck(x *Check) {
	if x.Failure != nil && x.Failure.Diagnosed { // attributed at run time; it may need a rare combination of settings, so it explains no others
		return
	}
	for _, id := range x.Requirements {
		at := requirementOnCIDR{id, x.ServiceCIDR}
		switch on := x.VerdictOn(id); {
		case on == check.Conformant:
			d.hasVerdictOn[at] = true
		case on == check.NonConformant && !x.Known:
			d.hasVerdictOn[at], d.failedOn[at], d.failedAnywhere[id] = true, true, true
			if q := d.catalogue.Get(id); q != nil && x.Verdict == check.NonConformant {
				d.violationsByFeature[q.Feature] = append(d.violationsByFeature[q.Feature], violation{at, x})
			}
		}
	}
}

// failedAt reports whether requirement p.id failed on p.cidr. If it neither passed nor failed on that CIDR, a failure on any CIDR counts.
func (d *failureIndex) failedAt(p requirementOnCIDR) bool {
	if d.hasVerdictOn[p] {
		return d.failedOn[p]
	}
	return d.failedAnywhere[p.id]
}

// failedPrerequisites returns the most basic of the failed requirements that p depends on. It omits requirements of a lower level than p,
// because a failed SHOULD must not hide a failed MUST from the run's verdict.
func (d *failureIndex) failedPrerequisites(p requirementOnCIDR) []spec.ID {
	weight := d.levelRank(p.id)
	below := slices.DeleteFunc(slices.Clone(d.catalogue.Foundations(p.id)), func(id spec.ID) bool { return d.levelRank(id) < weight || !d.failedAt(requirementOnCIDR{id, p.cidr}) })
	return slices.DeleteFunc(slices.Clone(below), func(id spec.ID) bool {
		return slices.ContainsFunc(d.catalogue.Foundations(id), func(deeper spec.ID) bool { return slices.Contains(below, deeper) })
	})
}

func (d *failureIndex) levelRank(id spec.ID) int { return verdict.Level(d.catalogue, id) }

// markBlocked marks the failures that other requirements explain. A check cannot test a requirement that depends on a failed requirement.
// Dependencies have no cycles, so at least one failure always remains, and blocking never makes a run look better. A known deviation
// neither blocks nor is blocked, because it has its own explanation.
func (r *verdictBuilder) markBlocked() {
	d := &failureIndex{r, map[requirementOnCIDR]bool{}, map[requirementOnCIDR]bool{}, map[spec.ID]bool{}, map[string][]violation{}, map[string]bool{}, map[string][]spec.ID{}}
	for i := range r.checks {
		d.addCheck(&r.checks[i])
	}
	for i := range r.checks {
		d.blockCheck(&r.checks[i])
	}
	r.resolveRootCauses()
}

// resolveRootCauses replaces each root cause that is itself blocked (through a feature that its checks use) with the root causes behind it.
func (r *verdictBuilder) resolveRootCauses() {
	open, by := map[spec.ID]bool{}, map[spec.ID][]spec.ID{}
	for i := range r.checks {
		x := &r.checks[i]
		for _, id := range x.Requirements {
			open[id], by[id] = open[id] || r.verdictOn(x, id) == check.NonConformant, sortedUnique(append(by[id], x.BlockedBy[id]...))
		}
	}
	var roots func(spec.ID, map[spec.ID]bool) []spec.ID
	roots = func(id spec.ID, seen map[spec.ID]bool) (all []spec.ID) {
		if open[id] {
			return []spec.ID{id}
		}
		if seen[id] { // stop at a cycle: a check that did not reach a requirement may be blocked by that same requirement
			return nil
		}
		seen[id] = true
		for _, deeper := range by[id] {
			all = append(all, roots(deeper, seen)...)
		}
		return all
	}
	for i := range r.checks {
		for id, blockers := range r.checks[i].BlockedBy {
			var deepest []spec.ID
			for _, b := range blockers {
				deepest = append(deepest, roots(b, map[spec.ID]bool{})...)
			}
			r.checks[i].BlockedBy[id] = sortedUnique(deepest)
		}
	}
}

func (d *failureIndex) blockCheck(x *Check) {
	failed := x.Verdict == check.NonConformant || x.Verdict == check.Unknown && x.Reason != check.Interrupted
	if len(d.failedAnywhere) == 0 && !d.identifiedFailedRequirement(x) || !failed || x.Known {
		return
	}
	left := false // whether some requirement remains unblocked
	blockedBy := map[spec.ID][]spec.ID{}
	for _, id := range x.Requirements {
		on := x.VerdictOn(id)
		if on != check.NonConformant && on != check.Unknown {
			continue
		}
		if by := d.blockers(x, id, on); len(by) > 0 {
			blockedBy[id] = by
		} else {
			left = true
		}
	}
	if len(blockedBy) > 0 {
		x.BlockedBy, x.Blocked = blockedBy, !left
	}
}

// identifiedFailedRequirement reports whether the check itself identified which requirement failed. If so, that failure also blocks the check's other,
// inconclusive requirements.
func (d *failureIndex) identifiedFailedRequirement(x *Check) bool {
	return !d.NoScope && x.Failure != nil && x.Failure.Diagnosed
}

// blockers returns the failed requirements that explain why check x failed requirement id, or left it unknown.
func (d *failureIndex) blockers(x *Check, id spec.ID, on check.Verdict) []spec.ID {
	at := requirementOnCIDR{id, x.ServiceCIDR}
	by := d.failedPrerequisites(at)
	switch f := x.Failure; {
	case f == nil:
	case on == check.Unknown: // the check ended before it reached this requirement
		for _, v := range f.Violated {
			deeper := d.failedPrerequisites(requirementOnCIDR{v, x.ServiceCIDR})
			if d.identifiedFailedRequirement(x) {
				deeper = d.blockers(x, v, check.NonConformant)
			}
			if d.levelRank(v) < d.levelRank(id) || !d.failedAt(requirementOnCIDR{v, x.ServiceCIDR}) && !d.identifiedFailedRequirement(x) {
				continue
			}
			by = append(by, deeper...)
			if len(deeper) == 0 {
				by = append(by, v)
			}
		}
	case f.SetUp && id == f.Violated[0]: // a setup failure can come from a prerequisite of any of the check's requirements
		for _, own := range f.Undecided {
			by = append(by, d.failedPrerequisites(requirementOnCIDR{own, x.ServiceCIDR})...)
		}
		by = slices.DeleteFunc(by, func(root spec.ID) bool { return root == id })
	}
	if len(by) == 0 {
		return d.rootCausesViaFeatures(x, at)
	}
	return sortedUnique(by)
}

func sortedUnique(ids []spec.ID) []spec.ID { return slices.Compact(slices.Sorted(slices.Values(ids))) }

// featuresUsedByCase returns a list for each group of similar failed cases: the optional features they use, except those that the check tests.
func (d *failureIndex) featuresUsedByCase(r *check.Result) (kinds [][]string) {
	used := [][]string{r.Uses}
	if r.Failure != nil && len(r.Failure.Uses) > 0 {
		used = r.Failure.Uses
	}
	for _, kind := range used {
		kinds = append(kinds, slices.DeleteFunc(slices.Clone(kind), func(feature string) bool { return d.testsFeature(r, feature) }))
	}
	return kinds
}

func (d *failureIndex) testsFeature(r *check.Result, feature string) bool {
	return slices.ContainsFunc(r.Requirements, func(id spec.ID) bool {
		known := d.catalogue.Get(id)
		return known != nil && known.Feature == feature
	})
}

type violation struct {
	requirementOnCIDR
	check *Check
}

// isRootCause reports whether no other failure explains v: no prerequisite of v failed, and at least one of v's failed cases uses no other
// broken feature. A feature is broken if it has an unblocked violation. Only root causes may explain the failures that use their feature,
// so two features never explain each other.
func (d *failureIndex) isRootCause(v violation) bool {
	return d.isUnblocked(v) && slices.ContainsFunc(d.featuresUsedByCase(v.check.Result), func(kind []string) bool {
		return !slices.ContainsFunc(kind, d.featureHasUnblockedViolation)
	})
}

// isUnblocked reports whether no failed prerequisite of v's requirement explains v.
func (d *failureIndex) isUnblocked(v violation) bool {
	return len(d.failedPrerequisites(v.requirementOnCIDR)) == 0
}

func (d *failureIndex) featureHasUnblockedViolation(feature string) bool {
	if _, ok := d.hasUnblockedViolation[feature]; !ok {
		d.hasUnblockedViolation[feature] = slices.ContainsFunc(d.violationsByFeature[feature], d.isUnblocked)
	}
	return d.hasUnblockedViolation[feature]
}

// rootCausesIn returns the feature's requirements that have a violation that no other failure explains.
func (d *failureIndex) rootCausesIn(feature string) []spec.ID {
	ids, ok := d.rootCauses[feature]
	if !ok {
		for _, v := range d.violationsByFeature[feature] {
			if !slices.Contains(ids, v.id) && d.isRootCause(v) {
				ids = append(ids, v.id)
			}
		}
		d.rootCauses[feature] = ids
	}
	return ids
}

// rootCausesViaFeatures returns the failed requirements of optional features that may explain why check x failed p, because x uses those features. It returns
// only root causes, and returns nil unless every failed case uses a broken feature.
func (d *failureIndex) rootCausesViaFeatures(x *Check, p requirementOnCIDR) (roots []spec.ID) {
	weight := d.levelRank(p.id)
	for _, kind := range d.featuresUsedByCase(x.Result) {
		explained := false
		for _, feature := range kind {
			for _, id := range d.rootCausesIn(feature) {
				if d.levelRank(id) >= weight && d.failedAt(requirementOnCIDR{id, p.cidr}) {
					roots, explained = append(roots, id), true
				}
			}
		}
		if !explained {
			return nil
		}
	}
	return sortedUnique(roots)
}

// OnlyPathsLost reports whether all blockers, the failures that explain requirement id's result, belong to optional features other than id's.
func OnlyPathsLost(catalogue *spec.Catalogue, id spec.ID, blockers []spec.ID) bool {
	own := catalogue.Get(id)
	return own != nil && len(blockers) > 0 && !slices.ContainsFunc(blockers, func(root spec.ID) bool {
		q := catalogue.Get(root)
		return q == nil || !spec.IsOptional(q.Feature) || q.Feature == own.Feature
	})
}
