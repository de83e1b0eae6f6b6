package clusterrun

import (
	"context"
	"fmt"

	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// Existing prepares a run on the named kind cluster, which is not deleted. An empty serviceCIDR is discovered from the cluster. Existing waits until
// the user's other runs on that cluster have ended. An error is a usage error, a *BrokenError, or ctx.Err().
func Existing(ctx context.Context, o Options, name, serviceCIDR string) (*Run, error) {
	r, err := newRun(o, serviceCIDR)
	if err != nil {
		return nil, err
	}
	r.onKind, r.usesExistingCluster, r.discoverCIDR = true, true, serviceCIDR == ""
	if err := r.lockExistingCluster(ctx, name); err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// lockExistingCluster finds the cluster, and waits until no other run uses it.
func (r *Run) lockExistingCluster(ctx context.Context, name string) error {
	c, err := kindcluster.Existing(name, r.tempDir.Path)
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
	r.unlockCluster = end
	r.create = func(ctx context.Context, i int) (*readyCluster, error) {
		var err error
		if r.discoverCIDR {
			r.cidrs[i], err = discoverServiceCIDR(ctx, c.Kubeconfig)
		}
		if err == nil {
			if err = r.agent.loadImage(ctx, c, r.AgentImage); err != nil {
				err = r.exportLogsForError(ctx, i, c, err)
			}
		}
		return &readyCluster{Cluster: c}, err
	}
	return nil
}
