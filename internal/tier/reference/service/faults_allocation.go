package service

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/service-conformance/conformance/framework/reference/allocator"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/banded"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// lateReservationDelay is how long the fault "address-held-late" waits before it reserves a cluster IP.
const lateReservationDelay = 50 * time.Millisecond

// allocationFaults affect which Service holds a cluster IP or node port, and for how long.
var allocationFaults = []faultEdit{
	// Faults that allocate a cluster IP or node port that the Service does not need.
	{fault.New("hidden-address", "Services that need no cluster IP consume a hidden one.",
		spec.AllocExhaustedOthersUnaffected), allocateExtraOnCreate(func(t *Transaction, svc *corev1.Service) error {
		if isHeadless(svc) || !hasClusterIP(svc) {
			if _, err := t.takeNextIP(t.rules.families[0]); err != nil {
				return exhausted(svc, "cluster IP", err)
			}
		}
		return nil
	})},
	{fault.New("node-port-for-everyone", "Every Service consumes a node port, even if its spec shows none.",
		spec.AllocNodePortExhaustedOthersUnaffected), allocateExtraOnCreate(func(t *Transaction, svc *corev1.Service) error {
		if !nodePortsWanted.In(t.rules.book).Do(svc) {
			if _, err := t.takeNextPort(); err != nil {
				return exhausted(svc, "node port", err)
			}
		}
		return nil
	})},
	{fault.New("external-ips-allocated", "An external IP within the Service CIDR is allocated from that CIDR.",
		spec.APIExternalIPsUnmanaged), allocateExtraOnCreate(func(t *Transaction, svc *corev1.Service) error {
		for _, s := range svc.Spec.ExternalIPs {
			if ip, ok := parseIP(s); ok {
				_ = t.takeIP(ip)
			}
		}
		return nil
	})},

	// Faults that reject valid updates.
	{fault.New("update-needs-free-address", "Updates are rejected while the Service CIDR is exhausted.",
		spec.AllocExhaustedOthersUnaffected), rejectUpdateIf(func(r *Rules, svc *corev1.Service) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.ips.hasExhaustedCIDR(r.families[0]) {
			return exhausted(svc, "cluster IP", allocator.ErrFull)
		}
		return nil
	})},
	{fault.New("update-needs-address", "An update must include the Service's existing cluster IP.",
		spec.AllocWellKnownStays, spec.APITypeChange), rejectUpdateIf(func(_ *Rules, svc *corev1.Service) error {
		if svc.Spec.ClusterIP == "" {
			return refusal(svc, field.ErrorList{field.Required(specPath.Child("clusterIP"), "")})
		}
		return nil
	})},

	// Faults in the handling of a request for an unavailable cluster IP.
	{fault.New("refused-create-frees-taken", "A create that requests an allocated cluster IP is rejected, but releases that address.",
		spec.AllocRefusedCreateLeaksNothing, spec.AllocDuplicateRefused), onClusterIPUnavailable(func(t *Transaction, ip netip.Addr, err error) error {
		if isAlreadyAllocatedError(err) {
			t.rules.ips.release(ip)
		}
		return err
	})},
	{fault.New("refused-dual-stack-keeps-address", "A dual-stack request that cannot allocate one cluster IP leaks the other.",
		spec.AllocRefusedUpdateLeaksNothing, spec.AllocRefusedDualStackCreateLeaksNothing, spec.APIDualStackUpgradeRefused), func(b *book) {
		onClusterIPUnavailable(func(t *Transaction, ip netip.Addr, err error) error {
			if ips := t.owner.Spec.ClusterIPs; len(ips) == 2 && ips[0] == ip.String() {
				if other, ok := parseIP(ips[1]); ok {
					_ = t.rules.ips.allocate(other) // as if the secondary address had been allocated first
				}
			}
			return err
		})(b)
		leakAddressesIf(b, func(t *Transaction) bool { return len(t.takenIPs) == 1 && len(t.owner.Spec.IPFamilies) == 2 })
	}},
	{fault.New("duplicate-accepted", "A request for an already allocated cluster IP is accepted.",
		spec.AllocDuplicateRefused, spec.AllocUnique, spec.AllocConcurrentStatic, spec.AllocFirstAddressKubernetes, spec.AllocDNSAddressConflict,
		spec.AllocUpdateToClusterIP, spec.APIClusterIPInUse),
		onClusterIPUnavailable(func(_ *Transaction, _ netip.Addr, err error) error {
			return suppressErrorIf(isAlreadyAllocatedError(err), err)
		})},
	{fault.New("dry-run-duplicate-accepted", "A dry run accepts an already allocated cluster IP.",
		spec.AllocDryRunDuplicateRefused),
		onClusterIPUnavailable(func(t *Transaction, _ netip.Addr, err error) error {
			return suppressErrorIf(t.dryRun && isAlreadyAllocatedError(err), err)
		})},
	{fault.New("static-out-of-range", "A request for a cluster IP outside the Service CIDR is accepted.",
		spec.AllocStaticOutOfRange, spec.AllocStaticNetworkOrBroadcast, spec.AllocRangeIPv43132),
		onClusterIPUnavailable(func(_ *Transaction, _ netip.Addr, err error) error {
			return suppressErrorIf(!isAlreadyAllocatedError(err), err)
		})},
	{fault.New("dry-run-out-of-range-accepted", "A dry run accepts a cluster IP outside the Service CIDR.",
		spec.AllocDryRunOutOfRangeRefused),
		onClusterIPUnavailable(func(t *Transaction, _ netip.Addr, err error) error {
			return suppressErrorIf(t.dryRun && !isAlreadyAllocatedError(err), err)
		})},

	{fault.New("dry-run-one-range", "A dry run considers only one ServiceCIDR.",
		spec.AllocServiceCIDRDryRun), chosenAddressTaken.Wrapped(func(right allocateRequestedIPRule) allocateRequestedIPRule {
		return func(t *Transaction, ip netip.Addr) error {
			if ranges := t.rules.ips.ranges; t.dryRun && len(ranges) > 0 && !ranges[len(ranges)-1].Prefix().Contains(ip) {
				return t.rules.ips.inNoRange()
			}
			return right(t, ip)
		}
	})},
	{fault.New("dry-run-leaving-range", "A dry run is rejected while a ServiceCIDR is terminating.", spec.AllocServiceCIDRDryRun), func(b *book) {
		leaving := false
		removedRangeGivesNothing.In(b).Wrap(func(right removeRangeRule) removeRangeRule {
			return func(a *addresses, name string) {
				leaving = true
				right(a, name)
			}
		})
		freeAddressTaken.In(b).Wrap(func(right allocateFreeIPRule) allocateFreeIPRule {
			return func(t *Transaction, family corev1.IPFamily) (netip.Addr, error) {
				if t.dryRun && leaving {
					return netip.Addr{}, allocator.ErrFull
				}
				return right(t, family)
			}
		})
	}},

	// Faults in the handling of a request for an unavailable node port.
	{fault.New("node-port-duplicate-accepted", "A request for an already allocated node port is accepted.",
		spec.AllocNodePortConcurrentStatic, spec.APINodePortInUse), ignoreNodePortErrorIf(func(_ *Transaction, err error) bool { return isAlreadyAllocatedError(err) })},
	{fault.New("dry-run-node-port-in-use-accepted", "A dry run accepts an already allocated node port.",
		spec.AllocDryRunNodePortInUseRefused), ignoreNodePortErrorIf(func(t *Transaction, err error) bool { return t.dryRun && isAlreadyAllocatedError(err) })},
	{fault.New("dry-run-node-port-out-of-range-accepted", "A dry run accepts a node port outside the range.",
		spec.AllocDryRunNodePortOutOfRangeRefused), ignoreNodePortErrorIf(func(t *Transaction, err error) bool { return t.dryRun && !isAlreadyAllocatedError(err) })},

	// Faults that make dynamic allocation fail.
	{fault.New("full-range-blocks-all", "Exhausting the Service CIDR of one IP family blocks allocation in the other.",
		spec.AllocDualStackEachFamily), freeAddressTaken.Wrapped(func(right allocateFreeIPRule) allocateFreeIPRule {
		return func(t *Transaction, family corev1.IPFamily) (netip.Addr, error) {
			if t.rules.ips.hasExhaustedCIDR(otherFamily(family)) {
				return netip.Addr{}, allocator.ErrFull
			}
			return right(t, family)
		}
	})},
	{fault.New("dynamic-missing", "Every Service must request a specific cluster IP.",
		spec.AllocDynamicAssigned, spec.AllocClusterIPAssigned), func(b *book) {
		freeAddressTaken.In(b).Replace(func(*Transaction, corev1.IPFamily) (netip.Addr, error) { return netip.Addr{}, errors.New("name one") })
	}},

	// Faults that reserve a newly assigned cluster IP late or never.
	{fault.New("update-address-not-held", "A cluster IP assigned by an update is not reserved.",
		spec.AllocUpgradeSecondaryUnique, spec.AllocUpdateToClusterIP, spec.APITypeChangeHoldsClusterIP),
		afterAllocatingClusterIP(func(t *Transaction, ip netip.Addr, isUpdate bool) {
			if isUpdate {
				t.rules.ips.release(ip)
			}
		})},
	{fault.New("address-held-late", "A cluster IP is reserved shortly after its Service becomes visible.",
		spec.AllocAddressBeforeService, spec.AllocDuplicateRefused), afterAllocatingClusterIP(func(t *Transaction, ip netip.Addr, isUpdate bool) {
		if isUpdate {
			return
		}
		t.rules.ips.release(ip)
		time.AfterFunc(lateReservationDelay, func() {
			t.rules.mu.Lock()
			defer t.rules.mu.Unlock()
			_ = t.rules.ips.allocate(ip) // fails if another Service has taken the address in the meantime
		})
	})},

	// Faults that release an allocation too early or never.
	{fault.New("update-keeps-address", "Cluster IPs that an update removes from a Service stay allocated.",
		spec.AllocExternalNameReleases, spec.AllocDowngradeReleasesSecondary, spec.APITypeChange), func(b *book) { droppedAddressFreed.In(b).Off() }},
	{fault.New("freed-address-taken-again", "A cluster IP released by an update is reserved again for its previous Service.",
		spec.AllocFreedStaysFree), freedAddressReleased.Replaced(func(t *Transaction, ip netip.Addr) {
		t.rules.onRelease(ip)
		t.rules.onAllocate(ip, t.owner)
	})},
	{fault.New("node-port-refusal-frees", "Node ports that an update removes are released even if the update is rejected.",
		spec.APINodePortRefusedWhole, spec.APIUpdateRefusedWhole, spec.APINodePortInUse), droppedNodePortFreed.Wrapped(func(right nodePortHook) nodePortHook {
		return func(t *Transaction, port int) {
			right(t, port)
			if !t.dryRun {
				t.rules.ports.Release(port)
			}
		}
	})},
	{fault.New("delete-keeps-address", "Deleting a Service does not release its cluster IPs.",
		spec.AllocDeleteReleases, spec.AllocDeleteCollectionReleases, spec.AllocIPAddressPerClusterIP),
		func(b *book) { releasedOnDelete.Find(b, deletedAddressesFreed).Off() }},

	// Faults in the rollback of a rejected request.
	{fault.New("refusal-keeps-new", "A rejected request leaks its allocations.",
		spec.AllocRefusedUpdateLeaksNothing, spec.AllocNodePortRefusedUpdateLeaksNothing, spec.AllocRefusedCreateLeaksNothing, spec.APIUpdateRefusedWhole,
		spec.APIDualStackUpgradeRefused), func(b *book) {
		failedAllocationUndone.In(b).Off()
		refusalUndone.In(b).Off()
	}},
	{fault.New("refusal-frees-held", "A rejected request releases allocations as if it had been accepted.",
		spec.AllocRefusedUpdateLeaksNothing, spec.AllocNodePortRefusedUpdateLeaksNothing, spec.AllocRefusedCreateLeaksNothing, spec.APIUpdateRefusedWhole,
		spec.APIDualStackUpgradeRefused, spec.APINodePortRefusedWhole), func(b *book) { refusalUndone.In(b).Replace((*Transaction).Commit) }},
	{fault.New("refused-create-keeps-address", "A create that is rejected after allocation leaks its cluster IPs.",
		spec.AllocRefusedCreateLeaksNothing, spec.AllocRefusedDualStackCreateLeaksNothing, spec.AllocNodePortRefusedCreateLeaksNothing), func(b *book) { leakAddressesIf(b, func(t *Transaction) bool { return t.owner.ResourceVersion == "" }) }},
	{fault.New("refused-update-keeps-address", "An update that is rejected after allocation leaks its new cluster IP.",
		spec.AllocRefusedUpdateLeaksNothing, spec.APIUpdateRefusedWhole, spec.APIDualStackUpgradeRefused),
		func(b *book) { leakAddressesIf(b, func(t *Transaction) bool { return t.owner.ResourceVersion != "" }) }},
	{fault.New("refused-update-keeps-node-port", "An update that is rejected after allocation leaks its new node ports.",
		spec.AllocNodePortRefusedUpdateLeaksNothing, spec.APIUpdateRefusedWhole, spec.APINodePortRefusedWhole), func(b *book) {
		takenNodePortsReturned.In(b).Wrap(skipRollbackIf(func(t *Transaction) bool { return !t.dryRun && t.owner.ResourceVersion != "" }))
	}},
	{fault.New("refused-create-keeps-node-ports", "A rejected create leaks its node ports.",
		spec.AllocNodePortRefusedCreateLeaksNothing, spec.APINodePortRefusedWhole), func(b *book) {
		takenNodePortsReturned.In(b).Wrap(skipRollbackIf(func(t *Transaction) bool { return !t.dryRun && t.owner.ResourceVersion == "" }))
	}},
	{fault.New("node-port-refusal-leaks", "A rejected request does not release the node ports allocated for it.",
		spec.APINodePortRefusedWhole, spec.APIHealthCheckNodePortRefusedWhole, spec.APIUpdateRefusedWhole, spec.AllocNodePortRefusedCreateLeaksNothing,
		spec.AllocNodePortRefusedUpdateLeaksNothing), leakNodePorts},

	// Faults in dry runs.
	{fault.New("dry-run-not-validated", "Dry-run requests are not validated.", spec.APIDryRunValidation), func(b *book) { dryRunValidated.In(b).Off() }},
	{fault.New("dry-run-frees", "A dry-run update releases the allocations that a real update would release.",
		spec.AllocDryRunUpdateKeepsNothing), func(b *book) {
		takenAddressesReturned.In(b).Wrap(func(right rollbackRule) rollbackRule {
			return func(t *Transaction) {
				if t.dryRun {
					t.takenIPs = append(t.takenIPs, t.freedIPs...)
				}
				right(t)
			}
		})
		takenNodePortsReturned.In(b).Wrap(func(right rollbackRule) rollbackRule {
			return func(t *Transaction) {
				if t.dryRun {
					t.takenPorts = append(t.takenPorts, t.freedPorts...)
				}
				right(t)
			}
		})
	}},
	{fault.New("dry-run-reserves", "A dry run persists its allocations.",
		spec.AllocDryRunCreateKeepsNothing, spec.AllocDryRunUpdateKeepsNothing), func(b *book) {
		takenAddressesReturned.In(b).Wrap(skipRollbackIf(func(t *Transaction) bool { return t.dryRun }))
		takenNodePortsReturned.In(b).Wrap(skipRollbackIf(func(t *Transaction) bool { return t.dryRun }))
	}},
}

func allocateExtraOnCreate(take func(*Transaction, *corev1.Service) error) func(*book) {
	return func(b *book) {
		portsTaken.InsertBefore(b, namedNodePortsTaken, func(t *Transaction, svc, old *corev1.Service) error {
			if old != nil {
				return nil
			}
			return take(t, svc)
		})
	}
}

// rejectUpdateIf returns an edit that rejects an update if the callback returns an error. It skips updates to or from type ExternalName.
func rejectUpdateIf(refuse func(*Rules, *corev1.Service) error) func(*book) {
	return clearBeforeValidation.Wrapped(func(right updateRule) updateRule {
		return func(r *Rules, svc, old *corev1.Service, dryRun bool) (*Transaction, error) {
			if hasClusterIP(old) && hasClusterIP(svc) {
				if err := refuse(r, svc); err != nil {
					return nil, err
				}
			}
			return right(r, svc, old, dryRun)
		}
	})
}

// rejectTwoRequestedClusterIPs rejects a new Service that requests a cluster IP in each family, as if they were already allocated.
func rejectTwoRequestedClusterIPs(b *book) {
	chosenAddressTaken.In(b).Wrap(func(right allocateRequestedIPRule) allocateRequestedIPRule {
		return func(t *Transaction, ip netip.Addr) error {
			if t.owner.ResourceVersion == "" && len(t.owner.Spec.ClusterIPs) == 2 && t.owner.Spec.ClusterIPs[1] != "" {
				return allocator.ErrAllocated
			}
			return right(t, ip)
		}
	})
}

// onClusterIPUnavailable returns an edit that replaces the error for an unavailable cluster IP with the callback's result.
func onClusterIPUnavailable(then func(*Transaction, netip.Addr, error) error) func(*book) {
	return chosenAddressTaken.Wrapped(func(right allocateRequestedIPRule) allocateRequestedIPRule {
		return func(t *Transaction, ip netip.Addr) error {
			if err := right(t, ip); err != nil {
				return then(t, ip, err)
			}
			return nil
		}
	})
}

func suppressErrorIf(overlooked bool, err error) error {
	if overlooked {
		return nil
	}
	return err
}

func ignoreNodePortErrorIf(overlooked func(*Transaction, error) bool) func(*book) {
	return chosenNodePortTaken.Wrapped(func(right allocateNodePortRule) allocateNodePortRule {
		return func(t *Transaction, port int) error {
			err := right(t, port)
			return suppressErrorIf(err != nil && overlooked(t, err), err)
		}
	})
}

// afterAllocatingClusterIP returns an edit that runs the callback for each newly allocated cluster IP, except in a dry run.
func afterAllocatingClusterIP(then func(t *Transaction, ip netip.Addr, isUpdate bool)) func(*book) {
	return takenAddressHeld.Wrapped(func(right clusterIPHook) clusterIPHook {
		return func(t *Transaction, ip netip.Addr) {
			right(t, ip)
			if !t.dryRun {
				then(t, ip, t.owner.ResourceVersion != "")
			}
		}
	})
}

// leakAddressesIf makes the matching rejected requests leak their cluster IPs. A dry run still releases them.
func leakAddressesIf(b *book, where func(*Transaction) bool) {
	takenAddressesReturned.In(b).Wrap(skipRollbackIf(func(t *Transaction) bool { return !t.dryRun && where(t) }))
}

// leakNodePorts makes every rejected request leak its node ports. A dry run still releases them.
func leakNodePorts(b *book) {
	takenNodePortsReturned.In(b).Wrap(skipRollbackIf(func(t *Transaction) bool { return !t.dryRun }))
}

func skipRollbackIf(condition func(*Transaction) bool) func(rollbackRule) rollbackRule {
	return func(right rollbackRule) rollbackRule {
		return func(t *Transaction) {
			if !condition(t) {
				right(t)
			}
		}
	}
}

func (a *addresses) hasExhaustedCIDR(family corev1.IPFamily) bool {
	return slices.ContainsFunc(a.ranges, func(r serviceRange) bool { return familyOf(r.Prefix().Addr()) == family && r.Free() == 0 })
}

// cidrAndRequestedIPFaults affect Service CIDRs and requests for specific addresses.
var cidrAndRequestedIPFaults = []faultEdit{
	{fault.New("tenth-address-for-dns-only", "Only a Service named kube-dns can request 10.96.0.10.",
		spec.AllocDNSAddressNotReserved, spec.AllocStaticWholeLowerBand), clusterIPTaken.Wrapped(func(right allocateClusterIPRule) allocateClusterIPRule {
		return func(t *Transaction, svc *corev1.Service, family corev1.IPFamily, chosen string) (string, error) {
			if chosen == "10.96.0.10" && svc.Name != "kube-dns" {
				return "", refuseClusterIP(svc, "failed to allocate IP %s: it is reserved for DNS", chosen)
			}
			return right(t, svc, family, chosen)
		}
	})},
	{fault.New("chosen-both-refused", "Creating a dual-stack Service that requests both cluster IPs fails as if they were already allocated.",
		spec.APIClusterIPsChosen, spec.AllocStaticExact), rejectTwoRequestedClusterIPs},
	{fault.New("service-cidr-ipv6-poison", "One oversized IPv6 Service CIDR breaks allocation from all IPv6 Service CIDRs.",
		spec.AllocRangeIPv6Shorter), rangeDivided.Wrapped(func(right addRangeRule) addRangeRule {
		return func(a *addresses, name string, prefix netip.Prefix) (allocator.Allocator, error) {
			alloc, err := right(a, name, prefix)
			if err != nil {
				a.ranges = slices.DeleteFunc(a.ranges, func(r serviceRange) bool { return r.Prefix().Addr().Is6() == prefix.Addr().Is6() })
			}
			return alloc, err
		}
	})},
	{fault.New("service-cidr-one-pool", "Only the default ServiceCIDR is divided into bands.",
		spec.AllocServiceCIDROwnBands), rangeDivided.Wrapped(func(right addRangeRule) addRangeRule {
		return func(a *addresses, name string, prefix netip.Prefix) (allocator.Allocator, error) {
			alloc, err := right(a, name, prefix)
			if err != nil || name == DefaultRange {
				return alloc, err
			}
			return banded.New(prefix, banded.Options{Faults: fault.Of(fault.Named("one-pool"))})
		}
	})},
	{fault.New("service-cidr-overlap", "Overlapping ServiceCIDRs do not see each other's allocations.",
		spec.AllocServiceCIDROverlapUnique), func(b *book) {
		chosenAddressTakenInEveryRange.In(b).Replace(func(a *addresses, ip netip.Addr) error {
			for _, r := range a.ranges {
				switch err := r.Allocate(ip); {
				case err == nil:
					a.inUse[ip] = byService
					return nil
				case !isOutOfRange(err):
					return err
				}
			}
			return a.inNoRange()
		})
		otherRangesTakeIt.In(b).Off()
	}},
	{fault.New("service-cidr-gone-frees", "Removing a ServiceCIDR releases cluster IPs that Services still use.",
		spec.AllocOutOfRangeKept), removedRangeGivesNothing.Wrapped(func(right removeRangeRule) removeRangeRule {
		return func(a *addresses, name string) {
			for _, r := range a.ranges {
				if r.name == name {
					maps.DeleteFunc(a.inUse, func(ip netip.Addr, _ use) bool { return r.Prefix().Contains(ip) })
				}
			}
			right(a, name)
		}
	})},
	{fault.New("no-range-keeps-address", "A create that is rejected because the only ServiceCIDR is terminating leaks a cluster IP.",
		spec.AllocRefusedCreateLeaksNothing), func(b *book) {
		var removed []serviceRange
		removedRangeGivesNothing.In(b).Wrap(func(right removeRangeRule) removeRangeRule {
			return func(a *addresses, name string) {
				removed = slices.Clone(a.ranges)
				right(a, name)
			}
		})
		freeAddressOfFirstRange.In(b).Wrap(func(right allocateFromRangesRule) allocateFromRangesRule {
			return func(a *addresses, family corev1.IPFamily) (netip.Addr, error) {
				ip, err := right(a, family)
				if !errors.Is(err, allocator.ErrFull) {
					return ip, err
				}
				for _, r := range removed {
					if ip, err := r.AllocateNext(); err == nil && familyOf(ip) == family {
						a.inUse[ip] = byService
						break
					}
				}
				return ip, err
			}
		})
	}},
}
