package clusterrun

import (
	"context"
	"fmt"
	"time"

	"github.com/service-conformance/conformance/framework/cluster"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/framework/spec"
)

// Command prepares a run on clusters that the user's commands create and delete (kindcluster.Command), one for each Service CIDR. They
// run one at a time, because their resource needs are unknown. If ask is true, there is a single cluster, whose Service CIDR is
// discovered. An error is a *BrokenError.
func Command(o Options, create, teardown string, serviceCIDRs []string, discoverCIDR bool) (*Run, error) {
	r, err := open(o, serviceCIDRs...)
	if err != nil {
		return nil, err
	}
	r.discoverCIDR = discoverCIDR
	if !o.Keep {
		r.Leaves = "a cluster: `conformance cleanup` calls its teardown command"
	}
	r.create = func(ctx context.Context, i int) (*provisioned, error) {
		return r.createByCommand(ctx, i, kindcluster.Command{Name: r.clusterName(i), ServiceCIDR: r.cidrs[i], Create: create, Teardown: teardown, Folder: r.folder.Path})
	}
	return r, nil
}

// createByCommand creates the i-th cluster, and verifies or discovers its Service CIDR.
func (r *Run) createByCommand(ctx context.Context, i int, command kindcluster.Command) (*provisioned, error) {
	start := time.Now()
	with := ""
	if !r.discoverCIDR {
		with = " with Service CIDR " + r.cidrs[i]
	}
	fmt.Fprintf(r.Out, "creating cluster %s%s using --cluster-command\n", command.Name, with)
	c, err := kindcluster.CreateByCommand(ctx, command, r.logsDir(i), func(ctx context.Context, kubeconfig string) (err error) {
		if r.discoverCIDR {
			r.cidrs[i], err = serviceCIDROf(ctx, kubeconfig)
			return err
		}
		return verifyServiceCIDR(ctx, kubeconfig, r.cidrs[i])
	})
	return &provisioned{c, time.Since(start)}, err
}

// verifyServiceCIDR returns an error unless the cluster has the given Service CIDR.
func verifyServiceCIDR(ctx context.Context, kubeconfig, serviceCIDR string) error {
	ranges, err := spec.ParseServiceCIDRs(serviceCIDR)
	if err == nil {
		_, err = cluster.Open(ctx, cluster.Options{Kubeconfig: kubeconfig, ServiceCIDRs: ranges})
	}
	return err
}
