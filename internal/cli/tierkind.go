package cli

import (
	"context"
	"fmt"
	"runtime"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/run/clusterrun"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/schedule"
)

// kindTier tests kind clusters that the run creates, or the existing one that --reuse names.
type kindTier struct {
	nodeImage string
	workers   int // worker nodes per cluster
	most      int // maximum number of concurrent clusters
	reuse     string
	files     []string
	config    string
	setUp     string

	read [][]byte // the content of config or files

	capacity preflight.Capacity

	// The plan, for clusterrun.Kind.
	units   []schedule.Unit
	machine schedule.Machine
	matrix  bool

	trafficWorkers int // 0 unless the inotify limit lowers their number
}

const (
	defaultWorkers     = 2
	defaultMaxClusters = 2
)

func (t *kindTier) validate(f *runFlags) error {
	shaped := t.nodeImage != "" || t.workers != defaultWorkers || t.most != defaultMaxClusters || len(t.files) > 0 || t.config != ""
	switch {
	case t.most < 1:
		return usage("--kind-parallel %d: at least one cluster is needed", t.most)
	case t.reuse != "" && (shaped || f.keep || f.proxyMode != "" || t.setUp != ""):
		return usage("--reuse takes a cluster as it is; omit --node-image, --workers, --kind-cluster, --kind-config, --proxy-mode, --kind-parallel, --kind-setup and --keep")
	case f.binDir == "" && f.given.Changed("kubernetes-bin-dir"): // such as an unset variable in a script, which would test the node image
		return usage("--kubernetes-bin-dir is empty; specify a directory or omit the flag")
	case t.reuse != "" && f.binDir != "":
		return usage("--reuse takes a cluster as it is; omit --kubernetes-bin-dir")
	case t.reuse != "" && len(f.ServiceCIDRs) > 1:
		return usage("--reuse tests one cluster; specify at most one --service-cidr")
	case t.reuse == "" && f.cluster.disruptive:
		return usage("--allow-disruptive requires --tier cluster, or --tier kind with --reuse")
	case t.reuse == "" && f.cluster.disposable:
		return usage("--disposable requires --tier cluster, or --tier kind with --reuse")
	case t.setUp != "" && runtime.GOOS == "windows":
		return usage("--kind-setup needs /bin/sh, so it is not available on Windows")
	case t.config != "" && len(t.files) > 0:
		return usage("use either --kind-config or --kind-cluster")
	case t.config != "" && f.given.Changed("workers"):
		return usage("--workers: with --kind-config, list the nodes in the file")
	case len(t.files) > 0 && f.proxyMode != "":
		return usage("--proxy-mode: with --kind-cluster, set proxyMode in the file")
	}
	if err := candidate.CheckProxyMode(f.proxyMode); err != nil {
		return usage("%w", err)
	}
	if err := f.validateProxySet(); err != nil {
		return err
	}
	_, err := f.cluster.serviceCIDRPool()
	return err
}

func (t *kindTier) provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	t.capacity = preflight.KindCapacity(ctx)
	clusters, err := t.planned(f, p)
	if err != nil {
		return nil, err
	}
	if t.reuse == "" {
		p.Placed = schedule.Placed(t.units, t.matrix)
	}
	if err := printWarnings(p.Out, t.findings(ctx, p, clusters)); err != nil {
		return nil, usage("%w", err)
	}
	for _, c := range clusters[:min(1, len(clusters))] {
		for _, b := range c.Binaries {
			fmt.Fprintf(p.Out, "testing %s (%s)\n", b.Path, b.Digest)
		}
	}
	return f.onClusters(p, t.childFlags(f), func(o clusterrun.Options) (*clusterrun.Run, error) {
		if t.reuse != "" {
			return clusterrun.Existing(ctx, o, t.reuse, strings.Join(f.ServiceCIDRs, "")) // discovered if none is given
		}
		return clusterrun.Kind(ctx, o, t.units, t.machine, t.matrix)
	})
}

// childFlags returns the extra flags for the process that tests a cluster. A reused cluster counts as in use, unless
// the user says otherwise. If the run deletes the cluster, nothing in it needs to be removed.
func (t *kindTier) childFlags(f *runFlags) (flags []string) {
	if t.reuse == "" || f.cluster.disposable {
		flags = []string{"--allow-disruptive", "--disposable"}
	} else if f.cluster.disruptive {
		flags = []string{"--allow-disruptive"}
	}
	if t.reuse == "" && !f.keep {
		flags = append(flags, "--deleted-after")
	}
	if t.setUp != "" {
		flags = append(flags, "--set-up")
	}
	if t.trafficWorkers > 0 {
		flags = append(flags, fmt.Sprint("--traffic-workers=", t.trafficWorkers))
	}
	return flags
}
