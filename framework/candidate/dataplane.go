package candidate

import (
	"context"
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// DataPlaneRequest says which data plane a check needs.
type DataPlaneRequest struct {
	// DualStack asks for Service CIDRs, nodes and pods of both IP families. Otherwise any families will do.
	DualStack bool `json:"dualStack,omitempty"`
	// LendNamespace asks to reuse a namespace that already has running pods, if there is one. See NamespaceLender and Pod.AnyName.
	LendNamespace bool `json:"lendNamespace,omitempty"`
	// LendIfDNSUncached is like LendNamespace, but applies only if the cluster DNS does not cache names from earlier checks.
	LendIfDNSUncached bool `json:"lendIfDNSUncached,omitempty"`
	// Backends is the maximum number of pods that the check runs on one node at a time, not counting shared client pods. Zero
	// means UsualBackends. On a cluster, the request blocks until the nodes have room for that many pods.
	Backends int `json:"backends,omitempty"`
	// OwnNodes is the maximum number of nodes that the check will add with NodeOwner.AddNode, so that they can be reserved in advance.
	OwnNodes int `json:"ownNodes,omitempty"`
	// LoadBalancers is how many load balancers the check needs at a time. The request blocks while MaxLoadBalancers would be exceeded.
	LoadBalancers int `json:"loadBalancers,omitempty"`
}

// DataPlane is a set of nodes, pods and clients that can exchange traffic, together with their control plane. It is leased to one
// check. Release removes the pods and nodes that the check started, and takes back the shared pods. Other checks use the same nodes at
// the same time, but each has its own pods, extra nodes and clock. All methods are safe for concurrent use. An error means that the
// environment failed, not the implementation. An *UnavailableError means that the candidate cannot offer what was asked for.
type DataPlane interface {
	ControlPlane
	// Nodes returns the nodes that checks share. There are at least three, unless Description.Lacks says otherwise, and
	// they do not change during the lease. The simulated (reference) and lab environments spread them over two zones.
	Nodes() []Node
	// ExternalAddresses returns IPs that only this check may use as external or load balancer IPs, at least four of
	// each IP family of the data plane. An external client routes them to its gateway node.
	ExternalAddresses() []netip.Addr

	// StartPod creates the Pod object and starts a backend, which answers on its ports with its identity and the client
	// address that it saw. A pod without ports is only a client. StartPod returns the pod with its addresses once it
	// answers. The Pod object is then Running, and Ready unless pod.Unready is set.
	StartPod(ctx context.Context, pod Pod) (Pod, error)
	// LendPod returns a client pod that checks share, on one of Nodes. It listens on the given ports, which must be the
	// same in every call, but no Service selects it. Other checks may use it at the same time, but each call by one
	// check returns a different pod. The methods that change a pod, from SetReady to Remove, return an error for it.
	LendPod(ctx context.Context, node string, ports []PodPort) (Pod, error)
	// SetReady sets the Ready condition of the Pod object, as a readiness probe would.
	SetReady(ctx context.Context, pod PodName, ready bool) error
	// AnswerReadiness makes the pod pass or fail its readiness probe from now on, and returns at once. The kubelet
	// then changes the Ready condition. It needs the capability kubelet.
	AnswerReadiness(ctx context.Context, pod PodName, ready bool) error
	// Environment returns the variables that the pod's process started with, as sorted "NAME=value". It needs the capability kubelet.
	Environment(ctx context.Context, pod PodName) ([]string, error)
	// Terminate deletes the Pod object with a grace period that outlasts the check. The pod is then terminating, but
	// keeps answering until Remove. Its Ready condition does not change.
	Terminate(ctx context.Context, pod PodName) error
	// Kill stops the backend: its ports refuse connections, and established connections are reset. The Pod object does not change.
	Kill(ctx context.Context, pod PodName) error
	// Remove stops the backend, and removes the Pod object and its network.
	Remove(ctx context.Context, pod PodName) error

	// Send sends the probes concurrently, and returns the outcomes of each. The requests of one probe are sent one after another,
	// but those on new connections may overlap after the first OrderedRequests, or after several have timed out.
	Send(ctx context.Context, probes []Probe) ([][]Outcome, error)
	// Resolve queries the cluster DNS (capability cluster-dns), and returns the answer to each question, in order.
	Resolve(ctx context.Context, questions []Question) ([]Resolution, error)
	// Pass sleeps for d on the implementation's clock. With the capability virtual-clock, it advances that clock and returns at once.
	Pass(ctx context.Context, d time.Duration) error
	// Diagnose returns a short dump of the nodes' state for the given address and port, to include in a failure report.
	Diagnose(ctx context.Context, to netip.AddrPort) (string, error)
}

// Node is a node of a data plane.
type Node struct {
	Name string `json:"name"`
	// Zone is the value of the node's label topology.kubernetes.io/zone.
	Zone string `json:"zone,omitempty"`
	// Addresses are the node's InternalIPs, plus an ExternalIP for each IP family that has no InternalIP.
	Addresses []netip.Addr `json:"addresses,omitempty"`
	// SecondaryAddresses are further addresses of the node that the Node object does not list.
	SecondaryAddresses []netip.Addr `json:"secondaryAddresses,omitempty"`
}

// PodName names a pod.
type PodName struct {
	Namespace string `json:"namespace"`
	Name      string `json:"name"`
}

func (n PodName) String() string { return n.Namespace + "/" + n.Name }

// Pod is a pod of a data plane.
type Pod struct {
	PodName
	// Node is the name of the node that the pod runs on.
	Node   string            `json:"node"`
	Labels map[string]string `json:"labels,omitempty"`
	// Ports are the ports that the pod responds on.
	Ports []PodPort `json:"ports,omitempty"`
	// Unready pods start with a Ready condition that is false.
	Unready bool `json:"unready,omitempty"`
	// AnyName means that the check does not care about the pod's name. StartPod may then reuse a running pod, and give
	// it these labels and ports (see Reusable). The readiness of a reused pod cannot be set once it is terminating.
	AnyName bool `json:"anyName,omitempty"`
	// ClientOnly means that the check only sends from the pod, so StartPod may return a shared pod, as LendPod does.
	ClientOnly bool `json:"clientOnly,omitempty"`
	// HostNetwork pods have the addresses of their node.
	HostNetwork bool `json:"hostNetwork,omitempty"`
	// Narrow puts the pod behind a link with a reduced MTU, NarrowMTU. It needs the capability narrow-links.
	Narrow bool `json:"narrow,omitempty"`
	// Outside starts the backend outside the cluster, without a Pod object or labels (capability outside-backends).
	// It runs on the external machine whose gateway is Node, and listens on that machine's address number OutsideBackend.
	Outside bool `json:"outside,omitempty"`
	// Hostname and Subdomain set the fields of the same names in the pod's spec.
	Hostname  string `json:"hostname,omitempty"`
	Subdomain string `json:"subdomain,omitempty"`
	// Variables are extra environment variables. $(NAME) in a value refers to another variable (capability kubelet).
	Variables map[string]string `json:"variables,omitempty"`
	// WithoutServiceLinks sets enableServiceLinks to false (capability kubelet). StartPod returns the value that was stored.
	WithoutServiceLinks bool `json:"withoutServiceLinks,omitempty"`
	// Injected is set by StartPod. It lists the env entries that admission added to the container, which override Service variables.
	Injected []corev1.EnvVar `json:"injected,omitempty"`
	// Addresses are set by StartPod, the primary family first.
	Addresses []netip.Addr `json:"addresses,omitempty"`
}

// PodPort is a port that a pod answers on.
type PodPort struct {
	Name     string          `json:"name,omitempty"`
	Protocol corev1.Protocol `json:"protocol"`
	Number   int             `json:"number"`
}

// Client is the source of a probe; exactly one of Pod, Node, Gateway and Balanced is set.
type Client struct {
	// Pod, if set, sends the probe from a pod that StartPod or LendPod has returned to the check.
	Pod PodName `json:"pod,omitzero"`
	// Node, if set, sends the probe from the host network of the named node.
	Node string `json:"node,omitempty"`
	// Gateway, if set, sends the probe from outside the cluster, and names the node that serves as the client's default gateway.
	Gateway string `json:"gateway,omitempty"`
	// Balanced, if set, sends from outside the cluster, through its load balancers (spec.LoadBalancers), which choose the node for
	// each connection. An address that no load balancer has is unreachable for this client.
	Balanced bool `json:"balanced,omitempty"`
	// Address selects the source address of an external client, as an index from 0 to ClientAddresses-1.
	Address int `json:"address,omitempty"`
}

// ClientAddresses is how many addresses of each IP family an external client has. The last two have special uses.
const (
	ClientAddresses = 32
	// NarrowAddress is the index of the client address behind a link with an MTU of NarrowMTU (capability narrow-links).
	NarrowAddress = ClientAddresses - 1
	// OutsideBackend is the index of the address on which backends outside the cluster listen (Pod.Outside).
	OutsideBackend = ClientAddresses - 2
)

// NarrowMTU is the reduced MTU of the links that Pod.Narrow and NarrowAddress select. Other links have an MTU of 1500.
const NarrowMTU = 1300

func (c Client) String() string {
	switch {
	case c.Node != "":
		return "host of " + c.Node
	case c.Gateway != "":
		return "external client via " + c.Gateway
	case c.Balanced:
		return "external client via load balancers"
	}
	return "pod " + c.Pod.Name
}

// Probe is a series of requests from one client to one destination. Each is a connection, or a datagram that waits for a reply.
type Probe struct {
	From     Client          `json:"from"`
	To       netip.AddrPort  `json:"to"`
	Protocol corev1.Protocol `json:"protocol"`
	// Count is the number of requests. Zero means one.
	Count int `json:"count,omitempty"`
	// SourcePort is the source port of every request. Zero picks a new port for each.
	SourcePort int `json:"sourcePort,omitempty"`
	// Connection, if set, is the name of one connection or UDP socket that carries every request. The first request opens it, and
	// it stays open across calls until the lease ends. If something other than a test backend accepted it (Outcome.Stranger), it
	// does not count as open, and the next request reconnects. If Connection is empty, each request opens a new connection.
	Connection string `json:"connection,omitempty"`
	// Unconnected sends UDP with sendto from a socket that is never connected and does not share its source port. A reply counts only
	// if it comes from To. A named Connection then has one socket per destination. Unconnected cannot be combined with Reversed.
	Unconnected bool `json:"unconnected,omitempty"`
	// Mapped sends to an IPv4 address from an IPv6 socket (::ffff:a.b.c.d), as Java does by default. The packets are the same, but a proxy that
	// hooks into socket calls sees others. It has no effect on a client without IPv6 sockets, and cannot be combined with Unconnected.
	Mapped bool `json:"mapped,omitempty"`
	// Path makes each request an HTTP GET (TCP only).
	Path string `json:"path,omitempty"`
	// Payload is how many bytes each request carries in each direction, as a stream or as one datagram. At most MaxPayload.
	Payload int `json:"payload,omitempty"`
	// Reversed sends the fragments of each datagram in reverse order (with UDP and Payload), as a network that reorders
	// packets might. The fragments of the reply are not reordered.
	Reversed bool `json:"reversed,omitempty"`
	// Wire selects an extra packet-level test, such as a TCP half-close, to run after each successful request. That test waits for lost packets to be
	// resent, regardless of Timeout. Wire cannot be combined with Connection, Unconnected, Path or Payload.
	Wire Wire `json:"wire,omitempty"`
	// Interval is the time from one request to the next. Zero sends each as soon as the previous one has ended.
	Interval time.Duration `json:"interval,omitempty"`
	// Timeout is how long to wait for a response before the outcome is Dropped. Zero means DefaultProbeTimeout.
	Timeout time.Duration `json:"timeout,omitempty"`
	// Repeats is how many times an unanswered datagram is resent within the timeout. It does not apply to connections, where the kernel retransmits.
	Repeats int `json:"repeats,omitempty"`
	// Rate is how many empty datagrams per second to send in the background on the UDP socket of a named Connection, at most MaxRate.
	// They get no reply. They start with the first request that sets Rate, and continue between calls until the socket is closed.
	Rate int `json:"rate,omitempty"`
}

// OrderedRequests is how many requests of a Probe show the order in which a proxy picks endpoints.
const OrderedRequests = 100

// MaxRate is the highest Probe.Rate.
const MaxRate = 2000

// MaxPayload is the largest Probe.Payload. A datagram is limited to MaxDatagram.
const (
	MaxPayload  = 4 << 20
	MaxDatagram = 65000
)

// DefaultProbeTimeout is the default of Probe.Timeout. It far exceeds a round trip between two network namespaces, even on a loaded machine.
const DefaultProbeTimeout = time.Second

// Result is how one request ended.
type Result string

// The ways in which a request can end.
const (
	Answered    Result = "answered"
	Refused     Result = "refused"     // TCP reset in response to the first packet, or ICMP port unreachable
	Unreachable Result = "unreachable" // another ICMP error: no route, host or network unreachable, prohibited
	Dropped     Result = "dropped"     // no response
	Reset       Result = "reset"       // an established connection was broken
	TooBig      Result = "too big"     // repeated ICMP "packet too big" errors (EMSGSIZE)
	Altered     Result = "altered"     // the payload that arrived differs from what was sent
	Broken      Result = "broken"      // the test client itself failed, so the implementation is not to blame
)

// Outcome is what the client observed for one request.
type Outcome struct {
	Result Result `json:"result"`
	// Pod and PodPort identify the test pod that responded, and Source is the client address that the pod saw. All are empty if none responded.
	Pod     PodName        `json:"pod,omitzero"`
	PodPort int            `json:"podPort,omitempty"`
	Source  netip.AddrPort `json:"source,omitzero"`
	// Local is the client's own address on an answered TCP connection, before any translation. It is optional.
	Local netip.Addr `json:"local,omitzero"`
	// Stranger is set if something other than a test backend accepted the connection: it sent an unrecognized
	// response or none, or reset the connection first.
	Stranger bool `json:"stranger,omitempty"`
	// HTTP is the response, if the request was an HTTP GET (Probe.Path).
	HTTP *HTTPAnswer `json:"http,omitempty"`
	// Payload is how many bytes made the round trip unchanged.
	Payload int `json:"payload,omitempty"`
	// Wire is the extra packet-level test (Probe.Wire) that was attempted, if any. Mishap describes how that test failed, and is empty if it passed.
	Wire   Wire   `json:"wire,omitempty"`
	Mishap string `json:"mishap,omitempty"`
	// Unfragmented means that the fragmentation test (Fragments) sent each datagram in one packet, because the client's MTU was too high.
	Unfragmented bool `json:"unfragmented,omitempty"`
	// Start is when the request was sent, and Duration is how long it took, both on the implementation's clock, which may be virtual.
	Start    time.Time     `json:"start"`
	Duration time.Duration `json:"duration"`
	// Repeated is how many times the kernel retransmitted the SYN. It reveals that packets were dropped even if the request succeeded.
	Repeated int `json:"repeated,omitempty"`
	// Error is the client's error message if Result is Broken, and the ICMP error if Result is Unreachable.
	Error string `json:"error,omitempty"`
	// AtConnect means that the result is Unreachable because the connect call itself failed, before any packet was sent.
	AtConnect bool `json:"atConnect,omitempty"`
}

// HTTPAnswer is the response to an HTTP GET.
type HTTPAnswer struct {
	Code   int                 `json:"code"`
	Header map[string][]string `json:"header,omitempty"`
	Body   string              `json:"body,omitempty"`
}

// ProxyConfiguration holds the settings of a node's service proxy that checks vary. The zero value is the configuration
// of the shared nodes. Each test environment (tier) translates it into the form that its proxy reads.
type ProxyConfiguration struct {
	// Mode is iptables, nftables or ipvs. Empty means the mode of the shared nodes.
	Mode string `json:"mode,omitempty"`
	// MinSyncPeriod and SyncPeriod are durations such as "1s" or "0s". Empty means the test environment's setting, and "default" the proxy's default.
	MinSyncPeriod string `json:"minSyncPeriod,omitempty"`
	SyncPeriod    string `json:"syncPeriod,omitempty"`
	// Scheduler is the IPVS scheduler.
	Scheduler string `json:"scheduler,omitempty"`
	// NodePortAddresses are CIDRs and the keywords "primary", "localhost" and "all".
	NodePortAddresses []string `json:"nodePortAddresses,omitempty"`
	// FeatureGates turns feature gates of the proxy on or off.
	FeatureGates map[string]bool `json:"featureGates,omitempty"`
	// Flags are command-line flags, in addition to the configuration file.
	Flags []string `json:"flags,omitempty"`
	// WithoutIPVS asks for a node whose kernel lacks IPVS, whatever the mode. If there is no such node, the result is
	// an *UnavailableError. It is a property of the node, so set it in AddNode and in every StartProxy for that node.
	WithoutIPVS bool `json:"withoutIPVS,omitempty"`
	// Absent, if true, starts the node without a proxy.
	Absent bool `json:"absent,omitempty"`
	// Rewrite changes the configuration file of a running proxy without restarting it. Only StartProxy accepts it.
	Rewrite bool `json:"rewrite,omitempty"`
}

// ProxyState is the observable state of a service proxy's process.
type ProxyState struct {
	Running bool `json:"running"`
	// Log is the tail of the proxy's log.
	Log string `json:"log,omitempty"`
}

// The ports on which each node's proxy serves its metrics (on loopback) and its health (on all addresses).
const (
	ProxyMetricsPort = 10249
	ProxyHealthPort  = 10256
)

// HealthCheckPath is the path that cloud load balancers request on a health check node port (GetServiceHealthCheckPathPort in
// k8s.io/cloud-provider/service/helpers). Other paths are up to the proxy; kube-proxy answers all paths alike.
const HealthCheckPath = "/healthz"

// Interference is a change that another program makes to a node, without the proxy's knowledge.
type Interference string

// The changes that NodeOwner.Interfere can make.
const (
	// FlushRules empties and deletes every table or virtual server that the proxy has made.
	FlushRules Interference = "flush rules"
	// DropRules deletes only the rules that lead from cluster IPs to endpoints, one by one. It needs iptables mode.
	DropRules Interference = "drop rules"
	// BlockRules replaces each table of the proxy with one that the proxy cannot write, until FlushRules. It needs nftables mode.
	BlockRules Interference = "block rules"
	// DropRealServers removes every real server from the virtual servers of IPVS.
	DropRealServers Interference = "drop real servers"
	// AddRealServer adds a dead backend (a real server, in IPVS terms) to every IPVS virtual server.
	AddRealServer Interference = "add real server"
	// AddVirtualServer adds a copy of every IPv4 virtual server of IPVS, at the address that TwinAddress returns for it.
	AddVirtualServer Interference = "add virtual server"
	// CutOff drops all traffic from the API server to the node until Reconnect, so that the proxy receives no updates.
	CutOff Interference = "cut off from the API server"
	// Disconnect is like CutOff, and also breaks the node's connections to the API server.
	Disconnect Interference = "disconnect from the API server"
	// Reconnect ends CutOff and Disconnect.
	Reconnect Interference = "reconnect to the API server"
	// RemoveSecondaryAddresses takes Node.SecondaryAddresses off the node's interface, and AddSecondaryAddresses puts them back.
	// They work only on nodes without a kubelet (capability pod-objects).
	RemoveSecondaryAddresses Interference = "remove secondary addresses"
	AddSecondaryAddresses    Interference = "add secondary addresses"
	// AddNeighbours adds another program's rules to every packet filter of the node: tables, chains, sets, maps, a
	// flowtable and comments. They refuse TCP connections to the NeighbourPorts of the node.
	AddNeighbours Interference = "add neighbours"
)

// NeighbourPorts are the TCP ports that the third-party firewall rules of AddNeighbours refuse: the first via a set, the second in a commented rule.
var NeighbourPorts = [2]int{7101, 7102}

// TwinAddress returns the address in 198.19.0.0/16 that has the same last two bytes as a.
func TwinAddress(a netip.Addr) netip.Addr {
	b := a.As4()
	return netip.AddrFrom4([4]byte{198, 19, b[2], b[3]})
}
