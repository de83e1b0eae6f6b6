package routing

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

var _ = ginkgo.Describe("a Service", func() {
	traffic := kit.InCluster.To(ClusterIP)
	engine.Declare(engine.Row{ID: "proxy-service-added-1", Requirement: spec.ProxyServiceAdded,
		Title: "serves a new Service whether its EndpointSlice is created before or after it", Steps: Steps{
			When("an EndpointSlice is created", Slice("early", 0, Endpoints(A0))),
			When("Services are created", Service("early"), Service("late", Endpoints(A1)), Service("app", Selects(A0, A1))).Then(
				traffic.Of("early").Gets(AnyOf(A0)), traffic.Of("late").Gets(AnyOf(A1)), traffic.Of("app").Gets(AnyOf(A0, A1))),
		}})

	others, nodePorts := From(Outside(), Pods(2), Hosts(1)), All(TypeNodePort, Endpoints(A0, A1))
	traffic = traffic.And(others.To(EveryNodePort).Alternating(), others.To(ExternalIP, LoadBalancerIP))
	engine.Declare(engine.Row{ID: "proxy-service-removed-1", Requirement: spec.ProxyServiceRemoved,
		Title: "stops serving every address of a deleted Service", Steps: Steps{
			When("the Service is created", Service("app", Exposed, Endpoints(A0, A1))).Then(traffic.Gets(AnyOf(A0, A1))),
			When("the Service is deleted", Delete("app")).Then(traffic.Former().Gets(NoneOf(A0, A1))),
			// A proxy that has separate rules for each externalTrafficPolicy may leave stale ones behind if the policy changes before the deletion.
			When("more Services are created", Service("was-local", nodePorts, ExternalLocal), Service("was-cluster", nodePorts)).SeenBy(Pods()).If(spec.FeatureNodePort),
			When("their externalTrafficPolicy changes", Service("was-local", ExternalCluster), Service("was-cluster", ExternalLocal)).SeenBy(Pods()).If(spec.FeatureNodePort),
			When("Services are deleted after their externalTrafficPolicy changed", Delete("was-local"), Delete("was-cluster")).Then(
				Pods().To(ClusterIP).And(From(Pods(), Outside()).To(EveryNodePort).Alternating()).Of("was-local", "was-cluster").Former().Gets(NoneOf(A0, A1))).If(spec.FeatureNodePort),
		}})

	check.It(spec.ProxyFinalizerKeepsTraffic, "keeps serving a Service that is being deleted until its last finalizer is removed", check.Long(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			held := check.With(func(s *corev1.Service) { s.Finalizers = []string{kit.Finalizer, kit.Finalizer + "-longer"} })
			svc, addresses := kit.ExposeOutside(ctx, net, "app", kit.WithoutSelector(), held)
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			paths := func(want check.Want) []check.Case {
				return kit.EveryAddress(net, svc, addresses, want, slices.Concat(clients, kit.Hosts(net)), append(kit.Outsiders(net), clients[2]))
			}
			net.Expect(ctx, "the Service is created", paths(check.AnsweredBy(pods[0]))...)
			net.Unexpose(ctx, svc.Name)
			net.Expect(ctx, "its deletion is requested, then another Service is created",
				append(paths(check.AnsweredBy(pods[0])), kit.CaughtUp(ctx, net, pods[0], clients...)...)...)
			slice.Endpoints = net.Slice(svc, pods...).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Change(ctx, svc.Name, `{"metadata":{"finalizers":["`+kit.Finalizer+`"]}}`)
			net.Expect(ctx, "it gets another endpoint while one of two finalizers is left", paths(check.AnsweredByEach(pods...))...)
			net.LetGo(ctx, svc.Name)
			net.Expect(ctx, "its last finalizer is removed", kit.Once(paths(check.NotBy(pods...)))...)
		})
})
