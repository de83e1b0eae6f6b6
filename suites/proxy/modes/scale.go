package modes

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("many Services", func() {
	check.It(spec.ProxyScale, "applies simultaneous endpoint changes to 60 Services on every node", check.Disruptive("it updates 60 Services at once"), check.Long(), check.Backends(3),
		func(ctx context.Context, net *check.Network) {
			const many = 60
			old, clients := kit.BackendsAndClients(ctx, net, "old", net.Node(0), net.Node(1))
			next := net.Backends(ctx, "next", net.Node(1), net.Node(2))
			services, lists := make([]*corev1.Service, many), make([]*discoveryv1.EndpointSlice, many)
			all := func(change func(i int)) {
				kit.ByWriters(many, change)
				if lists[many-1] == nil { // the goroutine that should have created the last EndpointSlice has failed
					check.Abort("a Service could not be created")
				}
			}
			everywhere := func(pods []candidate.Pod) []check.Case {
				var cases []check.Case
				for i, svc := range services {
					for k, c := range clients {
						cases = append(cases, check.Case{From: c, To: check.ServiceAddress(svc, kit.ExposedPort), Protocol: kit.InTurn(i + k), Want: check.AnsweredBy(pods...), Shots: 1})
					}
				}
				return cases
			}
			all(func(i int) {
				services[i] = kit.ExposeSelectorless(ctx, net, net.Name("app"))
				lists[i] = net.CreateSlice(ctx, net.Slice(services[i], old...))
			})
			net.Expect(ctx, "60 Services are created", everywhere(old)...)
			all(func(i int) {
				lists[i].Endpoints = net.Slice(services[i], next...).Endpoints
				lists[i] = net.UpdateSlice(ctx, lists[i])
			})
			net.Expect(ctx, "the endpoints of 60 Services are replaced", everywhere(next)...)
		})
})
