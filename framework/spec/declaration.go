package spec

// Declarable is a behavior that the specification leaves open. The implementation declares its choice, and checks hold it to that choice.
type Declarable string

// The declarable behaviors and their values. Checks always test what all values of a behavior have in common, so
// the behavior is tested whichever value is declared, or if none is.
const (
	// AffinityScope is whether session affinity applies to each "port" separately, or to the whole "service".
	AffinityScope Declarable = "affinity-scope"
	// AffinityTimer is whether the affinity timeout counts from the last connection ("refreshed") or the first ("fixed").
	AffinityTimer Declarable = "affinity-timer"
	// AffinityTimeout is whether timeoutSeconds sets the affinity timeout ("settable"), or the proxy uses its own ("fixed").
	AffinityTimeout Declarable = "affinity-timeout"
	// UDPFlows is what happens to an active UDP flow when its Service or endpoints change. Flows "follow" the change, or connected sockets
	// in the cluster "stay" with their backend, as with socket-level load balancing. Such a socket must still move, or get an error, once
	// the backend is gone.
	UDPFlows Declarable = "udp-flows"
	// NodelessEndpoints is whether a Local traffic policy treats an endpoint without nodeName as "remote" or "local" on every node.
	NodelessEndpoints Declarable = "nodeless-endpoints"
	// ProxyHealth is whether /healthz on port 10256 of a node reports that the proxy is healthy and the node is not being deleted, as with
	// kube-proxy ("port-10256"), or there is no such endpoint ("none").
	ProxyHealth Declarable = "proxy-health"
	// NoEndpoints is how traffic to a Service without endpoints is handled: "reject" or "drop".
	NoEndpoints Declarable = "no-endpoints"
	// InternalLocalWithoutEndpoints is how a node without endpoints handles traffic with internalTrafficPolicy Local: "reject" or "drop".
	InternalLocalWithoutEndpoints Declarable = "internal-local-without-endpoints"
	// ExternalLocalWithoutEndpoints is how a node without endpoints handles traffic with externalTrafficPolicy Local: "reject" or "drop".
	ExternalLocalWithoutEndpoints Declarable = "external-local-without-endpoints"
	// UnusedPort is how traffic to a cluster IP on a port that the Service does not define is handled: "reject", "drop", or "network" if the
	// proxy passes it on unchanged.
	UnusedPort Declarable = "unused-port"
	// NodePortLoopback is whether node ports are served on loopback addresses: "served" or "not-served".
	NodePortLoopback Declarable = "node-port-loopback"
	// Hairpin is whether a backend reaches itself through its Service: by "every-address", by the "cluster-ip" alone, or "not-served".
	Hairpin Declarable = "hairpin"
	// HostAccess is whether processes in the host network of a node reach Services: "served" or "not-served".
	HostAccess Declarable = "host-access"
	// LoadBalancers is what provisions load balancers for Services without loadBalancerClass: the "service-controller" of a cloud provider,
	// another kind of controller ("another-way"), or nothing ("none").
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

// About returns a one-line description of d, or "" if d is unknown.
func About(d Declarable) string { return declarableDescriptions[d] }

var declarableDescriptions = map[Declarable]string{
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
