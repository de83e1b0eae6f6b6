package scenario

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

// Environment maps the numbered nodes, pods and addresses of scenarios to those of a real cluster. A field may be unset if no scenario needs it.
type Environment struct {
	API       apiclient.Interface
	Namespace string
	// ServiceName and SliceName, if set, override the generated object names. All scenarios then use the same names, so they must run one at a time.
	ServiceName, SliceName func(id int) string
	// MaxServiceName, if set, returns the maximum safe length of the name of a Service with the given port name. It applies to Service.LongName.
	MaxServiceName func(namespace, port string) int
	// IPv6First swaps the families 4 and 6, so that a scenario written for IPv4 uses the cluster's primary family.
	IPv6First bool
	Nodes     [Nodes]candidate.Node
	// ClientPods holds one client pod for each node. These pods are never endpoints.
	ClientPods [Nodes]candidate.Client
	// Backends are the server pods, which all scenarios share. If it is nil, endpoints get unique addresses that nothing listens on.
	Backends []candidate.Pod
	// HostPort is the port of the backends in the host network.
	HostPort int32
	// Externals are the IPs to use as externalIPs and load balancer IPs. Clients outside the cluster route them to the nodes.
	Externals []netip.Addr
	// AddressOf returns the source address of a client.
	AddressOf func(candidate.Client, corev1.IPFamily) netip.Addr
	// FreeNodePort returns an unallocated node port.
	FreeNodePort func() int32
	// FreeClusterIPs returns unallocated cluster IPs. A Service with Address n requests the nth of them, counting from 1.
	FreeClusterIPs func() []netip.Addr
	// Node controls the one node that scenarios can change (ChangingNode), and that node's proxy. It is nil until ControlNode is called.
	Node *NodeControl

	// LoadBalancerClass and LoadBalancerAnnotations are set on Provisioned Services.
	LoadBalancerClass       *string
	LoadBalancerAnnotations map[string]string
	// SingleAddressPool holds the annotations that make a load balancer take its IP from a pool with a single address.
	SingleAddressPool map[string]string
	// LoadBalancerPort, if set, replaces each port number with one that no other load balancer has.
	LoadBalancerPort func(number int32) int32
	// AwaitIngress waits until a Provisioned Service has an address, and returns the Service.
	AwaitIngress func(*corev1.Service) *corev1.Service
	// AwaitGone waits until finalizers no longer hold a deleted Service.
	AwaitGone func(name string)
}

// Family returns the IP family that the number 4 or 6 stands for.
func (e *Environment) Family(number int) corev1.IPFamily {
	if (number == 4) != e.IPv6First {
		return corev1.IPv4Protocol
	}
	return corev1.IPv6Protocol
}

// Capacity returns how many scenarios can exist at once, with consecutive slot numbers, before they have to share addresses from e.Externals.
func (e *Environment) Capacity() int {
	slots := 1
	for nthAddress(e.Externals, e.Family(4), (slots+1)*Externals-1).IsValid() {
		slots++
	}
	return slots
}

// Client returns the client of the given kind on the given node. An external client's traffic enters the cluster at that node.
func (e *Environment) Client(from From, node int) candidate.Client {
	switch from {
	case FromPod:
		return e.ClientPods[node]
	case FromBackend:
		return candidate.Client{Pod: e.Backends[node].PodName}
	case FromHost:
		return candidate.Client{Node: e.Nodes[node].Name}
	case FromBalancer:
		return candidate.Client{Balanced: true}
	case FromOutsideOther:
		return candidate.Client{Gateway: e.Nodes[node].Name, Address: 1}
	}
	return candidate.Client{Gateway: e.Nodes[node].Name}
}

// Backend returns the backend pod with the given number. If the environment has no pods, it invents a pod with IPs unique to the Service.
func (p *Applier) Backend(service, number int) candidate.Pod {
	if p.env.Backends != nil {
		return p.env.Backends[number]
	}
	n := (p.slot*MaxServices+service)*Backends + number // a unique offset into the reserved ranges of RFC 2544 and RFC 3849
	return candidate.Pod{Addresses: []netip.Addr{
		netip.AddrFrom4([4]byte{198, 18 + byte(n>>16), byte(n >> 8), byte(n)}),
		netip.AddrFrom16([16]byte{0x20, 0x01, 0x0d, 0xb8, 13: byte(n >> 16), 14: byte(n >> 8), 15: byte(n)}),
	}}
}

// BackendsOf returns the backend pods that scenarios need, keyed by backend number. A pod that lists no ports needs only the default ports. If a pod
// uses the host network, BackendsOf sets e.HostPort by calling hostPort.
func (e *Environment) BackendsOf(scenarios []Scenario, hostPort func() int) map[int]candidate.Pod {
	count, secondPort, hosts := Nodes, false, false
	for _, s := range scenarios {
		for _, state := range s.States {
			for _, v := range state.Services {
				if v.PublishNotReady {
					count = max(count, UnreadyBackend+1)
				} else if v.Selector != "" {
					count = max(count, UnreadyBackend)
				}
				hosts = hosts || state.InHostNetwork(&v)
				secondPort = secondPort || slices.ContainsFunc(v.Ports, func(p Port) bool { return p.Target != 0 }) && v.Selector != ""
			}
			for _, l := range state.Slices {
				for _, e := range l.Endpoints {
					count = max(count, e.Pod%Backends+1)
				}
				secondPort = secondPort || slices.ContainsFunc(l.Ports, func(p SlicePort) bool { return p.Number != BackendPort })
			}
		}
	}
	if hosts {
		e.HostPort = int32(hostPort())
	}
	pods := map[int]candidate.Pod{}
	for i := range AllPods {
		pod := candidate.Pod{Node: e.Nodes[i%Nodes].Name, Labels: Labels(i), Unready: i == UnreadyBackend, HostNetwork: i >= Backends}
		if pod.HostNetwork {
			pod.Ports = tcpAndUDPPodPorts(BackendPort, e.HostPort)
		} else if secondPort {
			pod.Ports = append(tcpAndUDPPodPorts(BackendPort, BackendPort), tcpAndUDPPodPorts(SecondBackendPort, SecondBackendPort)...)
		}
		if i < count || pod.HostNetwork && hosts {
			pods[i] = pod
		}
	}
	return pods
}

func tcpAndUDPPodPorts(standsFor, number int32) (ports []candidate.PodPort) {
	for _, protocol := range []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP} {
		ports = append(ports, candidate.PodPort{Name: PortName(protocol, standsFor), Protocol: protocol, Number: int(number)})
	}
	return ports
}

// Answerer returns the number of the backend that responded, or -1, and the port that it responded on. HostPort is reported as BackendPort.
func (e *Environment) Answerer(o *candidate.Outcome) (backend int, port int32) {
	backend = slices.IndexFunc(e.Backends, func(p candidate.Pod) bool {
		return o.Result == candidate.Answered && p.Name != "" && p.PodName == o.Pod
	})
	if backend >= Backends && o.PodPort == int(e.HostPort) {
		return backend, BackendPort
	}
	return backend, int32(o.PodPort)
}

func (e *Environment) loadBalancerPort(number int32) int32 {
	if e.LoadBalancerPort == nil {
		return number
	}
	return e.LoadBalancerPort(number)
}
