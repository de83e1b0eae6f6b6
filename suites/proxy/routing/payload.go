package routing

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
)

var _ = ginkgo.Describe("what clients do on the wire", func() {
	for _, c := range coverage.WireChecks {
		ids := c.Requirements()
		check.It(ids[0], c.Title, check.Also(ids[1:]...), check.Needs(c.Needs...), engine.Diagnosing, func(ctx context.Context, net *check.Network) {
			st := engine.NewStage(net)
			scenarios, err := c.Scenarios(st.SupportsAll)
			check.Must(err)
			st.RunScenarios(ctx, scenarios, len(scenarios), 0, "")
		})
	}
})

// withLargePayload gives each case a payload that spans several packets. Each case sends only two requests, as the result is not random.
func withLargePayload(cases []check.Case) []check.Case {
	for i := range cases {
		c := &cases[i]
		c.Payload = 64 << 10
		if c.Protocol == corev1.ProtocolUDP {
			c.Payload = 4000
		}
		c.Want, c.Shots = check.AllOf(c.Want, check.Carrying(c.Payload)), 2
	}
	return append(kit.Connections(cases), slices.DeleteFunc(cases, func(c check.Case) bool { return c.Protocol != corev1.ProtocolUDP })...)
}

var _ = ginkgo.Describe("a link that takes smaller packets", func() {
	check.It(spec.ProxyNarrowLinks, "forwards large TCP and UDP payloads when the endpoint's link has a smaller MTU", check.Long(), func(ctx context.Context, net *check.Network) {
		pod := net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: net.Name("narrow")}, Node: net.Node(0), Labels: map[string]string{"app": "app"}, Narrow: true})
		clients := kit.ClientPods(ctx, net)
		svc, addresses := kit.ExposeOutside(ctx, net, "app")
		want := check.AnsweredBy(pod)
		net.Expect(ctx, "the Service is created", withLargePayload(slices.Concat(
			kit.ToClusterIP(svc, want, append(clients, kit.Hosts(net)...)...), kit.Arrivals(net, 0, svc, addresses, want), kit.Arrivals(net, 1, svc, addresses, want)))...)
	})

	check.It(spec.ProxyNarrowLinks, "forwards large TCP and UDP payloads when the client's link has a smaller MTU", check.Long(), func(ctx context.Context, net *check.Network) {
		pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
		var cases, fromPod []check.Case
		for i, app := range []string{"app", "far"} {
			pod := pods[0]
			if i == 1 {
				pod = net.Backends(ctx, app, net.Node(1))[0]
			}
			svc, addresses := kit.ExposeOutside(ctx, net, app)
			want := check.AnsweredBy(pod)
			if i == 0 {
				want = check.AnsweredBy(pods...)
			}
			fromPod = append(fromPod, kit.ToClusterIP(svc, want, candidate.Client{})...)
			for k := range 2 {
				for _, c := range kit.Arrivals(net, k, svc, addresses, want) {
					c.From.Address = candidate.NarrowAddress
					cases = append(cases, c)
				}
			}
		}
		net.Expect(ctx, "Services are created", withLargePayload(cases)...)
		// Test the client pod with the small MTU last. Lowering a pod's MTU needs per-pod routes, and without them net.Start ends the check early.
		inside := check.FromPod(net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: net.Name("narrow")}, Node: net.Node(0), Narrow: true}))
		for i := range fromPod {
			fromPod[i].From = inside
		}
		net.Expect(ctx, "Services are created", withLargePayload(fromPod)...)
	})
})

var _ = ginkgo.Describe("endpoints outside of the cluster", func() {
	check.It(spec.ProxyOutsideBackends, "routes every address of a Service without a selector to endpoints outside the cluster", check.Long(), func(ctx context.Context, net *check.Network) {
		anyPorts := []candidate.PodPort{{Name: "tcp", Protocol: corev1.ProtocolTCP}, {Name: "udp", Protocol: corev1.ProtocolUDP}}
		var hostsOutside []candidate.Pod
		for i := range 2 {
			hostsOutside = append(hostsOutside, net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: net.Name("host")}, Node: net.Node(i), Ports: anyPorts, Outside: true}))
		}
		clients := kit.ClientPods(ctx, net)
		svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.WithoutSelector())
		for _, h := range hostsOutside { // each host listens on different ports, so each needs its own slice
			slice := net.Slice(svc, h)
			for i := range slice.Ports {
				slice.Ports[i].Port = new(int32(h.Ports[i].Number))
			}
			slice.Endpoints[0].NodeName = nil
			net.CreateSlice(ctx, slice)
		}
		want := check.AnsweredByEach(hostsOutside...)
		cases := kit.ToClusterIP(svc, want, append(clients, kit.Hosts(net)...)...)
		cases = append(cases, kit.Arrivals(net, 2, svc, addresses, want)...) // enter via node 2: the external clients of nodes 0 and 1 are the endpoints
		net.Expect(ctx, "EndpointSlices that point to external hosts are created", cases...)
	})
})
