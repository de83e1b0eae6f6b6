package cli

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"sync"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/run/schedule"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
	"github.com/service-conformance/conformance/internal/util/memory"
)

// addKindCapabilities adds to o what only a kind cluster offers: dedicated API servers, extra nodes with a configurable proxy, low-MTU links, and
// control over its proxies and controllers. If a capability should be available but cannot be set up, the checks that need it become inconclusive.
func (t *clusterTier) addKindCapabilities(ctx context.Context, p *pipeline.Plan, o *cluster.Options) {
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
	hashing.Go(func() { o.Digests, notHashed = kindcluster.BinaryDigests(ctx, t.kindName) })
	hashing.Go(func() { o.ProxyVersion = kindcluster.ProxyVersion(ctx, t.kindName) })
	defer func() {
		hashing.Wait()
		if notHashed != nil {
			fmt.Fprintf(p.Out, "warning: the report will lack the digests of the cluster's binaries: %v\n", notHashed)
		}
	}()
	capacity := preflight.KindCapacity(ctx, p.Out, nil)
	t.cpuCoreShare = cmp.Or(t.cpuCoreShare, capacity.Cores())
	servers, err := kindcluster.OpenServers(ctx, t.kindName, runner.NewRunID(), filepath.Dir(t.kubeconfig))
	if opened("per-check API servers", err, spec.ChosenServiceCIDR, spec.SmallServiceCIDR, spec.ExhaustibleRange, spec.DualStack, spec.SingleStack, spec.RestartControlPlane, spec.SeveralAPIServers, spec.ServiceCIDRController) {
		o.Servers = servers
		servers.Limit(schedule.Servers(t.cpuCoreShare))
		if capacity.Remote() && p.Traffic {
			memory.MirrorPressure(ctx, t.kubeconfig+".pressure-", servers.Pressure)
		}
	}
	if linkPattern, err := kindcluster.OpenLinks(t.kindName); opened("low-MTU links", err, spec.NarrowLinks) {
		o.Links = linkPattern
	}
	if !t.disposable {
		return
	}
	// After --kind-setup, neither rely on uncached DNS nor add node addresses: the software that the user installed
	// may cache DNS records, or mistake a secondary address for the node IP.
	if t.deletedAfterRun && !t.ranSetUpCommand && o.Outside != nil {
		o.UncachedDNS = kindcluster.DNSIsUncached(ctx, t.kindName)
		if secondary, err := kindcluster.AddSecondaryAddresses(ctx, t.kindName); opened("secondary node addresses", err) {
			o.SecondaryAddresses = secondary
		}
	}
	if controllers, err := kindcluster.OpenControllers(ctx, t.kindName); opened("controller restarts", err, spec.RestartControllers) {
		o.Controllers = controllers
	}
	if t.proxyDaemonSet != "" {
		if set, err := t.openProxyDaemonSet(ctx); opened("--proxy-daemonset", err, spec.ProxyStops) {
			o.Proxies = set
		}
		return
	}
	if spares, err := kindcluster.OpenSpares(ctx, t.kindName); opened("spare nodes", err, spec.OwnNodes, spec.ProxyConfiguration) && spares != nil {
		o.Spares = spares
	} else if proxies, err := kindcluster.OpenProxies(ctx, t.kindName); opened("proxy restarts", err, spec.ProxyStops) {
		o.Proxies = proxies
	}
}
