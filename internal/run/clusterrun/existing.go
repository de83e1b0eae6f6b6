package clusterrun

import (
	"context"
	"fmt"

	"github.com/service-conformance/conformance/framework/kindcluster"
)

// Existing prepares a run on the named kind cluster, which is not deleted. If serviceCIDR is empty, it is discovered. Existing
// waits for this user's other runs on the cluster. An error is a usage error, a *BrokenError, or the error of ctx.
func Existing(ctx context.Context, o Options, name, serviceCIDR string) (*Run, error) {
	r, err := open(o, serviceCIDR)
	if err != nil {
		return nil, err
	}
	r.onKind, r.kept, r.discoverCIDR = true, true, serviceCIDR == ""
	if err := r.takeExisting(ctx, name); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// takeExisting finds the cluster, and waits until no other run uses it.
func (r *Run) takeExisting(ctx context.Context, name string) error {
	c, err := kindcluster.Existing(name, r.folder.Path)
	if err != nil {
		return err
	}
	if err := r.agent.prepare(ctx, r); err != nil {
		return &BrokenError{err}
	}
	end, err := kindcluster.TakeTurn(ctx, name, func() {
		fmt.Fprintf(r.Out, "waiting for another run on cluster %s to finish: only one run at a time can prepare its nodes\n", name)
	})
	if err != nil {
		return err
	}
	r.end = end
	r.create = func(ctx context.Context, i int) (*provisioned, error) {
		var err error
		if r.discoverCIDR {
			r.cidrs[i], err = serviceCIDROf(ctx, c.Kubeconfig)
		}
		if err == nil {
			if err = r.agent.load(ctx, c, r.AgentImage); err != nil {
				err = r.withLogs(ctx, i, c, err)
			}
		}
		return &provisioned{Cluster: c}, err
	}
	return nil
}
