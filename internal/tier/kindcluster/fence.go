package kindcluster

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/kind/pkg/cluster/nodes"

	"github.com/service-conformance/conformance/internal/contract"
)

// Fence keeps test traffic inside a cluster. The nodes reject packets to Service addresses that the proxy does not serve, and to the
// documentation and benchmark networks, with an ICMP error that no proxy uses. Otherwise those packets would reach the surrounding network,
// which may even respond to them. Each node also answers at the contract.Witness addresses, with which external clients test that they can reach it.
type Fence struct {
	nodes              []nodes.Node
	installOutput      []string // for each node, the output of fenceScript: its old ICMP rate limits
	removeFilterScript string   // a script that removes the egress filter, or "" if the fence installed no filter
	forgetUndo         func()
}

// testNetworks are the documentation and benchmark networks (RFC 5737, RFC 2544, RFC 3849) from which Services get external addresses.
var testNetworks = []netip.Prefix{
	netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("198.51.100.0/24"), netip.MustParsePrefix("203.0.113.0/24"), netip.MustParsePrefix("198.19.0.0/16"),
	netip.MustParsePrefix("2001:db8::/32"),
}

// externalClientNetworks contain the source addresses of all external clients (see clientRanges).
var externalClientNetworks = []netip.Prefix{netip.MustParsePrefix("198.18.0.0/16"), netip.MustParsePrefix("2001:db8:52::/48")}

// icmpLimitSysctls are the sysctls that Cluster.Fence saves and sets to 0. By default a kernel sends a peer one ICMP error per
// second, so further rejections would look like drops. Clearing the rate masks also lifts the global limit, which
// all network namespaces share before Linux 6.12. The IPv6 mask is a list of ICMP types, in which type 0 is unused.
const icmpLimitSysctls = "net.ipv4.icmp_ratelimit net.ipv6.icmp.ratelimit net.ipv4.icmp_ratemask net.ipv6.icmp.ratemask"

// Fence installs the packet filter that keeps test traffic inside a kind cluster. ranges are the cluster's Service CIDRs.
func (c *Cluster) Fence(ctx context.Context, ranges []netip.Prefix) (_ *Fence, err error) {
	k, is := c.provider.(*Kind)
	if !is {
		return nil, fmt.Errorf("cluster %s is not a kind cluster", c.Name)
	}
	all, err := k.nodes()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, nodeScriptTimeout)
	defer cancel()
	f, script := &Fence{nodes: all}, fenceScript(ranges)
	if !k.hasEgressFilter.Load() { // add an egress filter, but block only cluster and test addresses, because other workloads may need the network
		pods, err := podCIDRsOf(ctx, c.Kubeconfig)
		if err != nil {
			return nil, err
		}
		script += (&egressFilter{services: ranges, pods: pods}).script()
		f.removeFilterScript = removeEgressScript
	}
	var recording error
	f.installOutput, err = runOnNodes(ctx, all, func(int) string { return script })
	f.forgetUndo, recording = k.recordUndo("fence", "", all, f.removeScript)
	if err = errors.Join(err, recording); err != nil {
		_, removing := f.Remove(context.WithoutCancel(ctx))
		return nil, errors.Join(fmt.Errorf("install the egress filter on cluster %s: %w", c.Name, err), removing)
	}
	return f, nil
}

func podCIDRsOf(ctx context.Context, kubeconfig string) (cidrs []netip.Prefix, err error) {
	client, err := clientFromKubeconfig(kubeconfig)
	if err != nil {
		return nil, err
	}
	list, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	for _, n := range list.Items {
		cidrs = append(cidrs, parseValidCIDRs(n.Spec.PodCIDRs)...)
	}
	return cidrs, nil
}

// fenceScript returns a script that makes a node reject packets to the given Service CIDRs and to testNetworks. Its nftables chains run after
// those of any proxy, so they do not match packets that the proxy has translated, rejected or dropped. They also spare packets that are routed to
// another interface than the node's uplink, because an eBPF proxy may translate them there, and UDP that the host sends to a dead end (see deadEndScript).
func fenceScript(ranges []netip.Prefix) string {
	var s strings.Builder
	fmt.Fprintf(&s, "for limit in %s; do sysctl $limit 2>/dev/null || true; done | tr -d ' '\n", icmpLimitSysctls)
	fmt.Fprintf(&s, "for limit in %s; do sysctl -w $limit=0 >/dev/null 2>&1 || true; done\n", icmpLimitSysctls)
	s.WriteString(witnessScript("add"))
	unassigned := slices.Concat(ranges, testNetworks)
	s.WriteString(deadEndScript(unassigned))
	s.WriteString(`uplinks=$({ ip -4 route show default; ip -6 route show default || true; } | sed -n 's/.* dev \([^ ]*\).*/, "\1"/p' | tr -d '\n')` + "\n")
	const spareOtherInterfaces = "\t\toifname != { lo, eth0$uplinks } return\n"
	s.WriteString("nft delete table inet conformance 2>/dev/null || true\nnft -f - <<END\ntable inet conformance {\n\tchain fence {\n")
	addRules := func(ranges []netip.Prefix, verdict string) {
		for _, p := range ranges {
			fmt.Fprintf(&s, "\t\t%s daddr %s %s\n", nftFamily(p), p, verdict)
		}
	}
	s.WriteString(spareOtherInterfaces)
	addRules(externalClientNetworks, "return")
	addRules(unassigned, adminProhibitedVerdict)
	s.WriteString("\t}\n")
	const spareDeadEnd = "\t\tmeta l4proto udp rt ip nexthop " + deadEndIPv4 + " return\n\t\tmeta l4proto udp rt ip6 nexthop " + deadEndIPv6 + " return\n"
	s.WriteString("\tchain forward {\n\t\ttype filter hook forward priority 50; policy accept;\n\t\tjump fence\n\t}\n")
	s.WriteString("\tchain output {\n\t\ttype filter hook output priority 50; policy accept;\n" + spareDeadEnd + "\t\tjump fence\n\t}\n")
	s.WriteString("\tchain left {\n\t\ttype filter hook postrouting priority 300; policy accept;\n" + spareDeadEnd)
	s.WriteString(spareOtherInterfaces)
	addRules(externalClientNetworks, "return")
	addRules(unassigned, "oifname != \"lo\" counter")
	s.WriteString("\t}\n}\nEND\n")
	return s.String()
}

// witnessScript returns a script that adds or deletes the local routes that make a node answer at the addresses of contract.Witness. They are
// not assigned to an interface, because a proxy such as Cilium recompiles its programs whenever a node's addresses change. Cilium also takes
// a local IPv4 route for an address, unless it has a source (pkg/datapath/tables/node_address.go, v1.20.2). The script ignores errors, because the
// node may have only one IP family.
func witnessScript(verb string) string {
	return fmt.Sprintf("ip -4 route %[1]s local %[2]s dev lo src %[2]s 2>/dev/null || true\nip -6 route %[1]s local %[3]s dev lo 2>/dev/null || true\n",
		verb, contract.Witness(false), contract.Witness(true))
}

// undoFenceScript returns a script that restores the settings in the output of fenceScript, and removes its routes.
func undoFenceScript(printed string) (script string) {
	for setting := range strings.FieldsSeq(printed) {
		script += "sysctl -w " + setting + " >/dev/null 2>&1 || true\n"
	}
	return script + witnessScript("del") + removeDeadEndScript
}

func nftFamily(p netip.Prefix) string {
	if p.Addr().Is4() {
		return "ip"
	}
	return "ip6"
}

// sumPacketCounters sums the counters in nft's output, such as "counter packets 3 bytes 180".
func sumPacketCounters(listing string) (packets int) {
	fields := strings.Fields(listing)
	for i := 2; i < len(fields); i++ {
		if fields[i-2] == "counter" && fields[i-1] == "packets" {
			n, _ := strconv.Atoi(fields[i])
			packets += n
		}
	}
	return packets
}

// Remove removes the packet filter, if it is installed. It returns the number of packets that left a node although the filter should have stopped them.
func (f *Fence) Remove(ctx context.Context) (left int, err error) {
	ctx, cancel := context.WithTimeout(ctx, nodeScriptTimeout)
	defer cancel()
	output, err := runOnNodes(ctx, f.nodes, f.removeScript)
	if err == nil && f.forgetUndo != nil {
		f.forgetUndo()
	}
	for _, listing := range output {
		left += sumPacketCounters(listing)
	}
	return left, err
}

// removeScript prints the counters of node i and removes its fence. It is a single script, because an exec into a node takes a second on a loaded machine.
func (f *Fence) removeScript(i int) string {
	return f.removeFilterScript + "nft list chain inet conformance left 2>/dev/null || true\nnft delete table inet conformance 2>/dev/null || true\n" +
		undoFenceScript(f.installOutput[i])
}
