package dns

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// cnameLookups returns CNAME, A and AAAA lookups of the name of svc, each of which expects a CNAME record that points to target.
func cnameLookups(svc *corev1.Service, target string) []check.Lookup {
	var lookups []check.Lookup
	for _, t := range []candidate.RecordType{candidate.CNAME, candidate.A, candidate.AAAA} {
		lookups = append(lookups, check.Ask(t, dnsName(svc), check.AliasFor(target)))
	}
	return lookups
}

// wantCNAMEInClusterDomain returns the expectation of a CNAME record whose target is name followed by the cluster domain or cluster.local.
func wantCNAMEInClusterDomain(name string) check.RecordsWant {
	short, full := check.AliasFor(name), check.AliasFor(name+".cluster.local.")
	return check.RecordsWant{Text: full.Text, Met: func(q candidate.Question, answer candidate.Resolution) bool {
		return short.Met(q, answer) || full.Met(q, answer)
	}}
}

// wantCNAMEWithAddress extends a CNAME expectation: the same DNS response must also contain an A or AAAA record with the given IP.
func wantCNAMEWithAddress(alias check.RecordsWant, address netip.Addr) check.RecordsWant {
	return check.RecordsWant{Text: alias.Text + " and " + address.String(), Met: func(q candidate.Question, answer candidate.Resolution) bool {
		return alias.Met(q, answer) && slices.ContainsFunc(answer.Records, func(r candidate.Record) bool { return r.Type == q.Type && r.Address == address })
	}}
}

var _ = ginkgo.Describe("the DNS name of a Service of type ExternalName", func() {
	check.It(spec.ProxyDNSExternalName, "answers queries for a Service with a CNAME to its externalName while its type is ExternalName",
		func(ctx context.Context, net *check.Network) {
			svc := net.Expose(ctx, check.Service("alias", check.ExternalName(kit.ExternalHost)))
			net.ExpectRecords(ctx, "the Service is created", cnameLookups(svc, kit.ExternalHost+".")...)
			net.Change(ctx, svc.Name, `{"spec":{"externalName":"other.example.com"}}`)
			net.ExpectRecords(ctx, "its externalName is changed", cnameLookups(svc, "other.example.com.")...)
			svc = net.Change(ctx, svc.Name, `{"spec":{"type":"ClusterIP","externalName":null,"ports":[{"port":80}]}}`)
			net.ExpectRecords(ctx, "its type becomes ClusterIP", clusterIPLookup(net, svc))
			net.Change(ctx, svc.Name, `{"spec":{"type":"ExternalName","externalName":"`+kit.ExternalHost+`"}}`)
			net.ExpectRecords(ctx, "its type becomes ExternalName", cnameLookups(svc, kit.ExternalHost+".")...)
			net.Unexpose(ctx, svc.Name)
			net.ExpectRecords(ctx, "the Service is deleted", check.Ask(candidate.CNAME, dnsName(svc), check.NoRecords()))
		})

	check.It(spec.ProxyDNSExternalName, "returns the CNAME of an ExternalName Service with a selector or an in-cluster or missing target",
		func(ctx context.Context, net *check.Network) {
			target := net.Expose(ctx, kit.Exposed("target", kit.WithoutSelector()))
			to := func(name string, options ...check.ServiceOption) (*corev1.Service, string) {
				full := name + "." + target.Namespace + ".svc"
				return net.Expose(ctx, check.Service("alias-"+name, append(options, check.ExternalName(full+"."+net.ClusterDomain(ctx)))...)), full
			}
			exists, existing := to(target.Name)
			dangling, missing := to("missing")
			selector := net.Expose(ctx, check.Service("selecting", check.ExternalName(kit.ExternalHost), kit.Selecting("app")))
			net.ExpectRecords(ctx, "Services are created",
				check.Ask(candidate.CNAME, dnsName(exists), wantCNAMEInClusterDomain(existing)),
				check.Ask(candidate.CNAME, dnsName(dangling), wantCNAMEInClusterDomain(missing)),
				check.Ask(candidate.CNAME, dnsName(selector), check.AliasFor(kit.ExternalHost+".")))
		})

	check.It(spec.ProxyDNSExternalNameFollowed, "answers an address query for an ExternalName Service with its CNAME and the target's cluster IP",
		func(ctx context.Context, net *check.Network) {
			target := net.Expose(ctx, kit.Exposed("target", kit.WithoutSelector()))
			alias := net.Expose(ctx, check.Service("alias", check.ExternalName(dnsName(target)+"."+net.ClusterDomain(ctx))))
			address := check.ServiceAddress(target, kit.ExposedPort).Addr()
			net.ExpectRecords(ctx, "Services are created", clusterIPLookup(net, target), check.Ask(candidate.CNAME, dnsName(alias), wantCNAMEInClusterDomain(dnsName(target))))
			net.ExpectRecords(ctx, "its address is queried", check.Ask(primaryRecordType(net), dnsName(alias), wantCNAMEWithAddress(wantCNAMEInClusterDomain(dnsName(target)), address)))
		})

	check.It(spec.ProxyDNSExternalNameDangling, "answers an address query for an ExternalName Service with its CNAME when the target is missing",
		func(ctx context.Context, net *check.Network) {
			missing := "missing." + net.Namespace() + ".svc"
			alias := net.Expose(ctx, check.Service("alias", check.ExternalName(missing+"."+net.ClusterDomain(ctx))))
			net.ExpectRecords(ctx, "the Service is created", check.Ask(candidate.CNAME, dnsName(alias), wantCNAMEInClusterDomain(missing)))
			net.ExpectRecords(ctx, "its address is queried", check.Ask(primaryRecordType(net), dnsName(alias), wantCNAMEInClusterDomain(missing)))
		})

	check.It(spec.ProxyDNSExternalNameNoSubdomains, "returns no records for subdomains of an ExternalName Service's name",
		func(ctx context.Context, net *check.Network) {
			net.Expose(ctx, kit.Exposed(net.Namespace(), kit.WithoutSelector()))
			alias := net.Expose(ctx, check.Service("alias", check.ExternalName(kit.ExternalHost)))
			net.ExpectRecords(ctx, "the Service is created", cnameLookups(alias, kit.ExternalHost+".")...)
			var below []check.Lookup
			for _, t := range []candidate.RecordType{candidate.CNAME, candidate.A, candidate.SRV} {
				below = append(below, check.Ask(t, "web."+dnsName(alias), check.NoRecords()), check.Ask(t, "_http._tcp."+dnsName(alias), check.NoRecords()))
			}
			net.ExpectRecords(ctx, "the Service exists", below...)
		})

	check.It(spec.ProxyDNSExternalNameTrailingDot, "returns the same CNAME for an externalName with or without a trailing dot",
		func(ctx context.Context, net *check.Network) {
			with := net.Expose(ctx, check.Service("with", check.ExternalName(kit.ExternalHost+".")))
			without := net.Expose(ctx, check.Service("without", check.ExternalName(kit.ExternalHost)))
			net.ExpectRecords(ctx, "Services are created", append(cnameLookups(with, kit.ExternalHost+"."), cnameLookups(without, kit.ExternalHost+".")...)...)
		})
})
