package clusterrun

import (
	"context"
	"fmt"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// Command prepares a run on clusters that the user's create and teardown commands manage, one for each Service CIDR. The clusters run one at a time,
// because their resource needs are unknown. If discoverCIDR is true, there is a single cluster, whose Service CIDR is discovered. Any error is a
// *BrokenError.
func Command(o Options, create, teardown string, serviceCIDRs []string, discoverCIDR bool) (*Run, error) {
	r, err := newRun(o, serviceCIDRs...)
	if err != nil {
		return nil, err
	}
	r.discoverCIDR, r.runsCommands = discoverCIDR, true
	if !o.Keep {
		r.Leaves = "a cluster: `conformance cleanup` calls its teardown command"
	}
	r.create = func(ctx context.Context, i int) (*readyCluster, error) {
		return r.createByCommand(ctx, i, kindcluster.Command{Name: r.clusterName(i), ServiceCIDR: r.cidrs[i], Create: create, Teardown: teardown, Folder: r.tempDir.Path})
	}
	return r, nil
}

// createByCommand creates the i-th cluster, and verifies or discovers its Service CIDR.
func (r *Run) createByCommand(ctx context.Context, i int, command kindcluster.Command) (*readyCluster, error) {
	start := time.Now()
	with := ""
	if !r.discoverCIDR {
		with = " with Service CIDR " + r.cidrs[i]
	}
	fmt.Fprintf(r.Out, "creating cluster %s%s using --cluster-command\n", command.Name, with)
	c, err := kindcluster.CreateByCommand(ctx, command, r.logsDir(i), func(ctx context.Context, kubeconfig string) (err error) {
		if r.discoverCIDR {
			r.cidrs[i], err = discoverServiceCIDR(ctx, kubeconfig)
			return err
		}
		return verifyServiceCIDR(ctx, kubeconfig, r.cidrs[i])
	})
	return &readyCluster{c, time.Since(start)}, err
}

func verifyServiceCIDR(ctx context.Context, kubeconfig, serviceCIDR string) error {
	ranges, err := spec.ParseServiceCIDRs(serviceCIDR)
	if err == nil {
		_, err = cluster.Open(ctx, cluster.Options{Kubeconfig: kubeconfig, ServiceCIDRs: ranges})
	}
	return err
}
