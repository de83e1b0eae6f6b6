package proxy

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// The generated pairs leave out two fields: the affinity timeout, which needs idle time, and service-proxy-name, beside
// which no other value has an effect. These checks pair each of them with all other features at once.

// exposeWithAllFeatures is exposeOutside with every feature that the implementation claims and that still lets an
// external client reach a backend on its gateway.
func exposeWithAllFeatures(ctx context.Context, net *check.Network, name string, options ...check.ServiceOption) (*corev1.Service, []netip.Addr) {
	ginkgo.GinkgoHelper()
	everybody := sourceRanges(netip.MustParsePrefix("0.0.0.0/1"), netip.MustParsePrefix("128.0.0.0/1"))
	if net.PrimaryFamily() == corev1.IPv6Protocol {
		everybody = sourceRanges(netip.MustParsePrefix("::/1"), netip.MustParsePrefix("8000::/1"))
	}
	var features []check.ServiceOption
	for _, feature := range []struct {
		option check.ServiceOption
		needs  []spec.ID
	}{
		{internalLocal, []spec.ID{spec.ProxyInternalLocalNodeEndpoints}},
		{externalLocal, []spec.ID{spec.ProxyExternalLocalNodeEndpoints, spec.ProxyNodePortReachable}},
		{sticky(), []spec.ID{spec.ProxyAffinityClientIP}},
		{stickyTime(3600), []spec.ID{spec.ProxyAffinityClientIP}},
		{everybody, []spec.ID{spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerReachable}},
		{check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack), []spec.ID{spec.ProxyDualStackAddresses}},
	} {
		if net.CanTest(feature.needs...) {
			features = append(features, feature.option)
		}
	}
	svc, addresses := exposeOutside(ctx, net, name, append(features, options...)...)
	if net.CanTest(spec.ProxyLoadBalancerIPModeProxy) {
		net.ChangeStatus(ctx, name, fmt.Sprintf(`{"status":{"loadBalancer":{"ingress":[{"ip":%q},{"ip":%q,"ipMode":"Proxy"}]}}}`, addresses[1], net.ExternalAddress()))
	}
	return svc, addresses
}

var _ = ginkgo.Describe("a Service that uses all features", func() {
	check.It(spec.ProxyAffinityTimeout, "expires on each external address of a Service that uses all features", check.Long(),
		func(ctx context.Context, net *check.Network) {
			settableTimeout(net)
			pods := net.Backends(ctx, "app", slices.Repeat([]string{net.Node(0)}, stickyPods)...)
			svc, addresses := exposeWithAllFeatures(ctx, net, "app", withoutSelector(), stickyTime(1))
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			clients := crowd(net.Node(0))
			destinations := net.WithinClaims(connections(arrivals(net, 0, svc, addresses, check.AnsweredBy(pods...)))...)
			net.Expect(ctx, "the Service is created", destinations...)
			for _, c := range destinations {
				v := visitors{net: net, clients: clients[scouts:], to: c.To}
				v.lose(ctx, 2*time.Second, time.Second)
			}
		})

	check.It(spec.ProxyServiceProxyName, "keeps the default proxy away from a Service that uses all features",
		func(ctx context.Context, net *check.Network) {
			pods, client := net.Backends(ctx, "app", net.Node(0)), net.ClientPod(ctx, net.Node(0))
			svc, addresses := exposeWithAllFeatures(ctx, net, "app", withoutSelector(), withLabel(check.LabelProxyName, "another-proxy"))
			net.CreateSlice(ctx, net.Slice(svc, pods...))
			calls := func(want check.Want) []check.Case {
				return append(toClusterIP(svc, want, client), arrivals(net, 0, svc, addresses, want)...)
			}
			settled(ctx, net, pods[0], client)
			net.ExpectNow(ctx, "a Service with the label is created, and then another", once(calls(check.NotBy(pods...)))...)
			net.Change(ctx, svc.Name, `{"metadata":{"labels":{"`+check.LabelProxyName+`":null}}}`)
			net.Expect(ctx, "the label is removed", calls(check.AnsweredBy(pods...))...)
		})
})
