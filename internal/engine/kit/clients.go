package kit

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// HealthOf returns cases that request /healthz and /livez from a node's proxy, as a load balancer does, and expect the given status codes.
func HealthOf(net *check.Network, node candidate.Node, healthz, livez int) []check.Case {
	to := netip.AddrPortFrom(PrimaryOf(net, node), candidate.ProxyHealthPort)
	return []check.Case{
		{From: check.Outside(net.Node(0)), To: to, Path: "/healthz", Want: check.HTTPStatus(healthz)},
		{From: check.Outside(net.Node(0)), To: to, Path: "/livez", Want: check.HTTPStatus(livez)},
	}
}

// PrimaryOf returns the address of node in the cluster's primary IP family.
func PrimaryOf(net *check.Network, node candidate.Node) netip.Addr {
	return check.AddressOf(node.Addresses, net.PrimaryFamily())
}

// NodePortsAt returns cases for the TCP and UDP node ports of svc (built by Exposed) at address a, from an external client whose gateway is node.
func NodePortsAt(a netip.Addr, node string, svc *corev1.Service, want check.Want) []check.Case {
	return []check.Case{
		{From: check.Outside(node), To: netip.AddrPortFrom(a, uint16(svc.Spec.Ports[0].NodePort)), Want: want},
		{From: check.Outside(node), To: netip.AddrPortFrom(a, uint16(svc.Spec.Ports[1].NodePort)), Protocol: corev1.ProtocolUDP, Want: want},
	}
}

// BackendsAndClients starts backends on the nodes and, concurrently, a client pod on each of the first three nodes.
func BackendsAndClients(ctx context.Context, net *check.Network, app string, nodes ...string) (pods []candidate.Pod, clients []candidate.Client) {
	ginkgo.GinkgoHelper()
	check.Concurrently(2, func(i int) {
		if i == 0 {
			pods = net.Backends(ctx, app, nodes...)
		} else {
			clients = ClientPods(ctx, net)
		}
	})
	if pods == nil || clients == nil { // the goroutine that started the pod has already failed the check
		check.Abort("backends or clients did not start")
	}
	return pods, clients
}

// NodeCount returns the number of distinct nodes among the first three. In a smaller cluster, net.Node returns some nodes twice.
func NodeCount(net *check.Network) int {
	return len(slices.Compact([]string{net.Node(0), net.Node(1), net.Node(2)}))
}

// Hosts returns clients in the host network of the first three nodes.
func Hosts(net *check.Network) []candidate.Client {
	return []candidate.Client{check.Host(net.Node(0)), check.Host(net.Node(1)), check.Host(net.Node(2))}
}

// FirstChosenPort is the first source port that checks set explicitly. It lies below the ephemeral and node port ranges.
const FirstChosenPort = 27000

// Outsiders returns three external clients, whose gateways are the first three nodes.
func Outsiders(net *check.Network) []candidate.Client {
	return []candidate.Client{check.Outside(net.Node(0)), check.Outside(net.Node(1)), check.Outside(net.Node(2))}
}

// RoutedOrPod returns an external client routed through the i-th node or, if the environment has none, a pod on that node.
// Use it for requirements that hold wherever the client is.
func RoutedOrPod(ctx context.Context, net *check.Network, i int) candidate.Client {
	ginkgo.GinkgoHelper()
	if net.Has(spec.RoutedClient) {
		return check.Outside(net.Node(i))
	}
	return net.ClientPod(ctx, net.Node(i))
}

// Arriving returns an external client whose traffic arrives at the i-th node.
func Arriving(net *check.Network, i int) candidate.Client { return check.Outside(net.Node(i)) }

// EachWay returns a TCP and a UDP case from each client to the address.
func EachWay(to netip.AddrPort, want check.Want, clients ...candidate.Client) []check.Case {
	var cases []check.Case
	for _, c := range clients {
		cases = append(cases, check.Case{From: c, To: to, Want: want}, check.Case{From: c, To: to, Protocol: corev1.ProtocolUDP, Want: want})
	}
	return cases
}

// ToClusterIP returns a TCP and a UDP case from each client to the cluster IP of svc, which must have been built by Exposed.
func ToClusterIP(svc *corev1.Service, want check.Want, clients ...candidate.Client) []check.Case {
	return EachWay(check.ServiceAddress(svc, ExposedPort), want, clients...)
}

// ToNodePorts returns cases from each client to a node port of svc (built by Exposed) on each of the first three nodes, alternating TCP and UDP.
// An external client connects directly to each node, because nothing promises that one node forwards traffic to another's address.
func ToNodePorts(net *check.Network, svc *corev1.Service, want check.Want, clients ...candidate.Client) []check.Case {
	var cases []check.Case
	for k, c := range clients {
		for i := range 3 {
			if c.Gateway != "" {
				c.Gateway = net.Node(i)
			}
			cases = append(cases, check.Case{From: c, To: OnNodePort(net, i, svc, (i+k)%2), Protocol: InTurn(i + k), Want: want})
		}
	}
	return cases
}

// Once limits the cases to one probe each. Use it when no answer is expected, because each such probe may last until its timeout.
func Once(cases []check.Case) []check.Case {
	cases = slices.Clone(cases)
	for i := range cases {
		cases[i].Shots = 1
	}
	return cases
}

// ExactlyBy expects each of the pods to respond, and no other pod. It sends enough probes to detect one wrong endpoint among n endpoints.
func ExactlyBy(n int, pods ...candidate.Pod) check.Want {
	want := check.AnsweredByEach(pods...)
	want.Shots = max(want.Shots, OnlyBy(n).Shots)
	return want
}

// UnsharedBackends starts a pod on each node that listens on a TCP port that no other check may use, and returns the Service port for it. Pods
// come from a pool, so on the usual port one can still be the backend of a node port that the proxy has leaked, which hides or causes bugs.
func UnsharedBackends(ctx context.Context, net *check.Network, app string, port int, nodes ...string) ([]candidate.Pod, check.ServiceOption) {
	ginkgo.GinkgoHelper()
	pods := make([]candidate.Pod, len(nodes))
	for i, node := range nodes {
		pods[i] = net.Start(ctx, candidate.Pod{
			Node: node, Labels: map[string]string{"app": app}, Ports: []candidate.PodPort{{Protocol: corev1.ProtocolTCP, Number: port}},
		})
	}
	return pods, check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, ExposedPort, port))
}

// ExposeSelectorless creates a Service with TCP and UDP port 80, and no selector. The caller must create the Service's EndpointSlices.
func ExposeSelectorless(ctx context.Context, net *check.Network, name string, options ...check.ServiceOption) *corev1.Service {
	ginkgo.GinkgoHelper()
	return net.Expose(ctx, Exposed(name, append(slices.Clone(options), WithoutSelector())...))
}

// Settled waits until the clients' nodes have finished syncing the existing Services, by waiting until a newer Service is served. kube-proxy in ipvs
// mode fills its ipsets after the virtual servers, in any order, so a new Service that has already answered may refuse connections for the rest of
// that sync (pkg/proxy/ipvs/proxier.go (v1.37.1) lines 1168 and 1454). Without this wait, those refusals could fail the check's next assertion.
func Settled(ctx context.Context, net *check.Network, clients ...candidate.Client) {
	ginkgo.GinkgoHelper()
	net.Expect(ctx, "another Service is created", CaughtUp(ctx, net, clients...)...)
}
