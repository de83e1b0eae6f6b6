package dns

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// resolvesShortNames starts the pod, and asserts what it resolves through its search list.
func resolvesShortNames(ctx context.Context, net *check.Network, client candidate.Pod) {
	ginkgo.GinkgoHelper()
	other := net.NewNamespace(ctx)
	inOther := check.With(func(s *corev1.Service) { s.Namespace = other })
	own := kit.ExposeSelectorless(ctx, net, "app")
	namesake, foreign := kit.ExposeSelectorless(ctx, net, "app", inOther), kit.ExposeSelectorless(ctx, net, "foreign", inOther)
	client.Name, client.Node, client.Ports = net.Name("client"), net.Node(0), []candidate.PodPort{}
	client = net.Start(ctx, client)
	srv := check.LeadsTo(check.Target{Name: nameOf(own), Port: kit.ExposedPort})
	// A cache would keep the misses of a search that came too early.
	net.ExpectRecords(ctx, "Services are created in two namespaces",
		named(net, own), named(net, namesake), named(net, foreign), check.Ask(candidate.SRV, portOf(own, "tcp", "tcp"), srv))
	short := func(name string, svc *corev1.Service) check.Lookup {
		return check.Ask(primaryType(net), name, named(net, svc).Want).From(client)
	}
	net.ExpectRecords(ctx, "a pod in namespace "+own.Namespace+" looks up short names",
		short("app", own), short("app."+own.Namespace, own), short(nameOf(own), own),
		short("app."+other, namesake), short(nameOf(namesake), namesake), short("foreign."+other, foreign),
		check.Ask(primaryType(net), "foreign", check.NoRecords()).From(client),
		check.Ask(candidate.SRV, portOf(own, "tcp", "tcp"), srv).From(client))
}

var _ = ginkgo.Describe("the DNS search list of a pod", func() {
	check.It(spec.ProxyDNSSearchPath, "resolves short Service names relative to the namespace of the client pod",
		func(ctx context.Context, net *check.Network) { resolvesShortNames(ctx, net, candidate.Pod{}) })

	check.It(spec.ProxyDNSSearchPathHostNetwork, "resolves short Service names in a hostNetwork pod with dnsPolicy ClusterFirstWithHostNet",
		func(ctx context.Context, net *check.Network) {
			if net.Declared(spec.HostAccess) != "served" {
				check.LeaveUnjudged(check.ByImplementation, "a hostNetwork pod reaches the cluster DNS through its cluster IP, and host-access is not declared")
			}
			resolvesShortNames(ctx, net, candidate.Pod{HostNetwork: true})
		})
})
