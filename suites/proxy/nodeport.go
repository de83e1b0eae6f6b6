package proxy

import (
	"context"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

var _ = ginkgo.Describe("a node port", func() {
	check.It(spec.ProxyNodePortReachable, "routes node port traffic from external clients, pods and nodes to the Service's endpoints",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, exposed("app", onNodePorts()))
			net.Expect(ctx, "the Service is created", slices.Concat(
				toNodePorts(net, svc, check.AnsweredByEach(pods...), outsiders(net)...),
				toNodePorts(net, svc, check.AnsweredBy(pods...), slices.Concat(clients, hosts(net))...))...)
		})

	check.It(spec.ProxyNodePortReachable, "routes each node port to the targetPort of its own Service port",
		func(ctx context.Context, net *check.Network) {
			targets := []int{check.BackendPort, 9090, 9091, 9092}
			pods := listening(ctx, net, "app", targets, net.Node(0), net.Node(1))
			var ports []corev1.ServicePort
			for i, t := range targets {
				ports = append(ports, check.Port(fmt.Sprintf("p%d", i), inTurn(i), int32(80+i), t))
			}
			svc := net.Expose(ctx, check.Service("app", onNodePorts(), check.WithPorts(ports...)))
			var cases []check.Case
			for i, t := range targets {
				cases = append(cases, check.Case{From: check.Outside(net.Node(2)), To: onNodePort(net, 2, svc, i), Protocol: inTurn(i), Want: onPort(t, pods...)})
			}
			net.Expect(ctx, "the Service is created", cases...)
		})

	check.It(spec.ProxyNodePortEveryNode, "serves a node port on every node, including nodes without endpoints",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0))
			svc := net.Expose(ctx, exposed("app", onNodePorts()))
			var cases []check.Case
			for i, n := range net.Nodes() {
				cases = append(cases, eachWay(onNode(net, i, svc), check.AnsweredBy(pods...), check.Outside(n.Name))[0],
					eachWay(onNodePort(net, i, svc, 1), check.AnsweredBy(pods...), check.Outside(n.Name))[1])
			}
			net.Expect(ctx, "the Service is created", cases...)
		})

	check.It(spec.ProxyNodePortSameEndpoints, "routes a node port and the cluster IP to the same endpoints as these change",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2))
			svc := exposeSelectorless(ctx, net, "app", onNodePorts())
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[:2]...))
			same := func(listed ...candidate.Pod) []check.Case {
				want := exactlyBy(3, listed...)
				return append(
					clusterIPCalls(svc, want, clients[0], clients[2]), toNodePorts(net, svc, want, check.Outside(net.Node(0)), check.Outside(net.Node(2)))...)
			}
			net.Expect(ctx, "the Service is created", same(pods[:2]...)...)
			slice.Endpoints = net.Slice(svc, pods[1:]...).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "an endpoint is replaced", same(pods[1:]...)...)
		})

	check.It(spec.ProxyNodePortLoopbackDeclared, "serves node ports on the loopback address, or does not, as declared",
		func(ctx context.Context, net *check.Network) {
			declared := net.Declared(spec.NodePortLoopback)
			if net.PrimaryFamily() != corev1.IPv4Protocol {
				check.NeedOtherServiceCIDR("(IPv4)", "the check uses the IPv4 loopback address")
			}
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, exposed("app", onNodePorts()))
			loopback, served := onLoopback(uint16(svc.Spec.Ports[0].NodePort)), declared == "served"
			if declared == "" { // then every node must do what the first one does
				settled(ctx, net, pods[0], check.Host(net.Node(0)))
				first := net.Send(ctx, candidate.Probe{From: check.Host(net.Node(0)), To: loopback, Protocol: corev1.ProtocolTCP, Count: 3})[0]
				served = !check.NotBy(pods...).Met(first)
			}
			want := turnedAway()
			if served {
				want = check.AnsweredBy(pods...)
			}
			// That the node serves the Service shows at its address.
			cases := toNodePorts(net, svc, check.AnsweredBy(pods...), check.Host(net.Node(0)), check.Host(net.Node(2)))
			for _, i := range []int{0, 2} {
				cases = append(cases, check.Case{From: check.Host(net.Node(i)), To: loopback, Want: want})
			}
			net.Expect(ctx, "the Service is created", cases...)
			if declared == "" {
				check.LeaveUnjudged(check.ByImplementation, "the check depends on %s, which is not declared", spec.NodePortLoopback)
			}
		})

	check.It(spec.ProxyNodePortClusterIP, "serves the cluster IP of a NodePort Service",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, exposed("app", onNodePorts()))
			net.Expect(ctx, "the Service is created", clusterIPCalls(svc, check.AnsweredByEach(pods...), slices.Concat(clients, hosts(net))...)...)
		})
})
