package dns

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// ptrLookup returns a reverse lookup of address. Use it only after a forward lookup has returned that address, because a DNS
// server may forward a query for an unknown address out of the cluster.
func ptrLookup(address netip.Addr, want check.RecordsWant) check.Lookup {
	return check.Ask(candidate.PTR, candidate.ReverseName(address), want)
}

var _ = ginkgo.Describe("the DNS name of an address", func() {
	check.It(spec.ProxyDNSReverse, "answers a PTR query for a cluster IP with the name of the Service that currently has it",
		func(ctx context.Context, net *check.Network) {
			app, ports := net.Expose(ctx, kit.Exposed("app")), net.Expose(ctx, kit.Exposed("ports", kit.OnNodePorts()))
			at := func(svc *corev1.Service) netip.Addr { return check.ServiceAddress(svc, kit.ExposedPort).Addr() }
			net.ExpectRecords(ctx, "Services are created", clusterIPLookup(net, app), clusterIPLookup(net, ports))
			net.ExpectRecords(ctx, "their names resolve", ptrLookup(at(app), check.Names(dnsName(app))), ptrLookup(at(ports), check.Names(dnsName(ports))))
			net.Unexpose(ctx, app.Name)
			next := kit.Exposed("next", check.WithClusterIP(app.Spec.ClusterIP))
			next.Namespace = net.Namespace()
			for attempt := 1; ; attempt++ {
				made := net.Create(ctx, next)
				if made.Accepted() {
					break
				}
				if kit.Allocated(ctx, net)[app.Spec.ClusterIP] {
					check.Record("skipped", "cluster IP reuse, because the address was allocated to an unrelated Service: %s", made)
					return
				}
				if attempt == 3 { // a Service that was deleted in between can explain one rejection
					check.Abort("the cluster IP of a deleted Service could not be reused: %s", made)
				}
			}
			net.ExpectRecords(ctx, "another Service reuses the cluster IP", check.Ask(primaryRecordType(net), dnsName(next), check.ResolvesTo(at(app))))
			net.ExpectRecordsWithin(ctx, "its name resolves", kit.MissBound, ptrLookup(at(app), check.Names(dnsName(next))), ptrLookup(at(ports), check.Names(dnsName(ports))))
		})

	check.It(spec.ProxyDNSReverse, "answers PTR queries for both cluster IPs of a dual-stack Service", check.DualStack(),
		func(ctx context.Context, net *check.Network) {
			dual := net.Expose(ctx, kit.Exposed("dual", kit.InBothFamilies()))
			var forward, back []check.Lookup
			for _, family := range []corev1.IPFamily{net.PrimaryFamily(), net.OtherFamily()} {
				a := kit.AtFamily(dual, family).Addr()
				forward, back = append(forward, check.Ask(addressRecordType(family), dnsName(dual), check.ResolvesTo(a))), append(back, ptrLookup(a, check.Names(dnsName(dual))))
			}
			net.ExpectRecords(ctx, "the Service is created", forward...)
			net.ExpectRecords(ctx, "its name resolves", back...)
		})

	check.It(spec.ProxyDNSHeadlessReverse, "answers PTR queries for the endpoints of a headless Service, with or without a hostname",
		func(ctx context.Context, net *check.Network) {
			pods := []candidate.Pod{startPodWithHostname(ctx, net, 0, "app", "web-0"), startPodWithHostname(ctx, net, 1, "app", "web-1")}
			pods = append(pods, kit.OwnBackends(ctx, net, pods[0].Labels, net.Node(0))...) // a new pod, as a reused pod's PTR record may be cached
			svc := net.Expose(ctx, headlessService("app"))
			ports := net.ExpectRecords(ctx, "the Service is created", podIPsLookup(net, svc, pods...),
				check.Ask(candidate.SRV, srvName(svc, "tcp", "tcp"), check.SomeRecords(len(pods))))[1]
			var names []check.Lookup
			for _, r := range ports.Records {
				names = append(names, check.Ask(primaryRecordType(net), r.Target, check.SomeRecords(1)))
			}
			var back []check.Lookup
			for i, answer := range net.ExpectRecords(ctx, "the targets of the SRV records are queried", names...) {
				back = append(back, ptrLookup(answer.Records[0].Address, check.NamesWith(names[i].Name)))
			}
			net.ExpectRecords(ctx, "their names resolve", back...)
		})
})
