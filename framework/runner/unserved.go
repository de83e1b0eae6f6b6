package runner

import (
	"context"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Unserved returns the optional features that the proxy ignores. It probes only features that the claim implies but does not list.
func (s *Selection) Unserved(ctx context.Context, c candidate.Candidate) ([]string, error) {
	what := c.Describe()
	var forbidden []string
	if what.Admission != nil {
		forbidden = slices.Collect(maps.Keys(what.Admission.Refused))
	}
	if what.Admission.Restricts(candidate.OverwrittenStatus) { // the probe sets a load balancer IP, which a controller would overwrite
		forbidden = append(forbidden, spec.FeatureLoadBalancer)
	}
	implied := slices.DeleteFunc(spec.Default().FeaturesWithout(forbidden...), func(f string) bool { return !s.Claims(f) || s.claim().ListsFeature(f) })
	if len(implied) == 0 || !what.Has(spec.DataPlane) {
		return nil, nil
	}
	return check.FindUnserved(ctx, c, implied)
}
