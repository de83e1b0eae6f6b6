package spec

// Declarable is a behaviour that the specification leaves to the implementation, which says of itself what it does. Checks test it
// against what it says.
type Declarable string

// What can be declared, with the values that there are. Checks always require what all values have in common, so no value,
// and no missing declaration, leaves a behavior untested.
const (
	// AffinityScope is what session affinity holds for: one "port" of a Service by itself, or the whole "service".
	AffinityScope Declarable = "affinity-scope"
	// AffinityTimer is what the sticky time is counted from: the last connection ("refreshed") or the first ("fixed").
	AffinityTimer Declarable = "affinity-timer"
	// AffinityTimeout is whether timeoutSeconds of a Service sets the sticky time ("settable"), or the proxy has one of its own ("fixed").
	AffinityTimeout Declarable = "affinity-timeout"
	// UDPFlows is what becomes of datagrams that a client goes on to send from one socket when endpoints or the Service
	// change. They "follow" the change, or those of a connected socket in the cluster "stay" with their backend, as
	// with a proxy that works at sockets. Such a socket must still move, or get an error, once the backend is gone.
	UDPFlows Declarable = "udp-flows"
	// NodelessEndpoints is what an endpoint without the name of a node is under policy Local: "remote" to every node, or "local" to every node.
	NodelessEndpoints Declarable = "nodeless-endpoints"
	// ProxyHealth is whether /healthz at port 10256 of a node says that the proxy is well and the node stays.
	// kube-proxy's does ("port-10256"); with "none" nothing does.
	ProxyHealth Declarable = "proxy-health"
	// NoEndpoints is what a client of a Service without endpoints meets: "reject" or "drop".
	NoEndpoints Declarable = "no-endpoints"
	// InternalLocalWithoutEndpoints is what a client meets under internalTrafficPolicy Local on a node without endpoints: "reject" or "drop".
	InternalLocalWithoutEndpoints Declarable = "internal-local-without-endpoints"
	// ExternalLocalWithoutEndpoints is what a client meets under externalTrafficPolicy Local at a node without endpoints: "reject" or "drop".
	ExternalLocalWithoutEndpoints Declarable = "external-local-without-endpoints"
	// UnusedPort is what a client meets at a port of a cluster IP that the Service does not have. It is "reject",
	// "drop", or "network" where the proxy leaves it to the network.
	UnusedPort Declarable = "unused-port"
	// NodePortLoopback is whether node ports are served on loopback addresses: "served" or "not-served".
	NodePortLoopback Declarable = "node-port-loopback"
	// Hairpin is whether a backend reaches itself through its Service: by "every-address", by the "cluster-ip" alone, or "not-served".
	Hairpin Declarable = "hairpin"
	// HostAccess is whether processes in the host network of a node reach Services: "served" or "not-served".
	HostAccess Declarable = "host-access"
	// LoadBalancers is what makes load balancers for Services that name no class. It is the "service-controller" of a
	// cloud provider, an implementation that works in "another-way", or nothing ("none").
	LoadBalancers Declarable = "load-balancers"
)

// Declarables are the values that each declaration can have.
var Declarables = map[Declarable][]string{
	AffinityScope:                 {"port", "service"},
	AffinityTimer:                 {"refreshed", "fixed"},
	AffinityTimeout:               {"settable", "fixed"},
	UDPFlows:                      {"follow", "stay"},
	NodelessEndpoints:             {"remote", "local"},
	ProxyHealth:                   {"port-10256", "none"},
	NoEndpoints:                   {"reject", "drop"},
	InternalLocalWithoutEndpoints: {"reject", "drop"},
	ExternalLocalWithoutEndpoints: {"reject", "drop"},
	UnusedPort:                    {"reject", "drop", "network"},
	NodePortLoopback:              {"served", "not-served"},
	Hairpin:                       {"every-address", "cluster-ip", "not-served"},
	HostAccess:                    {"served", "not-served"},
	LoadBalancers:                 {"service-controller", "another-way", "none"},
}

// About says what a declaration is about, in one line; "" if there is no such declaration.
func About(d Declarable) string { return aboutDeclarables[d] }

var aboutDeclarables = map[Declarable]string{
	AffinityScope:                 "whether session affinity applies per port or to the whole Service",
	AffinityTimer:                 "whether each connection refreshes the affinity timeout, or it is fixed at the first",
	AffinityTimeout:               "whether timeoutSeconds sets the affinity timeout, or the proxy uses a fixed value",
	UDPFlows:                      "whether active UDP flows follow endpoint changes or connected sockets stay with their backend until it is gone",
	NodelessEndpoints:             "whether an endpoint without nodeName is remote or local to every node with a Local traffic policy",
	ProxyHealth:                   "whether the proxy serves a health endpoint on port 10256",
	NoEndpoints:                   "what happens to traffic for a Service without endpoints",
	InternalLocalWithoutEndpoints: "what happens to traffic with internalTrafficPolicy Local on a node without endpoints",
	ExternalLocalWithoutEndpoints: "what happens to traffic with externalTrafficPolicy Local at a node without endpoints",
	UnusedPort:                    "what happens to traffic for a port of the cluster IP that the Service does not define",
	NodePortLoopback:              "whether node ports are served on loopback addresses",
	Hairpin:                       "the Service addresses through which a backend can reach itself",
	HostAccess:                    "whether processes in the host network of a node reach Services",
	LoadBalancers:                 "what provisions load balancers for Services without loadBalancerClass",
}
