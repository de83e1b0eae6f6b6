package dataplane

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
)

// Send implements candidate.DataPlane. This process sends the probes, through sockets that it opens in the clients' network namespaces.
func (d *dataPlane) Send(ctx context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	outcomes := make([][]candidate.Outcome, len(probes))
	errs := make([]error, len(probes))
	var sent sync.WaitGroup
	for i, p := range probes {
		if p.From.Balanced {
			sent.Go(func() { outcomes[i], errs[i] = d.sendViaLoadBalancer(ctx, p) })
			continue
		}
		namespace, source, err := d.clientNamespaceAndAddress(p.From, p.To.Addr())
		if err != nil {
			return nil, fmt.Errorf("probe from %s: %w", p.From, err)
		}
		sent.Go(func() { outcomes[i] = d.prober.Send(ctx, namespace.Do, p, source) })
	}
	sent.Wait()
	return outcomes, errors.Join(errs...)
}

// clientNamespaceAndAddress returns a client's network namespace and source address. The address is the zero value if the kernel should choose it.
func (d *dataPlane) clientNamespaceAndAddress(c candidate.Client, to netip.Addr) (*network.Namespace, netip.Addr, error) {
	switch {
	case c.Node != "":
		n, err := d.node(c.Node)
		if err != nil {
			return nil, netip.Addr{}, err
		}
		return n.network.Namespace, netip.Addr{}, nil
	case c.Gateway != "":
		n, err := d.node(c.Gateway)
		if err != nil {
			return nil, netip.Addr{}, err
		}
		o, err := d.cluster.externalClientVia(n)
		if err != nil {
			return nil, netip.Addr{}, err
		}
		family := 0
		if to.Is6() {
			family = 1
		}
		if c.Address < 0 || c.Address >= len(o.Addresses[family]) {
			return nil, netip.Addr{}, fmt.Errorf("the address index of an external client must be 0 to %d, got %d", len(o.Addresses[family])-1, c.Address)
		}
		return o.Namespace, o.Addresses[family][c.Address], nil
	}
	p, err := d.pods.Sender(c.Pod)
	if err != nil {
		return nil, netip.Addr{}, err
	}
	return p.networkNamespace(), netip.Addr{}, nil
}
