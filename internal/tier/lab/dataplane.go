package lab

import (
	"context"
	"fmt"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/apiservers"
	"github.com/service-conformance/conformance/internal/tier/lab/dataplane"
)

// DataPlane implements candidate.Candidate. Every caller gets the nodes of the same cluster, which the first call starts.
func (l *Lab) DataPlane(ctx context.Context, q candidate.DataPlaneRequest) (candidate.DataPlane, error) {
	if l.noDataPlaneReason != nil {
		return nil, candidate.Unavailable("%v", l.noDataPlaneReason)
	}
	w, err := l.ensureCluster(ctx)
	if err != nil {
		return nil, err
	}
	return w.Lease(q)
}

// ensureCluster starts the cluster unless it is running. A failed start is not retried, because every check would then wait for it to fail again.
func (l *Lab) ensureCluster(ctx context.Context) (*dataplane.World, error) {
	l.clusterMu.Lock()
	defer l.clusterMu.Unlock()
	if l.World == nil && l.clusterErr == nil {
		r, err := apiservers.ParseRanges(candidate.Request{DualStack: true}, l.Version)
		if err == nil {
			l.World, err = l.StartWorld(ctx, dataplane.Cluster{Ranges: r, Zones: dataplane.SharedZones, Controllers: dataplane.EndpointControllers})
		}
		if err != nil && ctx.Err() != nil { // the start was interrupted, so let the next check try again
			return nil, err
		}
		l.clusterErr = err
	}
	if l.clusterErr != nil {
		return nil, fmt.Errorf("no data plane: %w", l.clusterErr)
	}
	return l.World, l.World.Alive()
}

// StartWorld starts a cluster with nodes, using the lab's binaries, CA and etcd.
func (l *Lab) StartWorld(ctx context.Context, c dataplane.Cluster) (*dataplane.World, error) {
	e, err := l.ensureEtcd(ctx)
	if err != nil {
		return nil, err
	}
	return dataplane.StartWorld(ctx, dataplane.Parts{
		Version: l.Version, Binaries: l.Binaries, Dir: l.Dir, CA: l.ca, Etcd: e, Proxy: l.Proxy, CoreDNS: l.coreDNSVersion, Surroundings: l.surroundings,
	}, c)
}
