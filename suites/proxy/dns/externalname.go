package dns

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

var _ = ginkgo.Describe("type ExternalName", func() {
	check.It(spec.ProxyExternalNameNotProxied, "does not proxy an ExternalName Service that has a selector, externalIPs and an EndpointSlice",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			external := net.ExternalAddress()
			alias := net.Expose(ctx, kit.Exposed("app", kit.Selecting("app"), kit.OnExternalIPs(external), check.OfType(corev1.ServiceTypeExternalName),
				check.With(func(s *corev1.Service) { s.Spec.ExternalName = kit.ExternalHost })))
			net.CreateSlice(ctx, net.Slice(alias, pods...))
			callers := append(kit.Outsiders(net), clients...)
			cases := append(kit.Once(kit.EachWay(kit.ExposedAt(external), check.NotBy(pods...), callers...)), externalIPControls(ctx, net, clients)...)
			net.Expect(ctx, "a Service of type ExternalName is created, and then others", cases...)
		})

	check.It(spec.ProxyExternalNameNotProxied, "does not expose the pods of an ExternalName Service that has ports, a selector and an EndpointSlice",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			port := net.HostPort()
			alias := net.Expose(ctx, check.Service("app", check.ExternalName(kit.ExternalHost), kit.Selecting("app"),
				check.WithPorts(check.Port("", corev1.ProtocolTCP, int32(port), check.BackendPort))))
			net.CreateSlice(ctx, net.Slice(alias, pods...))
			// An ExternalName Service has no IP, so probe the node IPs. Also probe the cluster IP if the API server wrongly allocated one.
			addresses := []netip.Addr{kit.NodeAddress(net, 0), kit.NodeAddress(net, 1)}
			if a, err := netip.ParseAddr(alias.Spec.ClusterIP); err == nil {
				addresses = append(addresses, a)
			}
			kit.Settled(ctx, net, clients...)
			var cases []check.Case
			for _, a := range addresses {
				cases = append(cases, kit.Connections(kit.EachWay(netip.AddrPortFrom(a, uint16(port)), kit.NotBy(pods...), clients...))...)
			}
			net.Expect(ctx, "a Service of type ExternalName is created, and then another", cases...)
		})

	check.It(spec.ProxyExternalNameStopsProxying, "stops proxying a Service when its type becomes ExternalName and resumes when it changes back",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			external := net.ExternalAddress()
			svc := kit.ExposeSelectorless(ctx, net, "app", kit.OnNodePorts(), kit.OnExternalIPs(external))
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			inside := append(clients, check.Host(net.Node(0)))
			everywhere := func(svc *corev1.Service, want check.Want) []check.Case {
				return slices.Concat(
					kit.ToClusterIP(svc, want, inside...), kit.ToNodePorts(net, svc, want, kit.Outsiders(net)...),
					kit.EachWay(kit.ExposedAt(external), want, kit.Outsiders(net)...))
			}
			net.Expect(ctx, "the Service is created", everywhere(svc, check.AnsweredBy(pods...))...)
			net.Change(ctx, svc.Name, `{"spec":{"type":"ExternalName","externalName":"`+kit.ExternalHost+`"}}`)
			net.Expect(ctx, "its type becomes ExternalName", append(kit.Once(everywhere(svc, check.NotBy(pods...))), kit.CaughtUp(ctx, net, inside...)...)...)
			now := net.Change(ctx, svc.Name, `{"spec":{"type":"NodePort","externalName":null}}`)
			net.Expect(ctx, "its type becomes NodePort", everywhere(now, check.AnsweredByEach(pods...))...)
		})

	engine.Declare(engine.Row{ID: "proxy-externalname-stops-proxying-2", Requirement: spec.ProxyExternalNameStopsProxying,
		Title: "starts proxying a Service that was created as ExternalName when its type changes", Steps: Steps{
			When("another Service is created", Service("app", TypeExternalName, Endpoints(A0, A1))).SeenBy(Pods()),
			When("its type becomes ClusterIP", Service("app", TypeClusterIP)).Then(Pods().To(ClusterIP).Gets(AnyOf(A0, A1))),
		}})
})
