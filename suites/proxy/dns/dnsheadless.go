package dns

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// headlessService returns a headless Service. Its port equals the target port, because clients connect directly to the pods.
func headlessService(name string, options ...check.ServiceOption) *corev1.Service {
	port := check.WithPorts(check.Port("tcp", corev1.ProtocolTCP, check.BackendPort, check.BackendPort))
	return check.Service(name, append([]check.ServiceOption{port, check.Headless()}, options...)...)
}

func podIPsLookup(net *check.Network, svc *corev1.Service, pods ...candidate.Pod) check.Lookup {
	return check.Ask(primaryRecordType(net), dnsName(svc), wantPodIPs(net, pods...))
}

// startPodWithHostname starts a pod with the given spec.hostname. The app argument becomes both its subdomain and its "app" label.
func startPodWithHostname(ctx context.Context, net *check.Network, node int, app, hostname string) candidate.Pod {
	ginkgo.GinkgoHelper()
	return net.Start(ctx, candidate.Pod{Node: net.Node(node), Labels: map[string]string{"app": app}, Hostname: hostname, Subdomain: app})
}

var _ = ginkgo.Describe("the DNS name of a headless Service", func() {
	check.It(spec.ProxyDNSHeadless, "resolves a headless Service's name to the IPs of its ready pods only", check.Backends(3),
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(1))
			unready := net.Start(ctx, candidate.Pod{Node: net.Node(2), Labels: map[string]string{"app": "app"}, Unready: true})
			svc := net.Expose(ctx, headlessService("app"))
			net.ExpectRecords(ctx, "the Service is created", podIPsLookup(net, svc, pods...))
			net.SetReady(ctx, unready, true)
			net.ExpectRecords(ctx, "a pod becomes ready", podIPsLookup(net, svc, append(slices.Clone(pods), unready)...))
			net.SetReady(ctx, pods[0], false)
			net.ExpectRecords(ctx, "a pod becomes unready", podIPsLookup(net, svc, pods[1], pods[2], unready))
			net.Terminate(ctx, unready)
			net.ExpectRecords(ctx, "a pod starts terminating", podIPsLookup(net, svc, pods[1:]...))
			net.Remove(ctx, pods[2])
			net.ExpectRecords(ctx, "a pod is deleted", podIPsLookup(net, svc, pods[1]))
			net.SetReady(ctx, pods[1], false)
			net.ExpectRecords(ctx, "the last pod becomes unready", check.Ask(primaryRecordType(net), dnsName(svc), check.NoRecords()))
		})

	check.It(spec.ProxyDNSHeadless, "resolves a headless Service's name that was queried before the Service had pods",
		func(ctx context.Context, net *check.Network) {
			svc := net.Expose(ctx, headlessService("app"))
			net.ExpectRecords(ctx, "the Service has no pods", check.Ask(primaryRecordType(net), dnsName(svc), check.NoRecords()))
			net.ExpectRecordsWithin(ctx, "a pod is added", kit.MissBound, podIPsLookup(net, svc, net.Backends(ctx, "app", net.Node(0))...))
		})

	check.It(spec.ProxyDNSHeadlessHostnames, "resolves a pod's hostname under a headless Service even if queried before the pod existed",
		func(ctx context.Context, net *check.Network) {
			svc := net.Expose(ctx, headlessService("app"))
			own := "first." + dnsName(svc)
			net.ExpectRecords(ctx, "the Service has no pods", check.Ask(primaryRecordType(net), own, check.NoRecords()))
			net.ExpectRecordsWithin(ctx, "a pod is added", kit.MissBound, check.Ask(primaryRecordType(net), own, wantPodIPs(net, startPodWithHostname(ctx, net, 0, "app", "first"))))
		})

	check.It(spec.ProxyDNSHeadless, "resolves a headless Service's name to the ready endpoints of its manually created EndpointSlices",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
			svc := net.Expose(ctx, headlessService("app", kit.WithoutSelector()))
			first := net.Slice(svc, pods[0], pods[1])
			no := false
			first.Endpoints[0].Conditions = discoveryv1.EndpointConditions{} // the API documents that a nil ready condition means true
			first.Endpoints[1].Conditions.Ready = &no
			net.CreateSlice(ctx, first)
			second := net.CreateSlice(ctx, net.Slice(svc, pods[2]))
			net.CopySlicesToEndpoints(ctx, svc)
			net.ExpectRecords(ctx, "EndpointSlices are created", podIPsLookup(net, svc, pods[0], pods[2]))
			net.DeleteSlice(ctx, second)
			net.CopySlicesToEndpoints(ctx, svc)
			net.ExpectRecords(ctx, "an EndpointSlice is deleted", podIPsLookup(net, svc, pods[0]))
		})

	check.It(spec.ProxyDNSSrvPort, "answers SRV queries for a headless Service with a manually created EndpointSlice",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			svc := net.Expose(ctx, headlessService("app", kit.WithoutSelector()))
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			net.CopySlicesToEndpoints(ctx, svc)
			net.ExpectRecords(ctx, "an EndpointSlice is created",
				podIPsLookup(net, svc, pods...), check.Ask(candidate.SRV, srvName(svc, "tcp", "tcp"), check.SomeRecords(len(pods))))
		})

	check.It(spec.ProxyDNSHeadlessSlices, "resolves a headless Service that has an EndpointSlice but no Endpoints object",
		func(ctx context.Context, net *check.Network) {
			pod, svc := net.Backends(ctx, "app", net.Node(0))[0], net.Expose(ctx, headlessService("app", kit.WithoutSelector()))
			net.CreateSlice(ctx, net.Slice(svc, pod))
			net.ExpectRecords(ctx, "an EndpointSlice is created", podIPsLookup(net, svc, pod), check.Ask(candidate.SRV, srvName(svc, "tcp", "tcp"), check.SomeRecords(1)))
		})

	check.It(spec.ProxyDNSSrvPort, "publishes an SRV record for each named port of each endpoint of a headless Service",
		func(ctx context.Context, net *check.Network) {
			hostnames := []string{"web-0", "web-1"}
			check.Concurrently(len(hostnames), func(i int) { startPodWithHostname(ctx, net, i, "app", hostnames[i]) })
			ports := check.WithPorts(check.Port("web", corev1.ProtocolTCP, check.BackendPort, check.BackendPort),
				check.Port("admin", corev1.ProtocolTCP, 9090, 9090), check.Port("web-udp", corev1.ProtocolUDP, check.BackendPort, check.BackendPort))
			svc := net.Expose(ctx, check.Service("app", check.Headless(), ports))
			srvLookup := func(port, protocol string, number int) check.Lookup {
				var targets []check.Target
				for _, h := range hostnames {
					targets = append(targets, check.Target{Name: h + "." + dnsName(svc), Port: number})
				}
				return check.Ask(candidate.SRV, srvName(svc, port, protocol), check.LeadsTo(targets...))
			}
			net.ExpectRecords(ctx, "the Service is created", srvLookup("web", "tcp", check.BackendPort), srvLookup("admin", "tcp", 9090),
				srvLookup("web-udp", "udp", check.BackendPort), check.Ask(candidate.SRV, srvName(svc, "admin", "udp"), check.NoRecords()))
		})

	check.It(spec.ProxyDNSHeadlessHostnames, "publishes address and SRV records for the hostnames of a headless Service's ready pods",
		func(ctx context.Context, net *check.Network) {
			pods := make([]candidate.Pod, 4)
			check.Concurrently(len(pods), func(i int) {
				pods[i] = startPodWithHostname(ctx, net, i%3, "app", []string{"web-0", "web-1", "web-2", "web-2"}[i])
			})
			svc := net.Expose(ctx, headlessService("app"))
			below := func(hostname string, pods ...candidate.Pod) check.Lookup {
				return check.Ask(primaryRecordType(net), hostname+"."+dnsName(svc), wantPodIPs(net, pods...))
			}
			srvLookup := func(hostnames ...string) check.Lookup {
				var targets []check.Target
				for _, h := range hostnames {
					targets = append(targets, check.Target{Name: h + "." + dnsName(svc), Port: check.BackendPort})
				}
				return check.Ask(candidate.SRV, srvName(svc, "tcp", "tcp"), check.LeadsTo(targets...))
			}
			gone := func(hostname string) check.Lookup {
				return check.Ask(primaryRecordType(net), hostname+"."+dnsName(svc), check.NoRecords())
			}
			net.ExpectRecords(ctx, "the Service is created", podIPsLookup(net, svc, pods...),
				below("web-0", pods[0]), below("web-1", pods[1]), below("web-2", pods[2:]...), srvLookup("web-0", "web-1", "web-2"), gone("web-3"))
			net.SetReady(ctx, pods[1], false)
			net.ExpectRecords(ctx, "a pod becomes unready", below("web-0", pods[0]), gone("web-1"), srvLookup("web-0", "web-2"))
		})

	check.It(spec.ProxyDNSHeadlessHostnames, "gives each pod of a headless Service its own SRV target, even a pod without a hostname",
		func(ctx context.Context, net *check.Network) {
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			pods = append(pods, startPodWithHostname(ctx, net, 2, "app", "web"))
			svc := net.Expose(ctx, headlessService("app"))
			answers := net.ExpectRecords(ctx, "the Service is created",
				check.Ask(candidate.SRV, srvName(svc, "tcp", "tcp"), check.SomeRecords(len(pods))), podIPsLookup(net, svc, pods...))
			// The DNS specification says that an SRV target must "identify a specific endpoint": targets and pods must map one to one.
			var lookups []check.Lookup
			for _, r := range answers[0].Records {
				lookups = append(lookups, check.Ask(primaryRecordType(net), r.Target, check.SomeRecords(1)))
			}
			found := map[netip.Addr]bool{}
			for _, answer := range net.ExpectRecords(ctx, "the targets of the SRV records are queried", lookups...) {
				found[answer.Records[0].Address] = true
			}
			for _, p := range pods {
				if a := check.AddressOf(p.Addresses, net.PrimaryFamily()); !found[a] {
					check.As("addresses of the targets of the SRV records of Service %s", svc.Name).Expected("one is %s, of pod %s", a, p.Name).Observed("none is").
						Fail("no target of the SRV records of " + srvName(svc, "tcp", "tcp") + " resolves to " + a.String())
				}
			}
		})

	check.It(spec.ProxyDNSPublishNotReady, "publishes DNS records for unready pods of a headless Service with publishNotReadyAddresses",
		func(ctx context.Context, net *check.Network) {
			ready := startPodWithHostname(ctx, net, 0, "app", "web-0")
			unready := net.Start(ctx, candidate.Pod{
				Node: net.Node(1), Labels: map[string]string{"app": "app"}, Hostname: "web-1", Subdomain: "app", Unready: true,
			})
			svc := net.Expose(ctx, headlessService("app", check.With(func(s *corev1.Service) { s.Spec.PublishNotReadyAddresses = true })))
			target := func(hostname string) check.Target {
				return check.Target{Name: hostname + "." + dnsName(svc), Port: check.BackendPort}
			}
			unreadyName := func(want check.RecordsWant) check.Lookup {
				return check.Ask(primaryRecordType(net), "web-1."+dnsName(svc), want)
			}
			srvLookup := func(targets ...check.Target) check.Lookup {
				return check.Ask(candidate.SRV, srvName(svc, "tcp", "tcp"), check.LeadsTo(targets...))
			}
			net.ExpectRecords(ctx, "the Service is created", podIPsLookup(net, svc, ready, unready),
				unreadyName(wantPodIPs(net, unready)), srvLookup(target("web-0"), target("web-1")))
			net.Change(ctx, svc.Name, `{"spec":{"publishNotReadyAddresses":false}}`)
			net.ExpectRecords(ctx, "publishNotReadyAddresses becomes false", podIPsLookup(net, svc, ready), unreadyName(check.NoRecords()), srvLookup(target("web-0")))
		})
})
