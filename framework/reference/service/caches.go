package service

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/reference/allocator"
)

// cacheLags is the number of writes by which the informers of each API server lag.
var cacheLags = [...]int{0, 3, 8}

// longestReleaseLag limits how long a released address appears allocated. The checks of concurrent histories allow the reference this much.
const longestReleaseLag = 5 * time.Millisecond

// caches simulates the stale views that several API servers have of their shared allocations. They lag where kube-apiserver
// does, in pkg/registry/core/service:
//   - A server allocates only from the ServiceCIDRs in its informer (ipallocator/cidrallocator.go).
//   - Dynamic allocation skips the IPAddresses in its informer, even deleted ones (ipallocator/ipallocator.go).
//   - A dry run consults the node ports as the server last wrote them (allocator/storage/storage.go).
//
// Storage decides everything else, so nothing is allocated twice. Rules.mu guards caches, and a nil *caches never lags.
type caches struct {
	random *rand.Rand
	writes int
	server int // the server that handles the current write

	added    map[string]int // for each ServiceCIDR, the number of writes before it
	released []releasedAddress
	// changedPorts holds, for each server, the node ports whose true state differs from its copy.
	changedPorts [len(cacheLags)]map[int]bool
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

// nextWrite picks the server of a write.
func (c *caches) nextWrite() {
	if c != nil {
		c.writes, c.server = c.writes+1, c.random.IntN(len(cacheLags))
		c.released = slices.DeleteFunc(c.released, func(r releasedAddress) bool { return c.writes-r.at > slices.Max(cacheLags[:]) })
	}
}

// seen reports whether the current server has seen write number at. Write 0 stands for the state that it listed at startup.
func (c *caches) seen(at int) bool { return at == 0 || c.writes-at > cacheLags[c.server] }

func (c *caches) rangeAdded(name string) {
	if c != nil {
		c.added[name] = c.writes
	}
}

func (c *caches) knows(r serviceRange) bool { return c == nil || c.seen(c.added[r.name]) }

func (c *caches) addressReleased(ip netip.Addr) {
	if c != nil {
		c.released = append(c.released, releasedAddress{ip, c.writes, time.Now()})
	}
}

// allocateNext takes an address of a range that the server believes to be free.
func (c *caches) allocateNext(r serviceRange) (netip.Addr, error) {
	if !c.knows(r) {
		return netip.Addr{}, allocator.ErrFull
	}
	if c != nil {
		for _, gone := range c.released {
			if !c.seen(gone.at) && time.Since(gone.when) < longestReleaseLag && r.Allocate(gone.ip) == nil {
				defer r.Release(gone.ip)
			}
		}
	}
	return r.AllocateNext()
}

// portsChanged notes that the server has allocated or released node ports, which also refreshes its own copy.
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

// dryRunPort converts the true result of allocating a node port into the result from the server's stale copy.
func (c *caches) dryRunPort(port int, err error) error {
	switch {
	case c == nil || !c.changedPorts[c.server][port]:
		return err
	case err == nil:
		return allocator.ErrAllocated
	}
	return nil
}
