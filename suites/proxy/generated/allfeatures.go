package generated

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// The generated test scenarios combine two Service fields only if both fields affect the same traffic. But a buggy proxy may ignore one field
// whenever an unrelated field is set, so the checks in this file set all fields at once.

// allFeaturesService is a Service that uses every feature that the implementation supports and the environment can test.
type allFeaturesService struct {
	*corev1.Service
	// addresses holds the external IP and the load balancer IP. proxyModeIP is a further load balancer IP, with ipMode Proxy.
	addresses   []netip.Addr
	proxyModeIP netip.Addr
}

// featureWorksAlone reports whether a Service that uses only the given feature is reachable. If not, it marks the given requirement as failed.
func featureWorksAlone(ctx context.Context, net *check.Network, client candidate.Client, id spec.ID, feature check.ServiceOption) bool {
	ginkgo.GinkgoHelper()
	svc, backend := kit.Unrelated(ctx, net, net.Name("alone"), feature)
	kit.Settled(ctx, net, client)
	return net.Expect(ctx, "a Service with one feature is created", check.About(id, kit.ToClusterIP(svc, check.AnsweredBy(backend), client)[0])...)[0] != nil
}

// createAllFeaturesService creates a Service without a selector that uses all features. Its loadBalancerSourceRanges allow only allowedSource,
// or all addresses if allowedSource is the zero Addr. It is dual-stack only if client can reach a plain dual-stack Service.
func createAllFeaturesService(ctx context.Context, net *check.Network, name string, client candidate.Client, backends []candidate.Pod, allowedSource netip.Addr,
	options ...check.ServiceOption,
) (s allFeaturesService) {
	ginkgo.GinkgoHelper()
	sources := kit.SourceRanges(netip.MustParsePrefix("0.0.0.0/1"), netip.MustParsePrefix("128.0.0.0/1"))
	if allowedSource.IsValid() {
		sources = kit.SourceRanges(kit.SingleAddress(allowedSource))
	} else if net.PrimaryFamily() == corev1.IPv6Protocol {
		sources = kit.SourceRanges(netip.MustParsePrefix("::/1"), netip.MustParsePrefix("8000::/1"))
	}
	features := []check.ServiceOption{kit.WithoutSelector()}
	add := func(option check.ServiceOption, needs ...spec.ID) {
		if net.CanTest(needs...) {
			features = append(features, option)
		}
	}
	add(kit.InternalLocal, spec.ProxyInternalLocalNodeEndpoints)
	add(kit.ExternalLocal, spec.ProxyExternalLocalNodeEndpoints, spec.ProxyNodePortReachable)
	add(kit.Sticky(), spec.ProxyAffinityClientIP)
	add(kit.StickyTime(3600), spec.ProxyAffinityClientIP)
	add(sources, spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerReachable)
	dualStack := check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack)
	if net.CanTest(spec.ProxyDualStackAddresses) && net.Claims(spec.FeatureDualStack) && // Claims also records the use of dual-stack in the report
		featureWorksAlone(ctx, net, client, spec.ProxyDualStackAddresses, dualStack) {
		features = append(features, dualStack)
	}
	s.Service, s.addresses = kit.ExposeOutside(ctx, net, name, append(features, options...)...)
	if net.CanTest(spec.ProxyLoadBalancerIPModeProxy) {
		s.proxyModeIP = net.ExternalAddress()
		net.ChangeStatus(ctx, name, fmt.Sprintf(`{"status":{"loadBalancer":{"ingress":[{"ip":%q},{"ip":%q,"ipMode":"Proxy"}]}}}`, s.addresses[1], s.proxyModeIP))
	}
	net.CreateSlice(ctx, net.Slice(s.Service, backends...))
	return s
}

// expectCasesByRequirement waits for the cases of several requirements together, and fails each requirement that has a failing case.
func expectCasesByRequirement(ctx context.Context, net *check.Network, what string, byRequirement map[spec.ID][]check.Case) {
	ginkgo.GinkgoHelper()
	var cases []check.Case
	var ids []spec.ID
	for _, id := range slices.Sorted(maps.Keys(byRequirement)) {
		if net.CanTest(id) {
			cases, ids = append(cases, byRequirement[id]...), append(ids, slices.Repeat([]spec.ID{id}, len(byRequirement[id]))...)
		}
	}
	var findings []check.Finding
	seen := net.Await(ctx, what, check.ConvergenceBound, cases...)
	for i, o := range seen {
		if o.Failure != "" && (len(findings) == 0 || findings[len(findings)-1].Requirement != ids[i]) {
			first := slices.Index(ids, ids[i])
			findings = append(findings, check.Finding{Requirement: ids[i], Message: o.Failure, Observations: casesWithSentProbes(seen[first : first+len(byRequirement[ids[i]])])})
		}
	}
	if len(findings) > 0 {
		check.FailWith(true, findings...)
	}
}

var _ = ginkgo.Describe("a Service that uses all features", func() {
	check.It(spec.ProxyEveryWay, "honors each field of a Service that uses all features at once", check.MayFail(engine.WithoutTimeout...), check.Needs(spec.ThreeNodes, spec.RoutedClient),
		func(ctx context.Context, net *check.Network) {
			local, _, all := kit.Lopsided(ctx, net, "app")
			pods := kit.ClientPods(ctx, net)
			outside, own := kit.Neighbors(ctx, net, net.Node(0), all[0])
			s := createAllFeaturesService(ctx, net, "app", pods[0], all, own[0])
			net.Expect(ctx, "the Service is created", append(
				kit.ToClusterIP(s.Service, check.AnsweredBy(all...), pods[0]), kit.Arrivals(net, 0, s.Service, s.addresses, check.AnsweredBy(all...))...)...)

			byRequirement := map[spec.ID][]check.Case{
				spec.ProxyInternalLocalDrops: kit.Once(kit.ToClusterIP(s.Service, check.NotBy(all...), pods[2])),
				spec.ProxyAffinityClientIP:   kit.Arrivals(net, 0, s.Service, s.addresses, check.AlwaysBySame(all...)),
			}
			if s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal {
				byRequirement[spec.ProxyExternalLocalDrops] = kit.Arrivals(net, 2, s.Service, s.addresses[:1], kit.NotBy(all...))
			}
			if s.Spec.HealthCheckNodePort != 0 {
				byRequirement[spec.ProxyHealthCheckLocalEndpoints] = []check.Case{kit.HealthAt(net, 0, s.Service, kit.Health(len(local))), kit.HealthAt(net, 2, s.Service, kit.Health(0))}
			}
			if len(s.Spec.LoadBalancerSourceRanges) > 0 {
				byRequirement[spec.ProxyLoadBalancerSourceRanges] = kit.Calls(outside[1], s.addresses[1:], kit.TurnedAway())
			}
			if s.proxyModeIP.IsValid() {
				byRequirement[spec.ProxyLoadBalancerIPModeProxy] = kit.Calls(outside[0], []netip.Addr{s.proxyModeIP}, kit.NotBy(all...))
			}
			if len(s.Spec.ClusterIPs) > 1 {
				net.CreateSlice(ctx, kit.SliceOf(net, s.Service, net.OtherFamily(), all...))
				byRequirement[spec.ProxyDualStackAddresses] = kit.EachWay(kit.AtFamily(s.Service, net.OtherFamily()), check.AnsweredBy(all...), pods[0])
			}
			kit.Settled(ctx, net, pods[2]) // wait for this client's node to sync, or the cases that expect no response would pass trivially
			expectCasesByRequirement(ctx, net, "the Service is created", byRequirement)
		})

	check.It(spec.ProxyServiceProxyName, "does not proxy a Service that uses all features while it has the service-proxy-name label",
		func(ctx context.Context, net *check.Network) {
			pods, client := net.Backends(ctx, "app", net.Node(0)), net.ClientPod(ctx, net.Node(0))
			s := createAllFeaturesService(ctx, net, "app", client, pods, netip.Addr{}, kit.WithLabel(check.LabelProxyName, "another-proxy"))
			everywhere := func(want check.Want) []check.Case {
				return append(kit.ToClusterIP(s.Service, want, client), kit.Arrivals(net, 0, s.Service, s.addresses, want)...)
			}
			kit.Settled(ctx, net, client)
			net.ExpectNow(ctx, "a Service with the label is created, and then another", everywhere(kit.NotBy(pods...))...)
			net.Change(ctx, s.Name, `{"metadata":{"labels":{"`+check.LabelProxyName+`":null}}}`)
			net.Expect(ctx, "the label is removed", everywhere(check.AnsweredBy(pods...))...)
		})
})

func casesWithSentProbes(observations []check.Observation) (cases []verdict.Case) {
	for _, o := range observations {
		if o.Outcomes != nil {
			cases = append(cases, o.Case)
		}
	}
	return cases
}
