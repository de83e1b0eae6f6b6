package service

import (
	"errors"
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// narrowWriteFaults are deliberate bugs that each affect only one specific kind of API write. They prove that the general checks (the
// invariant checks and the generated ones) catch such narrow bugs.
var narrowWriteFaults = []faultEdit{
	{fault.New("upgrade-from-lower-band", "The cluster IP that an update to dual-stack adds comes from the lower band.",
		spec.AllocUpperBandFirst), freeAddressTaken.Wrapped(func(right allocateFreeIPRule) allocateFreeIPRule {
		return func(t *Transaction, family corev1.IPFamily) (netip.Addr, error) {
			if t.owner.ResourceVersion != "" && family != t.owner.Spec.IPFamilies[0] {
				cidr := t.rules.ips.firstCIDROfFamily(family)
				for ip := cidr.Addr().Next(); cidr.Contains(ip); ip = ip.Next() {
					if t.takeIP(ip) == nil {
						return ip, nil
					}
				}
			}
			return right(t, family)
		}
	})},
	{fault.New("health-check-from-lower-band", "The health check node port that an update allocates comes from the lower band.", spec.AllocNodePortUpperBandFirst), func(b *book) {
		portsTaken.InsertBefore(b, missingHealthCheckPortAssigned, func(t *Transaction, svc, old *corev1.Service) error {
			for i := range 16 {
				port := spec.DefaultNodePorts.First + i
				if old != nil && healthCheckNeeded.In(t.rules.book).Do(svc) && svc.Spec.HealthCheckNodePort == 0 && t.takePort(port) == nil {
					svc.Spec.HealthCheckNodePort = int32(port)
				}
			}
			return nil
		})
	}},
	{fault.New("large-ipv6-allocates-nothing", "Dynamic allocation fails in an IPv6 Service CIDR that is larger than a /112.",
		spec.AllocDynamicAssigned), freeAddressTaken.Wrapped(func(right allocateFreeIPRule) allocateFreeIPRule {
		return func(t *Transaction, family corev1.IPFamily) (netip.Addr, error) {
			if family == corev1.IPv6Protocol && t.rules.ips.firstCIDROfFamily(family).Bits() < 112 {
				return netip.Addr{}, errors.New("the provided IP is not in the valid range")
			}
			return right(t, family)
		}
	})},
	{fault.New("protocol-change-frees-node-port", "A change of a port's protocol releases its node port, which the Service keeps.", spec.APINodePortInUse), func(b *book) {
		portsFreed.InsertBefore(b, droppedNodePortsFreed, func(t *Transaction, svc, old *corev1.Service) error {
			for i := range min(len(svc.Spec.Ports), len(old.Spec.Ports)) {
				if now, was := svc.Spec.Ports[i], old.Spec.Ports[i]; now.NodePort != 0 && now.NodePort == was.NodePort && now.Protocol != was.Protocol {
					t.freePort(int(now.NodePort))
				}
			}
			return nil
		})
	}},
	{fault.New("downgrade-with-port-change-leaks", "An update that releases both a cluster IP and a node port leaks the address, unless it changes the type.",
		spec.AllocDowngradeReleasesSecondary), portsFreed.Wrapped(droppedNodePortsFreed, func(right allocating) allocating {
		return func(t *Transaction, svc, old *corev1.Service) error {
			err := right(t, svc, old)
			if len(t.freedPorts) > 0 && svc.Spec.Type == old.Spec.Type {
				t.freedIPs = nil
			}
			return err
		}
	})},
	{fault.New("namesake-shares-address", "A Service can have the cluster IP of one with the same name in another namespace.", spec.AllocUnique), func(b *book) {
		names := map[netip.Addr]string{}
		takenAddressHeld.In(b).Wrap(func(right clusterIPHook) clusterIPHook {
			return func(t *Transaction, ip netip.Addr) {
				names[ip] = t.owner.Name
				right(t, ip)
			}
		})
		chosenAddressTaken.In(b).Wrap(func(right allocateRequestedIPRule) allocateRequestedIPRule {
			return func(t *Transaction, ip netip.Addr) error {
				if err := right(t, ip); !isAlreadyAllocatedError(err) || names[ip] != t.owner.Name {
					return err
				}
				return nil
			}
		})
	}},
	{fault.New("type-change-resets-policy", "A change from LoadBalancer to NodePort resets externalTrafficPolicy.", spec.APISpecPreserved), func(b *book) {
		clearedOnUpdate.InsertBefore(b, externalPolicyCleared, func(_ *Rules, svc, old *corev1.Service) {
			if isLoadBalancer(old) && svc.Spec.Type == corev1.ServiceTypeNodePort {
				svc.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyCluster
			}
		})
	}},
	{fault.New("balancer-node-ports-restored", "An update cannot remove a node port although allocateLoadBalancerNodePorts is false.",
		spec.APILoadBalancerNodePortsRemoved), keptOnUpdate.Wrapped(nodePortsKept, func(right adjusting) adjusting {
		return func(r *Rules, svc, old *corev1.Service) {
			now, was := *svc, *old // shallow copies, which share their ports with the originals
			now.Spec.AllocateLoadBalancerNodePorts, was.Spec.AllocateLoadBalancerNodePorts = nil, nil
			right(r, &now, &was)
		}
	})},
	{fault.New("any-update-adds-family", "Once the cluster is dual-stack, any update gives a PreferDualStack Service a second cluster IP.", spec.APIDualStackEnabledExisting), func(b *book) {
		keptOnUpdate.InsertBefore(b, nodePortsKept, func(r *Rules, svc, old *corev1.Service) {
			if hasClusterIP(svc) && len(svc.Spec.IPFamilies) == 1 && policyOf(svc) == corev1.IPFamilyPolicyPreferDualStack && policyOf(old) == policyOf(svc) {
				r.completeIPFamilies(svc, len(r.families) == 2)
			}
		})
	}},
	{fault.New("balancer-timeout-unchecked", "An update of a LoadBalancer Service can set any session affinity timeout.",
		spec.APISessionAffinityTimeoutMaximum, spec.APISessionAffinityTimeoutPositive), func(b *book) {
		serviceChecks.Find(b, affinityTimeoutInLimits).Wrap(skipValidationIf(func(svc, old *corev1.Service) bool { return old != nil && isLoadBalancer(svc) }))
	}},
}

func (a *addresses) firstCIDROfFamily(family corev1.IPFamily) netip.Prefix {
	for _, r := range a.ranges {
		if familyOf(r.Prefix().Addr()) == family {
			return r.Prefix()
		}
	}
	return netip.Prefix{}
}
