package proxy

import (
	"context"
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

// sourceRanges sets loadBalancerSourceRanges.
func sourceRanges(ranges ...netip.Prefix) check.ServiceOption {
	return check.With(func(s *corev1.Service) {
		for _, r := range ranges {
			s.Spec.LoadBalancerSourceRanges = append(s.Spec.LoadBalancerSourceRanges, r.String())
		}
	})
}

// alone is the range that holds only the address.
func alone(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// everybody is the range of length zero of the family of an address.
func everybody(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, 0).Masked() }

// neighbours are two clients outside of the cluster with addresses of their own, and these addresses.
func neighbours(ctx context.Context, net *check.Network, gateway string, pod candidate.Pod) (clients [2]candidate.Client, addresses [2]netip.Addr) {
	ginkgo.GinkgoHelper()
	for i := range clients {
		clients[i] = candidate.Client{Gateway: gateway, Address: i}
		addresses[i] = ownAddress(ctx, net, clients[i], pod)
	}
	if addresses[0] == addresses[1] {
		check.Abort("two external clients have the same address %s", addresses[0])
	}
	return clients, addresses
}

var _ = ginkgo.Describe("loadBalancerSourceRanges", func() {
	check.It(spec.ProxyLoadBalancerSourceRanges, "restricts the load balancer IP, but not the cluster IP or node port, to loadBalancerSourceRanges", check.Needs(spec.RoutedClient), check.Long(),
		check.Aside(spec.ProxyLoadBalancerSourceRangesInCluster, spec.ProxyLoadBalancerSourceRangesExternalIPs),
		func(ctx context.Context, net *check.Network) {
			_, _, all := lopsided(ctx, net, "app")
			inside := net.ClientPod(ctx, net.Node(2))
			clients, own := neighbours(ctx, net, net.Node(0), all[0])
			pod := alone(ownAddress(ctx, net, inside, all[0]))
			external := []netip.Addr{net.ExternalAddress()}
			svc := net.Expose(ctx, kit.Exposed("app", balanced(), onExternalIPs(external...), sourceRanges(alone(own[0]), pod)))
			a := []netip.Addr{net.ExternalAddress()}
			announce(ctx, net, svc, a...)
			each := check.AnsweredByEach(all...)
			untouched := slices.Concat(
				clusterIPCalls(svc, each, inside, check.Host(net.Node(1))),
				[]check.Case{{From: clients[0], To: onNode(net, 0, svc), Want: each}, {From: clients[1], To: onNode(net, 0, svc), Want: each}})
			net.Expect(ctx, "a load balancer IP is set on a Service with loadBalancerSourceRanges", slices.Concat(
				calls(clients[0], a, each), calls(inside, a, each), calls(clients[1], a, kit.TurnedAway()), untouched)...)
			net.Change(ctx, svc.Name, fmt.Sprintf(`{"spec":{"loadBalancerSourceRanges":[%q]}}`, alone(own[1])))
			net.Expect(ctx, "loadBalancerSourceRanges changes", slices.Concat(
				calls(clients[0], a, kit.TurnedAway()), calls(clients[1], a, each), untouched,
				check.About(spec.ProxyLoadBalancerSourceRangesInCluster, calls(inside, a, kit.TurnedAway())...),
				check.About(spec.ProxyLoadBalancerSourceRangesExternalIPs, calls(clients[0], external, each)...))...)
			net.Change(ctx, svc.Name, `{"spec":{"loadBalancerSourceRanges":null}}`)
			net.Expect(ctx, "loadBalancerSourceRanges is removed", slices.Concat(
				calls(clients[0], a, each), calls(inside, a, each), calls(clients[1], a, each), untouched)...)
		})

	check.It(spec.ProxyLoadBalancerSourceRangesZero, "admits every client when loadBalancerSourceRanges contains a /0 CIDR",
		func(ctx context.Context, net *check.Network) {
			_, _, all := lopsided(ctx, net, "app")
			var clients [2]candidate.Client
			var own [2]netip.Addr
			if net.Has(spec.RoutedClient) {
				clients, own = neighbours(ctx, net, net.Node(0), all[0])
			} else {
				clients = [2]candidate.Client(clientPods(ctx, net))
				own[0] = ownAddress(ctx, net, clients[0], all[0])
			}
			only := net.Expose(ctx, kit.Exposed("only", selecting("app"), balanced(), sourceRanges(everybody(own[0]))))
			among := net.Expose(ctx, kit.Exposed("among", selecting("app"), balanced(), sourceRanges(alone(own[0]), everybody(own[0]))))
			a, b := []netip.Addr{net.ExternalAddress()}, []netip.Addr{net.ExternalAddress()}
			announce(ctx, net, only, a...)
			announce(ctx, net, among, b...)
			each := check.AnsweredByEach(all...)
			net.Expect(ctx, "load balancer IPs are set on Services with loadBalancerSourceRanges", slices.Concat(
				calls(clients[0], a, each), calls(clients[1], a, each), calls(clients[0], b, each), calls(clients[1], b, each),
				toOutside(slices.Concat(a, b), each, net.ClientPod(ctx, net.Node(2)), check.Host(net.Node(1)), check.Outside(net.Node(2))))...)
		})
})
