package reference

import (
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/apiserver"
	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// The kinds of rules.
type (
	// A wanting rule reports whether a Service is to have a load balancer.
	wanting = func(w *world, svc *corev1.Service) bool
	// An updating rule brings a load balancer in step with the nodes that it may use, and with its Service.
	updating = func(b *balancer, nodes []string, svc *corev1.Service)
	// An asked rule is what a load balancer learns from the health check node port of a node.
	asked = func(h *host, port int, ipv6 bool) bool
)

// book is the rules of the world: of its load balancers, nodes, pods and packets. It is read only once it is in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

// Rules for nodes and pods.
var (
	// KEP-3836.
	deletedNodeDrains = rulebook.Rule(registry, "proxy-deleted-node-drains", func(n *corev1.Node) bool {
		return n.DeletionTimestamp != nil
	}, spec.ProxyNodeDrainHealth)

	probeDecides = rulebook.Rule(registry, "pod-ready-as-probe-answers", func(answers bool) bool { return answers }, spec.ProxyUnreadyEndpointAvoided)

	// A connection ends with the life that it was opened in.
	terminatingLives = rulebook.Rule(registry, "pod-lives-while-terminating", func(life int) int { return life }, spec.ProxyTerminatingConnectionsKept)
	unreadyLives     = rulebook.Rule(registry, "pod-lives-while-unready", func(life int) int { return life }, spec.ProxyBackendChangeLossless)
)

// Rules for packets.
var (
	// What no Service claims goes to the address that the client has named.
	headlessPassed = rulebook.Rule(registry, "packet-of-headless-service-passed", func(_ *dataPlane, p *candidate.Probe) netip.AddrPort {
		return p.To
	}, spec.ProxyHeadlessNotProxied)

	// The client hears from the address that it has sent to.
	replyFromVIP = rulebook.Rule(registry, "packet-reply-from-virtual-ip", func(_, _ netip.AddrPort) bool { return true }, spec.ProxyRedirectTransparent, spec.ProxyClusterIPReachable)

	// However fast datagrams follow each other, one comes to be looked at anew. The flow is nil where nobody has answered it yet.
	flowLookedAt = rulebook.Rule(registry, "packet-of-flow-looked-at-anew", func(*flow, bool) bool { return true }, spec.ProxyUDPFlowFollowsEndpoints)

	// The endpoint of a UDP socket is not fixed when it connects. A proxy that fixes it aborts the socket once the endpoint is gone.
	socketPinned  = rulebook.Rule(registry, "udp-socket-pinned", func(*candidate.Probe) bool { return false }, spec.ProxyUDPFlowFollowsEndpoints)
	socketAborted = rulebook.Rule(registry, "udp-socket-aborted", func() bool { return true }, spec.ProxyUDPFlowFollowsEndpoints)

	// A connection goes on whatever becomes of the proxy.
	connectionKept = rulebook.Rule(registry, "packet-of-connection-kept", func(*flow, bool) bool { return true }, spec.ProxyRestartKeepsTraffic)

	// Each connection is looked at for itself, whatever came from the same port of the client before, or goes to another address now.
	endedForgotten = rulebook.Rule(registry, "packet-of-ended-connection-forgotten", func() bool { return true }, spec.ProxyEndpointRemoved)
	// What is told of a Service on a connection is what is so now.
	healthLookedAt = rulebook.Rule(registry, "packet-health-asked-anew", func(bool) bool { return true }, spec.ProxyHealthCheckPortCloses)

	// Who has asked for a name too early learns of it as soon as anybody else.
	reverseForgotten = rulebook.Rule(registry, "dns-reverse-forgotten", func(_, now candidate.Resolution) candidate.Resolution { return now }, spec.ProxyDNSReverse)

	missForgotten = rulebook.Rule(registry, "dns-miss-forgotten", func(time.Duration) bool { return true }, spec.ProxyDNSClusterIP, spec.ProxyDNSHeadless, spec.ProxyDNSHeadlessHostnames)

	flowsToldApart = rulebook.Rule(registry, "packet-of-one-port-told-apart", func() bool { return true }, spec.ProxySourcePortShared)

	rangesForNFTables = rulebook.Rule(registry, "proxy-nftables-all-ranges", (*apiserver.Server).ServiceRanges, spec.ProxyNftablesUnallocatedRangeAdded)
)
