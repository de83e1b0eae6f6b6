package cli

import (
	"runtime"
	"strings"

	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/run/pipeline"
)

// clusterCommands make the clusters of tier cluster, and remove them.
type clusterCommands struct{ create, teardown string }

// validate finds what contradicts.
func (c *clusterCommands) validate(f *runFlags) error {
	switch {
	case c.create == "" && f.keep && (f.Certificate || f.forecast):
		return usage("--keep stops a run on an existing cluster at its first failure; use it with conformance run")
	case c.create == "" && c.teardown == "":
		return nil
	case c.create == "":
		return usage("--cluster-teardown-command requires --cluster-command")
	case f.sonobuoy.on:
		return usage("--sonobuoy tests the cluster that it runs in; omit --cluster-command")
	case f.cluster.kubeconfig != "" || f.cluster.context != "":
		return usage("--cluster-command prints the kubeconfig of its cluster; omit --kubeconfig and --context")
	case c.teardown == "" && !f.keep:
		return usage("--cluster-command requires --cluster-teardown-command, or --keep to leave the clusters running")
	case runtime.GOOS == "windows":
		return usage("--cluster-command needs /bin/sh, so it is not available on Windows")
	case len(f.ServiceCIDRs) > 1 && !c.namesRange():
		return usage("--cluster-command has no {service-cidr}, so it would create the same cluster for each --service-cidr")
	}
	return nil
}

// namesRange reports whether the command takes a Service range.
func (c *clusterCommands) namesRange() bool { return strings.Contains(c.create, "{service-cidr}") }

// onCommands provisions a run on the clusters that the commands create.
func (t *clusterTier) onCommands(f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	c := t.commands
	return f.onClusters(p, t.how(), func(o clusterrun.Options) (*clusterrun.Run, error) {
		o.Outside = t.outside
		return clusterrun.Command(o, c.create, c.teardown, f.rangesForClusters(), len(f.ServiceCIDRs) == 0 && !c.namesRange())
	})
}

// how a cluster of the commands is judged. A load balancer is not disposable: a cloud keeps it when its cluster has gone.
func (t *clusterTier) how() (flags []string) {
	if t.disruptive {
		flags = append(flags, "--allow-disruptive")
	}
	if t.disposable {
		flags = append(flags, "--disposable")
	}
	return flags
}
