package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Frozen: the rules of reports before revision 3. They only verify such reports, and must not change.

// requirementOnCIDR keys results by Service CIDR, because a requirement may pass on one cluster and fail on another.
type requirementOnCIDR struct {
	id   spec.ID
	cidr string
}

// failureIndex indexes the failed requirements that no known deviation covers.
type failureIndex struct {
	c *spec.Catalogue
	// revision is the report's revision, which selects the rules.
	revision          int
	failedOn, decided map[requirementOnCIDR]bool
	failedAnywhere    map[spec.ID]bool
	ofFeature         map[string][]violation
	// ownCause and rootCauses cache the results of unblockedIn and rootCausesIn until the next call of note.
	ownCause   map[string]bool
	rootCauses map[string][]spec.ID
}

func newFailureIndex(c *spec.Catalogue, revision int) *failureIndex {
	return &failureIndex{c, revision, map[requirementOnCIDR]bool{}, map[requirementOnCIDR]bool{}, map[spec.ID]bool{}, map[string][]violation{}, map[string]bool{}, map[string][]spec.ID{}}
}

// note adds the result of a check to the index.
func (d *failureIndex) note(x *CheckVerdict) {
	if x.Failure != nil && x.Failure.Diagnosed { // it may hold only for one combination, so it explains no other failure
		return
	}
	clear(d.ownCause)
	clear(d.rootCauses)
	for _, id := range x.Requirements {
		at := requirementOnCIDR{id, x.ServiceCIDR}
		switch on := x.Result.VerdictOn(id); {
		case on == check.Conformant:
			d.decided[at] = true
		case on == check.NonConformant && x.KnownDeviation == nil:
			d.decided[at], d.failedOn[at], d.failedAnywhere[id] = true, true, true
		}
	}
	if x.Verdict == check.NonConformant && x.KnownDeviation == nil {
		d.noteFeature(x)
	}
}

// at reports whether the requirement failed on the Service CIDR or, if no check decided it there, on any other.
func (d *failureIndex) at(p requirementOnCIDR) bool {
	if d.decided[p] {
		return d.failedOn[p]
	}
	return d.failedAnywhere[p.id]
}

// roots returns the failed requirements that p builds on, except those that build on another of them. A requirement of a
// lower level never blocks p, because that would hide a failed MUST from the run's verdict.
func (d *failureIndex) roots(p requirementOnCIDR) []spec.ID {
	weight := d.weight(p.id)
	below := slices.DeleteFunc(slices.Clone(d.c.Foundations(p.id)), func(id spec.ID) bool { return d.weight(id) < weight || !d.at(requirementOnCIDR{id, p.cidr}) })
	roots := slices.DeleteFunc(slices.Clone(below), func(id spec.ID) bool {
		return slices.ContainsFunc(d.c.Foundations(id), func(deeper spec.ID) bool { return slices.Contains(below, deeper) })
	})
	slices.Sort(roots)
	return roots
}

func (d *failureIndex) weight(id spec.ID) int {
	if r := d.c.Get(id); r != nil {
		return levelWeight[r.Level]
	}
	return 0
}

// block marks the failures that other requirements explain. A check cannot decide a requirement that builds on a failed one.
// Dependencies have no cycles, so at least one failure always remains, and blocking never makes a run look better. A known
// deviation neither blocks nor is blocked, because it has its own explanation.
func (r *Report) block(c *spec.Catalogue) {
	failureIndex := newFailureIndex(c, r.Revision)
	for i := range r.Checks {
		failureIndex.note(&r.Checks[i])
	}
	for i := range r.Checks {
		failureIndex.block(&r.Checks[i])
	}
	r.resolveBlockedRoots()
}

// resolveBlockedRoots replaces each root that is itself blocked, by a feature that its checks use, with the roots that block it.
func (r *Report) resolveBlockedRoots() {
	open, by := map[spec.ID]bool{}, map[spec.ID][]spec.ID{}
	for i := range r.Checks {
		x := &r.Checks[i]
		for _, id := range x.Requirements {
			if x.VerdictOn(id) == check.NonConformant {
				open[id] = true
			}
			by[id] = append(by[id], x.BlockedBy[id]...)
		}
	}
	for id := range by {
		slices.Sort(by[id])
		by[id] = slices.Compact(by[id])
	}
	var roots func(spec.ID, map[spec.ID]bool) []spec.ID
	roots = func(id spec.ID, seen map[spec.ID]bool) (all []spec.ID) {
		if open[id] {
			return []spec.ID{id}
		}
		if seen[id] { // a check that did not reach a requirement may be blocked by that same requirement
			return nil
		}
		seen[id] = true
		for _, deeper := range by[id] {
			all = append(all, roots(deeper, seen)...)
		}
		return all
	}
	for i := range r.Checks {
		for id, blockers := range r.Checks[i].BlockedBy {
			var deepest []spec.ID
			for _, b := range blockers {
				deepest = append(deepest, roots(b, map[spec.ID]bool{})...)
			}
			slices.Sort(deepest)
			r.Checks[i].BlockedBy[id] = slices.Compact(deepest)
		}
	}
}

func (d *failureIndex) block(x *CheckVerdict) {
	failed := x.Verdict == check.NonConformant || x.Verdict == check.Unknown && x.Reason != check.Interrupted
	if len(d.failedAnywhere) == 0 && !d.selfDiagnosed(x) || !failed || x.KnownDeviation != nil {
		return
	}
	left := false // whether some requirement remains unblocked
	blockedBy := map[spec.ID][]spec.ID{}
	for _, id := range x.Requirements {
		on := x.Result.VerdictOn(id)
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
		x.BlockedBy = blockedBy
		if !left {
			x.Verdict = check.Blocked
		}
	}
}

// selfDiagnosed reports whether the check diagnosed its own failure, which then explains its undecided requirements.
func (d *failureIndex) selfDiagnosed(x *CheckVerdict) bool {
	return d.revision >= scoped && x.Failure != nil && x.Failure.Diagnosed
}

// blockers returns the failed requirements that explain why a check failed one of its own, or left it unknown.
func (d *failureIndex) blockers(x *CheckVerdict, id spec.ID, on check.Verdict) []spec.ID {
	at := requirementOnCIDR{id, x.ServiceCIDR}
	by := d.roots(at)
	switch f := x.Failure; {
	case f == nil:
	case on == check.Unknown: // the check ended before it reached this requirement
		for _, v := range f.Violated {
			deeper := d.roots(requirementOnCIDR{v, x.ServiceCIDR})
			if d.selfDiagnosed(x) {
				deeper = d.blockers(x, v, check.NonConformant)
			}
			if d.weight(v) < d.weight(id) || !d.at(requirementOnCIDR{v, x.ServiceCIDR}) && !d.selfDiagnosed(x) {
				continue
			}
			by = append(by, deeper...)
			if len(deeper) == 0 {
				by = append(by, v)
			}
		}
	case f.SetUp && id == f.Violated[0]: // the set-up relies on all that the check's own requirements build on
		for _, own := range f.Undecided {
			by = append(by, d.roots(requirementOnCIDR{own, x.ServiceCIDR})...)
		}
		by = slices.DeleteFunc(by, func(root spec.ID) bool { return root == id })
	}
	if len(by) == 0 {
		return d.featureRoots(x, at)
	}
	slices.Sort(by)
	return slices.Compact(by)
}

// OnlyPathsLost reports whether a requirement is blocked in the check only by other, optional features. The check is then no
// evidence on the requirement, and does not weaken the results of other checks.
func (c *CheckVerdict) OnlyPathsLost(catalogue *spec.Catalogue, id spec.ID) bool {
	own := catalogue.Get(id)
	return own != nil && len(c.BlockedBy[id]) > 0 && !slices.ContainsFunc(c.BlockedBy[id], func(root spec.ID) bool {
		q := catalogue.Get(root)
		return q == nil || !spec.IsOptional(q.Feature) || q.Feature == own.Feature
	})
}
