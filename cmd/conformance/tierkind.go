package main

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/clusterrun"
	"github.com/service-conformance/conformance/internal/pipeline"
	"github.com/service-conformance/conformance/internal/preflight"
	"github.com/service-conformance/conformance/internal/quick"
)

// kindTier is clusters of containers that are made for the run, or one that there is.
type kindTier struct {
	nodeImage string
	workers   int // nodes
	most      int // clusters at a time
	reuse     string
	files     []string
	setUp     string
}

const (
	defaultWorkers = 2
	defaultMost    = 2
	spareNodes     = 3 // for checks that have nodes of their own
)

func (t *kindTier) validate(f *runFlags) error {
	shaped := t.nodeImage != "" || t.workers != defaultWorkers || t.most != defaultMost || len(t.files) > 0
	switch {
	case t.most < 1:
		return usage("--kind-parallel %d: at least one cluster is needed", t.most)
	case t.reuse != "" && (shaped || f.keep || f.proxyMode != "" || t.setUp != ""):
		return usage("--reuse takes a cluster as it is; omit --node-image, --workers, --kind-cluster, --proxy-mode, --kind-parallel, --kind-setup and --keep")
	case t.reuse != "" && len(f.ServiceCIDRs) > 1:
		return usage("--reuse tests one cluster; specify at most one --service-cidr")
	case t.reuse == "" && f.cluster.disruptive:
		return usage("--allow-disruptive requires --tier cluster, or --tier kind with --reuse")
	case t.reuse == "" && f.cluster.disposable:
		return usage("--disposable requires --tier cluster, or --tier kind with --reuse")
	case t.setUp != "" && runtime.GOOS == "windows":
		return usage("--kind-setup needs /bin/sh, so it is not available on Windows")
	case len(t.files) > 0 && f.proxyMode != "":
		return usage("--proxy-mode: with --kind-cluster, set proxyMode in the file")
	}
	if err := candidate.CheckProxyMode(f.proxyMode); err != nil {
		return usage("%w", err)
	}
	return nil
}

func (t *kindTier) diagnose(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]preflight.Finding, error) {
	clusters, err := t.planned(f, p)
	if err != nil {
		return nil, err
	}
	findings := []preflight.Finding{checksFinding(p, nil)}
	for _, c := range clusters {
		findings = append(findings, finding("creates", fmt.Sprintf("a %d-node cluster with Service CIDR %s", 1+c.Workers+c.Spares, spec.ServiceCIDRs(c.ServiceCIDRs)), nil))
	}
	if p.Traffic {
		findings = append(findings, agentFinding(ctx))
	}
	return append(findings, preflight.Kind(ctx, clusters)...), nil
}

func (t *kindTier) provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	clusters, err := t.planned(f, p)
	if err != nil {
		return nil, err
	}
	if err := heed(p.Out, preflight.Kind(ctx, clusters)); err != nil {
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
	for i := range clusters {
		if p.Traffic && clusters[i].Workers > 0 && clusters[i].ProxyMode != kindcluster.NoProxy { // spare nodes are for kube-proxy
			clusters[i].Spares = spareNodes
		}
	}
	return withChecks(p, clusters), nil
}

// withChecks leaves out the clusters that no selected check is left for, and tells of them. The first one stays where none has a check.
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

// clusters are those that are to be made: one for each file or Service range.
func (t *kindTier) clusters(f *runFlags) (clusters []kindcluster.Options, err error) {
	if len(f.ServiceCIDRs) > 0 && len(t.files) > 0 {
		return nil, usage("--service-cidr: with --kind-cluster, set serviceCIDR in the file")
	}
	var files []kindcluster.File
	for _, path := range t.files {
		file, err := kindcluster.ReadFile(path)
		if err != nil {
			return nil, usage("--kind-cluster: %w", err)
		}
		files = append(files, file)
	}
	if err := kindcluster.Compatible(files); err != nil {
		return nil, usage("--kind-cluster: %w", err)
	}
	switch {
	case len(files) > 0:
	case len(f.ServiceCIDRs) == 0:
		for _, file := range kindcluster.Matrix() {
			if file.ProxyMode = f.proxyMode; !f.quick || file.ServiceCIDR == quick.ServiceCIDR() {
				files = append(files, file)
			}
		}
	default:
		for _, cidr := range f.rangesForClusters() {
			files = append(files, kindcluster.File{ServiceCIDR: cidr, ProxyMode: f.proxyMode})
		}
	}
	for _, file := range files {
		o := kindcluster.Options{NodeImage: cmp.Or(file.NodeImage, t.nodeImage), ProxyMode: file.ProxyMode, NoNetwork: file.NoNetwork(), SetUp: t.setUp, Workers: ptr.Deref(file.Workers, t.workers), Lasting: f.keep}
		if o.ServiceCIDRs, err = spec.ParseServiceCIDRs(file.ServiceCIDR); err == nil {
			err = o.Validate()
		}
		if err != nil {
			return nil, usage("%w", err)
		}
		clusters = append(clusters, o)
	}
	return clusters, nil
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
