package service

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/reference/allocator"
)

// cacheLagByServer holds, for each simulated API server, the number of writes by which its informers lag behind storage.
var cacheLagByServer = [...]int{0, 3, 8}

// maxReleaseLag limits how long a lagging API server still sees a released address as allocated. The concurrency checks tolerate no more lag.
const maxReleaseLag = 5 * time.Millisecond

// caches simulates the stale views that several API servers have of their shared allocations. The views are stale in the same cases as in
// kube-apiserver (paths are relative to pkg/registry/core/service):
//   - A server allocates only from the ServiceCIDRs in its informer (ipallocator/cidrallocator.go).
//   - Dynamic allocation skips the IPAddresses in its informer, even deleted ones (ipallocator/ipallocator.go).
//   - A dry run sees the node port allocations as of that server's last write (allocator/storage/storage.go).
//
// All other operations use the shared storage, so nothing is allocated twice. Rules.mu guards caches. A nil *caches has no lag.
type caches struct {
	random        *rand.Rand
	writeCount    int
	currentServer int // the server that handles the current write

	writeCountAtCIDRAdd map[string]int // for each ServiceCIDR name, the write count at the time the ServiceCIDR was added
	releasedAddresses   []releasedAddress
	// stalePortsByServer holds, for each server, the node ports that were allocated or released since that server last refreshed its cache.
	stalePortsByServer [len(cacheLagByServer)]map[int]bool
}

type releasedAddress struct {
	ip          netip.Addr
	writeNumber int
	releaseTime time.Time
}

func newCaches(seed uint64) *caches {
	c := &caches{random: rand.New(rand.NewPCG(seed, 0)), writeCountAtCIDRAdd: map[string]int{}}
	for i := range c.stalePortsByServer {
		c.stalePortsByServer[i] = map[int]bool{}
	}
	return c
}

// nextWrite counts a new write, and picks a random API server to handle it.
func (c *caches) nextWrite() {
	if c != nil {
		c.writeCount, c.currentServer = c.writeCount+1, c.random.IntN(len(cacheLagByServer))
		c.releasedAddresses = slices.DeleteFunc(c.releasedAddresses, func(r releasedAddress) bool { return c.writeCount-r.writeNumber > slices.Max(cacheLagByServer[:]) })
	}
}

// cacheIncludesWrite reports whether the current server's cache includes the write with the given sequence number (0 means startup).
func (c *caches) cacheIncludesWrite(writeNumber int) bool {
	return writeNumber == 0 || c.writeCount-writeNumber > cacheLagByServer[c.currentServer]
}

// rangeAdded records when the named ServiceCIDR was added, so that lagging servers see it only later.
func (c *caches) rangeAdded(name string) {
	if c != nil {
		c.writeCountAtCIDRAdd[name] = c.writeCount
	}
}

// knows reports whether the informer of the current API server has seen the ServiceCIDR r.
func (c *caches) knows(r serviceRange) bool {
	return c == nil || c.cacheIncludesWrite(c.writeCountAtCIDRAdd[r.name])
}

// addressReleased records the release of ip, which lagging servers still see as allocated for a short time.
func (c *caches) addressReleased(ip netip.Addr) {
	if c != nil {
		c.releasedAddresses = append(c.releasedAddresses, releasedAddress{ip, c.writeCount, time.Now()})
	}
}

// allocateNext allocates an address from r. It skips released addresses that the current server's cache still shows as allocated.
func (c *caches) allocateNext(r serviceRange) (netip.Addr, error) {
	if !c.knows(r) {
		return netip.Addr{}, allocator.ErrFull
	}
	if c != nil {
		for _, gone := range c.releasedAddresses {
			if !c.cacheIncludesWrite(gone.writeNumber) && time.Since(gone.releaseTime) < maxReleaseLag && r.Allocate(gone.ip) == nil {
				defer r.Release(gone.ip)
			}
		}
	}
	return r.AllocateNext()
}

// portsChanged records that the current server allocated or released node ports. That server's cache becomes current, and the others' stale.
func (c *caches) portsChanged(ports ...int) {
	if c == nil || len(ports) == 0 {
		return
	}
	for _, changed := range c.stalePortsByServer {
		for _, port := range ports {
			changed[port] = !changed[port]
		}
	}
	clear(c.stalePortsByServer[c.currentServer])
}

// serviceDeleted counts the deletion of svc as a write that releases its node ports.
func (c *caches) serviceDeleted(svc *corev1.Service) {
	if c != nil {
		c.nextWrite()
		c.portsChanged(nodePortsHeld(svc)...)
		if port := svc.Spec.HealthCheckNodePort; port != 0 {
			c.portsChanged(int(port))
		}
	}
}

// dryRunPort returns the result of a dry run's request for a node port. err is the true result, which is inverted if the server's view of port is stale.
func (c *caches) dryRunPort(port int, err error) error {
	switch {
	case c == nil || !c.stalePortsByServer[c.currentServer][port]:
		return err
	case err == nil:
		return allocator.ErrAllocated
	}
	return nil
}
