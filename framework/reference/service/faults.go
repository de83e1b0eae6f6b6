package service

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/reference/fault"
)

// Faults is the set of enabled faults (deliberate bugs).
type Faults = fault.Set

// faultEdit pairs a fault with its change to the book of rules.
type faultEdit fault.Edit[book]

func allFaults() []faultEdit {
	return slices.Concat(requestFaults, objectFaults, typeFaults, portFaults, affinityFaults, clusterIPFaults, familyFaults, externalFaults,
		trafficFaults, balancerFaults, nodePortFaults, healthCheckFaults, statusFaults, warningFaults, allocationFaults, addressFaults, historyFaults, writeFaults)
}

// edit applies the enabled faults to the book.
func (b *book) edit(on Faults) { fault.Apply(b, allFaults(), on) }

// alsoRejecting wraps a validation rule with a faulty one that runs first. If the faulty rule reports errors, only those are returned.
func alsoRejecting(faulty checking) func(checking) checking {
	return func(right checking) checking {
		return func(r *Rules, svc, old *corev1.Service) field.ErrorList {
			if errs := faulty(r, svc, old); len(errs) > 0 {
				return errs
			}
			return right(r, svc, old)
		}
	}
}

// unless wraps a validation rule, so that it is skipped when the condition holds.
func unless(condition func(svc, old *corev1.Service) bool) func(checking) checking {
	return func(right checking) checking {
		return func(r *Rules, svc, old *corev1.Service) field.ErrorList {
			if condition(svc, old) {
				return nil
			}
			return right(r, svc, old)
		}
	}
}

// always and never are constant predicates that faults substitute for a rule.
func always(*corev1.Service) bool { return true }
func never(*corev1.Service) bool  { return false }
