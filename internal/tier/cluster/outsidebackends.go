package cluster

import (
	"context"
)

// startOutside makes the agent outside the cluster act as the backend p. The agent chooses its addresses and ports.
func (d *dataPlane) startOutside(ctx context.Context, p *pod) error {
	if err := d.cluster.gatewayError(p.Node); err != nil {
		return err
	}
	p.agent, p.outsideLeaseID = d.cluster.options.Outside.agent(), d.leaseID
	at, err := p.agent.Serve(ctx, p.outsideLeaseID, p.Node, p.PodName, p.Ports)
	if err != nil {
		return err
	}
	p.Ports, p.Addresses = at.Ports, nil
	for _, cidr := range d.cluster.cidrs { // the primary family first
		for _, a := range at.Addresses {
			if a.Is4() == cidr.Addr().Is4() {
				p.Addresses = append(p.Addresses, a)
			}
		}
	}
	return nil
}
