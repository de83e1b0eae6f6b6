package routing

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("the label service-proxy-name", func() {
	inside := From(Pods(), Hosts(0))
	ignored := inside.To(ClusterIP).And(kit.FromOutside).Gets(NoneOf(A0, A1))
	engine.Declare(engine.Row{ID: "proxy-service-proxy-name-1", Requirement: spec.ProxyServiceProxyName, Options: engine.Options{check.Long()},
		Title: "does not proxy a Service while it has the service-proxy-name label", Steps: Steps{
			When("a Service with the label is created, and then another", Service("app", Selects(A0, A1), Exposed, OtherProxy(true))).Then(ignored).SeenBy(inside),
			When("the label is removed", Service("app", OtherProxy(false))).Then(
				inside.To(ClusterIP).Alternating().Gets(EachOf(A0, A1)), kit.FromOutside.Gets(AnyOf(A0, A1))),
			When("the label is set", Service("app", OtherProxy(true))).Then(ignored).SeenBy(inside),
		}})
})

var _ = ginkgo.Describe("the label headless", func() {
	check.It(spec.ProxyHeadlessLabel, "proxies a Service that has a cluster IP even if it has the service.kubernetes.io/headless label",
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			callers := append(clients, kit.Hosts(net)...)
			labeled, later := net.Expose(ctx, kit.Exposed("app", kit.WithLabel(corev1.IsHeadlessService, ""))), net.Expose(ctx, kit.Exposed("later", kit.Selecting("app")))
			served := func(svc *corev1.Service) []check.Case {
				return kit.ToClusterIP(svc, check.AnsweredBy(pods...), callers...)
			}
			net.Expect(ctx, "Services with and without the label are created", append(served(labeled), served(later)...)...)
			net.Change(ctx, later.Name, `{"metadata":{"labels":{"`+corev1.IsHeadlessService+`":""}}}`)
			kit.Settled(ctx, net, callers...)
			net.ExpectNow(ctx, "the label is set", served(later)...)
			net.Change(ctx, labeled.Name, `{"metadata":{"labels":{"`+corev1.IsHeadlessService+`":null}}}`)
			net.Expect(ctx, "the label is removed", served(labeled)...)
		})
})
