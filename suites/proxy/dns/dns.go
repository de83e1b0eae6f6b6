package dns

import (
	"context"
	"net/netip"
	"strconv"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// dnsName returns the DNS name of a Service, relative to the cluster domain.
func dnsName(svc *corev1.Service) string { return svc.Name + "." + svc.Namespace + ".svc" }

// srvName returns the SRV record name of a named Service port. protocol is tcp, udp or sctp.
func srvName(svc *corev1.Service, port, protocol string) string {
	return "_" + port + "._" + protocol + "." + dnsName(svc)
}

func addressRecordType(family corev1.IPFamily) candidate.RecordType {
	if family == corev1.IPv6Protocol {
		return candidate.AAAA
	}
	return candidate.A
}

func primaryRecordType(net *check.Network) candidate.RecordType {
	return addressRecordType(net.PrimaryFamily())
}

func wantPodIPs(net *check.Network, pods ...candidate.Pod) check.RecordsWant {
	var addresses []netip.Addr
	for _, p := range pods {
		addresses = append(addresses, check.AddressOf(p.Addresses, net.PrimaryFamily()))
	}
	return check.ResolvesTo(addresses...)
}

// clusterIPLookup returns a lookup of the name of svc that expects its cluster IP in the primary IP family.
func clusterIPLookup(net *check.Network, svc *corev1.Service) check.Lookup {
	ginkgo.GinkgoHelper()
	return check.Ask(primaryRecordType(net), dnsName(svc), check.ResolvesTo(check.ServiceAddress(svc, kit.ExposedPort).Addr()))
}

var _ = ginkgo.Describe("the DNS name of a Service", func() {
	check.It(spec.ProxyDNSClusterIP, "resolves a Service's name to its current cluster IP as the Service is deleted and recreated",
		func(ctx context.Context, net *check.Network) {
			net.Backends(ctx, "app", net.Node(0), net.Node(1))
			app, ports, empty := net.Expose(ctx, kit.Exposed("app")), net.Expose(ctx, kit.Exposed("ports", kit.OnNodePorts())), kit.ExposeSelectorless(ctx, net, "empty")
			net.ExpectRecords(ctx, "Services are created", clusterIPLookup(net, app), clusterIPLookup(net, ports), clusterIPLookup(net, empty))
			net.Unexpose(ctx, app.Name)
			net.ExpectRecords(ctx, "a Service is deleted",
				check.Ask(primaryRecordType(net), dnsName(app), check.NoRecords()), clusterIPLookup(net, ports), clusterIPLookup(net, empty))
			// Occupy the old cluster IP, so that the recreated Service gets a different one. If this create is rejected, the IP is already taken.
			net.Create(ctx, kit.Exposed("other", check.WithClusterIP(app.Spec.ClusterIP)))
			net.ExpectRecords(ctx, "a Service of the same name is created", clusterIPLookup(net, net.Expose(ctx, kit.Exposed("app"))), clusterIPLookup(net, ports))
		})

	check.It(spec.ProxyDNSClusterIP, "resolves a Service's name that was queried before the Service existed",
		func(ctx context.Context, net *check.Network) {
			early := check.Service("early", check.With(func(s *corev1.Service) { s.Namespace = net.Namespace() }))
			net.ExpectRecords(ctx, "the Service does not exist", check.Ask(primaryRecordType(net), dnsName(early), check.NoRecords()))
			net.ExpectRecordsWithin(ctx, "the Service is created", kit.MissBound, clusterIPLookup(net, net.Expose(ctx, kit.Exposed(early.Name))))
		})

	check.It(spec.ProxyDNSSrvPort, "answers SRV queries for a Service's named ports by port name and protocol",
		func(ctx context.Context, net *check.Network) {
			web := check.Port("web", corev1.ProtocolTCP, 80, check.BackendPort)
			svc := net.Expose(ctx, check.Service("app", check.WithPorts(web, check.Port("log", corev1.ProtocolUDP, 514, check.BackendPort))))
			srvLookup := func(port, protocol string, number int) check.Lookup {
				return check.Ask(candidate.SRV, srvName(svc, port, protocol), check.LeadsTo(check.Target{Name: dnsName(svc), Port: number}))
			}
			none := func(port, protocol string) check.Lookup {
				return check.Ask(candidate.SRV, srvName(svc, port, protocol), check.NoRecords())
			}
			net.ExpectRecords(ctx, "the Service is created",
				srvLookup("web", "tcp", 80), srvLookup("log", "udp", 514), none("web", "udp"), none("log", "tcp"), none("other", "tcp"))
			net.Change(ctx, svc.Name, `{"spec":{"ports":[{"name":"web","port":81,"targetPort":8080},{"name":"other","port":80,"targetPort":8081}]}}`)
			net.ExpectRecords(ctx, "its ports are changed", srvLookup("web", "tcp", 81), srvLookup("other", "tcp", 80), none("web", "udp"))
		})

	check.It(spec.ProxyDNSUnnamedPort, "publishes no SRV record for an unnamed Service port",
		func(ctx context.Context, net *check.Network) {
			unnamed := check.WithPorts(check.Port("", corev1.ProtocolTCP, kit.ExposedPort, check.BackendPort))
			pods := net.Backends(ctx, "app", net.Node(0))
			svc := net.Expose(ctx, check.Service("one", unnamed))
			ofPods := net.Expose(ctx, check.Service("headless", unnamed, check.Headless(), kit.Selecting("app")))
			// A Service with a named port is the positive control: it shows that the DNS server does publish SRV records.
			control := net.Expose(ctx, kit.Exposed("control"))
			lookups := []check.Lookup{clusterIPLookup(net, svc), podIPsLookup(net, ofPods, pods...),
				check.Ask(candidate.SRV, srvName(control, "tcp", "tcp"), check.LeadsTo(check.Target{Name: dnsName(control), Port: kit.ExposedPort}))}
			for _, s := range []*corev1.Service{svc, ofPods} {
				for _, port := range []string{strconv.Itoa(kit.ExposedPort), strconv.Itoa(check.BackendPort), "tcp", "http"} {
					lookups = append(lookups, check.Ask(candidate.SRV, srvName(s, port, "tcp"), check.NoRecords()))
				}
			}
			net.ExpectRecords(ctx, "Services are created", lookups...)
		})

	check.It(spec.ProxyDNSCaseInsensitive, "resolves Service, port and endpoint names case-insensitively",
		func(ctx context.Context, net *check.Network) {
			pod := startPodWithHostname(ctx, net, 0, "pets", "web-0")
			app, pets := net.Expose(ctx, kit.Exposed("app")), net.Expose(ctx, headlessService("pets"))
			alias := net.Expose(ctx, check.Service("alias", check.ExternalName(kit.ExternalHost)))
			net.ExpectRecords(ctx, "Services are created", clusterIPLookup(net, app), podIPsLookup(net, pets, pod), cnameLookups(alias, kit.ExternalHost+".")[0])
			of := func(l check.Lookup, name string) check.Lookup { return check.Ask(l.Type, name, l.Want) }
			leads := check.LeadsTo(check.Target{Name: dnsName(app), Port: kit.ExposedPort})
			net.ExpectRecords(ctx, "the names are queried in a different letter case",
				of(clusterIPLookup(net, app), strings.ToUpper(dnsName(app))), of(clusterIPLookup(net, app), "App."+app.Namespace+".Svc"),
				of(podIPsLookup(net, pets, pod), strings.ToUpper(dnsName(pets))), check.Ask(primaryRecordType(net), "Web-0."+dnsName(pets), wantPodIPs(net, pod)),
				of(cnameLookups(alias, kit.ExternalHost+".")[0], strings.ToUpper(dnsName(alias))),
				check.Ask(candidate.SRV, strings.ToUpper(srvName(app, "tcp", "tcp")), leads))
		})

	check.It(spec.ProxyDNSSchemaVersion, "answers a TXT query for dns-version with a semantic version",
		func(ctx context.Context, net *check.Network) {
			net.ExpectRecords(ctx, "the DNS schema version is queried", check.Ask(candidate.TXT, "dns-version", check.SemanticVersion()))
		})

	check.It(spec.ProxyDNSDualStack, "answers A and AAAA queries with a Service's cluster IP of each IP family that it has", check.DualStack(),
		func(ctx context.Context, net *check.Network) {
			primary, other := net.PrimaryFamily(), net.OtherFamily()
			dual, single := net.Expose(ctx, kit.Exposed("dual", kit.InBothFamilies())), net.Expose(ctx, kit.Exposed("single"))
			second := net.Expose(ctx, kit.Exposed("second", check.WithFamilies(other)))
			in := func(svc *corev1.Service, family corev1.IPFamily) check.Lookup {
				return check.Ask(addressRecordType(family), dnsName(svc), check.ResolvesTo(kit.AtFamily(svc, family).Addr()))
			}
			without := func(svc *corev1.Service, family corev1.IPFamily) check.Lookup {
				return check.Ask(addressRecordType(family), dnsName(svc), check.NoRecords())
			}
			net.ExpectRecords(ctx, "Services are created",
				in(dual, primary), in(dual, other), in(single, primary), without(single, other), without(second, primary), in(second, other))
			single = net.Change(ctx, single.Name, `{"spec":{"ipFamilyPolicy":"RequireDualStack"}}`)
			net.ExpectRecords(ctx, "a Service becomes dual-stack", in(single, primary), in(single, other))
			net.Change(ctx, single.Name, `{"spec":{"ipFamilyPolicy":"SingleStack","clusterIPs":null,"ipFamilies":null}}`)
			net.ExpectRecords(ctx, "the Service becomes single-stack again", in(single, primary), without(single, other), in(dual, other))
		})

	check.It(spec.ProxyDNSNameLeadingDigit, "resolves the name of a Service that begins with a digit",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			var lookups []check.Lookup
			for _, name := range []string{"1", "0abc", "9-9"} {
				svc := net.Expose(ctx, kit.Exposed(name))
				lookups = append(lookups, clusterIPLookup(net, svc),
					check.Ask(candidate.SRV, srvName(svc, "tcp", "tcp"), check.LeadsTo(check.Target{Name: dnsName(svc), Port: kit.ExposedPort})))
			}
			headless := net.Expose(ctx, kit.Exposed("2headless", check.Headless(), kit.Selecting("app")))
			lookups = append(lookups, check.Ask(primaryRecordType(net), dnsName(headless), wantPodIPs(net, pods...)))
			alias := net.Expose(ctx, check.Service("3alias", check.ExternalName(kit.ExternalHost)))
			lookups = append(lookups, check.Ask(candidate.CNAME, dnsName(alias), check.AliasFor(kit.ExternalHost+".")))
			net.ExpectRecords(ctx, "Services are created", lookups...)
		})
})

var _ = ginkgo.Describe("the DNS names above a Service's", func() {
	check.It(spec.ProxyDNSParentsEmpty, "returns no address for the name of a namespace that has Services",
		func(ctx context.Context, net *check.Network) {
			svc := kit.ExposeSelectorless(ctx, net, "app")
			net.ExpectRecords(ctx, "the Service is created", clusterIPLookup(net, svc))
			var above []check.Lookup
			for _, t := range []candidate.RecordType{candidate.A, candidate.AAAA} {
				above = append(above, check.Ask(t, svc.Namespace+".svc", check.NoRecords()), check.Ask(t, "svc", check.NoRecords()))
			}
			net.ExpectRecords(ctx, "the Service exists", above...)
		})
	check.It(spec.ProxyDNSUnknownName, "returns NXDOMAIN for every record type of a Service that does not exist, and for none of one that does", func(ctx context.Context, net *check.Network) {
		svc := kit.ExposeSelectorless(ctx, net, "app")
		net.ExpectRecords(ctx, "the Service is created", clusterIPLookup(net, svc))
		var lookups []check.Lookup
		for _, t := range []candidate.RecordType{candidate.A, candidate.AAAA, candidate.SRV, candidate.TXT} {
			lookups = append(lookups, check.Ask(t, dnsName(svc), check.NameExists(true)), check.Ask(t, "no-"+dnsName(svc), check.NameExists(false)))
		}
		net.ExpectRecords(ctx, "the Service exists", lookups...)
	})
})
