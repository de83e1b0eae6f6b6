package policies

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("a node whose endpoints are all terminating", func() {
	check.It(spec.ProxyHealthCheckHealthyServes, "fails its health check or keeps serving when a node's only endpoint is terminating",
		check.MayFail(spec.ProxyHealthCheckLocalEndpoints, spec.ProxyExternalLocalNodeEndpoints),
		func(ctx context.Context, net *check.Network) {
			pods, client := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.ClientPod(ctx, net.Node(0))
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.WithoutSelector(), kit.ExternalLocal)
			slice := net.CreateSlice(ctx, net.Slice(svc, pods...))
			health := kit.HealthAt(net, 0, svc, kit.Health(1))
			traffic := net.WithinClaims(kit.Connections(kit.Arrivals(net, 0, svc, addresses, check.AnsweredBy(pods[0])))...)
			net.Expect(ctx, "the Service is created", slices.Concat(
				check.About(spec.ProxyHealthCheckLocalEndpoints, health), check.About(spec.ProxyExternalLocalNodeEndpoints, traffic...))...)

			slice.Endpoints[0].Conditions = discoveryv1.EndpointConditions{Ready: new(false), Serving: new(true), Terminating: new(true)}
			net.UpdateSlice(ctx, slice)
			kit.Settled(ctx, net, client)
			holds := func(c check.Case) bool {
				return c.Want.Met(net.Send(ctx, candidate.Probe{From: c.From, To: c.To, Protocol: corev1.ProtocolTCP, Path: c.Path})[0])
			}
			kit.Converge(ctx, net, "the only endpoint on a node starts terminating", func(g Gomega) {
				for _, c := range traffic {
					g.Expect(!holds(health) || holds(c), check.As("node %s, whose only endpoint is terminating", net.Node(0)).
						Expected("it fails its health check, or %s answers at %s", pods[0].Name, c.To).
						Observed("its health check returns HTTP 200, and that pod does not answer")).To(BeTrue())
				}
			})
		})
})
