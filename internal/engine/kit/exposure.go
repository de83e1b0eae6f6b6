package kit

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// Selecting sets the selector to app=<app>.
func Selecting(app string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.Selector = map[string]string{"app": app} })
}

// OnNodePorts sets the Service type to NodePort.
func OnNodePorts() check.ServiceOption { return check.OfType(corev1.ServiceTypeNodePort) }

// Balanced makes the Service a LoadBalancer of a class that no controller implements, so that the check can write the status itself.
func Balanced() check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		s.Spec.Type, s.Spec.LoadBalancerClass = corev1.ServiceTypeLoadBalancer, new(check.NoLoadBalancerClass)
	})
}

func withInternalPolicy(policy corev1.ServiceInternalTrafficPolicy) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.InternalTrafficPolicy = new(policy) })
}

func withExternalPolicy(policy corev1.ServiceExternalTrafficPolicy) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.ExternalTrafficPolicy = policy })
}

// OnExternalIPs sets externalIPs.
func OnExternalIPs(addresses ...netip.Addr) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		for _, a := range addresses {
			s.Spec.ExternalIPs = append(s.Spec.ExternalIPs, a.String())
		}
	})
}

// These options set the traffic policies.
var (
	InternalLocal   = withInternalPolicy(corev1.ServiceInternalTrafficPolicyLocal)
	ExternalCluster = withExternalPolicy(corev1.ServiceExternalTrafficPolicyCluster)
	ExternalLocal   = withExternalPolicy(corev1.ServiceExternalTrafficPolicyLocal)
)

// OnNode returns the address of the i-th node with the Service's first node port.
func OnNode(net *check.Network, i int, svc *corev1.Service) netip.AddrPort {
	return OnNodePort(net, i, svc, 0)
}

// OnNodePort returns the address of the i-th node with the Service's k-th node port.
func OnNodePort(net *check.Network, i int, svc *corev1.Service, k int) netip.AddrPort {
	return netip.AddrPortFrom(NodeAddress(net, i), uint16(svc.Spec.Ports[k].NodePort))
}

// NodeAddress is the address of the i-th node in the primary family.
func NodeAddress(net *check.Network, i int) netip.Addr {
	return check.AddressOf(net.Nodes()[i].Addresses, net.PrimaryFamily())
}

// Announce writes the addresses to status.loadBalancer.ingress, as a load balancer controller would.
func Announce(ctx context.Context, net *check.Network, svc *corev1.Service, addresses ...netip.Addr) {
	ginkgo.GinkgoHelper()
	AnnounceAs(ctx, net, svc, "", addresses...)
}

// AnnounceAs is like Announce, but also sets ipMode. An empty mode is left to the server's default.
func AnnounceAs(ctx context.Context, net *check.Network, svc *corev1.Service, mode corev1.LoadBalancerIPMode, addresses ...netip.Addr) {
	ginkgo.GinkgoHelper()
	var points []string
	for _, a := range addresses {
		point := fmt.Sprintf(`{"ip":%q}`, a)
		if mode != "" {
			point = fmt.Sprintf(`{"ip":%q,"ipMode":%q}`, a, mode)
		}
		points = append(points, point)
	}
	net.ChangeStatus(ctx, svc.Name, `{"status":{"loadBalancer":{"ingress":[`+strings.Join(points, ",")+`]}}}`)
}

// ExposeOutside creates a Service with TCP and UDP port 80, node ports, an external IP and, if the implementation supports it, a load balancer
// IP. The returned list has the external IP, then any load balancer IP. External clients reach both through the node that is their gateway.
func ExposeOutside(ctx context.Context, net *check.Network, name string, options ...check.ServiceOption) (*corev1.Service, []netip.Addr) {
	ginkgo.GinkgoHelper()
	addresses := []netip.Addr{net.ExternalAddress()}
	kind := OnNodePorts()
	if net.Has(spec.LoadBalancer) {
		kind = Balanced()
	}
	svc := net.Expose(ctx, Exposed(name, append(options, kind, OnExternalIPs(addresses...))...))
	if net.Has(spec.LoadBalancer) {
		addresses = append(addresses, net.ExternalAddress())
		Announce(ctx, net, svc, addresses[1])
	}
	return svc, addresses
}

// Arrivals returns TCP and UDP cases from an external client whose traffic arrives at the i-th node: to that node's
// node ports, and to the addresses from ExposeOutside.
func Arrivals(net *check.Network, i int, svc *corev1.Service, addresses []netip.Addr, want check.Want) []check.Case {
	from := check.Outside(net.Node(i))
	var cases []check.Case
	for k := range 2 {
		cases = append(cases, check.Case{From: from, To: OnNodePort(net, i, svc, k), Protocol: InTurn(k), Want: want})
	}
	return append(cases, Calls(from, addresses, want)...)
}

// Calls returns a TCP and a UDP case from one client to each address.
func Calls(from candidate.Client, addresses []netip.Addr, want check.Want) []check.Case {
	return ToOutside(addresses, want, from)
}

// ToOutside returns a TCP and a UDP case from each client to each address from ExposeOutside.
func ToOutside(addresses []netip.Addr, want check.Want, clients ...candidate.Client) []check.Case {
	var cases []check.Case
	for _, a := range addresses {
		cases = append(cases, EachWay(ExposedAt(a), want, clients...)...)
	}
	return cases
}

// EveryAddress returns cases for all addresses of a Service from ExposeOutside. The first list of clients probes the cluster
// IP, and the second list probes the node ports, the external IP and the load balancer IP.
func EveryAddress(net *check.Network, svc *corev1.Service, addresses []netip.Addr, want check.Want, inside, others []candidate.Client) []check.Case {
	return slices.Concat(ToClusterIP(svc, want, inside...), ToNodePorts(net, svc, want, others...), ToOutside(addresses, want, others...))
}

// Connections returns the cases without those for UDP. Use it where every probe must succeed, because the network may drop a datagram.
func Connections(cases []check.Case) []check.Case {
	return slices.DeleteFunc(slices.Clone(cases), func(c check.Case) bool { return c.Protocol == corev1.ProtocolUDP })
}

// ClusterIPCalls returns one case from each client to the cluster IP, alternating TCP and UDP.
func ClusterIPCalls(svc *corev1.Service, want check.Want, clients ...candidate.Client) []check.Case {
	var cases []check.Case
	for i, c := range clients {
		cases = append(cases, check.Case{From: c, To: check.ServiceAddress(svc, ExposedPort), Protocol: InTurn(i), Want: want})
	}
	return cases
}

// InTurn returns TCP for an even number, and UDP for an odd one.
func InTurn(i int) corev1.Protocol {
	if i%2 == 0 {
		return corev1.ProtocolTCP
	}
	return corev1.ProtocolUDP
}

// OwnAddress returns the source IP that the pod sees when the client's traffic is not masqueraded.
func OwnAddress(ctx context.Context, net *check.Network, client candidate.Client, pod candidate.Pod) netip.Addr {
	ginkgo.GinkgoHelper()
	return net.SourceIP(ctx, client, pod, net.PrimaryFamily())
}
