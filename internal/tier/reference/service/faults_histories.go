package service

import (
	"errors"
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/reference/allocator"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// raceWindow is how long a fault pauses to provoke a race: long enough for other clients to complete a few requests.
// staleCacheDuration is how long a fault keeps a stale answer. It is shorter than the delay before a check retries a request.
const raceWindow, staleCacheDuration = 3 * time.Millisecond, 60 * time.Millisecond

// concurrencyFaults simulate races and stale caches that only concurrent clients notice. Each API server has its own fault state.
var concurrencyFaults = []faultEdit{
	{fault.New("update-takes-late", "An update checks that a requested cluster IP is free, then allocates it later without rechecking.",
		spec.AllocHistoryExplained, spec.AllocUnique), chosenAddressTaken.Wrapped(func(right allocateRequestedIPRule) allocateRequestedIPRule {
		return func(t *Transaction, ip netip.Addr) error {
			err := right(t, ip)
			if err != nil || t.dryRun || t.owner.ResourceVersion == "" {
				return err
			}
			t.rules.ips.release(ip)
			t.rules.yieldToNextWrite()
			_ = t.rules.ips.allocate(ip) // another Service may have taken the address in the meantime
			return nil
		}
	})},
	{fault.New("refusal-cached", "After finding a cluster IP in use, an API server briefly keeps rejecting it without rechecking.",
		spec.AllocHistoryExplained), func(b *book) {
		found := map[netip.Addr]time.Time{} // when each address was last found in use
		chosenAddressTaken.In(b).Wrap(func(right allocateRequestedIPRule) allocateRequestedIPRule {
			return func(t *Transaction, ip netip.Addr) error {
				if time.Since(found[ip]) < staleCacheDuration {
					return allocator.ErrAllocated
				}
				err := right(t, ip)
				if isAlreadyAllocatedError(err) {
					found[ip] = time.Now()
				}
				return err
			}
		})
	}},
	{fault.New("full-cached", "After finding no free cluster IP, an API server briefly stops allocating.", spec.AllocHistoryExplained), func(b *book) {
		found := map[corev1.IPFamily]time.Time{} // when each family was last found full
		freeAddressTaken.In(b).Wrap(func(right allocateFreeIPRule) allocateFreeIPRule {
			return func(t *Transaction, family corev1.IPFamily) (netip.Addr, error) {
				if time.Since(found[family]) < staleCacheDuration {
					return netip.Addr{}, allocator.ErrFull
				}
				ip, err := right(t, family)
				if errors.Is(err, allocator.ErrFull) {
					found[family] = time.Now()
				}
				return ip, err
			}
		})
	}},
	{fault.New("address-freed-twice", "An update releases a cluster IP twice, even if another Service has claimed it in between.",
		spec.AllocUpdateFreesOwn), freedAddressReleased.Wrapped(func(right clusterIPHook) clusterIPHook {
		return func(t *Transaction, ip netip.Addr) {
			right(t, ip)
			t.rules.yieldToNextWrite()
			right(t, ip)
		}
	})},
	{fault.New("dropped-node-port-freed-twice", "An update releases a node port twice, even if another Service has claimed it in between.",
		spec.AllocUpdateFreesOwn), freedNodePortReleased.Wrapped(func(right nodePortHook) nodePortHook {
		return func(t *Transaction, port int) {
			right(t, port)
			t.rules.yieldToNextWrite()
			right(t, port)
		}
	})},
	{fault.New("last-finalizer-frees-twice", "Removing the last finalizer releases a Service's allocations twice, even if another Service has claimed them in between.",
		spec.AllocUpdateFreesOwn), func(b *book) {
		for _, freed := range releasedOnDelete.In(b) {
			releasedOnDelete.Find(b, freed).Wrap(func(right releaseRule) releaseRule {
				return func(r *Rules, svc *corev1.Service) {
					right(r, svc)
					if svc.DeletionTimestamp != nil {
						r.yieldToNextWrite()
						right(r, svc)
					}
				}
			})
		}
	}},
	{fault.New("node-port-taken-late", "An update checks that a requested node port is free, then allocates it later without rechecking.",
		spec.AllocNodePortHistoryExplained, spec.APINodePortInUse), chosenNodePortTaken.Wrapped(func(right allocateNodePortRule) allocateNodePortRule {
		return func(t *Transaction, port int) error {
			err := right(t, port)
			if err != nil || t.dryRun || t.owner.ResourceVersion == "" {
				return err
			}
			t.rules.ports.Release(port)
			t.rules.yieldToNextWrite()
			_ = t.rules.ports.Allocate(port) // another Service may have taken the port in the meantime
			return nil
		}
	})},
	{fault.New("node-port-freed-twice", "A delete releases node ports twice, even if another Service has claimed them in between.",
		spec.AllocNodePortHistoryExplained, spec.APINodePortInUse), releasedOnDelete.Wrapped(deletedNodePortsFreed, func(right releaseRule) releaseRule {
		return func(r *Rules, svc *corev1.Service) {
			right(r, svc)
			for _, port := range nodePortsHeld(svc) {
				r.runAfterRaceWindow(func() { r.ports.Release(port) })
			}
		}
	})},
	{fault.New("node-port-refusal-cached", "After finding a node port in use, an API server rejects it once more without rechecking.",
		spec.AllocNodePortHistoryExplained, spec.APINodePortOwner), func(b *book) {
		found := map[int]bool{} // node ports that were in use when they were last requested
		chosenNodePortTaken.In(b).Wrap(func(right allocateNodePortRule) allocateNodePortRule {
			return func(t *Transaction, port int) error {
				if found[port] {
					delete(found, port)
					return allocator.ErrAllocated
				}
				err := right(t, port)
				found[port] = isAlreadyAllocatedError(err)
				return err
			}
		})
	}},
}

// yieldToNextWrite unlocks r.mu until another create or update has started, for at most staleCacheDuration. A short fixed sleep is not
// enough: on a busy machine, it could end before the other clients are even scheduled.
func (r *Rules) yieldToNextWrite() {
	for before, left := r.transactions, staleCacheDuration; r.transactions == before && left > 0; left -= raceWindow {
		r.mu.Unlock()
		time.Sleep(raceWindow)
		r.mu.Lock()
	}
}

func (r *Rules) runAfterRaceWindow(do func()) {
	time.AfterFunc(raceWindow, func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		do()
	})
}
