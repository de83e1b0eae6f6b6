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

// expectShortNamesResolve starts the client pod and tests its DNS search list. A bare Service name must resolve only in the pod's own
// namespace, and <name>.<namespace> must resolve for any namespace.
func expectShortNamesResolve(ctx context.Context, net *check.Network, client candidate.Pod) {
	ginkgo.GinkgoHelper()
	other := net.NewNamespace(ctx)
	inOther := check.With(func(s *corev1.Service) { s.Namespace = other })
	own := kit.ExposeSelectorless(ctx, net, "app")
	namesake, foreign := kit.ExposeSelectorless(ctx, net, "app", inOther), kit.ExposeSelectorless(ctx, net, "foreign", inOther)
	client.Name, client.Node, client.Ports = net.Name("client"), net.Node(0), []candidate.PodPort{}
	client = net.Start(ctx, client)
	srv := check.LeadsTo(check.Target{Name: dnsName(own), Port: kit.ExposedPort})
	// Wait until the full names resolve. If a short name were looked up too early, a DNS cache would keep the negative response.
	net.ExpectRecords(ctx, "Services are created in two namespaces",
		clusterIPLookup(net, own), clusterIPLookup(net, namesake), clusterIPLookup(net, foreign), check.Ask(candidate.SRV, srvName(own, "tcp", "tcp"), srv))
	short := func(name string, svc *corev1.Service) check.Lookup {
		return check.Ask(primaryRecordType(net), name, clusterIPLookup(net, svc).Want).From(client)
	}
	net.ExpectRecords(ctx, "a pod in namespace "+own.Namespace+" looks up short names",
		short("app", own), short("app."+own.Namespace, own), short(dnsName(own), own),
		short("app."+other, namesake), short(dnsName(namesake), namesake), short("foreign."+other, foreign),
		check.Ask(primaryRecordType(net), "foreign", check.NoRecords()).From(client),
		check.Ask(candidate.SRV, srvName(own, "tcp", "tcp"), srv).From(client))
}

var _ = ginkgo.Describe("the DNS search list of a pod", func() {
	check.It(spec.ProxyDNSSearchPath, "resolves short Service names relative to the namespace of the client pod",
		func(ctx context.Context, net *check.Network) { expectShortNamesResolve(ctx, net, candidate.Pod{}) })

	check.It(spec.ProxyDNSSearchPathHostNetwork, "resolves short Service names in a hostNetwork pod with dnsPolicy ClusterFirstWithHostNet",
		func(ctx context.Context, net *check.Network) {
			if net.Declared(spec.HostAccess) != "served" {
				check.LeaveUnjudged(check.ByImplementation, "a hostNetwork pod reaches the cluster DNS through its cluster IP, and the host network is not served")
			}
			expectShortNamesResolve(ctx, net, candidate.Pod{HostNetwork: true})
		})
})
