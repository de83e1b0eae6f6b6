package kindcluster

import (
	"fmt"
	"net/netip"
	"strings"
)

// The dead end is a next hop on the node's network, and packets that are routed to it go no further. It has the node's own MAC address, because
// a bridge does not send a frame back to its port, unless that is in hairpin mode. A bridge floods an unused unicast address, and Cilium on the other
// nodes then answers. With a multicast address that a bridge drops, Calico loses the packets that it has translated.
const (
	deadEndIPv4 = "169.254.198.19"
	deadEndIPv6 = "fe80::198:19"
	deadEndMAC  = `"$(cat /sys/class/net/eth0/address)"`
)

// deadEndScript returns a script that routes the given ranges to the dead end, on a node that has pinned eBPF objects. An eBPF proxy may translate
// UDP from the host only as it leaves the node, as Calico does. That is after every nftables hook, so no rule can tell which packets are safe to reject.
// A range that already has a route keeps it, and so stays rejected.
func deadEndScript(ranges []netip.Prefix) string {
	var s strings.Builder
	s.WriteString("if [ -n \"$(find /sys/fs/bpf -type f ! -name '*.debug' 2>/dev/null | head -n 1)\" ]; then\n")
	for _, hop := range []string{deadEndIPv4, deadEndIPv6} {
		fmt.Fprintf(&s, "ip neigh replace %s lladdr %s dev eth0 nud permanent >/dev/null 2>&1 || true\n", hop, deadEndMAC)
	}
	for _, p := range ranges {
		hop := deadEndIPv6
		if p.Addr().Is4() {
			hop = deadEndIPv4 + " onlink"
		}
		fmt.Fprintf(&s, "ip route add %s dev eth0 via %s 2>/dev/null || true\n", p, hop)
	}
	return s.String() + "fi\n"
}

const removeDeadEndScript = "for hop in '-4 " + deadEndIPv4 + "' '-6 " + deadEndIPv6 + `'; do
  set -- $hop
  { ip $1 route flush via $2 && ip neigh del $2 dev eth0; } 2>/dev/null || true
done
`
