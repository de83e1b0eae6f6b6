package service

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

var externalIPFaults = []faultEdit{
	{fault.New("external-ips-sloppy", "externalIPs accepts leading zeros.", spec.APIExternalIPsStrict), func(b *book) { externalIPsStrict.In(b).Off() }},
	{fault.New("external-ips-special", "externalIPs accepts loopback and other non-routable addresses.",
		spec.APIExternalIPsValues), func(b *book) { externalIPReachable.In(b).Off() }},
	{fault.New("external-ips-ipv4-only", "externalIPs rejects IPv6 addresses.",
		spec.APIExternalIPsValues), rejectExternalIPsIf(func(_ *Rules, svc *corev1.Service, i int, ip netip.Addr) field.ErrorList {
		if ip.Is6() {
			return refuseExternalIP(svc, i, "must be an IPv4 address")
		}
		return nil
	})},
	{fault.New("external-ips-not-in-use", "An allocated cluster IP is rejected as an external IP.",
		spec.APIExternalIPsUnmanaged), rejectExternalIPsIf(func(r *Rules, svc *corev1.Service, i int, ip netip.Addr) field.ErrorList {
		if r.isClusterIPAllocated(ip) {
			return refuseExternalIP(svc, i, "is in use")
		}
		return nil
	})},
	{fault.New("external-ips-distinct", "Duplicate entries in externalIPs are rejected.",
		spec.APIExternalIPsUnmanaged), rejectExternalIPsIf(func(_ *Rules, svc *corev1.Service, i int, _ netip.Addr) field.ErrorList {
		if s := svc.Spec.ExternalIPs[i]; slices.Contains(svc.Spec.ExternalIPs[:i], s) {
			return field.ErrorList{field.Duplicate(externalIPPath(i), s)}
		}
		return nil
	})},
	{fault.New("external-ips-unchecked", "External IPs are not validated.",
		spec.APIExternalIPsValues, spec.APIExternalIPsStrict), func(b *book) { serviceChecks.Find(b, externalIPsValid).Off() }},
}

// rejectExternalIPsIf returns an edit that runs an additional validator on each external IP.
func rejectExternalIPsIf(faulty validateExternalIPRule) func(*book) {
	return externalIPReachable.Wrapped(func(right validateExternalIPRule) validateExternalIPRule {
		return func(r *Rules, svc *corev1.Service, i int, ip netip.Addr) field.ErrorList {
			if errs := faulty(r, svc, i, ip); len(errs) > 0 {
				return errs
			}
			return right(r, svc, i, ip)
		}
	})
}

func (r *Rules) isClusterIPAllocated(ip netip.Addr) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, inUse := r.ips.inUse[ip]
	return inUse
}

// trafficPolicyFaults affect the traffic policies and trafficDistribution.
var trafficPolicyFaults = []faultEdit{
	{fault.New("external-policy-everywhere", "externalTrafficPolicy defaults to Cluster even on Services that are not externally accessible.",
		spec.APIExternalTrafficPolicyExternal, spec.APIExternalTrafficPolicyValues), func(b *book) {
		serviceDefaults.Find(b, externalPolicyDefault).Replace(defaultExternalPolicyOf(alwaysTrue))
		serviceChecks.Find(b, externalPolicyForExternalTraffic).Off()
	}},
	{fault.New("external-policy-by-type", "Setting externalIPs does not cause externalTrafficPolicy to be defaulted.",
		spec.APIExternalTrafficPolicyDefault), serviceDefaults.Replaced(externalPolicyDefault, defaultExternalPolicyOf(hasNodePorts))},
	{fault.New("external-policy-default-local", "externalTrafficPolicy defaults to Local on a NodePort Service.",
		spec.APIExternalTrafficPolicyDefaultNodePort,
		spec.APIExternalTrafficPolicyDefault), serviceDefaults.Replaced(externalPolicyDefault, func(svc *corev1.Service) {
		if svc.Spec.Type == corev1.ServiceTypeNodePort && svc.Spec.ExternalTrafficPolicy == "" {
			svc.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
		}
		defaultExternalPolicyOf(isExternallyAccessible)(svc)
	})},
	{fault.New("external-policy-not-cleared", "externalTrafficPolicy is not cleared when a Service stops being externally accessible.",
		spec.APIExternalTrafficPolicyCleared), func(b *book) { clearedOnUpdate.Find(b, externalPolicyCleared).Off() }},
	{fault.New("external-policy-anywhere", "externalTrafficPolicy is accepted on Services that are not externally accessible.",
		spec.APIExternalTrafficPolicyExternal, spec.APIExternalTrafficPolicyValues), func(b *book) { serviceChecks.Find(b, externalPolicyForExternalTraffic).Off() }},
	{fault.New("external-policy-cluster-only", "externalTrafficPolicy Local is rejected.",
		spec.APIExternalTrafficPolicyValues), serviceChecks.Wrapped(externalPolicyKnown, withExtraValidation(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if isExternallyAccessible(svc) && isExternallyLocal(svc) {
			return unknownExternalPolicy(svc)
		}
		return nil
	}))},
	{fault.New("external-policy-unchecked", "externalTrafficPolicy accepts any string.",
		spec.APIExternalTrafficPolicyValues), serviceChecks.Replaced(externalPolicyKnown, func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if isExternallyAccessible(svc) && svc.Spec.ExternalTrafficPolicy == "" {
			return field.ErrorList{field.Required(externalTrafficPolicyPath, "")}
		}
		return nil
	})},

	{fault.New("internal-policy-on-alias", "An ExternalName Service has an internalTrafficPolicy.",
		spec.APIInternalTrafficPolicyExternalName), func(b *book) {
		serviceDefaults.Find(b, internalPolicyDefault).Replace(func(svc *corev1.Service) {
			if svc.Spec.InternalTrafficPolicy == nil {
				svc.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyCluster)
			}
		})
		appliedOnRead.Find(b, internalPolicyHidden).Off()
	}},
	{fault.New("internal-policy-default-local", "internalTrafficPolicy is Local by default.",
		spec.APIInternalTrafficPolicyDefault), serviceDefaults.Wrapped(internalPolicyDefault, func(right defaulting) defaulting {
		return func(svc *corev1.Service) {
			named := svc.Spec.InternalTrafficPolicy
			right(svc)
			if named != svc.Spec.InternalTrafficPolicy {
				svc.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyLocal)
			}
		}
	})},
	{fault.New("policies-coupled", "externalTrafficPolicy sets internalTrafficPolicy as well.", spec.APITrafficPoliciesIndependent, spec.ProxyPoliciesIndependent), func(b *book) {
		serviceDefaults.InsertAfter(b, internalPolicyDefault, func(svc *corev1.Service) {
			if policy := svc.Spec.ExternalTrafficPolicy; policy != "" {
				svc.Spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicy(policy))
			}
		})
	}},
	{fault.New("internal-policy-cluster-only", "internalTrafficPolicy Local is rejected.",
		spec.APIInternalTrafficPolicyValues), serviceChecks.Wrapped(internalPolicyKnown, withExtraValidation(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
		if policy := svc.Spec.InternalTrafficPolicy; policy != nil && *policy == corev1.ServiceInternalTrafficPolicyLocal {
			return unknownInternalPolicy(svc)
		}
		return nil
	}))},
	{fault.New("internal-policy-unchecked", "internalTrafficPolicy accepts any string.",
		spec.APIInternalTrafficPolicyValues), func(b *book) { serviceChecks.Find(b, internalPolicyKnown).Off() }},

	{fault.New("distribution-not-close", "trafficDistribution PreferClose is rejected.",
		spec.APITrafficDistributionPreferClose), rejectTrafficDistributions(corev1.ServiceTrafficDistributionPreferClose)},
	{fault.New("distribution-not-same", "trafficDistribution PreferSameZone and PreferSameNode are rejected.",
		spec.APITrafficDistributionPreferSame),
		rejectTrafficDistributions(corev1.ServiceTrafficDistributionPreferSameZone, corev1.ServiceTrafficDistributionPreferSameNode)},
	{fault.New("distribution-unchecked", "trafficDistribution accepts any string.",
		spec.APITrafficDistributionUnknown), func(b *book) { serviceChecks.Find(b, distributionKnown).Off() }},
}

func rejectTrafficDistributions(unknown ...string) func(*book) {
	return distributions.Wrapped(func(right func(*Rules) []string) func(*Rules) []string {
		return func(r *Rules) []string {
			return slices.DeleteFunc(right(r), func(s string) bool { return slices.Contains(unknown, s) })
		}
	})
}

// loadBalancerFaults affect the fields of LoadBalancer Services.
var loadBalancerFaults = []faultEdit{
	{fault.New("balancer-node-ports-off", "allocateLoadBalancerNodePorts is false by default.",
		spec.APILoadBalancerNodePortsDefault), serviceDefaults.Replaced(balancerNodePortsDefault, defaultBalancerNodePortsOf(false))},
	{fault.New("balancer-node-ports-not-cleared", "A type change does not clear allocateLoadBalancerNodePorts.",
		spec.APILoadBalancerNodePortsCleared, spec.APITypeChange), func(b *book) { clearedOnUpdate.Find(b, balancerNodePortsCleared).Off() }},
	{fault.New("balancer-node-ports-any-type", "allocateLoadBalancerNodePorts is accepted on every type.",
		spec.APILoadBalancerNodePortsType), func(b *book) { serviceChecks.Find(b, balancerNodePortsByType).Off() }},

	{fault.New("balancer-class-not-cleared", "A type change does not clear loadBalancerClass.",
		spec.APILoadBalancerClassCleared), func(b *book) { clearedOnUpdate.Find(b, balancerClassCleared).Off() }},
	{fault.New("balancer-class-any-type", "loadBalancerClass is accepted on every type.", spec.APILoadBalancerClassType), func(b *book) {
		serviceChecks.Find(b, balancerClassByType).Off()
		serviceChecks.Find(b, balancerClassSyntax).Replace(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList { return validateBalancerClass(svc) })
	}},
	{fault.New("balancer-class-unchecked", "loadBalancerClass accepts any string.",
		spec.APILoadBalancerClassSyntax), func(b *book) { serviceChecks.Find(b, balancerClassSyntax).Off() }},
	{fault.New("balancer-class-prefix-needed", "loadBalancerClass needs a prefix.", spec.APILoadBalancerClassSyntax), func(b *book) {
		serviceChecks.Find(b, balancerClassByType).Wrap(withExtraValidation(func(_ *Rules, svc, _ *corev1.Service) field.ErrorList {
			if hasUnprefixedLoadBalancerClass(svc, nil) {
				return field.ErrorList{field.Invalid(loadBalancerClassPath, *svc.Spec.LoadBalancerClass, "must have a prefix")}
			}
			return nil
		}))
		serviceChecks.Find(b, balancerClassSyntax).Wrap(skipValidationIf(hasUnprefixedLoadBalancerClass))
	}},
	{fault.New("balancer-class-create-only", "loadBalancerClass can be set on create only.",
		spec.APILoadBalancerClassWhenSet), updateChecks.Wrapped(balancerClassImmutable, withExtraValidation(func(_ *Rules, svc, old *corev1.Service) field.ErrorList {
		if !isLoadBalancer(old) && svc.Spec.LoadBalancerClass != nil {
			return field.ErrorList{field.Invalid(loadBalancerClassPath, svc.Spec.LoadBalancerClass, "may be set on create only")}
		}
		return nil
	}))},
	{fault.New("balancer-class-late", "loadBalancerClass can be added to an existing LoadBalancer Service.",
		spec.APILoadBalancerClassWhenSet), func(b *book) {
		updateChecks.Find(b, balancerClassImmutable).Wrap(skipValidationIf(func(_, old *corev1.Service) bool { return old.Spec.LoadBalancerClass == nil }))
	}},
	{fault.New("balancer-class-mutable", "loadBalancerClass can be changed.",
		spec.APILoadBalancerClassImmutable), func(b *book) { updateChecks.Find(b, balancerClassImmutable).Off() }},

	{fault.New("source-ranges-any-type", "loadBalancerSourceRanges is accepted on every type.",
		spec.APILoadBalancerSourceRangesType), func(b *book) { serviceChecks.Find(b, sourceRangesByType).Off() }},
	{fault.New("source-ranges-sloppy", "loadBalancerSourceRanges accepts host bits and leading zeros.",
		spec.APILoadBalancerSourceRangesStrict), func(b *book) { sourceRangesStrict.In(b).Off() }},
	{fault.New("source-ranges-untrimmed", "loadBalancerSourceRanges rejects CIDRs surrounded by spaces.",
		spec.APILoadBalancerSourceRanges), func(b *book) { sourceRangesTrimmed.In(b).Replace(func(ranges []string) []string { return ranges }) }},
	{fault.New("source-ranges-unchecked", "loadBalancerSourceRanges is not validated.",
		spec.APILoadBalancerSourceRanges, spec.APILoadBalancerSourceRangesStrict), func(b *book) { serviceChecks.Find(b, sourceRangesSyntax).Off() }},
}

func hasUnprefixedLoadBalancerClass(svc, _ *corev1.Service) bool {
	return svc.Spec.LoadBalancerClass != nil && !strings.Contains(*svc.Spec.LoadBalancerClass, "/")
}
