package modes

import (
	"context"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/environment"
)

// unusedCIDRs are documentation ranges, in which no node has an address (RFC 5737, RFC 3849).
var unusedCIDRs = []string{"203.0.113.0/24", "2001:db8:203::/48"}

// nftablesVersions are the releases that enable the NFTablesProxyMode feature gate by default.
const nftablesVersions = ">=1.31"

// currentAndOtherMode returns nftables and iptables if the cluster's regular nodes use nftables mode, and iptables and nftables otherwise.
func currentAndOtherMode(net *check.Network) (current, other string) {
	if net.Has(spec.NFTablesMode) {
		return environment.NFTables, environment.IPTables
	}
	return environment.IPTables, environment.NFTables
}

var _ = ginkgo.Describe("the configuration of kube-proxy", func() {
	for _, mode := range environment.ProxyModes {
		var needs []spec.Capability
		versions := ""
		switch mode {
		case environment.IPVS:
			needs = append(needs, spec.IPVS)
		case environment.NFTables:
			versions = nftablesVersions
		}
		check.It(spec.ProxyModeConfigured, "serves traffic in "+mode+" mode when the configuration selects that mode", check.Needs(needs...), check.Versions(versions),
			func(ctx context.Context, net *check.Network) {
				node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: mode})
				pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
				svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
				net.Expect(ctx, "a node with proxy mode "+mode+" is added", slices.Concat(
					[]check.Case{proxyModeCase(node.Name, mode)},
					kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredByEach(pods...), check.Host(node.Name)),
					kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, check.AnsweredByEach(pods...)))...)
			})
	}

	check.It(spec.ProxyModeConfigured, "leaves no stale rules in effect when the proxy restarts in a different mode", check.Long(), check.Versions(nftablesVersions),
		func(ctx context.Context, net *check.Network) {
			mode, other := currentAndOtherMode(net)
			node := net.AddNode(ctx, candidate.ProxyConfiguration{Mode: mode})
			client := net.ClientPod(ctx, node.Name)
			pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
			inside := []candidate.Client{client, check.Host(node.Name)}
			empty, full := kit.ExposeSelectorless(ctx, net, "empty"), net.Expose(ctx, kit.Exposed("app"))
			each := check.AnsweredByEach(pods...)
			net.Expect(ctx, "one of two Services has no endpoints", append(
				kit.ToClusterIP(full, each, inside...), kit.Once(kit.ToClusterIP(empty, check.NotBy(pods...), inside...))...)...)
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{Mode: other}))
			net.Expect(ctx, "the proxy is started in mode "+other, append(kit.ToClusterIP(full, each, inside...), proxyModeCase(node.Name, other))...)
			net.CreateSlice(ctx, net.Slice(empty, pods...))
			net.Expect(ctx, "the Service gets endpoints", kit.ToClusterIP(empty, each, inside...)...)
			net.Unexpose(ctx, full.Name)
			net.Expect(ctx, "the other Service is deleted", kit.Once(kit.ToClusterIP(full, check.NotBy(pods...), inside...))...)
		})

	check.It(spec.ProxyConfigFileWins, "gives the configuration file precedence over command-line flags",
		func(ctx context.Context, net *check.Network) {
			mode, other := currentAndOtherMode(net)
			node := net.AddNode(ctx, candidate.ProxyConfiguration{
				Mode: mode, Flags: []string{"--proxy-mode=" + other, "--nodeport-addresses=" + strings.Join(unusedCIDRs, ",")},
			})
			pods := net.Backends(ctx, "app", net.Node(0))
			svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			net.Expect(ctx, "a node is added whose proxy has both a configuration file and flags", slices.Concat(
				[]check.Case{proxyModeCase(node.Name, mode)},
				kit.EachWay(check.ServiceAddress(svc, kit.ExposedPort), check.AnsweredBy(pods...), check.Host(node.Name)),
				kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, check.AnsweredBy(pods...)))...)
		})

	check.It(spec.ProxyConfigNotReloaded, "applies a changed configuration file only after the proxy restarts", check.Long(), check.Aside(spec.ProxyRestartKeepsTraffic),
		func(ctx context.Context, net *check.Network) {
			node := net.AddNode(ctx, candidate.ProxyConfiguration{})
			pods := net.Backends(ctx, "app", net.Node(0))
			served, rejected := check.AnsweredBy(pods...), kit.TurnedAway()
			watcher := net.Watcher(ctx, check.Host(node.Name))
			first := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
			address := kit.PrimaryOf(net, node)
			net.Expect(ctx, "a node is added", kit.NodePortsAt(address, node.Name, first, served)...)

			changed := candidate.ProxyConfiguration{NodePortAddresses: unusedCIDRs}
			rewritten := changed
			rewritten.Rewrite = true
			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, rewritten))
			second := net.Expose(ctx, kit.Exposed("second", kit.Selecting("app"), kit.OnNodePorts()))
			// When its configuration file changes, the proxy may keep running with the old configuration, or it may exit and leave its rules in place.
			ended := false
			check.Converge(ctx, "the proxy exits or serves another Service", check.ConvergenceBound, func(g Gomega) {
				net.Pass(ctx, pollInterval)
				state, err := net.OwnNodes().ProxyState(ctx, node.Name)
				check.Must(err)
				ended = !state.Running
				o := net.Send(ctx, candidate.Probe{From: watcher, To: check.ServiceAddress(second, kit.ExposedPort), Protocol: corev1.ProtocolTCP})[0][0]
				g.Expect(ended || o.Result == candidate.Answered).To(BeTrue(), "the proxy exited or served another Service")
			})
			check.Record("the proxy after its configuration changed", "%s", map[bool]string{true: "exited", false: "kept running"}[ended])
			net.ExpectNow(ctx, "the configuration is changed", kit.NodePortsAt(address, node.Name, first, served)...)
			if !ended {
				net.Expect(ctx, "another Service is created", kit.NodePortsAt(address, node.Name, second, served)...)
			}

			check.Must(net.OwnNodes().StartProxy(ctx, node.Name, changed))
			clusterIPCases := kit.EachWay(check.ServiceAddress(second, kit.ExposedPort), served, check.Host(node.Name))
			check.Deciding(func() { net.Expect(ctx, "the proxy is restarted", clusterIPCases...) }, spec.ProxyRestartKeepsTraffic)
			net.Expect(ctx, "the proxy is restarted with nodePortAddresses that match none of the node's addresses", slices.Concat(
				clusterIPCases, kit.NodePortsAt(address, node.Name, first, rejected), kit.NodePortsAt(address, node.Name, second, rejected))...)
		})
})
