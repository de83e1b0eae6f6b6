package proxy

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	. "github.com/service-conformance/conformance/internal/model/steps"
)

// keeping is the finalizer that some checks hold a Service with.
const keeping = "conformance.example.com/keep"

// deleteAfterPolicyChange deletes Services whose externalTrafficPolicy has changed, in each direction. A proxy with
// separate rules for each policy can lose track of some. Other checks test the change itself.
func deleteAfterPolicyChange(ctx context.Context, net *check.Network, pods []candidate.Pod, clients []candidate.Client) {
	ginkgo.GinkgoHelper()
	var gone []check.Case
	expose := func(name string, options ...check.ServiceOption) string {
		svc := exposeSelectorless(ctx, net, name, append(options, onNodePorts())...)
		net.CreateSlice(ctx, net.Slice(svc, pods...))
		gone = append(gone, everyAddress(net, svc, nil, check.NotBy(pods...), clients, slices.Concat(clients, outsiders(net)))...)
		return svc.Name
	}
	wasLocal, wasCluster := expose("was-local", externalLocal), expose("was-cluster")
	net.Expect(ctx, "more Services are created", caughtUp(ctx, net, pods[0], clients...)...)
	net.Change(ctx, wasLocal, `{"spec":{"externalTrafficPolicy":"Cluster"}}`)
	net.Change(ctx, wasCluster, `{"spec":{"externalTrafficPolicy":"Local"}}`)
	net.Expect(ctx, "their externalTrafficPolicy changes", caughtUp(ctx, net, pods[0], clients...)...)
	net.Unexpose(ctx, wasLocal)
	net.Unexpose(ctx, wasCluster)
	net.Expect(ctx, "Services are deleted after their externalTrafficPolicy changed", once(gone)...)
}

var _ = ginkgo.Describe("a Service", func() {
	traffic := inCluster.To(ClusterIP)
	declare(row{ID: "proxy-service-added-1", Requirement: spec.ProxyServiceAdded,
		Title: "serves a new Service whether its EndpointSlice is created before or after it", Steps: Steps{
			When("an EndpointSlice is created", Slice("early", 0, Endpoints(A0))),
			When("Services are created", Service("early"), Service("late", Endpoints(A1)), Service("app", Selects(A0, A1))).Then(
				traffic.Of("early").Gets(AnyOf(A0)), traffic.Of("late").Gets(AnyOf(A1)), traffic.Of("app").Gets(AnyOf(A0, A1))),
		}})

	check.It(spec.ProxyServiceRemoved, "stops serving every address of a deleted Service",
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			svc, addresses := exposeOutside(ctx, net, "app", withoutSelector())
			net.CreateSlice(ctx, net.Slice(svc, pods...)) // it stays when the Service goes
			others := append(outsiders(net), clients[2], check.Host(net.Node(1)))
			paths := func(want check.Want) []check.Case {
				return everyAddress(net, svc, addresses, want, slices.Concat(clients, hosts(net)), others)
			}
			net.Expect(ctx, "the Service is created", paths(check.AnsweredBy(pods...))...)
			net.Unexpose(ctx, svc.Name)
			net.Expect(ctx, "the Service is deleted", once(paths(check.NotBy(pods...)))...)
			if net.Claims(spec.FeatureNodePort) {
				deleteAfterPolicyChange(ctx, net, pods, clients)
			}
		})

	check.It(spec.ProxyFinalizerKeepsTraffic, "keeps serving a Service that is being deleted until its last finalizer is removed", check.Long(),
		func(ctx context.Context, net *check.Network) {
			pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			held := check.With(func(s *corev1.Service) { s.Finalizers = []string{keeping, keeping + "-longer"} })
			svc, addresses := exposeOutside(ctx, net, "app", withoutSelector(), held)
			slice := net.CreateSlice(ctx, net.Slice(svc, pods[0]))
			paths := func(want check.Want) []check.Case {
				return everyAddress(net, svc, addresses, want, slices.Concat(clients, hosts(net)), append(outsiders(net), clients[2]))
			}
			net.Expect(ctx, "the Service is created", paths(check.AnsweredBy(pods[0]))...)
			net.Unexpose(ctx, svc.Name)
			net.Expect(ctx, "its deletion is requested, then another Service is created",
				append(paths(check.AnsweredBy(pods[0])), caughtUp(ctx, net, pods[0], clients...)...)...)
			slice.Endpoints = net.Slice(svc, pods...).Endpoints
			net.UpdateSlice(ctx, slice)
			net.Change(ctx, svc.Name, `{"metadata":{"finalizers":["`+keeping+`"]}}`)
			net.Expect(ctx, "it gets another endpoint while one of two finalizers is left", paths(check.AnsweredByEach(pods...))...)
			net.LetGo(ctx, svc.Name)
			net.Expect(ctx, "its last finalizer is removed", once(paths(check.NotBy(pods...)))...)
		})
})
