package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Frozen: the rules of reports before revision 3. They only verify such reports, and must not change.

// featuresUsedByCase returns, for each kind of failed case, the optional features that it uses and that the check's requirements are not about.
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

// testsFeature reports whether one of the requirements of the check belongs to the feature.
func (d *failureIndex) testsFeature(r *check.Result, feature string) bool {
	return slices.ContainsFunc(r.Requirements, func(id spec.ID) bool {
		known := d.c.Get(id)
		return known != nil && known.Feature == feature
	})
}

func (d *failureIndex) noteFeature(x *CheckVerdict) {
	for _, id := range x.Requirements {
		if r := d.c.Get(id); r != nil && x.Result.VerdictOn(id) == check.NonConformant {
			d.ofFeature[r.Feature] = append(d.ofFeature[r.Feature], violation{requirementOnCIDR{id, x.ServiceCIDR}, x})
		}
	}
}

// violation is a requirement that a check failed.
type violation struct {
	requirementOnCIDR
	by *CheckVerdict
}

// hasOwnCause reports whether a violation has its own cause: nothing that it builds on blocks it, and some failed case uses no
// other feature with an unblocked violation. Only such a violation can explain other failures that use its feature, so that
// two features never explain each other.
func (d *failureIndex) hasOwnCause(v violation) bool {
	return d.unblocked(v) && slices.ContainsFunc(d.featuresUsedByCase(&v.by.Result), func(kind []string) bool {
		return !slices.ContainsFunc(kind, d.unblockedIn)
	})
}

// unblocked reports whether nothing that the requirement builds on explains the violation.
func (d *failureIndex) unblocked(v violation) bool { return len(d.roots(v.requirementOnCIDR)) == 0 }

// unblockedIn reports whether a feature has an unblocked violation.
func (d *failureIndex) unblockedIn(feature string) bool {
	if _, ok := d.ownCause[feature]; !ok {
		d.ownCause[feature] = slices.ContainsFunc(d.ofFeature[feature], d.unblocked)
	}
	return d.ownCause[feature]
}

// rootCausesIn returns the requirements of a feature that have a violation with its own cause.
func (d *failureIndex) rootCausesIn(feature string) []spec.ID {
	ids, ok := d.rootCauses[feature]
	if !ok {
		for _, v := range d.ofFeature[feature] {
			if !slices.Contains(ids, v.id) && d.hasOwnCause(v) {
				ids = append(ids, v.id)
			}
		}
		d.rootCauses[feature] = ids
	}
	return ids
}

// featureRoots returns the requirements that may explain the check's failure on p through an optional feature that it uses. These are the
// feature's requirements that failed for their own cause. It returns nil unless every kind of failed case uses such a feature.
func (d *failureIndex) featureRoots(x *CheckVerdict, p requirementOnCIDR) (roots []spec.ID) {
	weight := d.weight(p.id)
	for _, kind := range d.featuresUsedByCase(&x.Result) {
		explained := false
		for _, feature := range kind {
			for _, id := range d.rootCausesIn(feature) {
				if d.weight(id) >= weight && d.at(requirementOnCIDR{id, p.cidr}) {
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
