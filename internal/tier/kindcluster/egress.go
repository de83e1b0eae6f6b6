package kindcluster

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"

	"github.com/service-conformance/conformance/internal/util/containerengine"
)

// egressFilter stops packets that a node would send to its default gateway, and so out of the cluster. Its rules run after those of any proxy
// and match only that next hop, so they never affect traffic within the cluster.
type egressFilter struct {
	services, pods []netip.Prefix
	// blocksAllEgress blocks every destination and all upstream DNS, not only the CIDRs above. Root processes on the node are exempt, to pull images.
	blocksAllEgress bool
	// blockedQueryPatterns are byte strings. A pod's DNS query that contains any of them is blocked, even if blocksAllEgress is false.
	blockedQueryPatterns []string
}

const (
	egressTable        = "inet conformance-egress"
	removeEgressScript = "nft delete table " + egressTable + " 2>/dev/null || true\n"
	// adminProhibitedVerdict rejects a packet with an ICMP error that no proxy sends, so checks can tell the filter from the proxy.
	adminProhibitedVerdict = "reject with icmpx type admin-prohibited"
)

// testQueryPatterns are fragments, in DNS wire format, of the upstream queries that a test run causes.
var testQueryPatterns = []string{
	"\x07example\x03com\x00",                         // targets of ExternalName Services
	"\x07in-addr\x04arpa\x00", "\x03ip6\x04arpa\x00", // reverse lookups of unassigned addresses
	// CoreDNS's loop detection query at startup: the end of a random name, type HINFO, class IN.
	"\x00" + "\x00\x0d" + "\x00\x01",
	// CoreDNS's health check of the upstream after an error: no additional records, the root name, type NS, class
	// IN. Blocking it is safe, because CoreDNS keeps forwarding other queries when all upstreams are unhealthy.
	"\x00\x00" + "\x00" + "\x00\x02" + "\x00\x01",
}

// dnsRejectRules returns the nftables rules that reject DNS queries from pods to the container engine's resolver. nftables matches bytes only
// at a fixed offset, so each pattern gets one rule per offset. The lowest offset is the last DNS header field in a UDP query. The highest is
// the end of an IPv6 reverse name in a TCP query.
func (f *egressFilter) dnsRejectRules() string {
	const first, last = 18, 140
	if f.blocksAllEgress {
		return "reject\n"
	}
	var rules strings.Builder
	for _, encoded := range f.blockedQueryPatterns {
		for offset := first; offset <= last; offset++ {
			fmt.Fprintf(&rules, "@th,%d,%d 0x%x reject\n", 8*offset, 8*len(encoded), encoded)
		}
	}
	return rules.String()
}

// script returns a shell script that installs the filter on a node.
func (f *egressFilter) script() string {
	var leaving strings.Builder
	for _, p := range f.pods { // drop instead of rejecting, so that a TCP connection survives if a pod route is briefly missing
		fmt.Fprintf(&leaving, "%s daddr %s drop\n", nftFamily(p), p)
	}
	for _, p := range slices.Concat(f.services, testNetworks, externalClientNetworks) {
		fmt.Fprintf(&leaving, "%s daddr %s %s\n", nftFamily(p), p, adminProhibitedVerdict)
	}
	if f.blocksAllEgress {
		// Allow replies: the container engine forwards connections to published ports from its own addresses, outside the cluster.
		fmt.Fprintf(&leaving, "ct direction reply return\nmeta skuid 0 return\n%s\n", adminProhibitedVerdict)
	}
	// The input chain catches DNS queries to Docker's resolver, 127.0.0.11. The forward chain catches queries to Podman's, on the gateway.
	return `gateways() { ip -$1 route show default 2>/dev/null | sed -n 's/^default via \([^ ]*\).*/\1/p'; }
` + removeEgressScript + `nft -f - <<END
table ` + egressTable + ` {
chain leaving {
` + leaving.String() + `}
chain queries {
` + f.dnsRejectRules() + `}
chain routed {
$(gateways 4 | sed 's/.*/ip daddr != & rt ip nexthop & jump leaving/')
$(gateways 6 | sed 's/.*/ip6 daddr != & rt ip6 nexthop & jump leaving/')
}
chain input {
type filter hook input priority 60;
iifname != lo ip daddr 127.0.0.11 jump queries
}
chain forward {
type filter hook forward priority 60;
$(gateways 4 | sed 's/.*/ip daddr & meta l4proto { tcp, udp } th dport 53 jump queries/')
jump routed
}
chain output {
type filter hook output priority 60;
jump routed
}
}
END
`
}

func (k *Kind) runOnAllNodes(ctx context.Context, script string) error {
	all, err := k.nodes()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, nodeScriptTimeout)
	defer cancel()
	_, err = runOnNodes(ctx, all, func(int) string { return script })
	return err
}

// installEgressFilterOnCreate installs the filter once the node containers run, before kubeadm starts anything in them. kind has no hook
// at that point, but it logs each stage synchronously. A failure is not fatal: Cluster.Fence installs a filter later, and reports any error.
func (k *Kind) installEgressFilterOnCreate(ctx context.Context, f *egressFilter) {
	k.stageLog.onStageStart(stageWritingConfiguration, func() { k.hasEgressFilter.Store(k.runOnAllNodes(ctx, f.script()) == nil) })
}

// AllowEgress removes the filter of Options.Isolated, for a cluster that is kept after a run. It does nothing on other clusters.
func (c *Cluster) AllowEgress(ctx context.Context) error {
	k, is := c.provider.(*Kind)
	if !is || !k.hasEgressFilter.Swap(false) {
		return nil
	}
	if err := k.runOnAllNodes(ctx, removeEgressScript); err != nil {
		return fmt.Errorf("remove the egress filter of cluster %s: %w", c.Name, err)
	}
	return nil
}

// getentWrapperScript is a script that shadows getent on a node, and resolves host.docker.internal without DNS. The
// node's entrypoint looks that name up before any filter can be installed. Only Docker Desktop defines it.
// Docker Engine forwards the query to the host's resolver, which takes five seconds if that is unreachable.
const getentWrapperScript = `#!/bin/sh
if [ "$2" = host.docker.internal ]; then exec /usr/bin/getent -s files "$@"; fi
exec /usr/bin/getent "$@"
`

// bootMounts writes the given files, keyed by their path on a node, to dir, and returns the mounts for them. It does nothing unless the engine is Docker on this
// machine's kernel, and not Docker Desktop. If Docker cannot see dir, it mounts empty directories instead. That is harmless, because the shell and systemd skip them.
func bootMounts(ctx context.Context, engine containerengine.Engine, dir string, files map[string]string) (mounts []v1alpha4.Mount, err error) {
	if engine != containerengine.Docker {
		return nil, nil
	}
	info, err := engine.Info(ctx)
	if err != nil || info.Desktop || !info.SharesKernel() {
		return nil, err
	}
	mountDir, err := os.MkdirTemp(dir, "node-") // a subdirectory, because several clusters share dir
	if err != nil {
		return nil, err
	}
	for _, onNode := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(mountDir, filepath.Base(onNode))
		if err := os.WriteFile(path, []byte(files[onNode]), 0o755); err != nil {
			return nil, err
		}
		mounts = append(mounts, v1alpha4.Mount{HostPath: path, ContainerPath: onNode, Readonly: true})
	}
	return mounts, nil
}
