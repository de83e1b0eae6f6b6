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

var _ = ginkgo.Describe("a cluster IP", func() {
	check.It(spec.ProxyClusterIPReachable, "routes cluster IP traffic from pods and nodes to an endpoint on the same or another node",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0))
			svc := net.Expose(ctx, exposed("app"))
			var cases []check.Case // by TCP: that UDP is forwarded is demanded by itself
			for _, c := range []candidate.Client{clients[0], clients[2], check.Host(net.Node(0)), check.Host(net.Node(1))} {
				cases = append(cases, check.Case{From: c, To: check.ServiceAddress(svc, exposedPort), Want: check.AnsweredBy(pods...)})
			}
			net.Expect(ctx, "the Service is created", cases...)
		})

	check.It(spec.ProxyClusterIPOnEveryNode, "serves a cluster IP on every node", check.Also(spec.ProxyNotAnsweredBySingleHost),
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(1))
			svc := net.Expose(ctx, exposed("app"))
			all := slices.Concat(clients, hosts(net))
			for _, n := range net.Nodes()[3:] {
				all = append(all, check.Host(n.Name))
			}
			net.Expect(ctx, "the Service is created", toClusterIP(svc, check.AnsweredBy(pods...), all...)...)
		})

	check.It(spec.ProxyClusterIPOnEveryNode, "serves existing and new cluster IPs on a node that joins the cluster later", check.Needs(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			old := exposeSelectorless(ctx, net, "old")
			net.CreateSlice(ctx, net.Slice(old, pods[0]))
			node := net.AddNode(ctx, candidate.ProxyConfiguration{}).Name
			clients := []candidate.Client{check.Host(node), net.ClientPod(ctx, node)}
			net.Expect(ctx, "a node is added", toClusterIP(old, check.AnsweredBy(pods[0]), clients...)...)
			late := exposeSelectorless(ctx, net, "late")
			net.CreateSlice(ctx, net.Slice(late, pods[1]))
			net.Expect(ctx, "a Service is created", toClusterIP(late, check.AnsweredBy(pods[1]), clients...)...)
		})

	check.It(spec.ProxyNotAnsweredBySingleHost, "keeps serving a cluster IP on other nodes when one node's proxy stops and loses its rules", check.Needs(spec.OwnNodes),
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0))
			svc := exposeSelectorless(ctx, net, "app")
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			node := net.AddNode(ctx, candidate.ProxyConfiguration{}).Name
			others := toClusterIP(svc, check.AnsweredBy(pods...), slices.Concat(clients, hosts(net))...)
			net.Expect(ctx, "a node is added", append(others, toClusterIP(svc, check.AnsweredBy(pods...), check.Host(node))...)...)
			settled(ctx, net, pods[0], hosts(net)...)
			check.Must(net.OwnNodes().StopProxy(ctx, node))
			check.Must(net.OwnNodes().Interfere(ctx, node, candidate.FlushRules))
			net.ExpectNow(ctx, "the proxy on another node is stopped and its rules are flushed", others...)
		})

	check.It(spec.ProxyClusterIPAcrossNamespaces, "routes cluster IP traffic across namespaces and keeps Services of the same name separate",
		func(ctx context.Context, net *check.Network) {
			home, other := net.Namespace(), net.NewNamespace(ctx)
			pods := make([]candidate.Pod, 2)
			check.Concurrently(2, func(i int) {
				pods[i] = net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Namespace: []string{home, other}[i], Name: "backend"}, Node: net.Node(i)})
			})
			var cases []check.Case
			for i, ns := range []string{home, other} {
				svc := exposeSelectorless(ctx, net, "app", check.InNamespace(ns))
				net.CreateSlice(ctx, net.Slice(svc, pods[i]))
				cases = append(cases, toClusterIP(svc, onlyBy(2, pods[i]), check.FromPod(pods[0]), check.FromPod(pods[1]), check.Host(net.Node(2)))...)
			}
			net.Expect(ctx, "a Service of the same name is created in two namespaces", cases...)
		})

	check.It(spec.ProxyClusterIPSpreads, "spreads each client's connections to a cluster IP over all endpoints",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(0), net.Node(1), net.Node(2))
			svc := net.Expose(ctx, exposed("app"))
			net.Expect(ctx, "the Service is created", clusterIPCalls(svc, check.AnsweredByEach(pods...), slices.Concat(clients, hosts(net))...)...)
		})

	check.It(spec.ProxyEqualPortsSeparate, "routes two Services with the same port to their own endpoints",
		func(ctx context.Context, net *check.Network) {
			one, clients := backendsAndClients(ctx, net, "one", net.Node(0), net.Node(1))
			two := net.Backends(ctx, "two", net.Node(0), net.Node(1))
			first, second := net.Expose(ctx, exposed("one")), net.Expose(ctx, exposed("two"))
			of := func(svc *corev1.Service, pods []candidate.Pod) []check.Case {
				return clusterIPCalls(svc, exactlyBy(4, pods...), clients[0], clients[2], check.Host(net.Node(1)))
			}
			net.Expect(ctx, "two Services are created", append(of(first, one), of(second, two)...)...)
			net.Unexpose(ctx, first.Name)
			net.Expect(ctx, "one of two Services is deleted",
				append(of(second, two), once(toClusterIP(first, check.NotBy(slices.Concat(one, two)...), clients[0]))...)...)
		})

	check.It(spec.ProxyVIPForEveryType, "serves the cluster IP of ClusterIP, NodePort and LoadBalancer Services",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			var cases []check.Case
			for _, typ := range []check.ServiceOption{check.OfType(corev1.ServiceTypeClusterIP), onNodePorts(), balanced()} {
				svc := net.Expose(ctx, exposed(net.Name("app"), selecting("app"), typ))
				cases = append(cases, clusterIPCalls(svc, check.AnsweredByEach(pods...), clients[0], clients[2], check.Host(net.Node(2)))...)
			}
			net.Expect(ctx, "Services of three types are created", cases...)
		})

	check.It(spec.ProxyVIPForEveryType, "keeps serving the cluster IP when the type changes between ClusterIP, NodePort and LoadBalancer",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := exposeSelectorless(ctx, net, "app")
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			cases := clusterIPCalls(svc, check.AnsweredByEach(pods...), clients[0], clients[2], check.Host(net.Node(2)))
			net.Expect(ctx, "the Service is created", cases...)
			for _, typ := range []corev1.ServiceType{corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer} {
				if typ == corev1.ServiceTypeLoadBalancer && !net.Claims(spec.FeatureLoadBalancer) {
					continue
				}
				svc = net.Change(ctx, svc.Name, `{"spec":{"type":"`+string(typ)+`"}}`)
				net.Expect(ctx, "its type becomes "+string(typ), slices.Concat(
					cases, toNodePorts(net, svc, check.AnsweredBy(pods...), check.Outside(net.Node(0))))...)
			}
			net.Change(ctx, svc.Name, `{"spec":{"type":"ClusterIP"}}`)
			net.Expect(ctx, "its type becomes ClusterIP", append(cases, caughtUp(ctx, net, pods[0], clients[0], clients[2], check.Host(net.Node(2)))...)...)
		})

	check.It(spec.ProxyNoClientKnowledge, "serves a cluster IP to a node process and to an unlabeled pod in another namespace",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			// A pod that no Service knows, without labels and ports, in another namespace; and a process that is no pod.
			stranger := net.Start(ctx, candidate.Pod{
				PodName: candidate.PodName{Namespace: net.NewNamespace(ctx), Name: "stranger"}, Node: net.Node(2), Ports: []candidate.PodPort{},
			})
			svc := net.Expose(ctx, exposed("app"))
			var cases []check.Case
			for _, from := range []candidate.Client{check.FromPod(stranger), check.Host(net.Node(2))} {
				cases = append(cases, clusterIPCalls(svc, check.AnsweredByEach(pods...), from)...)
				cases = append(cases,
					check.Case{From: from, To: check.ServiceAddress(svc, exposedPort), Connection: "kept", Want: check.AnsweredBy(pods...)},
					check.Case{From: from, To: check.ServiceAddress(svc, exposedPort), Path: "/", Want: check.AnsweredBy(pods...)})
			}
			net.Expect(ctx, "the Service is created", cases...)
		})

	check.It(spec.ProxySourcePortShared, "serves a client that uses one source port for two Services with the same endpoint",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0))
			one, two := net.Expose(ctx, exposed("app")), net.Expose(ctx, exposed("two", selecting("app")))
			callers := []candidate.Client{clients[0], clients[2], check.Host(net.Node(1))}
			var cases []check.Case
			for i, c := range callers {
				for k, svc := range []*corev1.Service{one, two} {
					for n := range 2 {
						cases = append(cases, check.Case{
							From: c, To: check.ServiceAddress(svc, exposedPort), Protocol: inTurn(n), SourcePort: firstChosenPort + i, Connection: fmt.Sprintf("%d to %d", n, k), Want: check.AnsweredBy(pods...),
						})
					}
				}
			}
			// A kernel remembers an attempt from before a Service was served, and lets others from that port go the same way.
			net.Expect(ctx, "Services that share an endpoint are created", append(toClusterIP(one, check.AnsweredBy(pods...), callers...), toClusterIP(two, check.AnsweredBy(pods...), callers...)...)...)
			net.Expect(ctx, "clients connect to both Services from the same source port", cases...)
			net.ExpectNow(ctx, "clients connect to both Services again", cases...)
		})

	check.It(spec.ProxyRedirectTransparent, "sends replies from the cluster IP or node port that the client connected to", check.MayFail(spec.ProxyHairpin, spec.ProxyHairpinDeclared),
		func(ctx context.Context, net *check.Network) {
			// A socket that is connected to an address takes datagrams from nowhere else. Where the backend is near the client, a reply
			// finds its way back without passing where the address was translated.
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0))
			svc := net.Expose(ctx, exposed("app", onNodePorts()))
			by, self := check.AnsweredBy(pods...), check.FromPod(pods[0])
			net.Expect(ctx, "the Service is created", slices.Concat(
				toClusterIP(svc, by, slices.Concat(clients, hosts(net))...),
				toNodePorts(net, svc, by, append(outsiders(net), clients[0])...),
				check.About(spec.ProxyHairpin, toClusterIP(svc, by, self)...),
				check.About(spec.ProxyHairpinDeclared, toNodePorts(net, svc, by, self)...))...)
		})
})
