package controlplane

import (
	"context"
	"errors"
	"net/netip"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/lab/process"
)

// ControlPlane adapts a lease on an API server to candidate.ControlPlane.
type ControlPlane struct {
	Lease     *apiservers.Lease
	Ranges    apiservers.Ranges
	Exclusive bool
	Server    *APIServer
	// Controller is the kube-controller-manager process, or nil if none was requested.
	Controller *process.Process
	// Changed is set after a restart, so that the server is not reused. A restart may change the server's ranges, and the requests that
	// it interrupts leak entries in the allocation bitmaps, which cannot be removed through the API.
	Changed bool

	mu           sync.Mutex
	extraServers []*APIServer // started by AnotherServer; they share the etcd data of Server
}

// Access implements candidate.ControlPlane.
func (c *ControlPlane) Access() candidate.Access {
	access := c.Server.Client.Access
	access.Discardable = c.Exclusive
	return access
}

// ServiceCIDRs implements candidate.ControlPlane.
func (c *ControlPlane) ServiceCIDRs() []netip.Prefix { return c.Ranges.ServiceCIDRs() }

// NodePorts implements candidate.ControlPlane.
func (c *ControlPlane) NodePorts() (first, last int) {
	return c.Ranges.NodePorts.First, c.Ranges.NodePorts.Last
}

// Restart implements candidate.ServerOwner. It needs an exclusive lease, because a restart would make the requests of other checks fail.
func (c *ControlPlane) Restart(ctx context.Context, serviceCIDRs ...netip.Prefix) error {
	if !c.Exclusive {
		return errors.New("cannot restart a control plane that is not leased exclusively")
	}
	if len(serviceCIDRs) > 0 {
		r, err := apiservers.ParseRanges(candidate.Request{ServiceCIDRs: serviceCIDRs, NodePorts: c.Ranges.NodePorts.String()}, c.Server.Version)
		if err != nil {
			return err
		}
		c.Ranges, c.Server.Ranges = r, r
	}
	c.Changed = true
	return c.Server.Restart(ctx)
}

// AnotherServer implements candidate.ServerOwner.
func (c *ControlPlane) AnotherServer(ctx context.Context, gates map[string]bool) (candidate.Access, error) {
	if !c.Exclusive {
		return candidate.Access{}, errors.New("cannot add an API server to a control plane that is not leased exclusively")
	}
	s, err := c.Server.startPeerServer(ctx, gates)
	if err != nil {
		return candidate.Access{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.extraServers = append(c.extraServers, s)
	return s.Client.Access, nil
}

// Alive implements contract.Living.
func (c *ControlPlane) Alive(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.Server.Alive()
	if c.Controller != nil && !c.Controller.Alive() {
		err = errors.Join(err, c.Controller.DiedError())
	}
	for _, s := range c.extraServers {
		err = errors.Join(err, s.Alive())
	}
	return err
}

// Release implements candidate.ControlPlane. If the check restarted the server, Release kills it, and the pool starts a replacement.
func (c *ControlPlane) Release() {
	if c.Controller != nil {
		c.Controller.Kill()
		c.Server.dir.Forget(c.Controller)
	}
	c.mu.Lock()
	for _, s := range c.extraServers {
		s.Stop()
	}
	c.extraServers = nil
	c.mu.Unlock()
	if c.Changed {
		c.Server.killProcess() // the pool replaces a dead server
	}
	c.Lease.Release()
}
