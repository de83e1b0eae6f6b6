package modes

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
)

// expectAtMostOneSyncPerPeriod asserts that the proxy synced at most once per period between the two metrics snapshots.
func expectAtMostOneSyncPerPeriod(before, after *metricsSnapshot, period time.Duration) {
	ginkgo.GinkgoHelper()
	took := timeSpannedByScrapes(before, after)
	bound := float64(int(took/period) + 1)
	first := before.sumByFamily(syncDurationMetric+"_count", nil)
	syncs := map[string]float64{}
	for family, n := range after.sumByFamily(syncDurationMetric+"_count", nil) {
		syncs[family] = n - first[family]
	}
	if len(syncs) == 0 {
		check.Abort("the proxy does not expose metric %s, so its syncs cannot be counted", syncDurationMetric)
	}
	check.Record("syncs", "%v within %s, with a minSyncPeriod of %s", syncs, took, period)
	for family, n := range syncs {
		Expect(n).To(BeNumerically("<=", bound), "syncs of %s within %s, with a minSyncPeriod of %s", family, took, period)
	}
}

var _ = ginkgo.Describe("minSyncPeriod", func() {
	check.It(spec.ProxySyncMinPeriod, "waits minSyncPeriod between syncs and applies a change without waiting for syncPeriod", check.Also(spec.ProxySyncMinPeriodDelay), check.Long(),
		func(ctx context.Context, net *check.Network) {
			// With such a long syncPeriod, a proxy that defers changes to the periodic sync is clearly late.
			const period, longSyncPeriod = 2 * time.Second, "10m"
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.IPTables, MinSyncPeriod: period.String(), SyncPeriod: longSyncPeriod})
			s := createSwitchableServiceAndWait(ctx, net, "app", node.Name)
			var gaps []time.Duration
			check.Deciding(func() {
				gaps = s.measureSyncIntervals(ctx, node.Name, 2, period+check.ConvergenceBound)
				Expect(gaps).To(HaveLen(2), "intervals between changes that took effect in time")
			}, spec.ProxySyncMinPeriodDelay)
			check.Deciding(func() {
				Expect(slices.Min(gaps)).To(BeNumerically(">=", period), "upper bound on the interval between the syncs of two changes; minSyncPeriod is %s", period)
			}, spec.ProxySyncMinPeriod)
		})

	check.It(spec.ProxySyncMergesChanges, "batches 100 EndpointSlice updates into at most one sync per minSyncPeriod and loses none", check.Also(spec.ProxySyncMinPeriod), check.Long(),
		check.Needs(spec.ProxyMetrics),
		func(ctx context.Context, net *check.Network) {
			const services, rounds, period = 25, 4, 3 * time.Second
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.IPTables, MinSyncPeriod: period.String()})
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1), net.Node(2))
			svcs, endpointSlices := make([]*corev1.Service, services), make([]*discoveryv1.EndpointSlice, services)
			for i := range services {
				svcs[i] = kit.ExposeSelectorless(ctx, net, fmt.Sprintf("app-%d", i))
				endpointSlices[i] = net.CreateSlice(ctx, net.Slice(svcs[i], pods[0]))
			}
			calls := func(pod candidate.Pod) []check.Case {
				var cases []check.Case
				for _, svc := range svcs {
					cases = append(cases, check.Case{From: check.Host(node.Name), To: check.ServiceAddress(svc, kit.ExposedPort), Want: check.AnsweredBy(pod), Shots: 1})
				}
				return cases
			}
			net.Expect(ctx, "Services are created", calls(pods[0])...)
			before := scrapeMetrics(ctx, net, node.Name)
			for round := range rounds {
				for i, svc := range svcs {
					endpointSlices[i].Endpoints = net.Slice(svc, pods[(1+round)%len(pods)]).Endpoints
					endpointSlices[i] = net.UpdateSlice(ctx, endpointSlices[i])
				}
			}
			check.Deciding(func() {
				net.ExpectWithin(ctx, fmt.Sprintf("the endpoints of %d Services change %d times", services, rounds), period+check.ConvergenceBound,
					calls(pods[rounds%len(pods)])...)
			}, spec.ProxySyncMergesChanges)
			after := scrapeMetrics(ctx, net, node.Name)
			check.Deciding(func() { expectAtMostOneSyncPerPeriod(before, after, period) }, spec.ProxySyncMergesChanges, spec.ProxySyncMinPeriod)
		})

	check.It(spec.ProxySyncMinPeriodDefault, "defaults minSyncPeriod to 1s and syncs without delay when it is 0s", check.OwnNodes(2),
		check.Also(spec.ProxySyncMinPeriodZero), check.Needs(spec.ProxyMetrics), check.Alone(),
		func(ctx context.Context, net *check.Network) {
			const second = time.Second
			// Two syncs this far apart show that the proxy waits although minSyncPeriod is 0s. The value is just below the default minSyncPeriod of 1s.
			const noticeableDelay = 900 * time.Millisecond
			start := func(name, period string, changes int, stopEarly time.Duration) *endpointChangeSeries {
				node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.IPTables, MinSyncPeriod: period}).Name
				return &endpointChangeSeries{
					switchableService: createSwitchableService(ctx, net, name), node: node, changeCount: changes, timeout: check.ConvergenceBound,
					stopEarly: func(gap time.Duration) bool { return gap < stopEarly },
				}
			}
			unset, zero := start("unnamed", "default", 3, 2*second), start("zero", "0s", 2, noticeableDelay)
			net.Expect(ctx, "two Services are created", unset.currentEndpointCase(unset.node), zero.currentEndpointCase(zero.node))
			// Both nodes are measured at once, each with its own Service. Changes to the other node's Service do not alter a node's measured sync intervals:
			// its proxy applies them in the same sync as the measured changes, or after the same delay.
			unsetBefore, zeroBefore := scrapeMetrics(ctx, net, unset.node), scrapeMetrics(ctx, net, zero.node)
			runChangeSeriesConcurrently(ctx, net, unset, zero)
			unsetAfter, zeroAfter := scrapeMetrics(ctx, net, unset.node), scrapeMetrics(ctx, net, zero.node)
			check.Deciding(func() {
				shortest := slices.Min(unset.syncIntervals)
				Expect(shortest).To(BeNumerically(">=", second), "upper bound on the interval between the syncs of two changes; minSyncPeriod is not set")
				if shortest >= 2*second {
					unset.abortIfMachineTooSlow(unsetBefore, unsetAfter, unset.syncIntervals, 2*second-second/4)
				}
				Expect(shortest).To(BeNumerically("<", 2*second),
					"shortest interval between the syncs of consecutive changes, out of %d; minSyncPeriod is not set", unset.changeCount)
			}, spec.ProxySyncMinPeriodDefault)
			check.Deciding(func() {
				shortest := slices.Min(zero.syncIntervals)
				if shortest >= noticeableDelay {
					zero.abortIfMachineTooSlow(zeroBefore, zeroAfter, zero.syncIntervals, noticeableDelay/2)
				}
				Expect(shortest).To(BeNumerically("<", noticeableDelay),
					"shortest interval between the syncs of consecutive changes, out of %d; minSyncPeriod is 0s", zero.changeCount)
			}, spec.ProxySyncMinPeriodZero)
		})

	check.It(spec.ProxySyncConfigurable, "uses the minSyncPeriod from each node's own configuration file", check.OwnNodes(2), check.Needs(spec.ProxyMetrics), check.Long(),
		func(ctx context.Context, net *check.Network) {
			const slow, changes = 5 * time.Second, 10
			slowly := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.IPTables, MinSyncPeriod: slow.String(), SyncPeriod: "20s"})
			quickly := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: environment.IPTables, MinSyncPeriod: "200ms", SyncPeriod: "20s"})
			s := createSwitchableServiceAndWait(ctx, net, "app", slowly.Name, quickly.Name)
			before := scrapeMetrics(ctx, net, slowly.Name)
			s.measureSyncIntervals(ctx, quickly.Name, changes, check.ConvergenceBound)
			after := scrapeMetrics(ctx, net, slowly.Name)
			expectAtMostOneSyncPerPeriod(before, after, slow)
		})
})
