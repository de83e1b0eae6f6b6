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

// aliases demand that the name of a Service is an alias for a full name, whatever type of records is asked for.
func aliases(svc *corev1.Service, target string) []check.Lookup {
	var lookups []check.Lookup
	for _, t := range []candidate.RecordType{candidate.CNAME, candidate.A, candidate.AAAA} {
		lookups = append(lookups, check.Ask(t, nameOf(svc), check.AliasFor(target)))
	}
	return lookups
}

// aliasWithin is check.AliasFor a name of the domain cluster.local, which is that of the cluster or another one.
func aliasWithin(name string) check.RecordsWant {
	short, full := check.AliasFor(name), check.AliasFor(name+".cluster.local.")
	return check.RecordsWant{Text: full.Text, Met: func(q candidate.Question, said candidate.Resolution) bool {
		return short.Met(q, said) || full.Met(q, said)
	}}
}

// leadingTo demands an alias, and in the same answer an address.
func leadingTo(alias check.RecordsWant, address netip.Addr) check.RecordsWant {
	return check.RecordsWant{Text: alias.Text + " and " + address.String(), Met: func(q candidate.Question, said candidate.Resolution) bool {
		return alias.Met(q, said) && slices.ContainsFunc(said.Records, func(r candidate.Record) bool { return r.Type == q.Type && r.Address == address })
	}}
}

var _ = ginkgo.Describe("the DNS name of a Service of type ExternalName", func() {
	check.It(spec.ProxyDNSExternalName, "answers queries for a Service with a CNAME to its externalName while its type is ExternalName",
		func(ctx context.Context, net *check.Network) {
			svc := net.Expose(ctx, check.Service("alias", check.ExternalName(kit.ExternalHost)))
			net.ExpectRecords(ctx, "the Service is created", aliases(svc, kit.ExternalHost+".")...)
			net.Change(ctx, svc.Name, `{"spec":{"externalName":"other.example.com"}}`)
			net.ExpectRecords(ctx, "its externalName is changed", aliases(svc, "other.example.com.")...)
			svc = net.Change(ctx, svc.Name, `{"spec":{"type":"ClusterIP","externalName":null,"ports":[{"port":80}]}}`)
			net.ExpectRecords(ctx, "its type becomes ClusterIP", named(net, svc))
			net.Change(ctx, svc.Name, `{"spec":{"type":"ExternalName","externalName":"`+kit.ExternalHost+`"}}`)
			net.ExpectRecords(ctx, "its type becomes ExternalName", aliases(svc, kit.ExternalHost+".")...)
			net.Unexpose(ctx, svc.Name)
			net.ExpectRecords(ctx, "the Service is deleted", check.Ask(candidate.CNAME, nameOf(svc), check.NoRecords()))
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
				check.Ask(candidate.CNAME, nameOf(exists), aliasWithin(existing)),
				check.Ask(candidate.CNAME, nameOf(dangling), aliasWithin(missing)),
				check.Ask(candidate.CNAME, nameOf(selector), check.AliasFor(kit.ExternalHost+".")))
		})

	check.It(spec.ProxyDNSExternalNameFollowed, "answers an address query for an ExternalName Service with its CNAME and the target's cluster IP",
		func(ctx context.Context, net *check.Network) {
			target := net.Expose(ctx, kit.Exposed("target", kit.WithoutSelector()))
			alias := net.Expose(ctx, check.Service("alias", check.ExternalName(nameOf(target)+"."+net.ClusterDomain(ctx))))
			address := check.ServiceAddress(target, kit.ExposedPort).Addr()
			net.ExpectRecords(ctx, "Services are created", named(net, target), check.Ask(candidate.CNAME, nameOf(alias), aliasWithin(nameOf(target))))
			net.ExpectRecords(ctx, "its address is queried", check.Ask(primaryType(net), nameOf(alias), leadingTo(aliasWithin(nameOf(target)), address)))
		})

	check.It(spec.ProxyDNSExternalNameDangling, "answers an address query for an ExternalName Service with its CNAME when the target is missing",
		func(ctx context.Context, net *check.Network) {
			missing := "missing." + net.Namespace() + ".svc"
			alias := net.Expose(ctx, check.Service("alias", check.ExternalName(missing+"."+net.ClusterDomain(ctx))))
			net.ExpectRecords(ctx, "the Service is created", check.Ask(candidate.CNAME, nameOf(alias), aliasWithin(missing)))
			net.ExpectRecords(ctx, "its address is queried", check.Ask(primaryType(net), nameOf(alias), aliasWithin(missing)))
		})

	check.It(spec.ProxyDNSExternalNameNoSubdomains, "returns no records for subdomains of an ExternalName Service's name",
		func(ctx context.Context, net *check.Network) {
			net.Expose(ctx, kit.Exposed(net.Namespace(), kit.WithoutSelector()))
			alias := net.Expose(ctx, check.Service("alias", check.ExternalName(kit.ExternalHost)))
			net.ExpectRecords(ctx, "the Service is created", aliases(alias, kit.ExternalHost+".")...)
			var below []check.Lookup
			for _, t := range []candidate.RecordType{candidate.CNAME, candidate.A, candidate.SRV} {
				below = append(below, check.Ask(t, "web."+nameOf(alias), check.NoRecords()), check.Ask(t, "_http._tcp."+nameOf(alias), check.NoRecords()))
			}
			net.ExpectRecords(ctx, "the Service exists", below...)
		})

	check.It(spec.ProxyDNSExternalNameTrailingDot, "returns the same CNAME for an externalName with or without a trailing dot",
		func(ctx context.Context, net *check.Network) {
			with := net.Expose(ctx, check.Service("with", check.ExternalName(kit.ExternalHost+".")))
			without := net.Expose(ctx, check.Service("without", check.ExternalName(kit.ExternalHost)))
			net.ExpectRecords(ctx, "Services are created", append(aliases(with, kit.ExternalHost+"."), aliases(without, kit.ExternalHost+".")...)...)
		})
})
