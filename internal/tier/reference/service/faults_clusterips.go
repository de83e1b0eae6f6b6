package service

import (
	"errors"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var clusterIPFaults = []faultEdit{
	// These faults silently correct a new Service's invalid cluster IPs instead of rejecting them.
	{fault.New("family-without-range-ignored", "An IP family that has no Service CIDR is ignored.",
		spec.AllocNoRangeNoAddress, spec.APIIPFamiliesNotConfigured), withServiceModifiedOnCreate(func(r *Rules, svc *corev1.Service) {
		svc.Spec.IPFamilies = slices.DeleteFunc(slices.Clone(svc.Spec.IPFamilies), func(f corev1.IPFamily) bool { return !slices.Contains(r.families, f) })
	})},
	{fault.New("cluster-ip-lenient", "A clusterIP that is not an IP address is ignored.",
		spec.APIClusterIPSyntax, spec.APIClusterIPsValues), withServiceModifiedOnCreate(func(_ *Rules, svc *corev1.Service) {
		spec := &svc.Spec
		spec.ClusterIPs = slices.DeleteFunc(slices.Clone(spec.ClusterIPs), func(s string) bool { _, ok := parseIP(s); return !ok && s != corev1.ClusterIPNone })
		if i := slices.Index(spec.ClusterIPs, corev1.ClusterIPNone); i >= 0 && len(spec.ClusterIPs) > 1 {
			spec.ClusterIPs = slices.Delete(spec.ClusterIPs, max(i, 1), len(spec.ClusterIPs))
		}
		if _, ok := parseIP(spec.ClusterIP); !ok && spec.ClusterIP != corev1.ClusterIPNone {
			spec.ClusterIP = ""
		}
	})},
	{fault.New("cluster-ips-contradiction", "If clusterIP and clusterIPs disagree, clusterIPs[0] is used.",
		spec.APIClusterIPsFirst), withServiceModifiedOnCreate(func(_ *Rules, svc *corev1.Service) {
		if len(svc.Spec.ClusterIPs) > 0 {
			svc.Spec.ClusterIP = svc.Spec.ClusterIPs[0]
		}
	})},
	{fault.New("cluster-ips-truncated", "Entries of clusterIPs after the second one are dropped.",
		spec.APIClusterIPsAtMostTwo), withServiceModifiedOnCreate(func(_ *Rules, svc *corev1.Service) {
		if len(svc.Spec.ClusterIPs) > 2 {
			svc.Spec.ClusterIPs = svc.Spec.ClusterIPs[:2]
		}
	})},
	{fault.New("cluster-ips-of-one-family", "A second address of the same family is dropped.",
		spec.APIClusterIPsOnePerFamily), withServiceModifiedOnCreate(func(_ *Rules, svc *corev1.Service) {
		if len(svc.Spec.ClusterIPs) != 2 {
			return
		}
		first, _ := parseIP(svc.Spec.ClusterIPs[0])
		if second, ok := parseIP(svc.Spec.ClusterIPs[1]); ok && familyOf(first) == familyOf(second) {
			svc.Spec.ClusterIPs = svc.Spec.ClusterIPs[:1]
		}
	})},
	{fault.New("cluster-ips-empty-entry", "An empty entry of clusterIPs is stored.",
		spec.APIClusterIPsEmptyEntry), addressBeforeCreate.Wrapped(func(right createRule) createRule {
		return func(r *Rules, svc *corev1.Service, dryRun bool) (*Transaction, error) {
			if blank := []string{""}; slices.Equal(svc.Spec.ClusterIPs, blank) {
				svc.Spec.ClusterIPs = nil
				defer func() { svc.Spec.ClusterIPs = blank }()
			}
			return right(r, svc, dryRun)
		}
	})},

	{fault.New("cluster-ip-not-kept", "Cluster IPs that an update omits are not preserved.",
		spec.APIClusterIPKept, spec.AllocWellKnownStays, spec.APITypeChange), func(b *book) { keptOnUpdate.Find(b, clusterIPsKept).Off() }},
	{fault.New("cluster-ips-not-shown", "clusterIPs is left empty.",
		spec.APIClusterIPsAssigned, spec.APIClusterIPsFromClusterIP),
		func(b *book) { appliedOnRead.Append(b, func(svc *corev1.Service) { svc.Spec.ClusterIPs = nil }) }},

	{fault.New("cluster-ip-not-assigned", "A Service gets a cluster IP only if the client requests a specific one.",
		spec.APIClusterIPAssigned, spec.APITypeClusterIP, spec.APITypeNodePort, spec.APITypeLoadBalancer, spec.APIClusterIPFromExternalName,
		spec.AllocDynamicAssigned, spec.AllocConcurrentDynamic), addressPerFamily.Wrapped(func(right allocating) allocating {
		return func(t *Transaction, svc, old *corev1.Service) error {
			if len(svc.Spec.ClusterIPs) == 0 {
				return nil
			}
			return right(t, svc, old)
		}
	})},
	{fault.New("headless-assigned", "A headless Service is assigned a cluster IP like any other.",
		spec.APIClusterIPNone, spec.APIClusterIPsAssigned, spec.APIClusterIPFromExternalName,
		spec.APITypeChangeHeadless), addressPerFamily.Wrapped(func(right allocating) allocating {
		return func(t *Transaction, svc, old *corev1.Service) error {
			if isHeadless(svc) {
				svc.Spec.ClusterIP, svc.Spec.ClusterIPs = "", nil
			}
			return right(t, svc, old)
		}
	})},
	{fault.New("cluster-ip-replaced", "An unavailable cluster IP is replaced with a different one.",
		spec.APIClusterIPOutOfRange, spec.APIClusterIPInUse, spec.APIClusterIPsChosen, spec.APIClusterIPFromExternalName, spec.APIDualStackUpgradeRefused,
		spec.AllocDuplicateRefused, spec.AllocStaticExact,
		spec.AllocStaticOutOfRange), clusterIPTaken.Wrapped(func(right allocateClusterIPRule) allocateClusterIPRule {
		return func(t *Transaction, svc *corev1.Service, family corev1.IPFamily, chosen string) (string, error) {
			ip, err := right(t, svc, family, chosen)
			if err != nil && chosen != "" {
				return right(t, svc, family, "")
			}
			return ip, err
		}
	})},
	{fault.New("cluster-ip-ignored", "A requested cluster IP is ignored and a different one is allocated.",
		spec.APIClusterIPChosen, spec.APIClusterIPsChosen, spec.APIClusterIPFromExternalName, spec.APIClusterIPsFromClusterIP, spec.APIDualStackUpgrade, spec.APIClusterIPInUse),
		func(b *book) {
			clusterIPTaken.In(b).Wrap(func(right allocateClusterIPRule) allocateClusterIPRule {
				return func(t *Transaction, svc *corev1.Service, family corev1.IPFamily, _ string) (string, error) {
					return right(t, svc, family, "")
				}
			})
		}},
	{fault.New("failure-unexplained", "The error for a failed cluster IP allocation does not give the cause.", spec.AllocFailureNamed), func(b *book) {
		addressPerFamily.In(b).Wrap(hideErrorCause)
		addressChanges.Find(b, secondaryClusterIPGained).Wrap(hideErrorCause)
	}},

	{fault.New("balancer-affinity-server-error", "An unknown sessionAffinity of a LoadBalancer Service causes a server error instead of failing validation.",
		spec.APISessionAffinityValues), addressPerFamily.Wrapped(func(right allocating) allocating {
		return func(t *Transaction, svc, old *corev1.Service) error {
			if a := svc.Spec.SessionAffinity; svc.Spec.Type == corev1.ServiceTypeLoadBalancer && a != corev1.ServiceAffinityNone && a != corev1.ServiceAffinityClientIP {
				return apierrors.NewInternalError(errors.New("unknown session affinity"))
			}
			return right(t, svc, old)
		}
	})},
	{fault.New("type-change-not-held", "The cluster IP assigned by a change from ExternalName is not reserved.",
		spec.APITypeChangeHoldsClusterIP, spec.AllocUpdateToClusterIP), addressChanges.Wrapped(fromAliasGetsClusterIPs, func(right allocating) allocating {
		return func(t *Transaction, svc, old *corev1.Service) error {
			err := right(t, svc, old)
			if !hasClusterIP(old) {
				t.freedIPs = append(t.freedIPs, t.takenIPs...)
			}
			return err
		}
	})},
	{fault.New("type-change-leaks-cluster-ips", "A change to ExternalName clears the cluster IPs but does not release them.",
		spec.APITypeChange, spec.APIClusterIPCleared, spec.AllocExternalNameReleases), func(b *book) { addressChanges.Find(b, toAliasFreesClusterIPs).Off() }},
	{fault.New("dual-stack-upgrade-no-address", "Converting a Service to dual-stack adds the IP family but no cluster IP.",
		spec.APIDualStackUpgrade), func(b *book) { addressChanges.Find(b, secondaryClusterIPGained).Off() }},
	{fault.New("dual-stack-downgrade-leaks", "Converting a Service to single-stack does not release its secondary cluster IP.",
		spec.APIDualStackDowngrade), func(b *book) { addressChanges.Find(b, secondaryClusterIPFreed).Off() }},
	{fault.New("type-change-frees-cluster-ips", "Every update releases the cluster IPs that the Service still uses.", spec.APIClusterIPInUse), func(b *book) {
		addressChanges.InsertAfter(b, secondaryClusterIPFreed, func(t *Transaction, svc, old *corev1.Service) error {
			if mayChangeSecondary(svc, old) && !gainsSecondary(svc, old) && !losesSecondary(svc, old) {
				freeClusterIPs(t, old)
			}
			return nil
		})
	}},
	{fault.New("type-change-reassigns", "A type change allocates a new cluster IP.",
		spec.APITypeChange, spec.APITypeChangeKeepsClusterIP, spec.AllocWellKnownStays), func(b *book) {
		for i := range addressChanges.In(b) {
			addressChanges.In(b)[i].Wrap(func(right allocating) allocating {
				return func(t *Transaction, svc, old *corev1.Service) error {
					if svc.Spec.Type != old.Spec.Type && mayChangeSecondary(svc, old) {
						return nil
					}
					return right(t, svc, old)
				}
			})
		}
		addressChanges.Append(b, func(t *Transaction, svc, old *corev1.Service) error {
			if svc.Spec.Type == old.Spec.Type || !mayChangeSecondary(svc, old) {
				return nil
			}
			freeClusterIPs(t, old)
			svc.Spec.ClusterIP, svc.Spec.ClusterIPs = "", nil
			return addressPerFamily.In(t.rules.book).Do(t, svc, old)
		})
		changesType := skipValidationIf(func(svc, old *corev1.Service) bool { return svc.Spec.Type != old.Spec.Type })
		updateChecks.Find(b, clusterIPsImmutable).Wrap(changesType)
		updateChecks.Find(b, secondaryClusterIPGoesWithPolicy).Wrap(changesType)
	}},
	{fault.New("type-change-keeps-cluster-ips", "A change to ExternalName is rejected because clusterIPs, ipFamilies and ipFamilyPolicy are not cleared.",
		spec.APITypeChange, spec.APIClusterIPCleared, spec.APIIPFamiliesCleared, spec.APITypeChangeHeadless), func(b *book) {
		clearedOnUpdate.Find(b, clusterIPsCleared).Off()
		clearedOnUpdate.Find(b, familiesCleared).Off()
	}},

	{fault.New("cluster-ip-not-strict", "Cluster IPs with leading zeros or in IPv4-mapped form are accepted.",
		spec.APIClusterIPStrict), func(b *book) { clusterIPsStrict.In(b).Off() }},
	{fault.New("cluster-ips-other-families", "clusterIPs does not have to match ipFamilies.",
		spec.APIClusterIPsMatchFamilies), func(b *book) { clusterIPFamilyChecks.Find(b, clusterIPsMatchFamilies).Off() }},
	{fault.New("cluster-ip-mutable", "An update can change cluster IPs, without allocating or releasing them.",
		spec.APIClusterIPImmutable, spec.APIClusterIPsSecondaryImmutable), func(b *book) {
		updateChecks.Find(b, clusterIPsImmutable).Off()
		updateChecks.Find(b, secondaryClusterIPGoesWithPolicy).Off()
	}},
}

// withServiceModifiedOnCreate returns an edit that modifies a new Service before its cluster IPs are processed.
func withServiceModifiedOnCreate(modify func(*Rules, *corev1.Service)) func(*book) {
	return func(b *book) {
		createPreparations.InsertBefore(b, clusterIPsFromClusterIP, func(r *Rules, svc, _ *corev1.Service) { modify(r, svc) })
	}
}

// hideErrorCause wraps a rule, so that its errors give no cause.
func hideErrorCause(right allocating) allocating {
	return func(t *Transaction, svc, old *corev1.Service) error {
		err := right(t, svc, old)
		var status *apierrors.StatusError
		if !errors.As(err, &status) {
			return err
		}
		status.ErrStatus.Message, status.ErrStatus.Details = "the request was refused", nil
		return status
	}
}

var ipFamilyFaults = []faultEdit{
	// These faults silently correct invalid ipFamilies instead of rejecting them.
	{fault.New("ip-families-ignored", "The requested IP family is ignored.",
		spec.APIIPFamiliesChosen, spec.APISingleStack), changeBeforeFamilyDefaulting(func(_ *Rules, svc, old *corev1.Service) {
		if old == nil {
			svc.Spec.IPFamilies = nil
		}
	})},
	{fault.New("ip-families-unknown", "An IP family that is not configured in the cluster is silently dropped.",
		spec.APIIPFamiliesNotConfigured, spec.APIIPFamiliesValues), changeBeforeFamilyDefaulting(func(r *Rules, svc, _ *corev1.Service) {
		svc.Spec.IPFamilies = slices.DeleteFunc(svc.Spec.IPFamilies, func(f corev1.IPFamily) bool { return !slices.Contains(r.families, f) })
	})},
	{fault.New("ip-families-merged", "Duplicate entries in ipFamilies are merged.",
		spec.APIIPFamiliesAtMostTwo), changeBeforeFamilyDefaulting(func(_ *Rules, svc, _ *corev1.Service) {
		var once []corev1.IPFamily
		for _, family := range svc.Spec.IPFamilies {
			if !slices.Contains(once, family) {
				once = append(once, family)
			}
		}
		svc.Spec.IPFamilies = once
	})},
	{fault.New("ip-families-restored", "Updates to ipFamilies are ignored.",
		spec.APIIPFamiliesPrimaryImmutable, spec.APIHeadlessPrimaryFamilyImmutable, spec.APIIPFamiliesSecondaryNeedsPolicy,
		spec.APIIPFamiliesRemovalNeedsSingleStack), changeBeforeFamilyDefaulting(func(_ *Rules, svc, old *corev1.Service) {
		if old != nil && hasClusterIP(old) {
			svc.Spec.IPFamilies = slices.Clone(old.Spec.IPFamilies)
		}
	})},
	{fault.New("ip-families-not-shown", "ipFamilies is left empty.",
		spec.APIIPFamiliesDefault, spec.APISingleStack, spec.APIHeadlessFamilies, spec.APIHeadlessSelectorlessFamilies),
		func(b *book) { appliedOnRead.Append(b, func(svc *corev1.Service) { svc.Spec.IPFamilies = nil }) }},

	{fault.New("ip-family-policy-reset", "An update that omits ipFamilyPolicy makes the Service single-stack.",
		spec.APIIPFamilyPolicyKept), func(b *book) { policyDefaults.Find(b, policyKept).Off() }},
	{fault.New("dual-stack-by-default", "ipFamilyPolicy defaults to PreferDualStack.",
		spec.APIIPFamilyPolicyDefault, spec.APIIPFamiliesDefault), policyDefaults.Replaced(policyDefault, defaultPolicyOf(corev1.IPFamilyPolicyPreferDualStack))},
	{fault.New("ip-family-policy-not-validated", "ipFamilyPolicy accepts any string.",
		spec.APIIPFamilyPolicyValues), func(b *book) { clusterIPChecks.Find(b, policyKnown).Off() }},
	{fault.New("prefer-dual-stack-unknown", "ipFamilyPolicy PreferDualStack is not recognized.",
		spec.APIIPFamilyPolicyValues, spec.APIPreferDualStack,
		spec.APIPreferDualStackOnSingleStack), clusterIPChecks.Wrapped(policyKnown, withExtraValidation(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if policyOf(svc) == corev1.IPFamilyPolicyPreferDualStack {
			return unknownPolicy(svc)
		}
		return nil
	}))},

	{fault.New("dual-stack-removal-ignored", "An update that removes or changes the secondary IP family or cluster IP of a dual-stack Service is accepted and ignored.",
		spec.APIIPFamiliesRemovalNeedsSingleStack,
		spec.APIClusterIPsSecondaryImmutable), familyChecks.Wrapped(dualStackKeepsSecondary, func(right checking) checking {
		return func(r *Rules, svc, old *corev1.Service) field.ErrorList {
			if old != nil && policyOf(svc) != corev1.IPFamilyPolicySingleStack && len(old.Spec.IPFamilies) == 2 {
				svc.Spec.ClusterIPs, svc.Spec.IPFamilies = slices.Clone(old.Spec.ClusterIPs), slices.Clone(old.Spec.IPFamilies)
			}
			return right(r, svc, old)
		}
	})},
	{fault.New("ip-family-policy-ignored", "A second IP family or cluster IP is accepted with SingleStack.",
		spec.APIClusterIPsPolicy, spec.APIIPFamiliesPolicy, spec.APIIPFamiliesSecondaryNeedsPolicy),
		func(b *book) { familyChecks.Find(b, singleStackHasOneFamily).Off() }},
	{fault.New("downgrade-not-validated", "An update to SingleStack drops the secondary IP family and cluster IP before they are validated.",
		spec.APIIPFamiliesAtMostTwo, spec.APIIPFamiliesValues, spec.APIClusterIPsValues, spec.APIClusterIPsOnePerFamily),
		changeBeforeFamilyDefaulting(func(_ *Rules, svc, old *corev1.Service) {
			if s := &svc.Spec; old != nil && len(old.Spec.IPFamilies) == 2 && policyOf(svc) == corev1.IPFamilyPolicySingleStack {
				s.ClusterIPs, s.IPFamilies = s.ClusterIPs[:min(1, len(s.ClusterIPs))], s.IPFamilies[:min(1, len(s.IPFamilies))]
			}
		})},
	{fault.New("cluster-ip-other-family", "A cluster IP from an IP family that is not configured in the cluster is ignored.",
		spec.APIClusterIPOutOfRange), familiesFollowAddresses.Wrapped(func(right inferFamiliesRule) inferFamiliesRule {
		return func(r *Rules, svc *corev1.Service) field.ErrorList {
			known := len(svc.Spec.IPFamilies)
			for known < len(svc.Spec.ClusterIPs) && r.supportsFamilyOf(svc.Spec.ClusterIPs[known]) {
				known++
			}
			if isHeadless(svc) || known >= len(svc.Spec.ClusterIPs) {
				return right(r, svc)
			}
			svc.Spec.ClusterIPs = svc.Spec.ClusterIPs[:known]
			errs := right(r, svc)
			svc.Spec.ClusterIP, svc.Spec.ClusterIPs = "", nil
			return errs
		}
	})},
	{fault.New("cluster-ips-family-not-inferred", "ipFamilies is not inferred from the requested cluster IPs.",
		spec.APIClusterIPsMatchFamilies, spec.APIIPFamilyPolicyKept), func(b *book) { familiesFollowAddresses.In(b).Off() }},
	{fault.New("ip-families-reordered", "The requested IP families are reordered to match the cluster's order.",
		spec.APIIPFamiliesChosen, spec.APIClusterIPsOnePerFamily), familiesFollowAddresses.Wrapped(func(right inferFamiliesRule) inferFamiliesRule {
		return func(r *Rules, svc *corev1.Service) field.ErrorList {
			errs := right(r, svc)
			if len(svc.Spec.IPFamilies) == 2 && svc.Spec.IPFamilies[0] != r.families[0] {
				slices.Reverse(svc.Spec.IPFamilies)
			}
			return errs
		}
	})},
	{fault.New("require-dual-stack-as-prefer", "RequireDualStack is treated as PreferDualStack on a single-stack cluster.",
		spec.APIRequireDualStackOnSingleStack), func(b *book) { configuredChecks.Find(b, dualStackConfigured).Off() }},
	{fault.New("prefer-dual-stack-refused", "PreferDualStack is rejected on a single-stack cluster.",
		spec.APIPreferDualStackOnSingleStack), func(b *book) {
		configuredChecks.Find(b, dualStackConfigured).Wrap(withExtraValidation(func(r *Rules, svc, _ *corev1.Service) field.ErrorList {
			if policyOf(svc) == corev1.IPFamilyPolicyPreferDualStack && len(r.families) < 2 {
				return noDualStack(svc)
			}
			return nil
		}))
	}},
	{fault.New("ip-families-default-last", "The last configured Service CIDR determines the default IP family.",
		spec.APIIPFamiliesDefault, spec.APIHeadlessFamilies, spec.APIHeadlessSelectorlessFamilies,
		spec.APISingleStack), familyDefault.Replaced(func(r *Rules) corev1.IPFamily { return r.families[len(r.families)-1] })},
	{fault.New("dual-stack-not-completed", "A dual-stack Service gets only the IP families that it specifies.",
		spec.APIPreferDualStack, spec.APIRequireDualStack, spec.APIDualStackCompletesFamilies, spec.APIDualStackUpgrade, spec.APIIPFamiliesDefault,
		spec.APIHeadlessSelectorlessFamilies), func(b *book) { policyGetsBoth.In(b).Replace(alwaysFalse) }},
	{fault.New("single-stack-gets-both", "A SingleStack Service gets both families of a dual-stack cluster.",
		spec.APISingleStack, spec.APIIPFamiliesDefault), func(b *book) { policyGetsBoth.In(b).Replace(alwaysTrue) }},

	{fault.New("dual-stack-policy-fixed", "A dual-stack Service cannot change to the other dual-stack policy.",
		spec.APIDualStackPolicyChange), updateChecks.Wrapped(primaryFamilyImmutable, withExtraValidation(func(_ *Rules, svc, old *corev1.Service) field.ErrorList {
		if keepsFamilies(svc, old) && policyOf(svc) != policyOf(old) && len(old.Spec.IPFamilies) == 2 && len(svc.Spec.IPFamilies) == 2 {
			return field.ErrorList{field.Invalid(ipFamilyPolicyPath, policyOf(svc), "may not change once set")}
		}
		return nil
	}))},
	{fault.New("headless-families-mutable", "ipFamilies is mutable on a headless Service, and resets to the default if an update omits it.",
		spec.APIHeadlessPrimaryFamilyImmutable), func(b *book) {
		keptOnUpdate.Find(b, headlessFamiliesKept).Off()
		headless := skipValidationIf(func(svc, _ *corev1.Service) bool { return isHeadless(svc) })
		updateChecks.Find(b, primaryFamilyImmutable).Wrap(headless)
		updateChecks.Find(b, secondaryFamilyGoesWithPolicy).Wrap(headless)
	}},
}

func changeBeforeFamilyDefaulting(modify adjusting) func(*book) {
	return func(b *book) { policyDefaults.InsertBefore(b, policyKept, modify) }
}

func (r *Rules) supportsFamilyOf(address string) bool {
	ip, _ := parseIP(address)
	return slices.Contains(r.families, familyOf(ip))
}
