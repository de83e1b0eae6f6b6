package verdict

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
)

// Includes reports whether the implementation claims requirement q, directly or through a wider profile.
func (c *Claim) Includes(q *spec.Requirement) bool { return c.listsRequirement(q) || c.Implies(q) }

// listsRequirement reports whether the implementation claims q's own profile and feature, as opposed to a wider profile that also covers q.
func (c *Claim) listsRequirement(q *spec.Requirement) bool {
	return !c.excludesFeature(q.Feature) && c.listsProfile(q.Profile)
}

func (c *Claim) excludesFeature(feature string) bool {
	return len(c.Features) > 0 && !slices.Contains(c.Features, feature)
}

func (c *Claim) listsProfile(p spec.Profile) bool {
	return len(c.Profiles) == 0 || slices.ContainsFunc(c.Profiles, func(claimed spec.Profile) bool { return claimed == p || slices.Contains(claimed.Parts(), p) })
}

// Implies reports whether requirement q is claimed only through the wider profile q.AlsoIn, and not through q's own profile.
func (c *Claim) Implies(q *spec.Requirement) bool {
	return slices.Contains(c.Profiles, q.AlsoIn) && !c.listsProfile(q.Profile) && !c.excludesFeature(q.Feature) && (q.Area != spec.Proxy || !slices.Contains(c.Unserved, q.Feature))
}

// Waives reports whether requirement q may stay untested. Its feature must be optional and claimed only through a wider profile (see
// Implies), and q must not belong to any of the requirement groups that a run's summary lists (sixbehaviors.Behavior).
func (c *Claim) Waives(q *spec.Requirement) bool {
	return c.Implies(q) && spec.IsOptional(q.Feature) && sixbehaviors.Of(q.ID) == ""
}

// ListsFeature reports whether a feature is claimed directly, and not only through a wider profile.
func (c *Claim) ListsFeature(feature string) bool {
	return !c.excludesFeature(feature) && (!spec.IsOptional(feature) || c.listsProfile(spec.Profile(feature)))
}

// Allows reports whether checks may write Services that use a feature.
func (c *Claim) Allows(feature string, catalogue *spec.Catalogue) bool {
	needed := slices.ContainsFunc(c.Profiles, func(p spec.Profile) bool { return spec.DependsOn(string(p), feature) })
	if c.ListsFeature(feature) || needed && !c.excludesFeature(feature) {
		return true
	}
	for i := range catalogue.Requirements {
		if q := &catalogue.Requirements[i]; q.Feature == feature && slices.Contains(c.Profiles, q.AlsoIn) {
			return !c.excludesFeature(feature)
		}
	}
	return false
}

// Names reports whether a profile or a feature is claimed by name.
func (c *Claim) Names(p spec.Profile) bool {
	return slices.Contains(c.Profiles, p) || slices.Contains(c.Features, string(p))
}

// ProbedFeatures returns the features that FindUnserved can try.
func ProbedFeatures() []string {
	return []string{spec.FeatureExternalIPs, spec.FeatureLoadBalancer, spec.FeatureSCTP}
}
