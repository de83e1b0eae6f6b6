package routing

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// unusedPort is a port on which no host process listens, outside the node port range.
const unusedPort = 1

var _ = ginkgo.Describe("a node port", func() {
	check.It(spec.ProxyNodePortOtherFamily, "refuses connections to a single-stack Service's node port on node IPs of the other IP family", check.DualStack(), check.Claiming(spec.FeatureNodePort),
		func(ctx context.Context, net *check.Network) {
			pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
			callers := func(i int) []candidate.Client {
				return []candidate.Client{clients[1-i], clients[2], check.Outside(net.Node(i))}
			}
			var unused []candidate.Probe
			for i := range 2 {
				to := netip.AddrPortFrom(check.AddressOf(net.Nodes()[i].Addresses, net.OtherFamily()), unusedPort)
				for _, c := range callers(i) {
					unused = append(unused, candidate.Probe{From: c, To: to, Protocol: corev1.ProtocolTCP})
				}
			}
			for i, outcomes := range net.Send(ctx, unused...) {
				if outcomes[0].Result != candidate.Refused {
					check.LeaveUnjudged("nodes that refuse connections to closed ports", "a connection to closed port %s was not refused (result: %s)", unused[i].To, outcomes[0].Result)
				}
			}
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts(), check.WithPolicy(corev1.IPFamilyPolicySingleStack)))
			var cases []check.Case
			for i := range 2 {
				for _, c := range callers(i) {
					cases = append(cases,
						check.Case{From: c, To: kit.OnNodePort(net, i, svc, 0), Want: check.AnsweredBy(pods...)},
						check.Case{From: c, To: nodePortInFamily(net, i, svc, 0, net.OtherFamily()), Want: check.ConnectionRefused()})
				}
			}
			net.Expect(ctx, "a single-stack Service is created", cases...)
		})
})
