package modes

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
)

// createStableServices creates Services of several kinds that the check never changes. The cases in all probe each Service through the first node.
// The case steady accepts a response from any backend of one Service, so it holds for each single connection and can be probed continuously.
func createStableServices(ctx context.Context, net *check.Network) (all []check.Case, steady check.Case) {
	ginkgo.GinkgoHelper()
	pods, clients := kit.BackendsAndClients(ctx, net, "quiet", net.Node(0), net.Node(1))
	external := net.ExternalAddress()
	plain := net.Expose(ctx, kit.Exposed("plain", kit.Selecting("quiet"), kit.OnNodePorts(), kit.OnExternalIPs(external)))
	sticky := net.Expose(ctx, kit.Exposed("sticky", kit.Selecting("quiet"), kit.Sticky()))
	local := net.Expose(ctx, kit.Exposed("local", kit.Selecting("quiet"), kit.OnNodePorts(), kit.InternalLocal, kit.ExternalLocal))
	empty := net.Expose(ctx, kit.Exposed("empty"))
	each, near := check.AnsweredByEach(pods...), kit.OnlyBy(len(pods), pods[0])
	from := []candidate.Client{clients[0], check.Host(net.Node(0))}
	steady = check.Case{From: check.Host(net.Node(0)), To: check.ServiceAddress(plain, kit.ExposedPort), Want: check.AnsweredBy(pods...)}
	all = slices.Concat(
		kit.EachWay(check.ServiceAddress(plain, kit.ExposedPort), each, from...), kit.Arrivals(net, 0, plain, nil, each),
		kit.Calls(check.Outside(net.Node(0)), []netip.Addr{external}, each),
		kit.EachWay(check.ServiceAddress(sticky, kit.ExposedPort), check.AlwaysBySame(pods...), from...),
		kit.EachWay(check.ServiceAddress(local, kit.ExposedPort), near, from...), kit.Arrivals(net, 0, local, nil, near),
		kit.Once(kit.EachWay(check.ServiceAddress(empty, kit.ExposedPort), check.Unanswered(), clients[0])))
	return all, steady
}

// churnServices creates, updates and deletes Services in several ways, and asserts that the first node applies the creates and updates.
func churnServices(ctx context.Context, net *check.Network, s *switchableService, rounds int) {
	ginkgo.GinkgoHelper()
	for i := range rounds {
		s.switchEndpoint(ctx)
		name := fmt.Sprintf("passing-%d", i)
		temporary := net.Expose(ctx, kit.Exposed(name, kit.WithoutSelector(), kit.OnNodePorts()))
		slice := net.CreateSlice(ctx, net.Slice(temporary, s.pods...))
		to := func(port int32, want check.Want) check.Case {
			return check.Case{From: check.Host(net.Node(0)), To: check.ServiceAddress(temporary, port), Want: want}
		}
		net.Expect(ctx, "a Service is created and another one changed", s.currentEndpointCase(net.Node(0)), to(kit.ExposedPort, check.AnsweredByEach(s.pods...)))
		switch i % 3 {
		case 0:
			net.Change(ctx, name, `{"spec":{"ports":[{"name":"tcp","protocol":"TCP","port":81,"targetPort":8080}]}}`)
			net.Expect(ctx, "the port of a Service changes", to(81, check.AnsweredByEach(s.pods...)))
		case 1:
			net.Change(ctx, name, `{"spec":{"sessionAffinity":"ClientIP"}}`)
			net.Expect(ctx, "session affinity is enabled on a Service", to(kit.ExposedPort, check.AlwaysBySame(s.pods...)))
		}
		net.Unexpose(ctx, name)
		net.DeleteSlice(ctx, slice)
	}
}

var _ = ginkgo.Describe("an update that writes only what changed", func() {
	check.It(spec.ProxyPartialSyncComplete, "keeps serving unchanged Services while partial syncs apply changes to others", check.Long(),
		func(ctx context.Context, net *check.Network) {
			s := createSwitchableServiceAndWait(ctx, net, "app", net.Node(0))
			others, steady := createStableServices(ctx, net)
			net.Expect(ctx, "Services are created", others...)
			kit.Settled(ctx, net, steady.From)
			kit.Unbroken(ctx, net, steady.To, steady.Want, func() { churnServices(ctx, net, s, 4) }, steady.From)
			net.Expect(ctx, "other Services are created, updated and deleted", others...)
		})

	check.It(spec.ProxyPartialSyncComplete, "routes traffic the same after partial syncs as a newly started proxy does", check.OwnNodes(2), check.Needs(spec.ProxyConfiguration), check.Long(),
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.IPTables})
			s := createSwitchableServiceAndWait(ctx, net, "app", node.Name)
			pods := net.Backends(ctx, "quiet", net.Node(0), net.Node(1))
			stays := net.Expose(ctx, kit.Exposed("quiet", kit.OnNodePorts()))
			deleted := net.Expose(ctx, kit.Exposed("goes", kit.Selecting("quiet"), kit.OnNodePorts()))
			shrinks := net.Expose(ctx, kit.Exposed("shrinks", kit.WithoutSelector()))
			slice := net.CreateSlice(ctx, net.Slice(shrinks, pods...))
			each := check.AnsweredByEach(pods...)
			paths := func(by candidate.Node, wantDeleted, wantShrunk check.Want) []check.Case {
				address := kit.PrimaryOf(net, by)
				return slices.Concat([]check.Case{s.currentEndpointCase(by.Name)},
					kit.EachWay(check.ServiceAddress(stays, kit.ExposedPort), each, check.Host(by.Name)), kit.NodePortsAt(address, by.Name, stays, each),
					kit.EachWay(check.ServiceAddress(deleted, kit.ExposedPort), wantDeleted, check.Host(by.Name)), kit.NodePortsAt(address, by.Name, deleted, wantDeleted),
					kit.EachWay(check.ServiceAddress(shrinks, kit.ExposedPort), wantShrunk, check.Host(by.Name)))
			}
			net.Expect(ctx, "Services are created", paths(node, each, each)...)
			s.switchEndpoint(ctx)
			net.Unexpose(ctx, deleted.Name)
			slice.Endpoints = net.Slice(shrinks, pods[1]).Endpoints
			net.UpdateSlice(ctx, slice)
			gone := kit.NotBy(pods...)
			net.Expect(ctx, "one Service is updated, one is deleted, and one loses an endpoint", paths(node, gone, kit.OnlyBy(2, pods[1]))...)
			fresh := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.IPTables}) // its proxy starts with a full sync
			net.Expect(ctx, "another proxy starts", append(paths(fresh, gone, kit.OnlyBy(2, pods[1])), paths(node, gone, kit.OnlyBy(2, pods[1]))...)...)
		})
})

var _ = ginkgo.Describe("the metrics of failed restores", func() {
	check.It(spec.ProxyRestoreFailuresMetric, "increments the iptables restore failure metrics only when a restore fails", check.Also(spec.ProxyPartialRestoreFailuresMetric), check.Long(),
		check.Needs(spec.ProxyConfiguration),
		func(ctx context.Context, net *check.Network) {
			// This check provokes a failed restore by flushing the rules long before the next periodic sync. The next partial sync then
			// fails, because it refers to the flushed rules of other Services. The sync after that is a full one.
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.IPTables, SyncPeriod: "10m"})
			other := createSwitchableServiceAndWait(ctx, net, "other", node.Name)
			s := createSwitchableServiceAndWait(ctx, net, "app", node.Name)
			s.switchEndpointAndWait(ctx, node.Name, check.ConvergenceBound)
			// Count only the primary IP family. Restores of the other family fail unpredictably, whenever other checks change their Services.
			failures := func(m *metricsSnapshot, name string) float64 { return m.sumForFamily(net.PrimaryFamily(), name, nil) }
			compare := func(now *metricsSnapshot, operator string, then *metricsSnapshot, when string) {
				ginkgo.GinkgoHelper()
				one := func(name string, id spec.ID) {
					ginkgo.GinkgoHelper()
					check.Deciding(func() {
						Expect(failures(now, name), check.As("the metric %s %s", name, when)).To(BeNumerically(operator, failures(then, name)), "%s %s", name, when)
					}, id)
				}
				one(restoreFailuresMetric, spec.ProxyRestoreFailuresMetric)
				one(partialRestoreFailuresMetric, spec.ProxyPartialRestoreFailuresMetric)
			}
			before := scrapeMetrics(ctx, net, node.Name)
			compare(before, "==", &metricsSnapshot{}, "before anything failed")
			check.Must(net.OwnNodes().Interfere(ctx, node.Name, candidate.FlushRules))
			s.switchEndpoint(ctx)
			failed := before
			net.Poll(ctx, check.ConvergenceBound, func() bool {
				failed = scrapeMetrics(ctx, net, node.Name)
				return failures(failed, restoreFailuresMetric) > 0 && failures(failed, partialRestoreFailuresMetric) > 0
			})
			compare(failed, ">", before, "after an update that depends on externally flushed rules")
			s.switchEndpoint(ctx)
			net.Expect(ctx, "another change is made", s.currentEndpointCase(node.Name), other.currentEndpointCase(node.Name))
			settled := scrapeMetrics(ctx, net, node.Name)
			for range 3 {
				s.switchEndpointAndWait(ctx, node.Name, check.ConvergenceBound)
			}
			compare(scrapeMetrics(ctx, net, node.Name), "==", settled, "after successful updates")
		})

	check.It(spec.ProxyRestoreFailuresNone, "reports no iptables restore failures while Services are created, updated and deleted", check.Timeout(5*time.Minute), check.Long(),
		func(ctx context.Context, net *check.Network) {
			s := createSwitchableServiceAndWait(ctx, net, "app", net.Node(0), net.Node(1), net.Node(2))
			createStableServices(ctx, net) // other checks test their traffic
			churnServices(ctx, net, s, 3)
			for _, node := range net.Nodes() {
				m := scrapeMetrics(ctx, net, node.Name)
				Expect(m.sumSamples(syncDurationMetric+"_count")).NotTo(BeZero(), "syncs by the proxy on %s", node.Name)
				Expect(m.sumSamples(restoreFailuresMetric)).To(BeZero(), "failed restores by the proxy on %s", node.Name)
				Expect(m.sumSamples(partialRestoreFailuresMetric)).To(BeZero(), "failed partial restores by the proxy on %s", node.Name)
			}
		})
})
