package reference

import (
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/apiserver"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

type (
	// balancerWantedRule reports whether a Service should have a load balancer.
	balancerWantedRule = func(w *world, svc *corev1.Service) bool
	// balancerUpdateRule updates a load balancer from its Service and the nodes that it may use.
	balancerUpdateRule = func(b *balancer, nodes []string, svc *corev1.Service)
	// healthCheckRule reports whether a node passes a load balancer's check of its health check node port.
	healthCheckRule = func(h *host, port int, ipv6 bool) bool
)

// book holds one simulated cluster's rules: the named functions that decide how load balancers, nodes, pods and packets behave. A fault
// (deliberate bug) replaces some of them. A book is read-only once in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

var (
	// A node that is being deleted counts as draining (KEP-3836).
	isNodeBeingDeleted = rulebook.Rule(registry, "proxy-deleted-node-drains", func(n *corev1.Node) bool {
		return n.DeletionTimestamp != nil
	}, spec.ProxyNodeDrainHealth)

	readinessFromProbe = rulebook.Rule(registry, "pod-ready-as-probe-answers", func(answers bool) bool { return answers }, spec.ProxyUnreadyEndpointAvoided)

	// A pod's connections survive when it terminates or becomes unready. A change of its connectionEpoch would break them, so both rules keep it.
	connectionEpochAfterTermination = rulebook.Rule(registry, "pod-lives-while-terminating", func(connectionEpoch int) int { return connectionEpoch }, spec.ProxyTerminatingConnectionsKept)
	connectionEpochAfterUnready     = rulebook.Rule(registry, "pod-lives-while-unready", func(connectionEpoch int) int { return connectionEpoch }, spec.ProxyBackendChangeLossless)
)

var (
	// A packet that matches no Service goes to its original destination.
	passThroughDestination = rulebook.Rule(registry, "packet-of-headless-service-passed", func(_ *dataPlane, p *candidate.Probe) netip.AddrPort {
		return p.To
	}, spec.ProxyHeadlessNotProxied)

	// Replies come from the address that the client sent to.
	replyComesFromServiceIP = rulebook.Rule(registry, "packet-reply-from-virtual-ip", func(_, _ netip.AddrPort) bool { return true }, spec.ProxyRedirectTransparent, spec.ProxyClusterIPReachable)

	// A UDP flow is rerouted when its endpoint is removed, even if the flow is never idle. The *flow argument is nil if no backend has replied yet.
	reroutesUDPFlow = rulebook.Rule(registry, "packet-of-flow-looked-at-anew", func(*flow, bool) bool { return true }, spec.ProxyUDPFlowFollowsEndpoints)

	// By default, connect() does not pin a UDP socket to one endpoint. A proxy that pins must abort the socket when the endpoint is removed.
	isUDPSocketPinned  = rulebook.Rule(registry, "udp-socket-pinned", func(*candidate.Probe) bool { return false }, spec.ProxyUDPFlowFollowsEndpoints)
	abortsPinnedSocket = rulebook.Rule(registry, "udp-socket-aborted", func(*candidate.Probe) bool { return true }, spec.ProxyUDPFlowFollowsEndpoints)

	// An established connection survives proxy restarts and endpoint changes.
	keepsConnection = rulebook.Rule(registry, "packet-of-connection-kept", func(*flow, bool) bool { return true }, spec.ProxyRestartKeepsTraffic)

	// A new connection is routed independently of closed connections that used the same client port.
	forgetsClosedConnections = rulebook.Rule(registry, "packet-of-ended-connection-forgotten", func() bool { return true }, spec.ProxyEndpointRemoved)
	// A health check on an open connection reports the current state of the Service.
	reevaluatesHealthCheck = rulebook.Rule(registry, "packet-health-asked-anew", func(bool) bool { return true }, spec.ProxyHealthCheckPortCloses)

	// Queries reach the DNS server through the cluster IP of its Service.
	reachesDNSService = rulebook.Rule(registry, "dns-service-reached", func() bool { return true }, spec.ProxyUDPForwarded)

	// DNS answers reflect the current records, whatever an earlier query for the name returned.
	choosePTRAnswer = rulebook.Rule(registry, "dns-reverse-forgotten", func(_, now candidate.Resolution) candidate.Resolution { return now }, spec.ProxyDNSReverse)

	negativeAnswerExpired = rulebook.Rule(registry, "dns-miss-forgotten", func(time.Duration) bool { return true }, spec.ProxyDNSClusterIP, spec.ProxyDNSHeadless, spec.ProxyDNSHeadlessHostnames)

	sharedSourcePortAllowed = rulebook.Rule(registry, "packet-of-one-port-told-apart", func() bool { return true }, spec.ProxySourcePortShared)

	serviceCIDRsForProxy = rulebook.Rule(registry, "proxy-nftables-all-ranges", (*apiserver.Server).ServiceRanges, spec.ProxyNftablesUnallocatedRangeAdded)
)
