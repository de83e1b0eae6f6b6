package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Frozen: the rules of reports before revision 3. They only verify such reports, and must not change.

// usedKinds are the optional features that the failed cases of a check use and that none of its requirements is about.
// There is one list for each kind of case.
func (d *reds) usedKinds(r *check.Result) (kinds [][]string) {
	used := [][]string{r.Uses}
	if r.Failure != nil && len(r.Failure.Uses) > 0 {
		used = r.Failure.Uses
	}
	for _, kind := range used {
		kinds = append(kinds, slices.DeleteFunc(slices.Clone(kind), func(feature string) bool { return d.about(r, feature) }))
	}
	return kinds
}

// about reports whether one of the requirements of the check belongs to the feature.
func (d *reds) about(r *check.Result, feature string) bool {
	return slices.ContainsFunc(r.Requirements, func(id spec.ID) bool {
		known := d.c.Get(id)
		return known != nil && known.Feature == feature
	})
}

// noteFeature notes what the check violates, by the feature of the requirement.
func (d *reds) noteFeature(x *CheckVerdict) {
	for _, id := range x.Requirements {
		if r := d.c.Get(id); r != nil && x.Result.VerdictOn(id) == check.NonConformant {
			d.ofFeature[r.Feature] = append(d.ofFeature[r.Feature], violation{place{id, x.ServiceCIDR}, x})
		}
	}
}

// violation is a requirement that a check found not to be met.
type violation struct {
	place
	by *CheckVerdict
}

// stands reports whether a violation has a reason of its own. Nothing that it builds on blocks it, and some failed case
// uses no other feature with such a violation. Only such a one can explain failures of others that use its feature, so
// that two features never explain each other.
func (d *reds) stands(v violation) bool {
	return d.unblocked(v) && slices.ContainsFunc(d.usedKinds(&v.by.Result), func(kind []string) bool {
		return !slices.ContainsFunc(kind, d.unblockedIn)
	})
}

// unblocked reports whether nothing that the requirement builds on explains the violation.
func (d *reds) unblocked(v violation) bool { return len(d.roots(v.place)) == 0 }

// unblockedIn reports whether a feature has an unblocked violation.
func (d *reds) unblockedIn(feature string) bool {
	if _, ok := d.ownCause[feature]; !ok {
		d.ownCause[feature] = slices.ContainsFunc(d.ofFeature[feature], d.unblocked)
	}
	return d.ownCause[feature]
}

// standingIn returns the requirements of a feature that have a violation that stands.
func (d *reds) standingIn(feature string) []spec.ID {
	ids, ok := d.standing[feature]
	if !ok {
		for _, v := range d.ofFeature[feature] {
			if !slices.Contains(ids, v.id) && d.stands(v) {
				ids = append(ids, v.id)
			}
		}
		d.standing[feature] = ids
	}
	return ids
}

// featureRoots are the requirements by which the check may have failed on p because of an optional feature that it
// uses. They are those of the feature that are not met for a reason of their own. There are none unless every kind of
// failed case uses such a feature.
func (d *reds) featureRoots(x *CheckVerdict, p place) (roots []spec.ID) {
	weight := d.weight(p.id)
	for _, kind := range d.usedKinds(&x.Result) {
		explained := false
		for _, feature := range kind {
			for _, id := range d.standingIn(feature) {
				if d.weight(id) >= weight && d.at(place{id, p.cidr}) {
					roots, explained = append(roots, id), true
				}
			}
		}
		if !explained {
			return nil
		}
	}
	slices.Sort(roots)
	return slices.Compact(roots)
}
