package harness

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Claim returns the profiles and features that the implementation claims.
func (s *Setup) Claim() *verdict.Claim {
	return &verdict.Claim{Profiles: placeholderIfEmpty(s.Profiles), Features: placeholderIfEmpty(s.Features), Unserved: s.Unserved}
}

// placeholderIfEmpty turns an empty non-nil list into ["nothing"]. An empty list means "none" in a Setup, but would mean "all" in a verdict.Claim.
func placeholderIfEmpty[T ~string](list []T) []T {
	if list != nil && len(list) == 0 {
		return []T{"nothing"}
	}
	return list
}

func (s *Setup) claims(feature string) bool { return s.Claim().Allows(feature, spec.Default()) }

// Usable reports whether the implementation claims the feature and admission control allows it. The proxy may still ignore the feature.
func Usable(feature string) bool { return RefusedFeature(feature) == "" && Active.claims(feature) }

// Admission returns the known effects of the cluster's admission control, or nil if it has none.
func Admission() *environment.Admission { return Active.Admission }

// RefusedFeature returns the message with which admission control rejects a feature, or "" if it is allowed.
func RefusedFeature(feature string) string {
	if a := Admission(); a != nil {
		return a.Refused[feature]
	}
	return ""
}

// Unclaimed says why a requirement is outside the claim, or returns "".
func (s *Setup) Unclaimed(id spec.ID) string {
	switch r := spec.Default().Get(id); {
	case RefusedFeature(r.Feature) != "":
		return fmt.Sprintf("admission control rejects the feature %s: %s", r.Feature, RefusedFeature(r.Feature))
	case !s.claims(r.Feature):
		return fmt.Sprintf("feature %s is not claimed", r.Feature)
	case r.Area == spec.Proxy && slices.Contains(s.Unserved, r.Feature):
		return fmt.Sprintf("the proxy does not serve the feature %s", r.Feature)
	case !s.Claim().Includes(r):
		return fmt.Sprintf("profile %s is not claimed", r.Profile)
	}
	return ""
}

// ClaimsByName reports whether the implementation explicitly lists profile p (a named set of requirements) among those it supports.
func ClaimsByName(p spec.Profile) bool { return slices.Contains(Active.Profiles, p) }
