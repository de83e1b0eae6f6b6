package reference

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/proxy"
	"github.com/service-conformance/conformance/internal/tier/reference/variant"
)

// These variants (valid alternative behaviors of the reference) delay the effect of a change.
var (
	dnsCachesVariant = variant.Register(variant.Variant{
		Name: "dns-caches", Description: "Each of two DNS replicas caches its answers for 30 seconds.", Like: "CoreDNS as kubeadm configures it",
	})
	nodesLagVariant = variant.Register(variant.Variant{
		Name: "nodes-lag", Description: "Each node follows a change after a delay of its own.", Like: "any proxy that watches the API from each node",
	})
	familiesLagVariant = variant.Register(variant.Variant{
		Name: "families-lag", Description: "A change reaches one IP family after the other.", Like: "kube-proxy, which has a sync loop for each family",
	})
	portsLagVariant = variant.Register(variant.Variant{
		Name: "ports-lag", Description: "A sync programs one port after the other.", Like: "kube-proxy in ipvs mode",
	})
	eventsMergedVariant = variant.Register(variant.Variant{
		Name: "events-merged", Description: "A node syncs once a second, and never sees the states in between.", Like: "kube-proxy with its default minSyncPeriod",
	})
)

// These variants (valid alternative behaviors of the reference) change how packets are routed and translated.
var (
	masqueradingTunnelVariant = variant.Register(variant.Variant{
		Name: "masquerading-tunnel", Description: "Traffic from a host or an external client to a pod on another node gets the address of the tunnel.", Like: "Cilium with VXLAN",
	})
	noTransitToNodesVariant = variant.Register(variant.Variant{
		Name: "no-transit-to-nodes", Description: "An external client cannot reach one of its gateway nodes through another.", Like: "Calico's eBPF data plane",
	})
	noTransitToPodsVariant = variant.Register(variant.Variant{
		Name: "no-transit-to-pods", Description: "An external client reaches a pod IP only through the node of that pod.", Like: "Calico's eBPF data plane with VXLAN",
	})
	// connectTime is the variant that translates Service addresses in connect() (socket load balancing).
	connectTime = variant.Register(variant.Variant{
		Name:        "connect-time-translation",
		Description: "Sockets in the cluster get their backend when they connect. They are rejected with EHOSTUNREACH, keep their address, and reach no external IP.",
		Like:        "Cilium with socket load balancing",
		Subsumes:    []string{"local-pod-external-ip"},
	})
	roundRobin = variant.Register(variant.Variant{
		Name: "round-robin", Group: "choice of backend", Description: "Backends take turns.", Like: "kube-proxy in ipvs mode",
	})
	hashedBackendsVariant = variant.Register(variant.Variant{
		Name: "hashed-backends", Group: "choice of backend", Description: "A hash of the addresses and ports selects the backend.", Like: "Open vSwitch in OVN-Kubernetes and Antrea",
	})
)

var anotherProxyVariant = variant.Register(variant.Variant{
	Name: "another-proxy", Description: "The proxy is not kube-proxy, so what only kube-proxy is documented to do needs a claim.", Like: "Calico's eBPF data plane and Cilium", ChangesRules: true,
})

var wholeSecondAffinityVariant = variant.Register(variant.Variant{
	Name: "affinity-whole-seconds", Description: "The session affinity timer counts whole seconds, so a session may end a second early.", Like: "Cilium",
})

// declarationsByVariant lists the variants (valid alternative behaviors) that pass the checks only if the implementation declares the given choices.
var declarationsByVariant = map[*variant.Variant]map[spec.Declarable]string{
	variant.Register(variant.Variant{Name: "affinity-fixed-timer", Description: "New connections do not prolong a session.", Like: "earlier releases of Antrea", ChangesRules: true}): {
		spec.AffinityTimer: "fixed",
	},
	variant.Register(variant.Variant{Name: "local-policy-rejects", Description: "A node without local endpoints rejects traffic.", Like: "Cilium, Antrea and OVN-Kubernetes", ChangesRules: true}): {
		spec.InternalLocalWithoutEndpoints: "reject", spec.ExternalLocalWithoutEndpoints: "reject",
	},
}

// maxSyncLag is the upper bound on each simulated delay between an API change and its effect on a node's traffic.
const maxSyncLag = time.Second

// applyVariants gives DNS, and the nodes that all checks share, the given alternative behaviors. Nodes that a check adds still act like kube-proxy.
func (w *world) applyVariants(variants variant.Set) {
	w.variants = variants
	if variants.Has(dnsCachesVariant) {
		w.dnsTTL = 30 * time.Second
	}
	w.hasSyncLag = slices.ContainsFunc([]*variant.Variant{nodesLagVariant, familiesLagVariant, portsLagVariant, eventsMergedVariant}, variants.Has)
	for _, h := range w.sharedNodes {
		if variants.Has(wholeSecondAffinityVariant) { // simulate the worst case of a timer that counts whole seconds: it expires a second early
			h.AffinityShortfall = time.Second + time.Nanosecond
		}
		turns := map[string]int{}
		switch {
		case variants.Has(roundRobin):
			h.Pick = func(p *proxy.Packet, port string) int {
				port = fmt.Sprint(port, p.To.Addr().Is6())
				turns[port]++
				return turns[port]
			}
		case variants.Has(hashedBackendsVariant):
			h.Pick = func(p *proxy.Packet, _ string) int { return hashOf(p.Source, p.To, p.Protocol) }
		}
	}
}

func hashOf(values ...any) int {
	sum := sha256.Sum256(fmt.Append(nil, values...))
	return int(binary.BigEndian.Uint32(sum[:]) >> 1)
}

// chooseRandomLags picks random sync delays for each of the nodes that all checks share. Each check picks anew, so a run covers many combinations.
func (d *dataPlane) chooseRandomLags() {
	w := d.world
	draw := func(v *variant.Variant) time.Duration {
		if !w.variants.Has(v) {
			return 0
		}
		return time.Duration(w.random.Int64N(int64(maxSyncLag)))
	}
	for _, h := range w.sharedNodes {
		node := draw(nodesLagVariant)
		d.nodeLags = append(d.nodeLags, nodeLag{host: h, delayByFamily: map[bool]time.Duration{false: node + draw(familiesLagVariant), true: node + draw(familiesLagVariant)}})
	}
	d.syncProxies()
	d.now = d.now.Add(10 * maxSyncLag) // advance the clock, so that the changes of earlier checks have taken effect on every node
}

// nodeLag simulates the delay between a sync of one node's proxy and its effect on traffic.
type nodeLag struct {
	host          *host
	delayByFamily map[bool]time.Duration // keyed by whether the family is IPv6
	history       []syncRecord
}

type syncRecord struct {
	syncTime time.Time
	objects  *proxy.Objects
}

func (l *nodeLag) recordSync(now time.Time) {
	if n := len(l.history); n == 0 || l.history[n-1].objects != l.host.Programmed() {
		l.history = append(l.history, syncRecord{now, l.host.Programmed()})
	}
}

// sendWithLaggingNodes simulates sync lag: while the callback runs, each node uses the objects that it had programmed a short time ago.
func (d *dataPlane) sendWithLaggingNodes(p *candidate.Probe, send func()) {
	variants := d.world.variants
	for _, l := range d.nodeLags {
		then := d.now.Add(-l.delayByFamily[p.To.Addr().Is6()])
		if variants.Has(portsLagVariant) || variants.Has(eventsMergedVariant) {
			period := maxSyncLag / 5
			if variants.Has(eventsMergedVariant) {
				period = maxSyncLag
			}
			if variants.Has(portsLagVariant) { // delay each Service port by a different fraction of the sync period
				then = then.Add(-time.Duration(hashOf(p.To, p.Protocol)) % period)
			}
			then = then.Truncate(period).Add(-1)
		}
		i := len(l.history) - 1
		for i > 0 && l.history[i].syncTime.After(then) {
			i--
		}
		defer l.host.Reprogram(l.host.Programmed())
		l.host.Reprogram(l.history[i].objects)
	}
	send()
}

// translatesAtConnect reports whether the Service address is translated in the client's connect() call, as in socket load balancing.
func (w *world) translatesAtConnect(from *sender) bool {
	return from.inCluster && !from.entryNode.Own && w.variants.Has(connectTime)
}

// sourceAfterTunnel returns the source address that f's backend sees. A simulated VXLAN tunnel, if enabled, masquerades some traffic between nodes.
func (w *world) sourceAfterTunnel(f *flow, from *sender) netip.AddrPort {
	if !w.variants.Has(masqueradingTunnelVariant) || f.backend.host == f.proxyNode || f.backend.HostNetwork || f.backend.Outside || from.pod != nil && w.podsByAddress[f.source.Addr()] != nil {
		return f.source
	}
	addresses := podAddresses(f.proxyNode.index, 0)
	return netip.AddrPortFrom(addresses[f.source.Addr().BitLen()/128], f.source.Port())
}
