package service

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// Faults is the set of enabled faults (deliberate bugs).
type Faults = fault.Set

// faultEdit pairs a fault with the change that it makes to the rules.
type faultEdit fault.Edit[book]

func allFaults() []faultEdit {
	return slices.Concat(optionalFieldFaults, metadataAndSelectorFaults, typeFaults, portFaults, affinityFaults, clusterIPFaults, ipFamilyFaults, externalIPFaults,
		trafficPolicyFaults, loadBalancerFaults, nodePortFaults, healthCheckFaults, statusFaults, warningFaults, allocationFaults, cidrAndRequestedIPFaults, concurrencyFaults, narrowWriteFaults)
}

func (b *book) edit(on Faults) { fault.Apply(b, allFaults(), on) }

// withExtraValidation returns a wrapper that runs an additional validator before a rule. If that validator reports errors, the rule is skipped.
func withExtraValidation(faulty checking) func(checking) checking {
	return func(right checking) checking {
		return func(r *Rules, svc, old *corev1.Service) field.ErrorList {
			if errs := faulty(r, svc, old); len(errs) > 0 {
				return errs
			}
			return right(r, svc, old)
		}
	}
}

// skipValidationIf returns a wrapper that skips a validation rule if the predicate returns true.
func skipValidationIf(condition func(svc, old *corev1.Service) bool) func(checking) checking {
	return func(right checking) checking {
		return func(r *Rules, svc, old *corev1.Service) field.ErrorList {
			if condition(svc, old) {
				return nil
			}
			return right(r, svc, old)
		}
	}
}

func alwaysTrue(*corev1.Service) bool  { return true }
func alwaysFalse(*corev1.Service) bool { return false }
