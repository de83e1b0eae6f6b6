package proxy

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

var _ = ginkgo.Describe("several EndpointSlices", func() {
	check.It(spec.ProxyEndpointSlicesJoined, "uses the endpoints of all of a Service's EndpointSlices as they are created, updated and deleted",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2))
			svc := exposeSelectorless(ctx, net, "app")
			among := func(listed ...candidate.Pod) []check.Case {
				return clusterIPCalls(svc, exactlyBy(3, listed...), append(clients, check.Host(net.Node(1)))...)
			}
			one, two := net.CreateSlice(ctx, net.Slice(svc, pods[0])), net.CreateSlice(ctx, net.Slice(svc, pods[1]))
			net.Expect(ctx, "two EndpointSlices are created", among(pods[:2]...)...)
			three := net.CreateSlice(ctx, net.Slice(svc, pods[2]))
			net.Expect(ctx, "a third EndpointSlice is created", among(pods...)...)
			net.DeleteSlice(ctx, two)
			net.Expect(ctx, "an EndpointSlice is deleted", among(pods[0], pods[2])...)
			one.Endpoints = nil
			net.UpdateSlice(ctx, one)
			net.Expect(ctx, "an EndpointSlice is emptied", among(pods[2])...)
			three.Endpoints = net.Slice(svc, pods...).Endpoints
			net.UpdateSlice(ctx, three)
			net.Expect(ctx, "endpoints are added to an EndpointSlice", among(pods...)...)
		})

	check.It(spec.ProxyEndpointSlicesJoined, "loses no connection while endpoints move from one EndpointSlice to another", check.KeepsTimeline(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := exposeSelectorless(ctx, net, "app")
			all := clusterIPCalls(svc, check.AnsweredByEach(pods...), append(clients, check.Host(net.Node(2)))...)
			one, two := net.CreateSlice(ctx, net.Slice(svc, pods...)), net.CreateSlice(ctx, net.Slice(svc))
			net.Expect(ctx, "the Service is created", all...)
			settled(ctx, net, pods[0], clients[0], check.Host(net.Node(2)))
			unbroken(ctx, net, check.ServiceAddress(svc, exposedPort), check.AnsweredBy(pods...), func() {
				two.Endpoints = net.Slice(svc, pods...).Endpoints
				two = net.UpdateSlice(ctx, two)
				one.Endpoints = nil
				one = net.UpdateSlice(ctx, one)
				net.Expect(ctx, "all endpoints move to another EndpointSlice", append(slices.Clone(all), caughtUp(ctx, net, pods[0], clients...)...)...)
				net.DeleteSlice(ctx, one)
				net.Expect(ctx, "their previous EndpointSlice is deleted", append(slices.Clone(all), caughtUp(ctx, net, pods[0], clients...)...)...)
			}, clients[0], check.Host(net.Node(2)))
		})

	check.It(spec.ProxyEndpointDuplicate, "gives no extra traffic to an endpoint that several EndpointSlices list",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := exposeSelectorless(ctx, net, "app")
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			// So many that its share would be nine tenths if each counted: few connections tell that from a half.
			copies := make([]*discoveryv1.EndpointSlice, 8)
			for i := range copies {
				copies[i] = net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			}
			evenly := []check.Case{
				{From: clients[0], To: check.ServiceAddress(svc, exposedPort), Want: check.Evenly(pods...)},
				{From: clients[2], To: check.ServiceAddress(svc, exposedPort), Protocol: corev1.ProtocolUDP, Want: check.Evenly(pods...)},
			}
			net.Expect(ctx, "nine EndpointSlices list the same endpoint, and one also lists a second endpoint",
				append(evenly, caughtUp(ctx, net, pods[1], clients[0], clients[2])...)...)
			for _, c := range copies[1:] {
				net.DeleteSlice(ctx, c)
			}
			net.Expect(ctx, "seven of nine EndpointSlices that list an endpoint are deleted",
				append(evenly, caughtUp(ctx, net, pods[1], clients[0], clients[2])...)...)
		})

	check.It(spec.ProxyEndpointAddressReused, "sends traffic to an IP that is ready in one EndpointSlice and terminating in another", check.Disruptive("it publishes contradictory endpoints"),
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			terminating := func(pod candidate.Pod) discoveryv1.Endpoint {
				e := check.Endpoint(pod, net.PrimaryFamily())
				no, yes := false, true
				e.Conditions = discoveryv1.EndpointConditions{Ready: &no, Serving: &yes, Terminating: &yes}
				return e
			}
			var cases []check.Case
			for _, order := range []string{"before", "after"} {
				svc := exposeSelectorless(ctx, net, order)
				running, ending := net.Slice(svc, pods...), net.Slice(svc)
				ending.Endpoints = []discoveryv1.Endpoint{terminating(pods[0])}
				// Whether the one or the other comes first, by its name and by its time.
				running.Name, ending.Name = order+"-b", order+"-a"
				if order == "after" {
					running.Name, ending.Name = ending.Name, running.Name
					net.CreateSlice(ctx, running)
					net.CreateSlice(ctx, ending)
				} else {
					net.CreateSlice(ctx, ending)
					net.CreateSlice(ctx, running)
				}
				cases = append(cases, clusterIPCalls(svc, check.AnsweredByEach(pods...), clients[0], clients[2])...)
			}
			net.Expect(ctx, "EndpointSlices list the same address as both running and terminating",
				append(cases, caughtUp(ctx, net, pods[1], clients[0], clients[2])...)...)
		})

	check.It(spec.ProxyEndpointWithoutNodeRemote, "treats an endpoint without a nodeName as local or remote, as declared",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(0))
			everywhere, local := exposeSelectorless(ctx, net, "everywhere"), exposeSelectorless(ctx, net, "local", internalLocal)
			list := func(svc *corev1.Service) *discoveryv1.EndpointSlice {
				slice := net.Slice(svc, pods...)
				slice.Endpoints[1].NodeName = nil
				return net.CreateSlice(ctx, slice)
			}
			list(everywhere)
			slice := list(local)
			atFirst := []candidate.Client{clients[0], check.Host(net.Node(0))}
			nodeless := clusterIPCalls(everywhere, check.AnsweredByEach(pods...), clients...)
			switch net.Declared(spec.NodelessEndpoints) {
			case "remote":
				none := net.NoEndpoints(net.Declared(spec.InternalLocalWithoutEndpoints))
				nodeless = slices.Concat(nodeless, toClusterIP(local, onlyBy(2, pods[0]), atFirst...), once(toClusterIP(local, none, clients[1])))
			case "local":
				nodeless = slices.Concat(nodeless, clusterIPCalls(local, check.AnsweredByEach(pods...), atFirst...), toClusterIP(local, check.AnsweredBy(pods[1]), clients[1]))
			}
			net.Expect(ctx, "an endpoint has no nodeName", nodeless...)
			slice.Endpoints[1].NodeName = slice.Endpoints[0].NodeName
			net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "nodeName is set on the endpoint", clusterIPCalls(local, check.AnsweredByEach(pods...), atFirst...)...)
		})

	check.It(spec.ProxyEndpointUnusableIgnored, "ignores EndpointSlices with addressType FQDN, the other IP family or no port numbers",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc := exposeSelectorless(ctx, net, "app")
			ready := func(address string) []discoveryv1.Endpoint {
				yes := true
				return []discoveryv1.Endpoint{{Addresses: []string{address}, Conditions: discoveryv1.EndpointConditions{Ready: &yes, Serving: &yes}}}
			}
			named := net.Slice(svc)
			named.AddressType, named.Endpoints = discoveryv1.AddressTypeFQDN, ready(externalHost)
			net.CreateSlice(ctx, named)
			other := net.Slice(svc)
			other.AddressType, other.Endpoints = discoveryv1.AddressType(net.OtherFamily()), ready("2001:db8::1") // RFC 3849
			if net.OtherFamily() == corev1.IPv4Protocol {
				other.Endpoints = ready("192.0.2.1") // RFC 5737
			}
			net.CreateSlice(ctx, other)
			unnumbered := net.Slice(svc, pods[1]) // neither port of this one has a number
			for i := range unnumbered.Ports {
				unnumbered.Ports[i].Port = nil
			}
			net.CreateSlice(ctx, unnumbered)
			portless := net.Slice(svc, pods[1])
			portless.Ports = nil
			net.CreateSlice(ctx, portless)
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			at := append(clients, check.Host(net.Node(1)))
			net.Expect(ctx, "a usable EndpointSlice is created alongside unusable ones (addressType FQDN, the other IP family, no port numbers, no ports)", append(
				toClusterIP(svc, onlyBy(4, pods[0]), at...), caughtUp(ctx, net, pods[0], clients...)...)...)
			slice.Endpoints = net.Slice(svc, pods...).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Expect(ctx, "the usable EndpointSlice gets another endpoint", clusterIPCalls(svc, exactlyBy(4, pods...), at...)...)
		})

	check.It(spec.ProxyEndpointSlicesJoined, "serves every port of a Service whose pods are listed in one EndpointSlice per port", check.Also(spec.ProxyEndpointPortNameMatched),
		func(ctx context.Context, net *check.Network) {
			numbers := []int{check.BackendPort, 9090}
			pods := listening(ctx, net, "app", numbers, net.Node(0), net.Node(1))
			clients := clientPods(ctx, net)
			svc := exposeSelectorless(ctx, net, "app", check.WithPorts(check.Port("a", corev1.ProtocolTCP, 80, numbers[0]), check.Port("b", corev1.ProtocolTCP, 81, numbers[1])))
			for i := range numbers { // of the pods' two ports each slice tells one
				slice := net.Slice(svc, pods...)
				slice.Ports = slices.Clone(slice.Ports[i : i+1])
				net.CreateSlice(ctx, slice)
			}
			var cases []check.Case
			for _, c := range append(clients, check.Host(net.Node(1))) {
				for i, number := range numbers {
					cases = append(cases, check.Case{From: c, To: check.ServiceAddress(svc, 80+int32(i)), Want: byEachOf(pods, []int{number})})
				}
			}
			net.Expect(ctx, "one EndpointSlice per port is created", cases...)
		})

	check.It(spec.ProxyEndpointPortNameMatched, "matches EndpointSlice ports to Service ports by name",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2), net.Node(2))
			port := func(name string, number int32) corev1.ServicePort {
				return check.Port(name, corev1.ProtocolTCP, number, check.BackendPort)
			}
			svc := exposeSelectorless(ctx, net, "app", check.WithPorts(port("a", 80), port("b", 81)))
			unnamed := exposeSelectorless(ctx, net, "unnamed", check.WithPorts(port("", 80)))
			offer := func(to *corev1.Service, name string, pod candidate.Pod) {
				slice := net.Slice(to, pod)
				slice.Ports = slice.Ports[:1]
				slice.Ports[0].Name = &name
				net.CreateSlice(ctx, slice)
			}
			// The empty name is no wildcard on either side. Unmatched ports come first, so that a proxy has seen them once it answers.
			offer(svc, "c", pods[2])
			offer(svc, "", pods[3])
			offer(unnamed, "a", pods[1])
			offer(svc, "a", pods[0])
			offer(svc, "b", pods[1])
			offer(unnamed, "", pods[0])
			var cases []check.Case
			for _, c := range append(clients, check.Host(net.Node(0))) {
				cases = append(cases,
					check.Case{From: c, To: check.ServiceAddress(unnamed, 80), Want: onlyBy(3, pods[0])},
					check.Case{From: c, To: check.ServiceAddress(svc, 80), Want: onlyBy(3, pods[0])},
					check.Case{From: c, To: check.ServiceAddress(svc, 81), Want: onlyBy(3, pods[1])})
			}
			net.Expect(ctx, "one EndpointSlice per port is created", append(cases, caughtUp(ctx, net, pods[0], clients...)...)...)
		})
})
