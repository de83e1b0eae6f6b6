package state

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// IsClaimed reports whether the running check may rely on a feature. The feature must be claimed and pass admission control (see usable).
// In a traffic check, the proxy must also not ignore it.
func IsClaimed(feature string) bool {
	return harness.Usable(feature) && (current == nil || !current.declared.Traffic || !slices.Contains(harness.Active.Unserved, feature))
}

// NeedClaimed ends the check as not applicable if it is about to use a feature that the implementation does not claim to support.
func NeedClaimed(features []string) {
	ginkgo.GinkgoHelper()
	for _, f := range features {
		// A LoadBalancer Service is allowed even if the proxy ignores load balancers, because healthCheckNodePort needs that Service type.
		if !IsClaimed(f) && (f != spec.FeatureLoadBalancer || !harness.Usable(f)) {
			Skip(verdict.UsesUnclaimed, UnclaimedReason(f))
		}
		NoteFeatureUse(f)
	}
}

// UnclaimedReason says why a check that uses these features does not apply.
func UnclaimedReason(features ...string) string {
	for _, f := range features {
		if why := harness.RefusedFeature(f); why != "" {
			return fmt.Sprintf("it uses %s, which admission control rejects: %s", f, why)
		}
		if slices.Contains(harness.Active.Unserved, f) {
			return fmt.Sprintf("it uses %s, which the proxy does not serve", f)
		}
	}
	return fmt.Sprintf("it uses %s, which is not claimed or declared", strings.Join(features, ", "))
}

// NoteFeatureUse adds an optional feature to the result's Uses, unless the running check tests that feature.
func NoteFeatureUse(feature string) {
	note(func(r *running) {
		if !harness.TestsFeature(r.declared, feature) && !slices.Contains(r.result.Uses, feature) {
			r.result.Uses = append(r.result.Uses, feature)
			slices.Sort(r.result.Uses)
		}
	})
}

// FeaturesUsed returns the optional features that the check has used so far, but does not test.
func FeaturesUsed() (features []string) {
	note(func(r *running) { features = slices.Clone(r.result.Uses) })
	return features
}

// NoteUnmetUses records the features that the failed cases of the last assertion use, one list for each kind of case.
func NoteUnmetUses(uses [][]string) { note(func(r *running) { r.unmetUses = uses }) }
