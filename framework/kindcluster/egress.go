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

// egressFilter stops packets that a node would send to its default gateway, and so out of the cluster. It matches the next hop after every
// proxy has seen the packet, so it never affects traffic that has a route within the cluster.
type egressFilter struct {
	services, pods []netip.Prefix
	// blocksAllEgress blocks every destination and all upstream DNS, not only the CIDRs above. Root processes on the node are exempt, to pull images.
	blocksAllEgress bool
	// blockedQueryPatterns are byte strings. A pod's DNS query that contains any of them is not sent upstream, even if the filter is not strict.
	blockedQueryPatterns []string
}

const (
	egressTable        = "inet conformance-egress"
	removeEgressScript = "nft delete table " + egressTable + " 2>/dev/null || true\n"
	// adminProhibitedVerdict is an nftables verdict with an ICMP error that no proxy sends, so checks cannot mistake the filter for the proxy.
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

// dnsRejectRules returns the nftables rules that reject DNS queries from pods to the container engine's
// resolver. nftables cannot search a packet, so each pattern gets a rule for every possible offset. The offsets
// run from the last field of the DNS header over UDP to the end of a 32-label IPv6 reverse name over TCP.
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
	for _, p := range f.pods { // drop silently, as a pod network would, so that TCP survives a briefly missing route
		fmt.Fprintf(&leaving, "%s daddr %s drop\n", nftFamily(p), p)
	}
	for _, p := range slices.Concat(f.services, testNetworks, externalClientNetworks) {
		fmt.Fprintf(&leaving, "%s daddr %s %s\n", nftFamily(p), p, adminProhibitedVerdict)
	}
	if f.blocksAllEgress {
		// Allow replies: the container engine forwards connections to published ports from its own addresses, outside the cluster.
		fmt.Fprintf(&leaving, "ct direction reply return\nmeta skuid 0 return\n%s\n", adminProhibitedVerdict)
	}
	// Docker's resolver listens in the node's network namespace, and Podman's on the gateway.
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
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	_, err = runOnNodes(ctx, all, func(int) string { return script })
	return err
}

// isolateOnCreate installs the filter once the node containers run, before kubeadm starts anything in them. The kind library has no hook at that point,
// but it logs each stage synchronously. A failure is not fatal: Cluster.Fence installs a filter later, and reports any error.
func (k *Kind) isolateOnCreate(ctx context.Context, f *egressFilter) {
	k.stageLog.beforeStage(stageWritingConfiguration, func() { k.hasEgressFilter.Store(k.runOnAllNodes(ctx, f.script()) == nil) })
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

// bootMounts writes the given files, keyed by their path on a node, to dir, and returns the mounts for them. If the engine cannot see dir, Docker
// mounts empty directories, which the shell and systemd skip.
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
