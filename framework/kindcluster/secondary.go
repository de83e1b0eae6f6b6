package kindcluster

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	"sigs.k8s.io/kind/pkg/cluster/nodes"
)

// AddSecondaryAddresses gives each node of a kind cluster a second address of each IP family, which its Node object does
// not list. It returns them by node. They stay until the node restarts.
func AddSecondaryAddresses(ctx context.Context, cluster string) (map[string][]netip.Addr, error) {
	all, err := NewKind(cluster, "").nodes()
	if err != nil {
		return nil, err
	}
	return addSecondaryAddresses(ctx, all)
}

func addSecondaryAddresses(ctx context.Context, all []nodes.Node) (map[string][]netip.Addr, error) {
	said, err := onNodes(ctx, all, func(int) string { return "ip -o addr show dev eth0 scope global" })
	if err != nil {
		return nil, fmt.Errorf("read the addresses of the nodes: %w", err)
	}
	secondary, scripts := map[string][]netip.Addr{}, make([]string, len(all))
	for i, n := range all {
		secondary[n.String()] = furtherAddresses(said[i])
		for _, a := range secondary[n.String()] {
			options := ""
			if a.Is6() { // deprecated, or the kernel may choose it as the node's source address
				options = "nodad preferred_lft 0"
			}
			scripts[i] += fmt.Sprintf("ip addr add %s dev eth0 %s 2>/dev/null || true\n", netip.PrefixFrom(a, a.BitLen()), options)
		}
	}
	if _, err := onNodes(ctx, all, func(i int) string { return scripts[i] }); err != nil {
		return nil, fmt.Errorf("add secondary addresses to the nodes: %w", err)
	}
	return secondary, nil
}

// furtherAddresses finds in what `ip -o addr` prints a second address for the node in each of its networks, which are large: containers have the first ones.
func furtherAddresses(printed string) (further []netip.Addr) {
	for line := range strings.Lines(printed) {
		words := strings.Fields(line)
		if len(words) < 4 || words[2] != "inet" && words[2] != "inet6" {
			continue
		}
		p, err := netip.ParsePrefix(words[3])
		if err != nil || p.IsSingleIP() {
			continue
		}
		bytes := p.Addr().AsSlice()
		if place := len(bytes) - 2; p.Bits() <= 8*place {
			bytes[place] = 254
			a, _ := netip.AddrFromSlice(bytes)
			further = append(further, a)
		}
	}
	return further
}
