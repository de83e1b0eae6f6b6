package cli

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/cluster"
	"github.com/service-conformance/conformance/framework/kindcluster"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/util/memory"
)

// openKind gives checks what only a kind cluster offers: API servers, nodes and links of their own, and control over
// its proxies and controllers. If one of these should work but fails, the checks that need it become unknown.
func (t *clusterTier) openKind(ctx context.Context, p *pipeline.Plan, o *cluster.Options) {
	o.MaxTrafficWorkers = t.mostWorkers
	o.SetupErrors = map[spec.Capability]string{}
	opened := func(what string, err error, provides ...spec.Capability) bool {
		if err != nil && !candidate.IsUnavailable(err) {
			fmt.Fprintf(p.Out, "warning: cannot set up %s: %v\n", what, err)
			for _, capability := range provides {
				o.SetupErrors[capability] = fmt.Sprintf("%s: %v", what, err)
			}
		}
		return err == nil
	}
	var hashing sync.WaitGroup
	var notHashed error
	hashing.Go(func() { o.Digests, notHashed = kindcluster.BinaryDigests(ctx, t.ofKind) })
	defer func() {
		if hashing.Wait(); notHashed != nil {
			fmt.Fprintf(p.Out, "warning: the report will lack the digests of the cluster's binaries: %v\n", notHashed)
		}
	}()
	capacity := preflight.KindCapacity(ctx)
	t.cores = cmp.Or(t.cores, capacity.Cores())
	servers, err := kindcluster.OpenServers(ctx, t.ofKind, runner.NewRunID(), filepath.Dir(t.kubeconfig))
	if opened("per-check API servers", err, spec.ChosenServiceCIDR, spec.SmallServiceCIDR, spec.ExhaustibleRange, spec.DualStack, spec.SingleStack, spec.RestartControlPlane, spec.SeveralAPIServers, spec.ServiceCIDRController) {
		o.Servers = servers
		servers.Limit(schedule.Servers(t.cores))
		if capacity.Remote() && p.Traffic {
			memory.MirrorPressure(ctx, t.kubeconfig+".pressure", servers.MemoryPressure)
		}
	}
	if links, err := kindcluster.OpenLinks(t.ofKind); opened("low-MTU links", err, spec.NarrowLinks) {
		o.Links = links
	}
	if !t.disposable {
		return
	}
	if t.deletedAfter && !t.setUp && o.Outside != nil { // what the user installs may cache DNS records, or take any address for the node's own
		o.UncachedDNS = kindcluster.DNSIsUncached(ctx, t.ofKind)
		if secondary, err := kindcluster.AddSecondaryAddresses(ctx, t.ofKind); opened("secondary node addresses", err) {
			o.SecondaryAddresses = secondary
		}
	}
	if controllers, err := kindcluster.OpenControllers(ctx, t.ofKind); opened("controller restarts", err, spec.RestartControllers) {
		o.Controllers = controllers
	}
	if t.proxySet != "" {
		if set, err := t.openProxySet(ctx); opened("--proxy-daemonset", err, spec.ProxyStops) {
			o.Proxies = set
		}
		return
	}
	if spares, err := kindcluster.OpenSpares(ctx, t.ofKind); opened("spare nodes", err, spec.OwnNodes, spec.ProxyConfiguration) && spares != nil {
		o.Spares = spares
	} else if proxies, err := kindcluster.OpenProxies(ctx, t.ofKind); opened("proxy restarts", err, spec.ProxyStops) {
		o.Proxies = proxies
	}
}
