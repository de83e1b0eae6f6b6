package clusterrun

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/util/wait"
)

// startExternalClients starts the external clients of a cluster. It returns the file that describes them, or "" if there are none, and a
// function that removes them.
func (r *Run) startExternalClients(ctx context.Context, c *readyCluster) (file string, remove func()) {
	remove = func() {}
	if r.agent.binaryPath == "" {
		return "", remove
	}
	o, err := c.StartOutside(ctx, r.agent.binaryPath)
	if err != nil {
		return r.writeExternalClientError(c, err), remove
	}
	return r.writeExternalClientFile(c, &cluster.Outside{URL: o.URL, Token: o.Token, Gateways: o.Gateways}), func() {
		if err := o.Remove(context.WithoutCancel(ctx)); err != nil {
			r.printCleanupError(err)
		}
	}
}

// awaitExternalClient waits up to a minute for the file of the user's external client, which may still be starting, and returns its path.
func (r *Run) awaitExternalClient(ctx context.Context, c *readyCluster, serviceCIDR string) string {
	file := strings.NewReplacer("{name}", c.Name, "{service-cidr}", serviceCIDR).Replace(r.Outside)
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		_, err := cluster.ReadOutside(file)
		if err == nil {
			return file
		}
		if wait.Sleep(ctx, 100*time.Millisecond) != nil {
			return r.writeExternalClientError(c, fmt.Errorf("--outside: %w", err))
		}
	}
}

// writeExternalClientError prints why the cluster has no external client, saves the reason in a file for the child, and returns the file's path.
func (r *Run) writeExternalClientError(c *readyCluster, why error) string {
	fmt.Fprintf(r.Out, "cannot send traffic from outside the cluster, so checks of external traffic are inconclusive: %v\n", why)
	return r.writeExternalClientFile(c, &cluster.Outside{Failed: why.Error()})
}

func (r *Run) writeExternalClientFile(c *readyCluster, o *cluster.Outside) string {
	file := filepath.Join(r.tempDir.Path, c.Name+".outside.yaml")
	text, err := yaml.Marshal(o)
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err != nil {
		r.recordHarnessError(fmt.Errorf("write the external agent file for cluster %s: %w", c.Name, err))
		return ""
	}
	return file
}

// blockStrayEgress stops test traffic to unassigned addresses from leaving the nodes. It returns a function that removes the filter and reports
// any packets that got through.
func (r *Run) blockStrayEgress(ctx context.Context, i int, c *readyCluster) (remove func()) {
	ranges, err := spec.ParseServiceCIDRs(r.cidrs[i])
	var f *kindcluster.Fence
	if err == nil && r.Traffic {
		f, err = c.Fence(ctx, ranges)
	}
	if err != nil {
		fmt.Fprintf(r.Out, "test traffic to unassigned addresses may leave the cluster: %v\n", err)
	}
	if f == nil || err != nil {
		return func() {}
	}
	return func() {
		left, err := f.Remove(context.WithoutCancel(ctx))
		if left > 0 {
			fmt.Fprintf(r.Out, "%d packets to unassigned addresses left the cluster\n", left)
		}
		if err != nil {
			r.printCleanupError(err)
		}
	}
}
