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
	"github.com/service-conformance/conformance/internal/environment"
)

var _ = ginkgo.Describe("node ports on loopback", func() {
	check.It(spec.ProxyLocalhostNodePorts, "serves node ports on 127.0.0.1 when nodePortAddresses includes it, in iptables mode",
		check.Needs(spec.IPTablesMode), check.Claiming(spec.FeatureNodePort),
		func(ctx context.Context, net *check.Network) {
			if net.PrimaryFamily() != corev1.IPv4Protocol {
				check.NeedOtherServiceCIDR("(IPv4)", "the check uses the IPv4 loopback address")
			}
			config := candidate.ProxyConfiguration{Mode: environment.IPTables, NodePortAddresses: []string{"127.0.0.0/8"}}
			expectNodePortsOnLoopback(ctx, net, config, kit.Exposed("app", kit.OnNodePorts()), corev1.ProtocolTCP, corev1.ProtocolUDP)
		})

	check.It(spec.ProxyLocalhostNodePorts, "serves TCP node ports on loopback when nodePortAddresses names localhost, in nftables mode",
		check.Needs(spec.NFTablesMode), check.Claiming(spec.FeatureNodePort), check.Versions(">=1.37"),
		func(ctx context.Context, net *check.Network) {
			expectNodePortsOnLoopback(ctx, net, nftablesLocalhostConfig(net), kit.Exposed("app", kit.OnNodePorts()), corev1.ProtocolTCP)
		})

	check.It(spec.ProxyLocalhostNodePorts, "serves the TCP node ports of a dual-stack Service on 127.0.0.1 and ::1, in nftables mode",
		check.Needs(spec.NFTablesMode), check.Claiming(spec.FeatureNodePort), check.Versions(">=1.37"), check.DualStack(),
		func(ctx context.Context, net *check.Network) {
			svc := kit.Exposed("app", kit.OnNodePorts(), kit.InBothFamilies())
			expectNodePortsOnLoopback(ctx, net, nftablesLocalhostConfig(net), svc, corev1.ProtocolTCP)
		})
})

// nftablesLocalhostConfig returns an nftables mode configuration that serves node ports on both loopback and the primary node IP.
func nftablesLocalhostConfig(net *check.Network) candidate.ProxyConfiguration {
	config := candidate.ProxyConfiguration{Mode: environment.NFTables, NodePortAddresses: []string{"primary", "localhost"}}
	if !net.OfVersion(">=1.38") { // the feature gate is on by default since 1.38
		config.FeatureGates = map[string]bool{"KubeProxyNFTablesLocalhostNodePorts": true}
	}
	return config
}

var loopbackByFamily = map[corev1.IPFamily]netip.Addr{
	corev1.IPv4Protocol: netip.MustParseAddr("127.0.0.1"), corev1.IPv6Protocol: netip.IPv6Loopback(),
}

// expectNodePortsOnLoopback adds a node whose proxy uses config, and creates svc. It asserts that the node reaches every backend through the
// node ports on its loopback address, for each of the given protocols and each IP family of svc.
func expectNodePortsOnLoopback(ctx context.Context, net *check.Network, config candidate.ProxyConfiguration, svc *corev1.Service, protocols ...corev1.Protocol) {
	ginkgo.GinkgoHelper()
	node := check.Host(net.AddNode(ctx, config).Name)
	backends := check.AnsweredByEach(net.Backends(ctx, svc.Name, net.Node(0), net.Node(1))...)
	svc = net.Expose(ctx, svc)
	cases := kit.ToClusterIP(svc, backends, node)
	for _, family := range svc.Spec.IPFamilies {
		for _, port := range svc.Spec.Ports {
			if slices.Contains(protocols, port.Protocol) {
				to := netip.AddrPortFrom(loopbackByFamily[family], uint16(port.NodePort))
				cases = append(cases, check.Case{From: node, To: to, Protocol: port.Protocol, Want: backends})
			}
		}
	}
	net.Expect(ctx, "the Service is created", cases...)
}
