package proxy

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// externalHost is a name that nobody has (RFC 2606).
const externalHost = "host.example.com"

var _ = ginkgo.Describe("type ExternalName", func() {
	check.It(spec.ProxyExternalNameNotProxied, "does not proxy an ExternalName Service that has a selector, externalIPs and an EndpointSlice",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			external := net.ExternalAddress()
			alias := net.Expose(ctx, kit.Exposed("app", selecting("app"), onExternalIPs(external), check.OfType(corev1.ServiceTypeExternalName),
				check.With(func(s *corev1.Service) { s.Spec.ExternalName = externalHost })))
			net.CreateSlice(ctx, net.Slice(alias, pods...))
			callers := append(outsiders(net), clients...)
			// The same address is served where a Service that is proxied has it.
			net.Expose(ctx, check.Service("other", selecting("app"), onExternalIPs(external),
				check.WithPorts(check.Port("", corev1.ProtocolTCP, 81, check.BackendPort))))
			cases := slices.Concat(once(eachWay(kit.ExposedAt(external), check.NotBy(pods...), callers...)), kit.CaughtUp(ctx, net, pods[0], clients...))
			for _, c := range callers {
				cases = append(cases, check.Case{From: c, To: netip.AddrPortFrom(external, 81), Want: check.AnsweredBy(pods...)})
			}
			net.Expect(ctx, "a Service of type ExternalName is created, and then others", cases...)
		})

	check.It(spec.ProxyExternalNameNotProxied, "does not expose the pods of an ExternalName Service that has ports, a selector and an EndpointSlice",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			port := net.HostPort()
			alias := net.Expose(ctx, check.Service("app", check.ExternalName(externalHost), selecting("app"),
				check.WithPorts(check.Port("", corev1.ProtocolTCP, int32(port), check.BackendPort))))
			net.CreateSlice(ctx, net.Slice(alias, pods...))
			// It has no address of its own, unless the API server wrongly gave it a cluster IP.
			addresses := []netip.Addr{nodeAddress(net, 0), nodeAddress(net, 1)}
			if a, err := netip.ParseAddr(alias.Spec.ClusterIP); err == nil {
				addresses = append(addresses, a)
			}
			settled(ctx, net, pods[0], clients...)
			var cases []check.Case
			for _, a := range addresses {
				cases = append(cases, connections(eachWay(netip.AddrPortFrom(a, uint16(port)), kit.NotBy(pods...), clients...))...)
			}
			net.Expect(ctx, "a Service of type ExternalName is created, and then another", cases...)
		})

	check.It(spec.ProxyExternalNameStopsProxying, "stops proxying a Service when its type becomes ExternalName and resumes when it changes back",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			external := net.ExternalAddress()
			svc := exposeSelectorless(ctx, net, "app", onNodePorts(), onExternalIPs(external))
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			inside := append(clients, check.Host(net.Node(0)))
			everywhere := func(svc *corev1.Service, want check.Want) []check.Case {
				return slices.Concat(
					toClusterIP(svc, want, inside...), toNodePorts(net, svc, want, outsiders(net)...),
					eachWay(kit.ExposedAt(external), want, outsiders(net)...))
			}
			net.Expect(ctx, "the Service is created", everywhere(svc, check.AnsweredBy(pods...))...)
			net.Change(ctx, svc.Name, `{"spec":{"type":"ExternalName","externalName":"`+externalHost+`"}}`)
			net.Expect(ctx, "its type becomes ExternalName", append(once(everywhere(svc, check.NotBy(pods...))), kit.CaughtUp(ctx, net, pods[0], inside...)...)...)
			now := net.Change(ctx, svc.Name, `{"spec":{"type":"NodePort","externalName":null}}`)
			net.Expect(ctx, "its type becomes NodePort", everywhere(now, check.AnsweredByEach(pods...))...)
		})

	engine.Declare(engine.Row{ID: "proxy-externalname-stops-proxying-2", Requirement: spec.ProxyExternalNameStopsProxying,
		Title: "starts proxying a Service that was created as ExternalName when its type changes", Steps: Steps{
			When("another Service is created", Service("app", TypeExternalName, Endpoints(A0, A1))).SeenBy(Pods()),
			When("its type becomes ClusterIP", Service("app", TypeClusterIP)).Then(Pods().To(ClusterIP).Gets(AnyOf(A0, A1))),
		}})
})
