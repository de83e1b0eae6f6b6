package cli

import (
	"runtime"
	"strings"

	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/run/pipeline"
)

// clusterCommands are the user's shell commands that create and delete clusters for --tier cluster.
type clusterCommands struct{ create, teardown string }

func (c *clusterCommands) validate(f *runFlags) error {
	switch {
	case c.create == "" && f.keep && (f.Certificate || f.warnAboutCertifyGaps):
		return usage("--keep stops a run on an existing cluster at its first failure; use it with conformance run")
	case c.create == "" && c.teardown == "":
		return nil
	case c.create == "":
		return usage("--cluster-teardown-command requires --cluster-command")
	case f.sonobuoy.enabled:
		return usage("--sonobuoy tests the cluster that it runs in; omit --cluster-command")
	case f.cluster.kubeconfig != "" || f.cluster.contextName != "":
		return usage("--cluster-command prints the kubeconfig of its cluster; omit --kubeconfig and --context")
	case c.teardown == "" && !f.keep:
		return usage("--cluster-command requires --cluster-teardown-command, or --keep to leave the clusters running")
	case runtime.GOOS == "windows":
		return usage("--cluster-command needs /bin/sh, so it is not available on Windows")
	case len(f.ServiceCIDRs) > 1 && !c.hasCIDRPlaceholder():
		return usage("--cluster-command has no {service-cidr}, so it would create the same cluster for each --service-cidr")
	}
	return nil
}

func (c *clusterCommands) hasCIDRPlaceholder() bool {
	return strings.Contains(c.create, "{service-cidr}")
}

// provisionWithCommands returns the target for a run that tests the clusters that --cluster-command creates.
func (t *clusterTier) provisionWithCommands(f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	c := t.commands
	return f.provisionClusters(p, t.childFlags(), func(o clusterrun.Options) (*clusterrun.Run, error) {
		o.Outside = t.outsideFile
		return clusterrun.Command(o, c.create, c.teardown, f.clusterServiceCIDRs(), len(f.ServiceCIDRs) == 0 && !c.hasCIDRPlaceholder())
	})
}

// childFlags returns the permission flags for the child process that tests a cluster created by --cluster-command. On these clusters, --disposable does
// not imply --allow-disruptive. Disruptive checks create load balancers, which would leak, because a cloud keeps them after the cluster is deleted.
func (t *clusterTier) childFlags() (flags []string) {
	if t.allowDisruptive {
		flags = append(flags, "--allow-disruptive")
	}
	if t.disposable {
		flags = append(flags, "--disposable")
	}
	return flags
}
