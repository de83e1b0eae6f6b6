package reference

import (
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/proxy"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// Each fault in pathFaults blocks one kind of path from a client to an endpoint, and leaves all others open.
var pathFaults = []faultEdit{
	{rulebook.Fault("host-backend-outside", "External clients cannot reach host-network endpoints.",
		spec.ProxyNodePortReachable, spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable), blockPathsIf(func(w *trafficPath) bool { return w.fromOutside() && w.to.HostNetwork })},
	{rulebook.Fault("local-host-backend", "With externalTrafficPolicy Local, external clients cannot reach host-network endpoints.",
		spec.ProxyExternalLocalNodeEndpoints), blockPathsIf(func(w *trafficPath) bool { return w.local && w.fromOutside() && w.to.HostNetwork })},
	{rulebook.Fault("host-backend-own-pods", "A Pod cannot reach a host-network endpoint on its own node through a cluster IP.",
		spec.ProxyEveryWay), blockPathsIf(func(w *trafficPath) bool {
		return w.fromPod() && w.sameNode() && w.to.HostNetwork && w.kind == proxy.ClusterIP
	})},
	{rulebook.Fault("host-own-node-port", "A node cannot reach a local endpoint through its own node port.",
		spec.ProxyNodePortReachable), blockPathsIf(func(w *trafficPath) bool {
		return w.fromHost() && w.sameNode() && w.kind == proxy.NodePort && w.entry == w.from.entry
	})},
	{rulebook.Fault("host-far-node-port", "A node cannot reach the node port on the node that has the endpoint.",
		spec.ProxyNodePortReachable), blockPathsIf(func(w *trafficPath) bool {
		return w.fromHost() && !w.sameNode() && w.kind == proxy.NodePort && w.entry == w.to.host
	})},
	{rulebook.Fault("pod-node-port-back", "A Pod cannot reach an endpoint on its own node through another node's node port.",
		spec.ProxyNodePortReachable), blockPathsIf(func(w *trafficPath) bool {
		return w.fromPod() && w.sameNode() && w.kind == proxy.NodePort && w.entry != w.from.entry
	})},
	{rulebook.Fault("host-own-cluster-ip", "A node cannot reach a local endpoint through the cluster IP.",
		spec.ProxyClusterIPReachable), blockPathsIf(func(w *trafficPath) bool { return w.fromHost() && w.sameNode() && w.kind == proxy.ClusterIP })},
	{rulebook.Fault("outside-far-backend", "Through an external IP or load balancer IP, external clients can reach only endpoints on the receiving node.",
		spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable),
		blockPathsIf(func(w *trafficPath) bool { return w.fromOutside() && w.toExternalAddress() && w.to.host != w.entry })},
	{rulebook.Fault("outside-far-node-port", "Through a node port, external clients can reach only endpoints on the receiving node.",
		spec.ProxyNodePortEveryNode, spec.ProxyNodePortReachable),
		blockPathsIf(func(w *trafficPath) bool { return w.fromOutside() && w.kind == proxy.NodePort && w.to.host != w.entry })},
	{rulebook.Fault("local-host-balancer", "With externalTrafficPolicy Local, a node cannot reach a local endpoint through the load balancer IP.",
		spec.ProxyExternalLocalFromCluster), blockPathsIf(func(w *trafficPath) bool {
		return w.local && w.fromHost() && w.sameNode() && w.kind == proxy.LoadBalancer
	})},
	{rulebook.Fault("local-pod-external-ip", "With externalTrafficPolicy Local, Pods cannot reach external IPs.",
		spec.ProxyExternalLocalFromCluster), blockPathsIf(func(w *trafficPath) bool { return w.local && w.fromPod() && w.kind == proxy.ExternalIP })},
	{rulebook.Fault("local-host-far", "With externalTrafficPolicy Local, a node can reach only local endpoints through external IPs and load balancer IPs.",
		spec.ProxyExternalLocalFromCluster), blockPathsIf(func(w *trafficPath) bool { return w.local && w.fromHost() && !w.sameNode() && w.toExternalAddress() })},
	{rulebook.Fault("loopback-far-backend", "Node ports on loopback addresses route only to node-local endpoints.",
		spec.ProxyNodePortLoopbackDeclared, spec.ProxyLocalhostNodePorts), blockPathsIf(func(w *trafficPath) bool { return w.at.IsLoopback() && w.to.host != w.entry })},
	{rulebook.Fault("node-external-ip-own-backend", "An external IP that is also a node's IP does not route external clients to endpoints on that node.",
		spec.ProxyExternalIPOfNode), blockPathsIf(func(w *trafficPath) bool {
		return w.fromOutside() && w.kind == proxy.ExternalIP && w.to.host == w.entry && slices.Contains(w.entry.Addresses, w.at)
	})},
	{rulebook.Fault("pod-far-balancer", "Through a load balancer IP, Pods can reach only endpoints on their own node.",
		spec.ProxyLoadBalancerFromCluster), blockPathsIf(func(w *trafficPath) bool {
		return w.fromPod() && w.kind == proxy.LoadBalancer && !w.local && w.to.host != w.from.entry
	})},
	{rulebook.Fault("far-external-ip", "An external IP routes only to endpoints on the receiving node.",
		spec.ProxyExternalIPReachable), blockPathsIf(func(w *trafficPath) bool { return w.kind == proxy.ExternalIP && !w.local && w.to.host != w.entry })},
	{rulebook.Fault("host-external-ips", "A node cannot reach external IPs.",
		spec.ProxyExternalIPFromNode), blockPathsIf(func(w *trafficPath) bool { return w.fromHost() && w.kind == proxy.ExternalIP })},
	{rulebook.Fault("pod-external-ips", "A Pod cannot reach external IPs that no node has.",
		spec.ProxyExternalIPFromPod), blockPathsIf(func(w *trafficPath) bool {
		return w.fromPod() && w.kind == proxy.ExternalIP && candidate.IsExternal(w.at)
	})},
	{rulebook.Fault("host-own-node-ports", "A node cannot reach node ports on its own IP address.",
		spec.ProxyNodePortReachable), blockPathsIf(func(w *trafficPath) bool { return w.fromHost() && w.kind == proxy.NodePort && w.entry == w.from.entry })},
	{rulebook.Fault("host-hairpin", "A node cannot reach its own host-network endpoint through a Service.",
		spec.ProxyEveryWay), blockPathsIf(func(w *trafficPath) bool { return w.fromHost() && w.sameNode() && w.to.HostNetwork })},
	{rulebook.Fault("outside-backend-balancer", "Load balancer IPs do not route to endpoints outside the cluster.",
		spec.ProxyOutsideBackends), blockPathsIf(func(w *trafficPath) bool { return w.to.Outside && w.kind == proxy.LoadBalancer })},
	{rulebook.Fault("outside-backend-node-port", "Node ports do not route external clients to endpoints outside the cluster.",
		spec.ProxyOutsideBackends), blockPathsIf(func(w *trafficPath) bool { return w.to.Outside && w.fromOutside() && w.kind == proxy.NodePort })},
	{rulebook.Fault("pod-node-port-around", "A Pod cannot reach an endpoint on a third node through a second node's node port.",
		spec.ProxyNodePortReachable), blockPathsIf(func(w *trafficPath) bool {
		return w.fromPod() && w.kind == proxy.NodePort && w.entry != w.from.entry && w.to.host != w.entry && w.to.host != w.from.entry
	})},
	{rulebook.Fault("local-pod-node-port", "With externalTrafficPolicy Local, Pods cannot reach node ports on other nodes.",
		spec.ProxyEveryWayLocal), blockPathsIf(func(w *trafficPath) bool {
		return w.local && w.fromPod() && w.kind == proxy.NodePort && w.entry != w.from.entry
	})},
}

func blockPathsIf(matches func(*trafficPath) bool) func(*book) {
	return func(b *book) {
		isPathOpen.In(b).Wrap(func(open func(*trafficPath) bool) func(*trafficPath) bool {
			return func(w *trafficPath) bool { return open(w) && !matches(w) }
		})
	}
}
