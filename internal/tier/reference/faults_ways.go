package reference

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/proxy"
)

// Each fault (deliberate bug) in pathFaults blocks one kind of path from a client to an endpoint, and leaves all others open.
var pathFaults = []faultEdit{
	{fault.New("host-backend-outside", "External clients cannot reach host-network endpoints.",
		spec.ProxyNodePortReachable, spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable), blockPathsIf(func(p *trafficPath) bool { return p.fromOutside() && p.to.HostNetwork })},
	{fault.New("local-host-backend", "With externalTrafficPolicy Local, external clients cannot reach host-network endpoints.",
		spec.ProxyExternalLocalNodeEndpoints), blockPathsIf(func(p *trafficPath) bool { return p.hasLocalExternalPolicy && p.fromOutside() && p.to.HostNetwork })},
	{fault.New("host-backend-own-pods", "A Pod cannot reach a host-network endpoint on its own node through a cluster IP.",
		spec.ProxyEveryWay), blockPathsIf(func(p *trafficPath) bool {
		return p.fromPod() && p.isOnEndpointNode() && p.to.HostNetwork && p.kind == proxy.ClusterIP
	})},
	{fault.New("host-own-node-port", "A node cannot reach a local endpoint through its own node port.",
		spec.ProxyNodePortReachable), blockPathsIf(func(p *trafficPath) bool {
		return p.fromHost() && p.isOnEndpointNode() && p.kind == proxy.NodePort && p.entryNode == p.from.entryNode
	})},
	{fault.New("host-far-node-port", "A node cannot reach the node port on the node that has the endpoint.",
		spec.ProxyNodePortReachable), blockPathsIf(func(p *trafficPath) bool {
		return p.fromHost() && !p.isOnEndpointNode() && p.kind == proxy.NodePort && p.entryNode == p.to.host
	})},
	{fault.New("pod-node-port-back", "A Pod cannot reach an endpoint on its own node through another node's node port.",
		spec.ProxyNodePortReachable), blockPathsIf(func(p *trafficPath) bool {
		return p.fromPod() && p.isOnEndpointNode() && p.kind == proxy.NodePort && p.entryNode != p.from.entryNode
	})},
	{fault.New("host-not-served", "Processes in the host network reach no Service, although they are declared to.",
		spec.ProxyHostAccessDeclared), blockPathsIf((*trafficPath).fromHost)},
	{fault.New("host-own-cluster-ip", "A node cannot reach a local endpoint through the cluster IP.",
		spec.ProxyClusterIPReachable), blockPathsIf(func(p *trafficPath) bool { return p.fromHost() && p.isOnEndpointNode() && p.kind == proxy.ClusterIP })},
	{fault.New("outside-far-backend", "Through an external IP or load balancer IP, external clients can reach only endpoints on the receiving node.",
		spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable),
		blockPathsIf(func(p *trafficPath) bool {
			return p.fromOutside() && p.targetsExternalAddress() && p.to.host != p.entryNode
		})},
	{fault.New("outside-far-node-port", "Through a node port, external clients can reach only endpoints on the receiving node.",
		spec.ProxyNodePortEveryNode, spec.ProxyNodePortReachable),
		blockPathsIf(func(p *trafficPath) bool {
			return p.fromOutside() && p.kind == proxy.NodePort && p.to.host != p.entryNode
		})},
	{fault.New("local-host-balancer", "With externalTrafficPolicy Local, a node cannot reach a local endpoint through the load balancer IP.",
		spec.ProxyExternalLocalFromCluster), blockPathsIf(func(p *trafficPath) bool {
		return p.hasLocalExternalPolicy && p.fromHost() && p.isOnEndpointNode() && p.kind == proxy.LoadBalancer
	})},
	{fault.New("local-pod-external-ip", "With externalTrafficPolicy Local, Pods cannot reach external IPs.",
		spec.ProxyPolicyKeepsExternalIP, spec.ProxyExternalLocalFromCluster, spec.ProxyExternalIPFromPod), blockPathsIf(func(p *trafficPath) bool {
		return p.hasLocalExternalPolicy && p.fromPod() && p.kind == proxy.ExternalIP
	})},
	{fault.New("local-host-far", "With externalTrafficPolicy Local, a node can reach only local endpoints through external IPs and load balancer IPs.",
		spec.ProxyExternalLocalFromCluster), blockPathsIf(func(p *trafficPath) bool {
		return p.hasLocalExternalPolicy && p.fromHost() && !p.isOnEndpointNode() && p.targetsExternalAddress()
	})},
	{fault.New("loopback-far-backend", "Node ports on loopback addresses route only to node-local endpoints.",
		spec.ProxyNodePortLoopbackDeclared, spec.ProxyLocalhostNodePorts), blockPathsIf(func(p *trafficPath) bool { return p.serviceIP.IsLoopback() && p.to.host != p.entryNode })},
	{fault.New("node-external-ip-own-backend", "An external IP that is also a node's IP does not route external clients to endpoints on that node.",
		spec.ProxyExternalIPOfNode), blockPathsIf(func(p *trafficPath) bool {
		return p.fromOutside() && p.kind == proxy.ExternalIP && p.to.host == p.entryNode && slices.Contains(p.entryNode.Addresses, p.serviceIP)
	})},
	{fault.New("pod-far-balancer", "Through a load balancer IP, Pods can reach only endpoints on their own node.",
		spec.ProxyLoadBalancerFromCluster), blockPathsIf(func(p *trafficPath) bool {
		return p.fromPod() && p.kind == proxy.LoadBalancer && !p.hasLocalExternalPolicy && p.to.host != p.from.entryNode
	})},
	{fault.New("far-external-ip", "An external IP routes only to endpoints on the receiving node.",
		spec.ProxyExternalIPReachable), blockPathsIf(func(p *trafficPath) bool {
		return p.kind == proxy.ExternalIP && !p.hasLocalExternalPolicy && p.to.host != p.entryNode
	})},
	{fault.New("host-external-ips", "A node cannot reach external IPs.",
		spec.ProxyExternalIPFromNode), blockPathsIf(func(p *trafficPath) bool { return p.fromHost() && p.kind == proxy.ExternalIP })},
	{fault.New("pod-external-ips", "A Pod cannot reach external IPs that no node has.",
		spec.ProxyExternalIPFromPod), blockPathsIf(func(p *trafficPath) bool {
		return p.fromPod() && p.kind == proxy.ExternalIP && contract.IsExternal(p.serviceIP)
	})},
	{fault.New("host-own-node-ports", "A node cannot reach node ports on its own IP address.",
		spec.ProxyNodePortReachable), blockPathsIf(func(p *trafficPath) bool {
		return p.fromHost() && p.kind == proxy.NodePort && p.entryNode == p.from.entryNode
	})},
	{fault.New("host-hairpin", "A node cannot reach its own host-network endpoint through a Service.",
		spec.ProxyEveryWay), blockPathsIf(func(p *trafficPath) bool { return p.fromHost() && p.isOnEndpointNode() && p.to.HostNetwork })},
	{fault.New("outside-backend-balancer", "Load balancer IPs do not route to endpoints outside the cluster.",
		spec.ProxyOutsideBackends), blockPathsIf(func(p *trafficPath) bool { return p.to.Outside && p.kind == proxy.LoadBalancer })},
	{fault.New("outside-backend-node-port", "Node ports do not route external clients to endpoints outside the cluster.",
		spec.ProxyOutsideBackends), blockPathsIf(func(p *trafficPath) bool { return p.to.Outside && p.fromOutside() && p.kind == proxy.NodePort })},
	{fault.New("pod-node-port-around", "A Pod cannot reach an endpoint on a third node through a second node's node port.",
		spec.ProxyNodePortReachable), blockPathsIf(func(p *trafficPath) bool {
		return p.fromPod() && p.kind == proxy.NodePort && p.entryNode != p.from.entryNode && p.to.host != p.entryNode && p.to.host != p.from.entryNode
	})},
	{fault.New("local-pod-node-port", "With externalTrafficPolicy Local, Pods cannot reach node ports on other nodes.",
		spec.ProxyEveryWayLocal), blockPathsIf(func(p *trafficPath) bool {
		return p.hasLocalExternalPolicy && p.fromPod() && p.kind == proxy.NodePort && p.entryNode != p.from.entryNode
	})},
}

func blockPathsIf(matches func(*trafficPath) bool) func(*book) {
	return isPathOpen.Wrapped(func(open func(*trafficPath) bool) func(*trafficPath) bool {
		return func(p *trafficPath) bool { return open(p) && !matches(p) }
	})
}
