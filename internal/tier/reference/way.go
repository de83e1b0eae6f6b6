package reference

import (
	"net/netip"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/proxy"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// trafficPath describes the path of a connection that a proxy has forwarded to an endpoint.
type trafficPath struct {
	from                   *sender
	entryNode              *host // for a node port, the node that was addressed; otherwise the node whose proxy translated the address
	serviceIP              netip.Addr
	to                     *pod
	kind                   proxy.Kind // the kind of Service address
	hasLocalExternalPolicy bool
}

// Any client can reach any endpoint, whether each is on the pod network or the host network (Kubernetes docs, "Virtual IPs").
var isPathOpen = rulebook.Rule(registry, "every-way-open", func(*trafficPath) bool { return true }, spec.ProxyEveryWay, spec.ProxyEveryWayLocal,
	spec.ProxyClusterIPReachable, spec.ProxyNodePortReachable, spec.ProxyNodePortEveryNode, spec.ProxyExternalIPReachable, spec.ProxyExternalIPFromNode, spec.ProxyExternalIPFromPod, spec.ProxyLoadBalancerReachable, spec.ProxyExternalLocalFromCluster)

// fromPod, fromHost and fromOutside report whether the client is a pod, a node's host network, or outside the cluster.
func (p *trafficPath) fromPod() bool     { return p.from.pod != nil }
func (p *trafficPath) fromHost() bool    { return p.from.pod == nil && p.from.inCluster }
func (p *trafficPath) fromOutside() bool { return !p.from.inCluster }

func (p *trafficPath) isOnEndpointNode() bool {
	return p.from.inCluster && p.to.host == p.from.entryNode
}

func (p *trafficPath) targetsExternalAddress() bool {
	return p.kind == proxy.ExternalIP || p.kind == proxy.LoadBalancer
}
