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
	// strict also blocks all other destinations and upstream DNS, except for root's processes on the node, which pull images.
	strict bool
	// queries are parts of the DNS queries that pods may not send upstream, even if the filter is not strict.
	queries []string
}

const (
	egressTable  = "inet conformance-egress"
	removeEgress = "nft delete table " + egressTable + " 2>/dev/null || true\n"
	// prohibited is an error that no proxy sends, so that checks cannot mistake the filter for a proxy that drops or rejects.
	prohibited = "reject with icmpx type admin-prohibited"
)

// testQueries identify, in wire format, the upstream queries that a run causes.
var testQueries = []string{
	"\x07example\x03com\x00",                         // targets of ExternalName Services
	"\x07in-addr\x04arpa\x00", "\x03ip6\x04arpa\x00", // unassigned addresses
	// CoreDNS looks for a forwarding loop when it starts: the end of a random name, type HINFO, class IN.
	"\x00" + "\x00\x0d" + "\x00\x01",
	// After an error, it checks the upstream's health: no additional records, the root, type NS, class IN. It keeps forwarding other
	// queries when all upstreams are unhealthy.
	"\x00\x00" + "\x00" + "\x00\x02" + "\x00\x01",
}

// refuseQueries returns the rules for packets from pods to the engine's resolver. nftables cannot search a packet, so there is a rule for each
// position of a part: from the last field of the DNS header in UDP, to behind the TCP header and the 32 labels of an IPv6 address.
func (f *egressFilter) refuseQueries() string {
	const first, last = 18, 140
	if f.strict {
		return "reject\n"
	}
	var rules strings.Builder
	for _, encoded := range f.queries {
		for offset := first; offset <= last; offset++ {
			fmt.Fprintf(&rules, "@th,%d,%d 0x%x reject\n", 8*offset, 8*len(encoded), encoded)
		}
	}
	return rules.String()
}

// script installs the filter on a node.
func (f *egressFilter) script() string {
	var leaving strings.Builder
	for _, p := range f.pods { // like a pod network without that pod; TCP survives a route that is briefly missing
		fmt.Fprintf(&leaving, "%s daddr %s drop\n", nftFamily(p), p)
	}
	for _, p := range slices.Concat(f.services, testNetworks, allClients) {
		fmt.Fprintf(&leaving, "%s daddr %s %s\n", nftFamily(p), p, prohibited)
	}
	if f.strict {
		// The engine forwards connections to published ports from addresses of its own.
		fmt.Fprintf(&leaving, "ct direction reply return\nmeta skuid 0 return\n%s\n", prohibited)
	}
	// Docker's resolver listens in the node's network namespace, and Podman's on the gateway.
	return `gateways() { ip -$1 route show default 2>/dev/null | sed -n 's/^default via \([^ ]*\).*/\1/p'; }
` + removeEgress + `nft -f - <<END
table ` + egressTable + ` {
chain leaving {
` + leaving.String() + `}
chain queries {
` + f.refuseQueries() + `}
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

// onAllNodes runs the same script on every node.
func (k *Kind) onAllNodes(ctx context.Context, script string) error {
	all, err := k.nodes()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	_, err = onNodes(ctx, all, func(int) string { return script })
	return err
}

// isolateOnCreate installs the filter once the node containers run, before kubeadm starts anything in them. The kind library has no hook for that,
// but it logs each stage synchronously. A failure is not fatal: Cluster.Fence tries again and reports it.
func (k *Kind) isolateOnCreate(ctx context.Context, f *egressFilter) {
	k.progress.before(writingConfiguration, func() { k.isolated.Store(k.onAllNodes(ctx, f.script()) == nil) })
}

// AllowEgress removes the filter of Options.Isolated, for a cluster that is kept after a run. It does nothing on other clusters.
func (c *Cluster) AllowEgress(ctx context.Context) error {
	k, is := c.provider.(*Kind)
	if !is || !k.isolated.Swap(false) {
		return nil
	}
	if err := k.onAllNodes(ctx, removeEgress); err != nil {
		return fmt.Errorf("remove the egress filter of cluster %s: %w", c.Name, err)
	}
	return nil
}

// localGetent precedes getent in a node's PATH. The node's entrypoint looks up host.docker.internal before any filter can be installed. Only
// Docker Desktop defines that name; Docker Engine forwards the query to the host's resolver, which takes five seconds if it is unreachable.
const localGetent = `#!/bin/sh
if [ "$2" = host.docker.internal ]; then exec /usr/bin/getent -s files "$@"; fi
exec /usr/bin/getent "$@"
`

// bootMounts writes files to dir, and returns the mounts that put them at their paths on a node. If the engine cannot see dir, Docker
// mounts empty directories, which the shell and systemd skip.
func bootMounts(ctx context.Context, engine containerengine.Engine, dir string, files map[string]string) (mounts []v1alpha4.Mount, err error) {
	if engine != containerengine.Docker {
		return nil, nil
	}
	info, err := engine.Info(ctx)
	if err != nil || info.Desktop || !info.SharesKernel() {
		return nil, err
	}
	own, err := os.MkdirTemp(dir, "node-") // clusters share dir
	if err != nil {
		return nil, err
	}
	for _, onNode := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(own, filepath.Base(onNode))
		if err := os.WriteFile(path, []byte(files[onNode]), 0o755); err != nil {
			return nil, err
		}
		mounts = append(mounts, v1alpha4.Mount{HostPath: path, ContainerPath: onNode, Readonly: true})
	}
	return mounts, nil
}
