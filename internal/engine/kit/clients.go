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

// HealthOf asks the proxy of a node whether it is healthy and whether it is alive, as a load balancer does. It has the
// codes that are demanded.
func HealthOf(net *check.Network, node candidate.Node, healthz, livez int) []check.Case {
	to := netip.AddrPortFrom(PrimaryOf(net, node), candidate.ProxyHealthPort)
	return []check.Case{
		{From: check.Outside(net.Node(0)), To: to, Path: "/healthz", Want: check.HTTPStatus(healthz)},
		{From: check.Outside(net.Node(0)), To: to, Path: "/livez", Want: check.HTTPStatus(livez)},
	}
}

// PrimaryOf is the address of a node in the primary family.
func PrimaryOf(net *check.Network, node candidate.Node) netip.Addr {
	return check.AddressOf(node.Addresses, net.PrimaryFamily())
}

// NodePortsAt are calls to both node ports of an exposed Service at an address. The client is outside of the cluster,
// and the node is its gateway.
func NodePortsAt(a netip.Addr, node string, svc *corev1.Service, want check.Want) []check.Case {
	return []check.Case{
		{From: check.Outside(node), To: netip.AddrPortFrom(a, uint16(svc.Spec.Ports[0].NodePort)), Want: want},
		{From: check.Outside(node), To: netip.AddrPortFrom(a, uint16(svc.Spec.Ports[1].NodePort)), Protocol: corev1.ProtocolUDP, Want: want},
	}
}

// BackendsAndClients starts backends on the nodes and, at the same time, a pod on each of the first three nodes to send from.
func BackendsAndClients(ctx context.Context, net *check.Network, app string, nodes ...string) (pods []candidate.Pod, clients []candidate.Client) {
	ginkgo.GinkgoHelper()
	check.Concurrently(2, func(i int) {
		if i == 0 {
			pods = net.Backends(ctx, app, nodes...)
		} else {
			clients = ClientPods(ctx, net)
		}
	})
	if pods == nil || clients == nil { // the goroutine has failed the check
		check.Abort("backends or clients did not start")
	}
	return pods, clients
}

// NodeCount is how many of the first three nodes differ.
func NodeCount(net *check.Network) int {
	return len(slices.Compact([]string{net.Node(0), net.Node(1), net.Node(2)}))
}

// Hosts are the first three nodes themselves.
func Hosts(net *check.Network) []candidate.Client {
	return []candidate.Client{check.Host(net.Node(0)), check.Host(net.Node(1)), check.Host(net.Node(2))}
}

// FirstChosenPort is the first source port that a check chooses itself: below those that kernels choose and those of node ports.
const FirstChosenPort = 27000

// Outsiders are clients outside of the cluster, one for each of the first three nodes as its gateway.
func Outsiders(net *check.Network) []candidate.Client {
	return []candidate.Client{check.Outside(net.Node(0)), check.Outside(net.Node(1)), check.Outside(net.Node(2))}
}

// RoutedOrPod is a client that sends to an external address through the i-th node: an external one if there is one, and
// else a pod on that node. It suits requirements that say nothing about where the client is.
func RoutedOrPod(ctx context.Context, net *check.Network, i int) candidate.Client {
	ginkgo.GinkgoHelper()
	if net.Has(spec.RoutedClient) {
		return check.Outside(net.Node(i))
	}
	return net.ClientPod(ctx, net.Node(i))
}

// Arriving is an external client of the i-th node.
func Arriving(net *check.Network, i int) candidate.Client { return check.Outside(net.Node(i)) }

// EachWay are calls from each of the clients to the address, by TCP and by UDP.
func EachWay(to netip.AddrPort, want check.Want, clients ...candidate.Client) []check.Case {
	var cases []check.Case
	for _, c := range clients {
		cases = append(cases, check.Case{From: c, To: to, Want: want}, check.Case{From: c, To: to, Protocol: corev1.ProtocolUDP, Want: want})
	}
	return cases
}

// ToClusterIP are calls from each of the clients to the cluster IP of an exposed Service, by TCP and by UDP.
func ToClusterIP(svc *corev1.Service, want check.Want, clients ...candidate.Client) []check.Case {
	return EachWay(check.ServiceAddress(svc, ExposedPort), want, clients...)
}

// ToNodePorts are calls from each of the clients to the node ports of an exposed Service. They go to each of the first
// three nodes, TCP and UDP in turn.
func ToNodePorts(net *check.Network, svc *corev1.Service, want check.Want, clients ...candidate.Client) []check.Case {
	var cases []check.Case
	for k, c := range clients {
		for i := range 3 {
			protocol := InTurn(i + k)
			cases = append(cases, check.Case{From: c, To: OnNodePort(net, i, svc, (i+k)%2), Protocol: protocol, Want: want})
		}
	}
	return cases
}

// Once limits cases to one shot each: for silence, each shot of which may last as long as a probe waits.
func Once(cases []check.Case) []check.Case {
	cases = slices.Clone(cases)
	for i := range cases {
		cases[i].Shots = 1
	}
	return cases
}

// ExactlyBy demands that each of the pods answers, and that no other endpoint does, which would be chosen as often as any of n.
func ExactlyBy(n int, pods ...candidate.Pod) check.Want {
	want := check.AnsweredByEach(pods...)
	want.Shots = max(want.Shots, OnlyBy(n).Shots)
	return want
}

// ExposeSelectorless exposes a Service whose endpoints are those of EndpointSlices that the check makes.
func ExposeSelectorless(ctx context.Context, net *check.Network, name string, options ...check.ServiceOption) *corev1.Service {
	ginkgo.GinkgoHelper()
	return net.Expose(ctx, Exposed(name, append(slices.Clone(options), WithoutSelector())...))
}

// Settled waits until the sync that brought the Services so far has ended on the nodes of the clients: a Service of a
// later sync is served. kube-proxy in ipvs mode fills its sets of addresses after the virtual servers, in any order. So
// a new Service that was served already may refuse for the rest of that sync (pkg/proxy/ipvs/proxier.go (v1.37.1) lines
// 1168 and 1454). The next demand of a check must not be blamed for that.
func Settled(ctx context.Context, net *check.Network, pod candidate.Pod, clients ...candidate.Client) {
	ginkgo.GinkgoHelper()
	net.Expect(ctx, "another Service is created", CaughtUp(ctx, net, pod, clients...)...)
}
