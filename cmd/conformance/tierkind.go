package main

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/clusterrun"
	"github.com/service-conformance/conformance/internal/pipeline"
)

// kindTier is clusters of containers that are made for the run, or one that there is.
type kindTier struct {
	nodeImage string
	workers   int // nodes
	most      int // clusters at a time
	reuse     string
	files     []string
	config    string
	setUp     string

	read [][]byte // the content of config or files
}

const (
	defaultWorkers = 2
	defaultMost    = 2
	spareNodes     = 3 // for checks that have nodes of their own
)

func (t *kindTier) validate(f *runFlags) error {
	shaped := t.nodeImage != "" || t.workers != defaultWorkers || t.most != defaultMost || len(t.files) > 0 || t.config != ""
	switch {
	case t.most < 1:
		return usage("--kind-parallel %d: at least one cluster is needed", t.most)
	case t.reuse != "" && (shaped || f.keep || f.proxyMode != "" || t.setUp != ""):
		return usage("--reuse takes a cluster as it is; omit --node-image, --workers, --kind-cluster, --kind-config, --proxy-mode, --kind-parallel, --kind-setup and --keep")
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
	return nil
}

func (t *kindTier) provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	clusters, err := t.planned(f, p)
	if err != nil {
		return nil, err
	}
	if err := heed(p.Out, kindFindings(ctx, p, clusters)); err != nil {
		return nil, usage("%w", err)
	}
	return f.onClusters(p, t.how(f), func(o clusterrun.Options) (*clusterrun.Run, error) {
		if t.reuse != "" {
			return clusterrun.Existing(ctx, o, t.reuse, strings.Join(f.ServiceCIDRs, "")) // discovered if none is given
		}
		return clusterrun.Kind(ctx, o, clusters, t.most)
	})
}

// planned returns the clusters that the run will create.
func (t *kindTier) planned(f *runFlags, p *pipeline.Plan) ([]kindcluster.Options, error) {
	if t.reuse != "" {
		return nil, nil
	}
	clusters, err := t.clusters(f)
	if err != nil {
		return nil, err
	}
	if clusters = withChecks(p, clusters); t.most > 1 || f.keep {
		err = checkHostPorts(clusters)
	}
	return clusters, err
}

// sparesFor is how many spare nodes the checks can use on a cluster. These nodes are for kube-proxy. A
// single-node cluster gets none, because kind would then leave its control plane tainted.
func sparesFor(c *kindcluster.Options, checks check.Plan) (n int) {
	if c.Workers == 0 || c.ProxyMode == kindcluster.NoProxy {
		return 0
	}
	for _, d := range checks {
		n += d.Runs * d.OwnNodes()
	}
	return max(0, min(n, spareNodes, c.MaxNodes()-1-c.Workers))
}

// withChecks leaves out the clusters that no selected check is left for, and tells of them. The first one stays where none has a check.
// The others get the spare nodes that their checks need.
func withChecks(r *pipeline.Plan, all []kindcluster.Options) (some []kindcluster.Options) {
	var ranges, without []string
	for _, c := range all {
		ranges = append(ranges, spec.ServiceCIDRs(c.ServiceCIDRs).String())
	}
	for i, c := range all {
		s := r.Selection
		s.ServiceCIDRs, s.Sharing, s.Elsewhere = ranges[i:i+1], clusterrun.Shares(all, i), slices.Delete(slices.Clone(ranges), i, i+1)
		if i == 0 {
			s.Sharing = clusterrun.Alone(all)
		}
		if s.Plan().Runs() > 0 {
			s.Shard = candidate.Shard{} // the reports of shards merge only if their clusters are alike
			c.Spares = sparesFor(&c, s.Plan())
			some = append(some, c)
		} else {
			without = append(without, ranges[i])
		}
	}
	if len(some) == 0 {
		some, without = all[:1], without[1:]
	}
	if len(without) > 0 {
		fmt.Fprintf(r.Out, "no selected check needs a cluster with Service CIDR %s\n", strings.Join(without, " or "))
	}
	return some
}

// how returns the flags for testing a cluster. One that the run did not create is in use, unless the user says otherwise.
// If the run deletes the cluster, nothing in it needs to be removed.
func (t *kindTier) how(f *runFlags) (flags []string) {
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
	return flags
}
