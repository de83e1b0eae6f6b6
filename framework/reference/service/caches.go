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

// maxReleaseLag limits how long a released address still appears allocated. The concurrency checks tolerate only this much lag.
const maxReleaseLag = 5 * time.Millisecond

// caches simulates the stale views that several API servers have of their shared allocations. They lag where kube-apiserver
// does, in pkg/registry/core/service:
//   - A server allocates only from the ServiceCIDRs in its informer (ipallocator/cidrallocator.go).
//   - Dynamic allocation skips the IPAddresses in its informer, even deleted ones (ipallocator/ipallocator.go).
//   - A dry run consults the node ports as the server last wrote them (allocator/storage/storage.go).
//
// All other operations use the shared storage, so nothing is allocated twice. Rules.mu guards caches. A nil *caches has no lag.
type caches struct {
	random *rand.Rand
	writes int
	server int // the server that handles the current write

	added    map[string]int // for each ServiceCIDR name, the value of writes when it was added
	released []releasedAddress
	// changedPorts holds, for each server, the node ports whose true state differs from its copy.
	changedPorts [len(cacheLagByServer)]map[int]bool
}

type releasedAddress struct {
	ip   netip.Addr
	at   int
	when time.Time
}

func newCaches(seed uint64) *caches {
	c := &caches{random: rand.New(rand.NewPCG(seed, 0)), added: map[string]int{}}
	for i := range c.changedPorts {
		c.changedPorts[i] = map[int]bool{}
	}
	return c
}

// nextWrite counts a new write, and picks a random API server to handle it.
func (c *caches) nextWrite() {
	if c != nil {
		c.writes, c.server = c.writes+1, c.random.IntN(len(cacheLagByServer))
		c.released = slices.DeleteFunc(c.released, func(r releasedAddress) bool { return c.writes-r.at > slices.Max(cacheLagByServer[:]) })
	}
}

// hasSeenWrite reports whether the current server's cache includes the write with sequence number at. 0 stands for the state at startup.
func (c *caches) hasSeenWrite(at int) bool {
	return at == 0 || c.writes-at > cacheLagByServer[c.server]
}

func (c *caches) rangeAdded(name string) {
	if c != nil {
		c.added[name] = c.writes
	}
}

func (c *caches) knows(r serviceRange) bool { return c == nil || c.hasSeenWrite(c.added[r.name]) }

func (c *caches) addressReleased(ip netip.Addr) {
	if c != nil {
		c.released = append(c.released, releasedAddress{ip, c.writes, time.Now()})
	}
}

// allocateNext allocates an address from r. It skips released addresses that the current server's cache still shows as allocated.
func (c *caches) allocateNext(r serviceRange) (netip.Addr, error) {
	if !c.knows(r) {
		return netip.Addr{}, allocator.ErrFull
	}
	if c != nil {
		for _, gone := range c.released {
			if !c.hasSeenWrite(gone.at) && time.Since(gone.when) < maxReleaseLag && r.Allocate(gone.ip) == nil {
				defer r.Release(gone.ip)
			}
		}
	}
	return r.AllocateNext()
}

// portsChanged records that the current server allocated or released ports. That refreshes its copy, and makes the other servers' stale.
func (c *caches) portsChanged(ports ...int) {
	if c == nil || len(ports) == 0 {
		return
	}
	for _, changed := range c.changedPorts {
		for _, port := range ports {
			changed[port] = !changed[port]
		}
	}
	clear(c.changedPorts[c.server])
}

func (c *caches) serviceDeleted(svc *corev1.Service) {
	if c != nil {
		c.nextWrite()
		c.portsChanged(nodePortsHeld(svc)...)
		if port := svc.Spec.HealthCheckNodePort; port != 0 {
			c.portsChanged(int(port))
		}
	}
}

// dryRunPort returns the result that a dry run gets from the server's stale copy. err is the true result of allocating the node port.
func (c *caches) dryRunPort(port int, err error) error {
	switch {
	case c == nil || !c.changedPorts[c.server][port]:
		return err
	case err == nil:
		return allocator.ErrAllocated
	}
	return nil
}
