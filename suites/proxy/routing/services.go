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
		}})

	// A proxy that has separate rules for each externalTrafficPolicy may leave stale ones behind if the policy changes before the deletion.
	both := Pods().To(ClusterIP).And(From(Pods(), Outside()).To(EveryNodePort).Alternating()).Of("was-local", "was-cluster")
	engine.Declare(engine.Row{ID: "proxy-service-removed-4", Requirement: spec.ProxyServiceRemoved, Options: engine.Options{check.Claiming(spec.FeatureNodePort)},
		Title: "stops serving a Service that is deleted after its externalTrafficPolicy changed", Steps: Steps{
			When("Services are created", Service("was-local", nodePorts, ExternalLocal), Service("was-cluster", nodePorts)).SeenBy(Pods()),
			When("their externalTrafficPolicy changes", Service("was-local", ExternalCluster), Service("was-cluster", ExternalLocal)).SeenBy(Pods()),
			When("Services are deleted after their externalTrafficPolicy changed", Delete("was-local"), Delete("was-cluster")).Then(
				both.Former().Gets(NoneOf(A0, A1))),
		}})

	inside, outside := From(Pods(0), Hosts(1)).To(ClusterIP), Outside(0, 1)
	engine.Declare(engine.Row{ID: "proxy-service-recreated-2", Requirement: spec.ProxyServiceRecreated,
		Title: "serves a Service that is deleted and created again at once", Steps: Steps{
			When("the Service is created", Service("app", Endpoints(A0))).Then(inside.Gets(AnyOf(A0))),
			When("it is deleted and created again", Recreate("app")).Then(inside.Gets(AnyOf(A0))).SeenBy(Pods(0), Hosts(1)),
			When("it is deleted and created again with another endpoint", Recreate("app", Endpoints(A1))).Then(inside.Gets(AnyOf(A1))),
		}})

	engine.Declare(engine.Row{ID: "proxy-address-withdrawn-2", Requirement: spec.ProxyAddressWithdrawn,
		Title: "stops serving a port, an external IP, a load balancer IP and the node ports once each is replaced or removed", Steps: Steps{
			When("the Service is created", Service("app", Exposed, Endpoints(A0))).Then(inside.And(outside.To(ExternalAddresses)).Gets(AnyOf(A0))),
			When("its external IP and load balancer IP are replaced", Service("app", ExternalIPs(2), Ingress(3))).Then(
				inside.Gets(AnyOf(A0)), outside.To(ExternalIP, LoadBalancerIP).Gets(AnyOf(A0)), outside.To(ExternalIP, LoadBalancerIP).Former().Gets(NoneOf(A0))),
			When("its type becomes ClusterIP, with another port", Service("app", Ingress(), TypeClusterIP, ExternalIPs(), PortNumber(81))).Then(
				inside.Gets(AnyOf(A0)), inside.And(outside.To(ExternalAddresses)).Former().Gets(NoneOf(A0))),
		}})

	engine.Declare(engine.Row{ID: "proxy-services-independent-2", Requirement: spec.ProxyServicesIndependent,
		Title: "keeps serving a Service while another with a similar name and the same endpoints is updated and deleted", Steps: Steps{
			When("two Services are created", Service("app-2", Endpoints(A0, A1)), Service("app", Endpoints(A0, A1))).Then(
				inside.Of("app", "app-2").Gets(EachOf(A0, A1))),
			When("an endpoint becomes unready for one of them", Service("app", Endpoints(A0.Unready(), A1))).Then(
				inside.Of("app").Gets(AnyOf(A1)), inside.Of("app-2").Gets(EachOf(A0, A1))),
			When("that Service and its EndpointSlice are deleted", DeleteSlice("app", 0), Delete("app")).Then(
				inside.Of("app-2").Gets(EachOf(A0, A1))).SeenBy(Pods(0), Hosts(1)),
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
				append(paths(check.AnsweredBy(pods[0])), kit.CaughtUp(ctx, net, clients...)...)...)
			slice.Endpoints = net.Slice(svc, pods...).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Change(ctx, svc.Name, `{"metadata":{"finalizers":["`+kit.Finalizer+`"]}}`)
			net.Expect(ctx, "it gets another endpoint while one of two finalizers is left", paths(check.AnsweredByEach(pods...))...)
			net.LetGo(ctx, svc.Name)
			net.Expect(ctx, "its last finalizer is removed", kit.Once(paths(check.NotBy(pods...)))...)
		})
})
