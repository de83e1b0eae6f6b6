package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Frozen: the rules of reports before revision 3. They only verify such reports, and must not change.

// place is a requirement on a Service range: one cluster of several may meet what another does not.
type place struct {
	id   spec.ID
	cidr string
}

// reds are the requirements that are not met where no expectation excuses it.
type reds struct {
	c *spec.Catalogue
	// revision is that of the report, whose rules apply.
	revision     int
	red, decided map[place]bool
	anywhere     map[spec.ID]bool
	ofFeature    map[string][]violation
	// ownCause and standing cache unblockedIn and standingIn until the next note.
	ownCause map[string]bool
	standing map[string][]spec.ID
}

func newReds(c *spec.Catalogue, revision int) *reds {
	return &reds{c, revision, map[place]bool{}, map[place]bool{}, map[spec.ID]bool{}, map[string][]violation{}, map[string]bool{}, map[string][]spec.ID{}}
}

// note takes note of what a check found.
func (d *reds) note(x *CheckVerdict) {
	if x.Failure != nil && x.Failure.Diagnosed { // it may hold only for one combination, so it explains no other failure
		return
	}
	clear(d.ownCause)
	clear(d.standing)
	for _, id := range x.Requirements {
		at := place{id, x.ServiceCIDR}
		switch on := x.Result.VerdictOn(id); {
		case on == check.Conformant:
			d.decided[at] = true
		case on == check.NonConformant && x.KnownDeviation == nil:
			d.decided[at], d.red[at], d.anywhere[id] = true, true, true
		}
	}
	if x.Verdict == check.NonConformant && x.KnownDeviation == nil {
		d.noteFeature(x)
	}
}

// at reports whether the requirement is not met on the range, or, where no check decided it there, on another one.
func (d *reds) at(p place) bool {
	if d.decided[p] {
		return d.red[p]
	}
	return d.anywhere[p.id]
}

// roots are those of the requirements that p builds on that are not met, and build on no other such requirement. What weighs less than p does not block it: a run
// whose verdict a MUST decides would look better than it is.
func (d *reds) roots(p place) []spec.ID {
	weight := d.weight(p.id)
	below := slices.DeleteFunc(slices.Clone(d.c.Foundations(p.id)), func(id spec.ID) bool { return d.weight(id) < weight || !d.at(place{id, p.cidr}) })
	roots := slices.DeleteFunc(slices.Clone(below), func(id spec.ID) bool {
		return slices.ContainsFunc(d.c.Foundations(id), func(deeper spec.ID) bool { return slices.Contains(below, deeper) })
	})
	slices.Sort(roots)
	return roots
}

func (d *reds) weight(id spec.ID) int {
	if r := d.c.Get(id); r != nil {
		return levelWeight[r.Level]
	}
	return 0
}

// block marks what goes back to other requirements. A check of a requirement that builds on one that is not met cannot
// tell whether its own is. As no requirement builds on itself, one that is not met always stays, so that blocking never
// makes a run look better. A known deviation neither blocks nor is blocked: it has its own explanation.
func (r *Report) block(c *spec.Catalogue) {
	reds := newReds(c, r.Revision)
	for i := range r.Checks {
		reds.note(&r.Checks[i])
	}
	for i := range r.Checks {
		reds.block(&r.Checks[i])
	}
	r.deepen()
}

// deepen replaces roots that are blocked themselves, because of a feature that their own checks use, by theirs.
func (r *Report) deepen() {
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
		if seen[id] { // a check that did not come to a requirement may be blocked by that requirement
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

func (d *reds) block(x *CheckVerdict) {
	failed := x.Verdict == check.NonConformant || x.Verdict == check.Unknown && x.Reason != check.Interrupted
	if len(d.anywhere) == 0 && !d.selfEvident(x) || !failed || x.KnownDeviation != nil {
		return
	}
	left := false // something that nothing blocks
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

// selfEvident reports whether a check has itself shown what keeps it from its undecided requirements.
func (d *reds) selfEvident(x *CheckVerdict) bool {
	return d.revision >= scoped && x.Failure != nil && x.Failure.Diagnosed
}

// blockers returns the failed requirements that explain why a check failed one of its own, or left it unknown.
func (d *reds) blockers(x *CheckVerdict, id spec.ID, on check.Verdict) []spec.ID {
	at := place{id, x.ServiceCIDR}
	by := d.roots(at)
	switch f := x.Failure; {
	case f == nil:
	case on == check.Unknown: // the check ended before it came to this requirement
		for _, v := range f.Violated {
			deeper := d.roots(place{v, x.ServiceCIDR})
			if d.selfEvident(x) {
				deeper = d.blockers(x, v, check.NonConformant)
			}
			if d.weight(v) < d.weight(id) || !d.at(place{v, x.ServiceCIDR}) && !d.selfEvident(x) {
				continue
			}
			if by = append(by, deeper...); len(deeper) == 0 {
				by = append(by, v)
			}
		}
	case f.SetUp && id == f.Violated[0]: // the set-up relies on all that the check's own requirements build on
		for _, own := range f.Undecided {
			by = append(by, d.roots(place{own, x.ServiceCIDR})...)
		}
		by = slices.DeleteFunc(by, func(root spec.ID) bool { return root == id })
	}
	if len(by) == 0 {
		return d.featureRoots(x, at)
	}
	slices.Sort(by)
	return slices.Compact(by)
}

// OnlyPathsLost reports whether all that blocks a requirement in a check belongs to other, optional features. The check
// then says nothing about the requirement, and takes nothing from what other checks have shown.
func (c *CheckVerdict) OnlyPathsLost(catalogue *spec.Catalogue, id spec.ID) bool {
	own := catalogue.Get(id)
	return own != nil && len(c.BlockedBy[id]) > 0 && !slices.ContainsFunc(c.BlockedBy[id], func(root spec.ID) bool {
		q := catalogue.Get(root)
		return q == nil || !spec.IsOptional(q.Feature) || q.Feature == own.Feature
	})
}
