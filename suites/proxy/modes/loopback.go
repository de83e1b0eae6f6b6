package modes

import (
	"context"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("node ports on loopback", func() {
	check.It(spec.ProxyLocalhostNodePorts, "serves node ports on 127.0.0.1 when nodePortAddresses includes it, in iptables mode",
		check.Needs(spec.IPTablesMode), check.Claiming(spec.FeatureNodePort),
		func(ctx context.Context, net *check.Network) {
			if net.PrimaryFamily() != corev1.IPv4Protocol {
				check.NeedOtherServiceCIDR("(IPv4)", "the check uses the IPv4 loopback address")
			}
			config := candidate.ProxyConfiguration{Mode: candidate.IPTables, NodePortAddresses: []string{"127.0.0.0/8"}}
			expectNodePortsOnLoopback(ctx, net, config, corev1.ProtocolTCP, corev1.ProtocolUDP)
		})

	check.It(spec.ProxyLocalhostNodePorts, "serves TCP node ports on loopback when nodePortAddresses names localhost, in nftables mode",
		check.Needs(spec.NFTablesMode), check.Claiming(spec.FeatureNodePort), check.Versions(">=1.37"),
		func(ctx context.Context, net *check.Network) {
			config := candidate.ProxyConfiguration{Mode: candidate.NFTables, NodePortAddresses: []string{"primary", "localhost"}}
			if !net.OfVersion(">=1.38") { // later releases enable it by default
				config.FeatureGates = map[string]bool{"KubeProxyNFTablesLocalhostNodePorts": true}
			}
			expectNodePortsOnLoopback(ctx, net, config, corev1.ProtocolTCP)
		})
})

// expectNodePortsOnLoopback adds a node with this proxy configuration, and expects it to reach every backend through
// the node ports on its loopback address.
func expectNodePortsOnLoopback(ctx context.Context, net *check.Network, config candidate.ProxyConfiguration, protocols ...corev1.Protocol) {
	ginkgo.GinkgoHelper()
	node := check.Host(net.AddNode(ctx, config).Name)
	backends := check.AnsweredByEach(net.Backends(ctx, "app", net.Node(0), net.Node(1))...)
	svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
	cases := kit.ToClusterIP(svc, backends, node)
	for _, port := range svc.Spec.Ports {
		to := kit.OnLoopback(uint16(port.NodePort))
		if net.PrimaryFamily() == corev1.IPv6Protocol {
			to = netip.AddrPortFrom(netip.IPv6Loopback(), to.Port())
		}
		if slices.Contains(protocols, port.Protocol) {
			cases = append(cases, check.Case{From: node, To: to, Protocol: port.Protocol, Want: backends})
		}
	}
	net.Expect(ctx, "the Service is created", cases...)
}
