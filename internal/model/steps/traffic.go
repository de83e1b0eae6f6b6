package steps

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// Client is a source of traffic: its kind, such as a pod, and the node that the client runs on or, if external, uses as its gateway.
type Client struct {
	From scenario.From
	// Node is a node number, except that it is a backend number if From is scenario.FromBackend.
	Node int
}

// Clients is a list of traffic sources. Its To method says where they send traffic.
type Clients []Client

var allNodeNumbers = []int{0, 1, 2}

func clientsOn(from scenario.From, nodes []int) (clients Clients) {
	if len(nodes) == 0 {
		nodes = allNodeNumbers
	}
	for _, node := range nodes {
		clients = append(clients, Client{from, node})
	}
	return clients
}

// Pods returns a client pod on each of the given nodes, or on all three nodes if none is given.
func Pods(nodes ...int) Clients { return clientsOn(scenario.FromPod, nodes) }

// Hosts returns a host-network client on each of the given nodes, or on all three nodes if none is given.
func Hosts(nodes ...int) Clients { return clientsOn(scenario.FromHost, nodes) }

// Outside returns an external client whose traffic enters the cluster at each of the given nodes, or at all three if none is given.
func Outside(nodes ...int) Clients { return clientsOn(scenario.FromOutside, nodes) }

// OtherOutside is like Outside, but uses a different source IP.
func OtherOutside(nodes ...int) Clients { return clientsOn(scenario.FromOutsideOther, nodes) }

// Backends returns clients that send traffic from inside the given backend pods.
func Backends(backends ...Backend) Clients {
	return clientsOn(scenario.FromBackend, backendNumbers(backends))
}

// From joins several lists of clients into one.
func From(clients ...Clients) Clients { return slices.Concat(clients...) }

// Destination is a list of addresses of a Service.
type Destination []address

type address struct {
	to scenario.To
	// The field at selects the addresses. It holds node numbers for a node port (default: the client's node), or else indexes of IPs (default: all).
	at []int
}

// The destinations. NodePort and HealthCheck are on the client's own node. ExternalAddresses are the addresses that the Exposed setting adds.
var (
	ClusterIP         = Destination{{to: scenario.ToClusterIP}}
	NodePort          = NodePortOn()
	EveryNodePort     = NodePortOn(allNodeNumbers...)
	ExternalIP        = Destination{{to: scenario.ToExternal}}
	LoadBalancerIP    = Destination{{to: scenario.ToIngress}}
	HealthCheck       = Destination{{to: scenario.ToHealth}}
	ExternalAddresses = slices.Concat(NodePort, ExternalIP, LoadBalancerIP)
)

// NodePortOn returns the Service's node port on each of the given nodes.
func NodePortOn(nodes ...int) Destination { return Destination{{scenario.ToNodePort, nodes}} }

// Traffic is a list of paths from clients to a Service. Its methods return a changed copy.
type Traffic []path

type path struct {
	Client
	address
	Expectation
	service     string
	ports       []int
	family      Family
	alternating bool
	// clientIndex is the client's position in the Clients on which To was called.
	clientIndex int
	former      bool
	unused      Unused
}

// Unused redirects traffic to a port number or protocol that the Service does not have at that address. Zero values change nothing.
type Unused struct {
	Number   int
	Protocol corev1.Protocol
}

// To returns traffic from each client to each destination. By default it goes to the first Service, on all its ports and in all its IP families.
// An external client connects directly to the node of each node port, because nothing promises that one node forwards traffic to another's address.
func (clients Clients) To(destinations ...Destination) (t Traffic) {
	for i, c := range clients {
		for _, a := range slices.Concat(destinations...) {
			if a.to != scenario.ToNodePort || len(a.at) == 0 || c.From != scenario.FromOutside && c.From != scenario.FromOutsideOther {
				t = append(t, path{Client: c, address: a, clientIndex: i})
				continue
			}
			for k, node := range a.at {
				direct := path{Client: Client{c.From, node}, address: NodePort[0], clientIndex: i + k}
				if !slices.ContainsFunc(t, func(p path) bool { return p.Client == direct.Client && p.to == scenario.ToNodePort }) {
					t = append(t, direct)
				}
			}
		}
	}
	return t
}

func (t Traffic) edit(change func(*path)) Traffic {
	t = slices.Clone(t)
	for i := range t {
		change(&t[i])
	}
	return t
}

// And adds more traffic.
func (t Traffic) And(more ...Traffic) Traffic { return slices.Concat(t, slices.Concat(more...)) }

// Of directs the traffic to each of the named Services.
func (t Traffic) Of(services ...string) (all Traffic) {
	for _, name := range services {
		all = all.And(t.edit(func(p *path) { p.service = name }))
	}
	return all
}

// Port limits the traffic to the Service ports with the given indexes. By default, 0 is TCP and 1 is UDP.
func (t Traffic) Port(positions ...int) Traffic { return t.edit(func(p *path) { p.ports = positions }) }

// FirstNodePort is an argument of UnusedPorts that stands for the number of the Service's first node port.
const FirstNodePort = -1

// UnusedPorts sends the traffic to each of these numbers, which the Service does not have at that address.
func (t Traffic) UnusedPorts(numbers ...int) (all Traffic) {
	for _, number := range numbers {
		all = all.And(t.edit(func(p *path) { p.unused.Number = number }))
	}
	return all
}

// UnusedProtocol sends the traffic with a protocol that the Service does not have on that port.
func (t Traffic) UnusedProtocol(protocol corev1.Protocol) Traffic {
	return t.edit(func(p *path) { p.unused.Protocol = protocol })
}

// Alternating sends to only one port for each client and address, rotating through the ports. With a TCP and a UDP port, that halves the requests.
func (t Traffic) Alternating() Traffic { return t.edit(func(p *path) { p.alternating = true }) }

// In limits the traffic to an IP family.
func (t Traffic) In(f Family) Traffic { return t.edit(func(p *path) { p.family = f }) }

// Former uses the addresses and ports that the Service had before this step.
func (t Traffic) Former() Traffic { return t.edit(func(p *path) { p.former = true }) }

// Gets returns the traffic with r as its expected result.
func (t Traffic) Gets(r Result) Traffic { return t.edit(func(p *path) { p.Result = r }) }

// About reports a failure of this traffic under the requirement id, instead of the check's main requirement.
func (t Traffic) About(id spec.ID) Traffic { return t.edit(func(p *path) { p.Requirement = id }) }

// Essential marks traffic that the check depends on: if none of it can be sent, the check has no verdict.
func (t Traffic) Essential() Traffic { return t.edit(func(p *path) { p.Expectation.Essential = true }) }

// probes expands the path into one probe for each selected IP family, address and port of v.
func (p *path) probes(v *scenario.Service) (probes []Probe) {
	at := p.at
	switch {
	case len(at) > 0:
	case p.to == scenario.ToExternal:
		at = indexesUpTo(len(v.External))
	case p.to == scenario.ToIngress:
		at = indexesUpTo(len(v.Ingress))
	case p.to == scenario.ToClusterIP:
		at = indexesUpTo(1)
	default:
		at = []int{p.Node % scenario.Nodes}
	}
	for _, family := range v.IPFamilies() {
		for k, where := range at {
			for _, port := range p.portsOf(v, k) {
				if cmp.Or(int(p.family), family) == family {
					probes = append(probes, Probe{
						Probe:       scenario.Probe{From: p.From, Node: p.Node, Service: v.ID, Port: port, To: p.to, At: where, Family: family, Former: p.former},
						Expectation: p.Expectation, Unused: p.unused, Target: cmp.Or(v.Ports[port].Target, scenario.BackendPort),
					})
				}
			}
		}
	}
	return probes
}

// portsOf returns the indexes of the ports of v to probe. index is the position of the destination address, which Alternating uses.
func (p *path) portsOf(v *scenario.Service, index int) []int {
	switch {
	case p.to == scenario.ToHealth:
		return indexesUpTo(1)
	case p.alternating:
		return []int{(p.clientIndex + index) % len(v.Ports)}
	case p.ports != nil:
		return slices.DeleteFunc(slices.Clone(p.ports), func(port int) bool { return port >= len(v.Ports) }) // the Service lacks its UDP port if the implementation does not support UDP
	}
	return indexesUpTo(len(v.Ports))
}

func indexesUpTo(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}
