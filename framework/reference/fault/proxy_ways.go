package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs that close one way from a client to an endpoint.
var (
	HostBackendOutside = New("host-backend-outside", "External clients cannot reach host-network endpoints.",
		spec.ProxyEveryWay)
	HostBackendOwnPods = New("host-backend-own-pods", "A Pod cannot reach a host-network endpoint on its own node through a cluster IP.",
		spec.ProxyEveryWay)
	HostOwnNodePort = New("host-own-node-port", "A node cannot reach a local endpoint through its own node port.",
		spec.ProxyNodePortReachable)
	HostFarNodePort = New("host-far-node-port", "A node cannot reach the node port on the node that has the endpoint.",
		spec.ProxyNodePortReachable)
	PodNodePortBack = New("pod-node-port-back", "A Pod cannot reach an endpoint on its own node through another node's node port.",
		spec.ProxyNodePortReachable)
	HostOwnClusterIP = New("host-own-cluster-ip", "A node cannot reach a local endpoint through the cluster IP.",
		spec.ProxyClusterIPReachable)
	OutsideFarBackend = New("outside-far-backend", "Through an external IP or load balancer IP, external clients can reach only endpoints on the receiving node.",
		spec.ProxyExternalIPReachable, spec.ProxyLoadBalancerReachable)
	OutsideFarNodePort = New("outside-far-node-port", "Through a node port, external clients can reach only endpoints on the receiving node.",
		spec.ProxyNodePortEveryNode, spec.ProxyNodePortReachable)
	LocalHostBalancer = New("local-host-balancer", "With externalTrafficPolicy Local, a node cannot reach a local endpoint through the load balancer IP.",
		spec.ProxyExternalLocalFromCluster)
	LocalPodExternalIP = New("local-pod-external-ip", "With externalTrafficPolicy Local, Pods cannot reach external IPs.",
		spec.ProxyExternalLocalFromCluster)
	LocalHostFar = New("local-host-far", "With externalTrafficPolicy Local, a node can reach only local endpoints through external IPs and load balancer IPs.",
		spec.ProxyExternalLocalFromCluster)
	LocalPodNodePort = New("local-pod-node-port", "With externalTrafficPolicy Local, Pods cannot reach node ports on other nodes.",
		spec.ProxyEveryWayLocal)
	LoopbackFarBackend = New("loopback-far-backend", "Node ports on loopback addresses route only to node-local endpoints.",
		spec.ProxyNodePortLoopbackDeclared)
	NodeExternalIPOwnBackend = New("node-external-ip-own-backend", "An external IP that is also a node's IP does not route external clients to endpoints on that node.",
		spec.ProxyExternalIPOfNode)
	PodFarBalancer = New("pod-far-balancer", "Through a load balancer IP, Pods can reach only endpoints on their own node.",
		spec.ProxyLoadBalancerFromCluster)
	FarExternalIP = New("far-external-ip", "An external IP routes only to endpoints on the receiving node.",
		spec.ProxyExternalIPReachable)
	HostOwnNodePorts = New("host-own-node-ports", "A node cannot reach node ports on its own IP address.",
		spec.ProxyNodePortReachable)
	HostHairpin = New("host-hairpin", "A node cannot reach its own host-network endpoint through a Service.",
		spec.ProxyEveryWay)
	OutsideBackendBalancer = New("outside-backend-balancer", "Load balancer IPs do not route to endpoints outside the cluster.",
		spec.ProxyOutsideBackends)
	OutsideBackendNodePort = New("outside-backend-node-port", "Node ports do not route external clients to endpoints outside the cluster.",
		spec.ProxyOutsideBackends)
	PodNodePortAround = New("pod-node-port-around", "A Pod cannot reach an endpoint on a third node through a second node's node port.",
		spec.ProxyNodePortReachable)
)
