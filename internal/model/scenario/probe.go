package scenario

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Probe is traffic from one client to one address of a Service.
type Probe struct {
	From From `json:"from"`
	// Node is the client's node, or the node at which an external client's traffic arrives.
	Node int `json:"node"`
	// Address selects which of its several source IPs the FromOutsideOther client uses.
	Address int `json:"address,omitempty"`
	// Service is the ID of the target Service, and Port is an index into its ports.
	Service int `json:"service"`
	Port    int `json:"port"`
	To      To  `json:"to"`
	// At selects among addresses of kind To: the node number for a node port, or the index of an external IP or load balancer ingress entry.
	At int `json:"at,omitempty"`
	// Family is 4 or 6.
	Family int `json:"family"`
	// Former uses the address and port that the Service had in the previous state.
	Former bool `json:"former,omitempty"`
	// Unconnected sends UDP from a socket that is never connected.
	Unconnected bool `json:"unconnected,omitempty"`
	// Flow keeps one UDP socket open from state to state.
	Flow bool `json:"flow,omitempty"`
	// SamePort opens each TCP connection from the source port that the client last used for the same destination.
	SamePort bool `json:"samePort,omitempty"`
	// Brief sends only a few requests: enough to show that the address works, but not how traffic is spread over the backends.
	Brief bool `json:"brief,omitempty"`
	// Wire is a packet-level test, such as a half-close or a fragmented datagram, that the client runs after it gets a response.
	Wire candidate.Wire `json:"wire,omitempty"`
}

// Path returns the probe with Brief cleared, so that probes can be compared regardless of their request count.
func (p Probe) Path() Probe {
	p.Brief = false
	return p
}

// SamePath reports whether two probes differ at most in the number of their requests.
func (p Probe) SamePath(other Probe) bool { return p.Path() == other.Path() }

// From is a kind of client.
type From string

// The kinds of client. FromBackend is the first backend pod on the node. FromOutside and FromOutsideOther are external clients with different source
// IPs. FromBalancer is an external client whose traffic passes through a load balancer that the implementation provisioned.
const (
	FromPod          From = "pod"
	FromBackend      From = "backend"
	FromHost         From = "host"
	FromOutside      From = "outside"
	FromOutsideOther From = "outside-other"
	FromBalancer     From = "balancer"
)

// External reports whether the client is outside the cluster.
func (f From) External() bool { return f != FromPod && f != FromBackend && f != FromHost }

// To is a kind of Service address.
type To string

// The kinds of Service address that a probe can target.
const (
	ToClusterIP To = "clusterIP"
	ToNodePort  To = "nodePort"
	ToExternal  To = "externalIP"
	ToIngress   To = "load balancer"
	ToHealth    To = "health check"
)

func (p Probe) String() string {
	from, to := fmt.Sprintf("%s on node %d", p.From, p.Node), string(p.To)
	if p.From.External() {
		from = fmt.Sprintf("%s via node %d", p.From, p.Node)
	}
	switch p.To {
	case ToNodePort, ToHealth:
		to += fmt.Sprintf(" on node %d", p.At)
	case ToExternal, ToIngress:
		to += fmt.Sprintf(" %d", p.At)
	}
	if p.SamePort {
		from += ", always from the same source port,"
	}
	if p.Wire != "" {
		from += " that then " + p.Wire.Expectation() + ","
	}
	if p.Former {
		to = "former " + to
	}
	return fmt.Sprintf("from %s to %s of Service %d, port %d (IPv%d)", from, to, p.Service, p.Port, p.Family)
}

// Probe resolves a scenario probe to a real client and destination. It returns false if the address does not exist or the client's node is Absent.
func (p *Applier) Probe(probe Probe) (candidate.Probe, bool) {
	svc := p.storedServices[probe.Service]
	if probe.Former {
		svc = p.formerServices[probe.Service]
	}
	if svc == nil || probe.Port >= len(svc.Spec.Ports) || probe.Node == ChangingNode && p.env.Node != nil && p.env.Node.current.Absent {
		return candidate.Probe{}, false
	}
	port, family := svc.Spec.Ports[probe.Port], p.env.Family(probe.Family)
	out := candidate.Probe{From: p.env.Client(probe.From, probe.Node), Protocol: port.Protocol, Wire: probe.Wire}
	if probe.From == FromOutsideOther {
		out.From.Address += probe.Address
	}
	var address netip.Addr
	number := port.Port
	switch probe.To {
	case ToClusterIP:
		address = nthAddress(parseAddresses(svc.Spec.ClusterIPs), family, 0)
	case ToNodePort:
		address, number = nthAddress(p.env.Nodes[probe.At].Addresses, family, 0), port.NodePort
	case ToHealth:
		address, number = nthAddress(p.env.Nodes[probe.At].Addresses, family, 0), svc.Spec.HealthCheckNodePort
		out.Protocol, out.Path = corev1.ProtocolTCP, candidate.HealthCheckPath
	case ToExternal:
		address = nthAddress(parseAddresses(svc.Spec.ExternalIPs), family, probe.At)
	case ToIngress:
		var ips []string
		for _, in := range svc.Status.LoadBalancer.Ingress {
			ips = append(ips, in.IP)
		}
		address = nthAddress(parseAddresses(ips), family, probe.At)
	}
	out.To = netip.AddrPortFrom(address, uint16(number))
	if out.Protocol == corev1.ProtocolUDP {
		out.Unconnected = probe.Unconnected
		if probe.Flow {
			out.Connection = fmt.Sprintf("%d: %s, unconnected=%t", p.slot, probe, probe.Unconnected)
		}
	}
	return out, address.IsValid() && number != 0
}

// ClusterIP returns the cluster IP of Service id in the given family, or the zero Addr if it has none.
func (p *Applier) ClusterIP(id int, family corev1.IPFamily) netip.Addr {
	return nthAddress(parseAddresses(p.storedServices[id].Spec.ClusterIPs), family, 0)
}

// Claims reports whether a Service of the current state has the cluster IP or node port that a probe is sent to.
// The API server may immediately reassign an address that one Service has released to another Service.
func (p *Applier) Claims(probe candidate.Probe) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(p.storedServices)), func(svc *corev1.Service) bool { return Serves(svc, probe) })
}

// Serves reports whether a probe is sent to a cluster IP, node port or health check node port of svc.
func Serves(svc *corev1.Service, probe candidate.Probe) bool {
	if probe.Protocol == corev1.ProtocolTCP && svc.Spec.HealthCheckNodePort == int32(probe.To.Port()) {
		return true
	}
	return slices.ContainsFunc(svc.Spec.Ports, func(port corev1.ServicePort) bool {
		return port.Protocol == probe.Protocol && slices.ContainsFunc(parseAddresses(svc.Spec.ClusterIPs), func(a netip.Addr) bool {
			return a.Is4() == probe.To.Addr().Is4() && port.NodePort == int32(probe.To.Port()) || netip.AddrPortFrom(a, uint16(port.Port)) == probe.To
		})
	})
}

func parseAddresses(texts []string) (addresses []netip.Addr) {
	for _, text := range texts {
		if a, err := netip.ParseAddr(text); err == nil {
			addresses = append(addresses, a)
		}
	}
	return addresses
}

// nthAddress returns the address at index, counting only those of the given family. It returns the zero Addr if there are too few.
func nthAddress(addresses []netip.Addr, family corev1.IPFamily, index int) netip.Addr {
	for _, a := range addresses {
		if a.Is4() == (family == corev1.IPv4Protocol) {
			if index == 0 {
				return a
			}
			index--
		}
	}
	return netip.Addr{}
}
