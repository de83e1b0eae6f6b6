package runner

import (
	"context"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/run/probe"
)

// Unserved probes the proxy, and returns the optional features that it ignores. It probes only the features that the user claims
// implicitly, without listing them by name, access from the host network unless that is declared, and the optional paths.
func (s *Selection) Unserved(ctx context.Context, c candidate.Candidate) ([]string, error) {
	what := c.Describe()
	var forbidden []string
	if what.Admission != nil {
		forbidden = slices.Collect(maps.Keys(what.Admission.Refused))
	}
	if what.Admission.Restricts(environment.OverwrittenStatus) { // probing this feature writes a load balancer IP to the status, which the cluster's controller would overwrite
		forbidden = append(forbidden, spec.FeatureLoadBalancer)
	}
	implied := slices.DeleteFunc(spec.Default().FeaturesWithout(forbidden...), func(f string) bool { return !s.Claims(f) || s.claim().ListsFeature(f) })
	if what.Declarations[spec.HostAccess] == "" && !what.Admission.Restricts(environment.NoHostNetwork) {
		implied = append(implied, string(spec.HostAccess))
	}
	for _, p := range contract.OptionalPaths() {
		usable := func(f string) bool { return s.Claims(f) && !slices.Contains(forbidden, f) }
		if !what.Has(spec.KubeProxy) && usable(p.Feature) && (p.Protocol == "TCP" || usable(spec.FeatureUDP)) &&
			(p.Client == "pod" || !what.Admission.Restricts(environment.NoHostNetwork)) {
			implied = append(implied, p.String())
		}
	}
	if len(implied) == 0 || !what.Has(spec.DataPlane) {
		return nil, nil
	}
	return probe.Unserved(ctx, c, implied)
}
