package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// planForThisMachine is planClusters within the resources of the container engine.
func (t *kindTier) planForThisMachine(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]kindcluster.Options, error) {
	t.measureCapacity = func(all []kindcluster.Options) preflight.Capacity { return preflight.KindCapacity(ctx, p.Out, all) }
	return t.planClusters(f, p)
}

// planClusters assigns the selected checks to clusters, and returns the clusters that the run will create, in order.
func (t *kindTier) planClusters(f *runFlags, p *pipeline.Plan) (clusters []kindcluster.Options, err error) {
	if t.reusedCluster != "" {
		return nil, nil
	}
	all, err := t.clustersFromFlagsOrFiles(f)
	if err != nil {
		return nil, err
	}
	t.plannedClusters = schedule.Units(p.Selection, all)
	t.hasSeveralServiceCIDRs = len(t.plannedClusters) > 1
	if p.Shard.Of > 0 {
		t.plannedClusters, p.ShardPlan = schedule.Shard(t.plannedClusters, p.Shard)
	}
	if len(t.plannedClusters) == 0 {
		return nil, harnessError("no selected check was assigned to a cluster")
	}
	var unused []string
	for _, c := range all {
		if !slices.ContainsFunc(t.plannedClusters, func(u schedule.Unit) bool { return slices.Equal(u.Cluster.ServiceCIDRs, c.ServiceCIDRs) }) {
			unused = append(unused, spec.ServiceCIDRs(c.ServiceCIDRs).String())
		}
	}
	if len(unused) > 0 {
		fmt.Fprintf(p.Out, "no selected check needs a cluster with Service CIDR %s\n", strings.Join(unused, " or "))
	}
	var capacity preflight.Capacity
	if t.measureCapacity != nil {
		capacity = t.measureCapacity(all)
	}
	t.chooseConcurrency(f, capacity, p.Out)
	for _, u := range t.plannedClusters {
		clusters = append(clusters, u.Options())
	}
	if t.maxClusters > 1 || f.keep {
		err = checkHostPorts(clusters)
	}
	return clusters, err
}

// chooseConcurrency orders t.plannedClusters, and chooses how many clusters exist at once. On a large machine, it spreads the checks over copies of
// the clusters. It makes no copies if the user customizes or keeps the clusters, because a copy could then clash with the original.
func (t *kindTier) chooseConcurrency(f *runFlags, capacity preflight.Capacity, out io.Writer) {
	t.plannedClusters, t.machine = schedule.Ordered(t.plannedClusters), schedule.Machine{Cores: capacity.Cores(), Clusters: t.maxClusters}
	large, chosen := t.machine, f.flagSet.Changed("kind-parallel")
	if !chosen {
		large.Clusters = large.Cores
	}
	fits := func(units []schedule.Unit) bool { return capacity.Shortage(large, units) == "" }
	custom := f.keep || t.setUpCommand != "" || slices.ContainsFunc(t.plannedClusters, func(u schedule.Unit) bool { return u.Cluster.Base != nil })
	if !custom && (chosen || capacity.KnowsInotify()) && large.Cores > defaultMaxClusters && fits(t.plannedClusters) {
		t.plannedClusters, t.machine = large.Spread(t.plannedClusters, fits), large
		return
	}
	asked, why := min(t.maxClusters, len(t.plannedClusters)), capacity.Shortage(t.machine, t.plannedClusters)
	for t.machine.Clusters = asked; t.machine.Clusters > 1 && capacity.Shortage(t.machine, t.plannedClusters) != ""; {
		t.machine.Clusters--
	}
	if t.machine.Clusters < asked {
		fmt.Fprintf(out, "using --kind-parallel %d, because %d clusters do not fit: %s\n", t.machine.Clusters, asked, why)
	}
}
