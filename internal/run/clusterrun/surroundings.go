package clusterrun

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/cluster"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/framework/spec"
)

// startOutside starts the external clients of a cluster. It returns the file that describes them, or "" if there are none, and a
// function that removes them.
func (r *Run) startOutside(ctx context.Context, c *provisioned) (file string, remove func()) {
	remove = func() {}
	if r.agent.program == "" {
		return "", remove
	}
	o, err := c.StartOutside(ctx, r.agent.program)
	if err != nil {
		return r.withoutOutside(c, err), remove
	}
	return r.writeOutside(c, &cluster.Outside{URL: o.URL, Token: o.Token, Gateways: o.Gateways}), func() {
		if err := o.Remove(context.WithoutCancel(ctx)); err != nil {
			r.notRemoved(err)
		}
	}
}

// awaitOutside returns the file of the user's external client, which the cluster command may have started in the background.
func (r *Run) awaitOutside(ctx context.Context, c *provisioned, serviceCIDR string) string {
	file := strings.NewReplacer("{name}", c.Name, "{service-cidr}", serviceCIDR).Replace(r.Outside)
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		_, err := cluster.ReadOutside(file)
		if err == nil {
			return file
		}
		select {
		case <-ctx.Done():
			return r.withoutOutside(c, fmt.Errorf("--outside: %w", err))
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// withoutOutside returns a file that says why a cluster has no external client.
func (r *Run) withoutOutside(c *provisioned, why error) string {
	fmt.Fprintf(r.Out, "cannot send traffic from outside the cluster, so checks of external traffic are inconclusive: %v\n", why)
	return r.writeOutside(c, &cluster.Outside{Failed: why.Error()})
}

func (r *Run) writeOutside(c *provisioned, o *cluster.Outside) string {
	file := filepath.Join(r.folder.Path, c.Name+".outside.yaml")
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

// fence stops test traffic to unassigned addresses from leaving the nodes. It returns a function that removes the filter and reports
// any packets that got through.
func (r *Run) fence(ctx context.Context, i int, c *provisioned) (remove func()) {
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
			r.notRemoved(err)
		}
	}
}
