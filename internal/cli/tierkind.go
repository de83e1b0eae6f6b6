package cli

import (
	"context"
	"fmt"
	"runtime"
	"strings"

	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// kindTier tests the kind clusters that the run creates, or the existing kind cluster that --reuse names.
type kindTier struct {
	nodeImage      string
	workers        int // worker nodes per cluster
	maxClusters    int // how many clusters may exist at once
	reusedCluster  string
	clusterFiles   []string
	kindConfigFile string
	setUpCommand   string

	fileContents [][]byte // the content of kindConfigFile or of each of clusterFiles

	measureCapacity func([]kindcluster.Options) preflight.Capacity // returns the resources for kind clusters; nil if they are unknown

	// Set by planClusters, and passed to clusterrun.Kind.
	plannedClusters        []schedule.Unit
	machine                schedule.Machine
	hasSeveralServiceCIDRs bool
}

const (
	defaultWorkerNodes = 2
	defaultMaxClusters = 2
)

func (t *kindTier) validate(f *runFlags) error {
	shaped := t.nodeImage != "" || t.workers != defaultWorkerNodes || t.maxClusters != defaultMaxClusters || len(t.clusterFiles) > 0 || t.kindConfigFile != ""
	switch {
	case t.maxClusters < 1:
		return usage("--kind-parallel %d: at least one cluster is needed", t.maxClusters)
	case t.reusedCluster != "" && (shaped || f.keep || f.proxyMode != "" || t.setUpCommand != ""):
		return usage("--reuse takes a cluster as it is; omit --node-image, --workers, --kind-cluster, --kind-config, --proxy-mode, --kind-parallel, --kind-setup and --keep")
	// Without this error, a script that passes an unset variable would silently test the binaries of the node image.
	case f.binDir == "" && f.flagSet.Changed("kubernetes-bin-dir"):
		return usage("--kubernetes-bin-dir is empty; specify a directory or omit the flag")
	case t.reusedCluster != "" && f.binDir != "":
		return usage("--reuse takes a cluster as it is; omit --kubernetes-bin-dir")
	case t.reusedCluster != "" && len(f.ServiceCIDRs) > 1:
		return usage("--reuse tests one cluster; specify at most one --service-cidr")
	case t.reusedCluster == "" && f.cluster.allowDisruptive:
		return usage("--allow-disruptive requires --tier cluster, or --tier kind with --reuse")
	case t.reusedCluster == "" && f.cluster.disposable:
		return usage("--disposable requires --tier cluster, or --tier kind with --reuse")
	case t.setUpCommand != "" && runtime.GOOS == "windows":
		return usage("--kind-setup needs /bin/sh, so it is not available on Windows")
	case t.kindConfigFile != "" && len(t.clusterFiles) > 0:
		return usage("use either --kind-config or --kind-cluster")
	case t.kindConfigFile != "" && f.flagSet.Changed("workers"):
		return usage("--workers: with --kind-config, list the nodes in the file")
	case len(t.clusterFiles) > 0 && f.proxyMode != "":
		return usage("--proxy-mode: with --kind-cluster, set proxyMode in the file")
	}
	if err := environment.CheckProxyMode(f.proxyMode); err != nil {
		return usage("%w", err)
	}
	if err := f.validateProxyDaemonSet(); err != nil {
		return err
	}
	_, err := f.cluster.serviceCIDRPool()
	return err
}

func (t *kindTier) provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	clusters, err := t.planForThisMachine(ctx, f, p)
	if err != nil {
		return nil, err
	}
	if t.reusedCluster == "" {
		p.Placed = schedule.Placed(t.plannedClusters, t.hasSeveralServiceCIDRs)
	}
	if err := printWarnings(p.Out, t.preflightFindings(ctx, p, clusters)); err != nil {
		return nil, usage("%w", err)
	}
	for _, c := range clusters[:min(1, len(clusters))] {
		for _, b := range c.Binaries {
			fmt.Fprintf(p.Out, "testing %s (%s)\n", b.Path, b.Digest)
		}
	}
	return f.provisionClusters(p, t.childFlags(f), func(o clusterrun.Options) (*clusterrun.Run, error) {
		if t.reusedCluster != "" {
			return clusterrun.Existing(ctx, o, t.reusedCluster, strings.Join(f.ServiceCIDRs, "")) // without --service-cidr, the CIDR is read from the cluster
		}
		return clusterrun.Kind(ctx, o, t.plannedClusters, t.machine, t.hasSeveralServiceCIDRs)
	})
}

// childFlags returns the extra flags for the child process that tests a cluster. Disruptive checks are allowed on a new cluster, but on
// a reused cluster only if the user permits them. The child skips its cleanup if the run deletes the cluster anyway.
func (t *kindTier) childFlags(f *runFlags) (flags []string) {
	if t.reusedCluster == "" || f.cluster.disposable {
		flags = []string{"--allow-disruptive", "--disposable"}
	} else if f.cluster.allowDisruptive {
		flags = []string{"--allow-disruptive"}
	}
	if t.reusedCluster == "" && !f.keep {
		flags = append(flags, "--deleted-after")
	}
	if t.setUpCommand != "" {
		flags = append(flags, "--set-up")
	}
	return flags
}
