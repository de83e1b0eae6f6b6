package cluster

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Links controls the network links between pods and their nodes. Its methods are safe for concurrent use.
type Links interface {
	// Narrow limits the MTU from a node to the addresses of a pod, for as long as the pod exists.
	Narrow(ctx context.Context, node string, pod []netip.Addr, mtu int) error
}

func (d *dataPlane) lowerLinkMTU(ctx context.Context, p *pod) error {
	links := d.cluster.options.Links
	if links == nil {
		return candidate.UnavailableHere("--tier lab or kind", "checks cannot lower link MTUs in this cluster")
	}
	if err := links.Narrow(ctx, p.Node, p.Addresses, candidate.NarrowMTU); err != nil {
		return fmt.Errorf("lower the link MTU of pod %s: %w", p.PodName, err)
	}
	return nil
}
