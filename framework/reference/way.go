package reference

import (
	"net/netip"

	"github.com/service-conformance/conformance/framework/reference/proxy"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// trafficPath describes the path of a connection that a proxy has forwarded to an endpoint.
type trafficPath struct {
	from  *sender
	entry *host // the node whose node port was addressed, or else whose proxy translated the address
	at    netip.Addr
	to    *pod
	kind  proxy.Kind // the kind of Service address
	local bool       // externalTrafficPolicy is Local
}

// Every path works, wherever the client and endpoint are and whichever network they use (document "Virtual IPs").
var pathOpen = rulebook.Rule(registry, "every-way-open", func(*trafficPath) bool { return true }, spec.ProxyEveryWay, spec.ProxyEveryWayLocal,
	spec.ProxyClusterIPReachable, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode, spec.ProxyExternalIPReachable, spec.ProxyExternalIPFromNode, spec.ProxyExternalIPFromPod, spec.ProxyLoadBalancerReachable, spec.ProxyExternalLocalFromCluster)

// fromPod, fromHost and fromOutside classify the client.
func (w *trafficPath) fromPod() bool     { return w.from.pod != nil }
func (w *trafficPath) fromHost() bool    { return w.from.pod == nil && w.from.inside }
func (w *trafficPath) fromOutside() bool { return !w.from.inside }

// sameNode reports whether the client is in the cluster and on the endpoint's node.
func (w *trafficPath) sameNode() bool { return w.from.inside && w.to.host == w.from.entry }

// toExternalAddress reports whether the client sent to an external IP or a load balancer IP.
func (w *trafficPath) toExternalAddress() bool {
	return w.kind == proxy.ExternalIP || w.kind == proxy.LoadBalancer
}
