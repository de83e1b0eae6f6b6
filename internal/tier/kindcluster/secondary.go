package kindcluster

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"sigs.k8s.io/kind/pkg/cluster/nodes"
)

// AddSecondaryAddresses gives each node of a kind cluster a second address of each IP family, which its Node object does
// not list. It returns the addresses by node name. They last until the node restarts.
func AddSecondaryAddresses(ctx context.Context, cluster string) (map[string][]netip.Addr, error) {
	k := NewKind(cluster, "")
	all, err := k.nodes()
	if err != nil {
		return nil, err
	}
	return k.addSecondaryAddresses(ctx, all)
}

func (k *Kind) addSecondaryAddresses(ctx context.Context, all []nodes.Node) (map[string][]netip.Addr, error) {
	output, err := runOnNodes(ctx, all, func(int) string { return "ip -o addr show dev eth0 scope global" })
	if err != nil {
		return nil, fmt.Errorf("read the addresses of the nodes: %w", err)
	}
	taken := sync.OnceValue(func() []string { return k.containerAddresses(ctx) })
	secondary, scripts := map[string][]netip.Addr{}, make([]string, len(all))
	for i, n := range all {
		secondary[n.String()] = secondaryAddresses(output[i], taken)
		for _, a := range secondary[n.String()] {
			options := ""
			if a.Is6() { // mark it deprecated, so that the kernel does not choose it as a source address
				options = "nodad preferred_lft 0"
			}
			scripts[i] += fmt.Sprintf("ip addr add %s dev eth0 %s 2>/dev/null || true\n", netip.PrefixFrom(a, a.BitLen()), options)
		}
	}
	if _, err := runOnNodes(ctx, all, func(i int) string { return scripts[i] }); err != nil {
		return nil, fmt.Errorf("add secondary addresses to the nodes: %w", err)
	}
	return secondary, nil
}

// secondaryAddresses picks a second address for the node in each network that `ip -o addr` printed. Container engines assign addresses in
// order, so it picks one far from the node's own. In a small network, such as Podman's /24, it picks none if a container has that address.
func secondaryAddresses(printed string, taken func() []string) (further []netip.Addr) {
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
		} else if a := addressHalfRangeAway(p.Addr()); p.Bits() <= a.BitLen()-8 && !slices.Contains(taken(), a.String()) {
			further = append(further, a)
		}
	}
	return further
}

// addressHalfRangeAway returns a with its last byte advanced by half of the usable range, 2 to 254, wrapping around.
func addressHalfRangeAway(a netip.Addr) netip.Addr {
	const first, count = 2, 253
	bytes := a.AsSlice()
	last := &bytes[len(bytes)-1]
	*last = byte(first + (int(*last)-first+count/2)%count)
	a, _ = netip.AddrFromSlice(bytes)
	return a
}

// containerAddresses returns the addresses of the engine's running containers. It ignores errors.
func (k *Kind) containerAddresses(ctx context.Context) (all []string) {
	ids, _ := k.engine.Run(ctx, "ps", "--quiet")
	for id := range strings.FieldsSeq(ids) { // inspect each separately, because a container may have been removed meanwhile
		out, _ := k.engine.Run(ctx, "inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}} {{.GlobalIPv6Address}} {{end}}", id)
		all = append(all, strings.Fields(out)...)
	}
	return all
}
