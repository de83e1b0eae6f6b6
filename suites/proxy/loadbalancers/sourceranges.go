package loadbalancers

import (
	"context"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

func allAddressesCIDR(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, 0).Masked() }

var documentationRanges = map[corev1.IPFamily]netip.Prefix{
	corev1.IPv4Protocol: netip.MustParsePrefix("192.0.2.0/24"), corev1.IPv6Protocol: netip.MustParsePrefix("2001:db8::/32"),
}

var _ = ginkgo.Describe("loadBalancerSourceRanges", func() {
	check.It(spec.ProxyLoadBalancerSourceRanges, "restricts the load balancer IP, but not the cluster IP or node port, to loadBalancerSourceRanges", check.Needs(spec.RoutedClient), check.Long(),
		func(ctx context.Context, net *check.Network) {
			_, _, all := kit.Lopsided(ctx, net, "app")
			inside := net.ClientPod(ctx, net.Node(2))
			clients, own := kit.Neighbors(ctx, net, net.Node(0), all[0])
			pod := kit.SingleAddress(kit.OwnAddress(ctx, net, inside, all[0]))
			svc := net.Expose(ctx, kit.Exposed("app", kit.Balanced(), kit.SourceRanges(kit.SingleAddress(own[0]), pod)))
			a := []netip.Addr{net.ExternalAddress()}
			kit.Announce(ctx, net, svc, a...)
			each := check.AnsweredByEach(all...)
			untouched := slices.Concat(
				kit.ClusterIPCalls(svc, each, inside, check.Host(net.Node(1))),
				[]check.Case{{From: clients[0], To: kit.OnNode(net, 0, svc), Want: each}, {From: clients[1], To: kit.OnNode(net, 0, svc), Want: each}})
			net.Expect(ctx, "a load balancer IP is set on a Service with loadBalancerSourceRanges", slices.Concat(
				kit.Calls(clients[0], a, each), kit.Calls(inside, a, each), kit.Calls(clients[1], a, kit.TurnedAway()), untouched)...)
			net.Change(ctx, svc.Name, fmt.Sprintf(`{"spec":{"loadBalancerSourceRanges":[%q]}}`, kit.SingleAddress(own[1])))
			net.Expect(ctx, "loadBalancerSourceRanges changes", slices.Concat(
				kit.Calls(clients[0], a, kit.TurnedAway()), kit.Calls(clients[1], a, each), untouched)...)
			net.Change(ctx, svc.Name, `{"spec":{"loadBalancerSourceRanges":null}}`)
			net.Expect(ctx, "loadBalancerSourceRanges is removed", slices.Concat(
				kit.Calls(clients[0], a, each), kit.Calls(inside, a, each), kit.Calls(clients[1], a, each), untouched)...)
		})

	// The range of these Services contains only the address of their load balancer, which no client has.
	exposeToNobody := func(ctx context.Context, net *check.Network, options ...check.ServiceOption) netip.Addr {
		a := net.ExternalAddress()
		kit.Announce(ctx, net, net.Expose(ctx, kit.Exposed("app", append(options, kit.Balanced(), kit.SourceRanges(kit.SingleAddress(a)))...)), a)
		return a
	}

	check.It(spec.ProxyLoadBalancerSourceRangesInCluster, "blocks a pod outside loadBalancerSourceRanges at the load balancer IP",
		func(ctx context.Context, net *check.Network) {
			net.Backends(ctx, "app", net.Node(0))
			inside, a := net.ClientPod(ctx, net.Node(1)), exposeToNobody(ctx, net)
			kit.Settled(ctx, net, inside)
			net.Expect(ctx, "a load balancer IP is set on a Service with loadBalancerSourceRanges", kit.Calls(inside, []netip.Addr{a}, kit.TurnedAway())...)
		})

	check.It(spec.ProxyLoadBalancerSourceRangesExternalIPs, "does not restrict an external IP to loadBalancerSourceRanges",
		check.Needs(spec.RoutedClient), check.Claiming(spec.FeatureExternalIPs),
		func(ctx context.Context, net *check.Network) {
			pods, external := net.Backends(ctx, "app", net.Node(0)), net.ExternalAddress()
			exposeToNobody(ctx, net, kit.OnExternalIPs(external))
			kit.Settled(ctx, net, check.Host(net.Node(0)))
			net.Expect(ctx, "a Service with an external IP and loadBalancerSourceRanges is created",
				kit.Calls(check.Outside(net.Node(0)), []netip.Addr{external}, check.AnsweredBy(pods...))...)
		})

	check.It(spec.ProxyLoadBalancerSourceRangesAdmit, "serves allowed clients, node ports and the cluster IP while loadBalancerSourceRanges is set, changed and removed",
		func(ctx context.Context, net *check.Network) {
			pods, inside := net.Backends(ctx, "app", net.Node(0)), net.ClientPod(ctx, net.Node(1))
			outside, served := check.Outside(net.Node(0)), check.AnsweredBy(pods...)
			allowed := []netip.Prefix{kit.SingleAddress(kit.OwnAddress(ctx, net, inside, pods[0]))}
			if net.Has(spec.RoutedClient) {
				allowed = append(allowed, kit.SingleAddress(kit.OwnAddress(ctx, net, outside, pods[0])))
			}
			svc, a := net.Expose(ctx, kit.Exposed("app", kit.Balanced())), []netip.Addr{net.ExternalAddress()}
			kit.Announce(ctx, net, svc, a...)
			// No client has the load balancer's address. A range of the other IP family is valid, and matches no client either.
			nobody := []netip.Prefix{kit.SingleAddress(a[0]), documentationRanges[net.OtherFamily()]}
			balancer := kit.ToOutside(a, served, inside, outside)
			others := append(kit.ClusterIPCalls(svc, served, inside), kit.Arrivals(net, 0, svc, nil, served)...)
			net.Expect(ctx, "the Service is created", slices.Concat(balancer, others)...)
			for _, step := range []struct {
				what   string
				ranges []netip.Prefix
				cases  []check.Case
			}{
				{"loadBalancerSourceRanges is set to the clients' addresses", allowed, slices.Concat(balancer, others)},
				{"loadBalancerSourceRanges changes to contain no client", nobody, others},
				{"the clients' addresses are added to loadBalancerSourceRanges", slices.Concat(allowed, nobody), slices.Concat(balancer, others)},
				{"loadBalancerSourceRanges is removed", nil, slices.Concat(balancer, others)},
			} {
				ranges, err := json.Marshal(step.ranges)
				check.Must(err)
				net.Change(ctx, svc.Name, fmt.Sprintf(`{"spec":{"loadBalancerSourceRanges":%s}}`, ranges))
				// The cases hold before the change too, so wait until both nodes serve a newer Service.
				caughtUp := kit.CaughtUp(ctx, net, inside, check.Host(net.Node(0)))
				net.Expect(ctx, step.what, slices.Concat(step.cases, caughtUp)...)
			}
		})

	check.It(spec.ProxyLoadBalancerSourceRangesZero, "admits every client when loadBalancerSourceRanges contains a /0 CIDR",
		func(ctx context.Context, net *check.Network) {
			_, _, all := kit.Lopsided(ctx, net, "app")
			var clients [2]candidate.Client
			var own [2]netip.Addr
			if net.Has(spec.RoutedClient) {
				clients, own = kit.Neighbors(ctx, net, net.Node(0), all[0])
			} else {
				clients = [2]candidate.Client(kit.ClientPods(ctx, net))
				own[0] = kit.OwnAddress(ctx, net, clients[0], all[0])
			}
			only := net.Expose(ctx, kit.Exposed("only", kit.Selecting("app"), kit.Balanced(), kit.SourceRanges(allAddressesCIDR(own[0]))))
			among := net.Expose(ctx, kit.Exposed("among", kit.Selecting("app"), kit.Balanced(), kit.SourceRanges(kit.SingleAddress(own[0]), allAddressesCIDR(own[0]))))
			a, b := []netip.Addr{net.ExternalAddress()}, []netip.Addr{net.ExternalAddress()}
			kit.Announce(ctx, net, only, a...)
			kit.Announce(ctx, net, among, b...)
			each := check.AnsweredByEach(all...)
			net.Expect(ctx, "load balancer IPs are set on Services with loadBalancerSourceRanges", slices.Concat(
				kit.Calls(clients[0], a, each), kit.Calls(clients[1], a, each), kit.Calls(clients[0], b, each), kit.Calls(clients[1], b, each),
				kit.ToOutside(slices.Concat(a, b), each, net.ClientPod(ctx, net.Node(2)), check.Host(net.Node(1)), check.Outside(net.Node(2))))...)
		})
})
