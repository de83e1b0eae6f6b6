package engine

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/histories"
	"github.com/service-conformance/conformance/internal/model/trials"
)

// raceBoundErrorProbability is the accepted probability that the reported upper bound on the frequency of a race is wrong.
const raceBoundErrorProbability = 0.01

// World returns the generator of histories (multi-step scenarios) for this implementation and cluster.
func (sc *scope) World() *histories.World {
	// The PodObjects capability means that no kubelet runs, so nodes can safely leave and join.
	return &histories.World{Lifecycle: sc.Lifecycle(), Supports: sc.supports, Machines: sc.net.Has(spec.PodObjects)}
}

// AddNode adds a node for this check alone, and makes it the node that the scenarios modify.
func (tb *testbed) AddNode(ctx context.Context) {
	ginkgo.GinkgoHelper()
	shared := tb.net.Nodes()
	other := max(1, slices.IndexFunc(shared, func(n candidate.Node) bool { return n.Zone != shared[0].Zone }))
	tb.env.Nodes = [scenario.Nodes]candidate.Node{shared[0], shared[other], tb.net.AddNode(ctx, candidate.ProxyConfiguration{})}
	tb.omitsTopologyHints = tb.omitsTopologyHints || shared[other].Zone == shared[0].Zone
	check.Must(tb.env.ControlNode(ctx, tb.net.OwnNodes(), tb.net.Has(spec.PodObjects)))
}

// skipUnlessLoadBalancerIPHonored ends the check as not tested if the first Service with the optional loadBalancerIP gets no address.
func (tb *testbed) skipUnlessLoadBalancerIPHonored(ctx context.Context) {
	await, honored := tb.env.AwaitIngress, false
	tb.env.AwaitIngress = func(svc *corev1.Service) *corev1.Service {
		if svc.Spec.LoadBalancerIP != "" && !honored {
			honored = tb.net.Poll(ctx, tb.convergenceTimeout, func() bool {
				now := tb.net.Get(ctx, svc.Name)
				return now.Accepted() && len(now.Service.Status.LoadBalancer.Ingress) > 0
			})
			if !honored {
				check.LeaveUnjudged("a provider that accepts loadBalancerIP", "a Service that requests the address of a deleted one gets no load balancer")
			}
		}
		return await(svc)
	}
}

// useSingleAddressPool makes load balancers use the configured IP pool that has a single address. A second address ends the check as not tested.
func (tb *testbed) useSingleAddressPool() {
	await, only := tb.env.AwaitIngress, netip.Addr{}
	tb.env.SingleAddressPool, tb.env.AwaitIngress = tb.net.SingleAddressPool(), func(svc *corev1.Service) *corev1.Service {
		svc = await(svc)
		got := kit.IngressIPs(svc)[0]
		only = cmp.Or(only, got)
		if got != only {
			check.LeaveUnjudged(check.ByImplementation, "loadBalancer.singleAddressPool must select a pool with one address, but Services got %s and %s", only, got)
		}
		return svc
	}
}

// RunHistories is like RunScenarios, for histories: multi-step scenarios in which every Service is under test, not only the first.
func (st *Stage) RunHistories(ctx context.Context, all []scenario.Scenario) {
	ginkgo.GinkgoHelper()
	st.prepareHistories(ctx, len(all))
	st.RunScenarios(ctx, all, len(all), 0, "")
}

// prepareHistories prepares st for multi-step scenarios. They request cluster IPs from the dynamic band, because other checks use the static band.
func (st *Stage) prepareHistories(ctx context.Context, count int) {
	ginkgo.GinkgoHelper()
	cidr := st.net.CIDROf(st.net.PrimaryFamily())
	bands, taken := check.BandsOf(cidr), map[netip.Addr]bool{}
	st.requestedClusterIPs = taken
	st.runsHistories, st.env.FreeClusterIPs = true, func() []netip.Addr {
		used := st.net.AddressesInUse(ctx, cidr)
		maps.Copy(used, taken)
		free := scenario.SimilarAddresses(bands.DynamicFirst, bands.Last, used, st.net.Rand())
		for _, a := range free {
			taken[a] = true
		}
		return free
	}
	st.net.NeedAddresses(ctx, scenario.MaxServices*count)
}

// RunRaces provokes races in the proxy by repeatedly deleting a Service and giving its cluster IP to a new Service.
func (st *Stage) RunRaces(ctx context.Context) {
	ginkgo.GinkgoHelper()
	st.provokesRaces = true
	st.RunHistories(ctx, st.World().Races())
	check.Record("races", "%d hand-overs held; they miss a race that strikes more than %.1f%% of hand-overs with a probability below %.0f%%",
		st.tally.ipHandoverCount, 100*trials.ShareMissed(st.tally.ipHandoverCount, raceBoundErrorProbability), 100*raceBoundErrorProbability)
}
