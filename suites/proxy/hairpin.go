package proxy

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

var _ = ginkgo.Describe("a backend", func() {
	check.It(spec.ProxyHairpin, "lets a Service's only pod reach itself through the cluster IP",
		func(ctx context.Context, net *check.Network) {
			pod := net.Backends(ctx, "app", net.Node(1))[0]
			svc := net.Expose(ctx, exposed("app"))
			net.Expect(ctx, "the Service is created", toClusterIP(svc, check.AnsweredBy(pod), check.FromPod(pod))...)
		})

	check.It(spec.ProxyHairpinDeclared, "lets a pod reach itself through every address of its Service", check.MayFail(spec.ProxyHairpin),
		func(ctx context.Context, net *check.Network) {
			pod := net.Backends(ctx, "app", net.Node(1))[0]
			svc, addresses := exposeOutside(ctx, net, "app")
			self, want := check.FromPod(pod), check.AnsweredBy(pod)
			cases := append(check.About(spec.ProxyHairpin, toClusterIP(svc, want, self)...), toNodePorts(net, svc, want, self)...)
			for _, a := range addresses {
				cases = append(cases, eachWay(exposedAt(a), want, self)...)
			}
			net.Expect(ctx, "the Service is created", cases...)
		})

	check.It(spec.ProxyEndpointWithoutNodeRemote, "lets a pod reach itself through its Service when its endpoint has no nodeName",
		func(ctx context.Context, net *check.Network) {
			pod := net.Backends(ctx, "app", net.Node(1))[0]
			svc := net.Expose(ctx, exposed("app", withoutSelector()))
			slice := net.Slice(svc, pod)
			slice.Endpoints[0].NodeName = nil
			net.CreateSlice(ctx, slice)
			want := check.AnsweredBy(pod)
			// The other client shows that the Service is served.
			net.Expect(ctx, "the Service is created", append(toClusterIP(svc, want, net.ClientPod(ctx, net.Node(1))), check.Essential(toClusterIP(svc, want, check.FromPod(pod))...)...)...)
		})

	check.It(spec.ProxyHairpin, "lets a pod reach itself and the other endpoints through its Service's cluster IP",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(0), net.Node(1))
			svc := net.Expose(ctx, exposed("app"))
			var cases []check.Case
			for _, pod := range pods {
				cases = append(cases, clusterIPCalls(svc, check.AnsweredByEach(pods...), check.FromPod(pod))...)
			}
			net.Expect(ctx, "the Service is created", cases...)
		})

	// This holds whatever hairpin declares, so the probes do not go through Expect, which would leave them out.
	check.It(spec.ProxyClusterIPReachable, "lets a pod reach the other endpoint of its own Service, whether or not it can reach itself",
		func(ctx context.Context, net *check.Network) {
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, net.Node(0))
			svc := net.Expose(ctx, exposed("app"))
			self, other, to := check.FromPod(pods[0]), pods[1], check.ServiceAddress(svc, exposedPort)
			reached := func(from candidate.Client) bool { // one connection at a time, because those to itself may time out
				for range check.TrialsUntil(0.5) {
					if net.Send(ctx, candidate.Probe{From: from, To: to, Protocol: corev1.ProtocolTCP})[0][0].Pod == other.PodName {
						return true
					}
				}
				return false
			}
			net.Expect(ctx, "the Service is created", check.Case{From: client, To: to, Want: check.AnsweredBy(pods...)})
			if !reached(client) {
				check.LeaveUnjudged("", "no client on node %s reaches pod %s, because the proxy does not spread connections", net.Node(0), other.Name)
			}
			ownAddress(ctx, net, self, other) // positive control
			Expect(reached(self), check.As("connections from pod %s to its own Service at %s", pods[0].Name, to).
				Expected("some reach the other endpoint, %s", other.Name).Observed("none does")).To(BeTrue(), "whether any connection from pod %s to %s reached the other endpoint, %s", pods[0].Name, to, other.Name)
		})
})
