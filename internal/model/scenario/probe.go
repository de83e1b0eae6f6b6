package scenario

import (
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Probe is traffic from one client to one address of a Service.
type Probe struct {
	From From `json:"from"`
	// Node is the client's node, or the node at which an external client's traffic arrives.
	Node int `json:"node"`
	// Address selects an additional source address for the client FromOutsideOther.
	Address int `json:"address,omitempty"`
	// Service is the ID of the Service, and Port the index of its port.
	Service int `json:"service"`
	Port    int `json:"port"`
	To      To  `json:"to"`
	// At is the node of a node port, or the index of an external IP or ingress entry.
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
	// Brief sends a few requests: enough to show that the address works, but not how it chooses among backends.
	Brief bool `json:"brief,omitempty"`
	// Wire is an extra exchange that the client performs after it gets an answer.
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

// The clients. FromBackend is the first backend on the node. FromOutside and FromOutsideOther have different addresses.
// FromBalancer is an external client whose traffic passes through a load balancer that the implementation provisioned.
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

// The addresses.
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

// Probe resolves a probe of the current state. It returns false if the Service has no such address, or the node has left.
func (p *Placement) Probe(probe Probe) (candidate.Probe, bool) {
	svc := p.stored[probe.Service]
	if probe.Former {
		svc = p.former[probe.Service]
	}
	if svc == nil || probe.Port >= len(svc.Spec.Ports) || probe.Node == ChangingNode && p.env.Node != nil && p.env.Node.now.Absent {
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
		address = nth(parseAll(svc.Spec.ClusterIPs), family, 0)
	case ToNodePort:
		address, number = nth(p.env.Nodes[probe.At].Addresses, family, 0), port.NodePort
	case ToHealth:
		address, number = nth(p.env.Nodes[probe.At].Addresses, family, 0), svc.Spec.HealthCheckNodePort
		out.Protocol, out.Path = corev1.ProtocolTCP, candidate.HealthCheckPath
	case ToExternal:
		address = nth(parseAll(svc.Spec.ExternalIPs), family, probe.At)
	case ToIngress:
		var ips []string
		for _, in := range svc.Status.LoadBalancer.Ingress {
			ips = append(ips, in.IP)
		}
		address = nth(parseAll(ips), family, probe.At)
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

// ClusterIP returns the cluster IP that a Service has in a family, or an invalid address.
func (p *Placement) ClusterIP(id int, family corev1.IPFamily) netip.Addr {
	return nth(parseAll(p.stored[id].Spec.ClusterIPs), family, 0)
}

// Claims reports whether a Service of the current state has the cluster IP or node port that a probe is sent to.
// The API server may give an address that one Service released to another at once.
func (p *Placement) Claims(probe candidate.Probe) bool {
	for _, svc := range p.stored {
		for _, port := range svc.Spec.Ports {
			if port.Protocol != probe.Protocol {
				continue
			}
			for _, a := range parseAll(svc.Spec.ClusterIPs) {
				if a.Is4() == probe.To.Addr().Is4() && port.NodePort == int32(probe.To.Port()) || netip.AddrPortFrom(a, uint16(port.Port)) == probe.To {
					return true
				}
			}
		}
	}
	return false
}

func parseAll(texts []string) (addresses []netip.Addr) {
	for _, text := range texts {
		if a, err := netip.ParseAddr(text); err == nil {
			addresses = append(addresses, a)
		}
	}
	return addresses
}

// nth returns the address with an index among those of a family, or an invalid one.
func nth(addresses []netip.Addr, family corev1.IPFamily, index int) netip.Addr {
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
