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
	entry *host // for a node port, the node that was addressed; otherwise the node whose proxy translated the address
	at    netip.Addr
	to    *pod
	kind  proxy.Kind // the kind of Service address
	local bool       // externalTrafficPolicy is Local
}

// Traffic gets through wherever the client and the endpoint are, on the pod or the host network (Kubernetes docs, "Virtual IPs").
var isPathOpen = rulebook.Rule(registry, "every-way-open", func(*trafficPath) bool { return true }, spec.ProxyEveryWay, spec.ProxyEveryWayLocal,
	spec.ProxyClusterIPReachable, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode, spec.ProxyExternalIPReachable, spec.ProxyExternalIPFromNode, spec.ProxyExternalIPFromPod, spec.ProxyLoadBalancerReachable, spec.ProxyExternalLocalFromCluster)

// fromPod, fromHost and fromOutside report whether the client is a pod, a node's host network, or outside the cluster.
func (w *trafficPath) fromPod() bool     { return w.from.pod != nil }
func (w *trafficPath) fromHost() bool    { return w.from.pod == nil && w.from.inCluster }
func (w *trafficPath) fromOutside() bool { return !w.from.inCluster }

// sameNode reports whether the client is in the cluster and on the endpoint's node.
func (w *trafficPath) sameNode() bool { return w.from.inCluster && w.to.host == w.from.entry }

// toExternalAddress reports whether the client sent to an external IP or a load balancer IP.
func (w *trafficPath) toExternalAddress() bool {
	return w.kind == proxy.ExternalIP || w.kind == proxy.LoadBalancer
}
