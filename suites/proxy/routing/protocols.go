package routing

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// expectProtocolForwarded asserts that a Service port with the given protocol is forwarded for pods and nodes, and with SCTP for external clients too.
func expectProtocolForwarded(ctx context.Context, net *check.Network, protocol corev1.Protocol) {
	ginkgo.GinkgoHelper()
	// The pods also listen on a TCP port, which the framework probes directly to verify that the clients have connectivity.
	ports := []candidate.PodPort{{Protocol: protocol, Number: 9090}, {Protocol: corev1.ProtocolTCP, Number: check.BackendPort}}
	pods, clients := make([]candidate.Pod, 2), []candidate.Client(nil)
	check.Concurrently(3, func(i int) {
		if i == 2 {
			clients = kit.ClientPods(ctx, net)
			return
		}
		pods[i] = net.Start(ctx, candidate.Pod{Node: net.Node(i), Labels: map[string]string{"app": "app"}, Ports: ports})
	})
	options := []check.ServiceOption{check.WithPorts(check.Port("", protocol, kit.ExposedPort, 9090))}
	var external netip.Addr
	if protocol == corev1.ProtocolSCTP { // add a node port and an external IP only for SCTP, as other checks cover TCP and UDP
		external = net.ExternalAddress()
		options = append(options, kit.OnNodePorts(), kit.OnExternalIPs(external))
	}
	svc := net.Expose(ctx, check.Service("app", options...))
	var cases []check.Case
	call := func(to netip.AddrPort, want check.Want, clients ...candidate.Client) {
		for _, c := range clients {
			cases = append(cases, check.Case{From: c, To: to, Protocol: protocol, Want: want})
		}
	}
	call(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredBy(pods...), append(clients, check.Host(net.Node(0)), check.Host(net.Node(2)))...)
	if external.IsValid() {
		for i := range 3 {
			call(kit.OnNode(net, i, svc), check.AnsweredBy(pods...), check.Outside(net.Node(i)), clients[2])
		}
		call(kit.ExposedAt(external), check.AnsweredBy(pods...), append(kit.Outsiders(net), clients[0])...)
	}
	net.Expect(ctx, "the Service is created", cases...)
}

var _ = ginkgo.Describe("a port of a Service", func() {
	check.It(spec.ProxyTCPForwarded, "forwards TCP to a Service's endpoints and keeps connections open when another Service is created", func(ctx context.Context, net *check.Network) {
		expectProtocolForwarded(ctx, net, corev1.ProtocolTCP)
		pod := net.Backends(ctx, "kept", net.Node(1))[0]
		svc := net.Expose(ctx, kit.Exposed("kept", kit.OnNodePorts()))
		kept := []check.Case{
			{From: check.Host(net.Node(0)), To: check.ServiceAddress(svc, kit.ExposedPort), Connection: "kept", Want: check.AnsweredBy(pod)},
			{From: check.Outside(net.Node(2)), To: kit.OnNode(net, 2, svc), Connection: "kept", Want: check.AnsweredBy(pod)},
		}
		net.Expect(ctx, "a second Service is created", kept...)
		net.Expect(ctx, "a third Service is created", append(kept, kit.CaughtUp(ctx, net, check.Host(net.Node(0)))...)...)
	})
	check.It(spec.ProxyUDPForwarded, "forwards UDP from a cluster IP to the Service's endpoints", func(ctx context.Context, net *check.Network) { expectProtocolForwarded(ctx, net, corev1.ProtocolUDP) })
	// Any response will do, because the records are not the proxy's concern.
	check.It(spec.ProxyUDPForwarded, "forwards a pod's queries to the cluster DNS", check.Needs(spec.ClusterDNS), func(ctx context.Context, net *check.Network) {
		responds := func(direct bool) bool {
			answers, err := net.Plane().Resolve(ctx, []candidate.Question{{Name: "kubernetes.default.svc", Type: candidate.A, Direct: direct}})
			check.Must(err)
			return answers[0].Said != candidate.Unanswered
		}
		served := net.Poll(ctx, check.ConvergenceBound, func() bool { return responds(false) })
		if !served && !responds(true) {
			check.Abort("control: the cluster DNS does not respond at the IP of its pod either")
		}
		subject := check.As("queries to the cluster IP of the DNS Service").Expected("answered").Observed("not answered, although its pod answers at its own IP")
		Expect(served, subject).To(BeTrue())
	})

	check.It(spec.ProxySCTPForwarded, "forwards SCTP from a cluster IP, node port and external IP to the Service's endpoints", func(ctx context.Context, net *check.Network) { expectProtocolForwarded(ctx, net, corev1.ProtocolSCTP) })
})
