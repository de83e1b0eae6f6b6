package kindconfig

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"
)

// HostPort is a port of this machine that a cluster publishes.
type HostPort struct {
	Address  netip.AddrPort
	Protocol string // in lower case
}

func (p HostPort) String() string { return fmt.Sprintf("%d/%s", p.Address.Port(), p.Protocol) }

// Conflicts reports whether p and q cannot be published at the same time.
func (p HostPort) Conflicts(q HostPort) bool {
	a, b := p.Address.Addr(), q.Address.Addr()
	return p.Address.Port() == q.Address.Port() && p.Protocol == q.Protocol && (a == b || a.Is4() == b.Is4() && (a.IsUnspecified() || b.IsUnspecified()))
}

// portMappings returns all port mappings of a cluster, the API server's first, with kind's defaults filled in.
func portMappings(c *v1alpha4.Cluster) []v1alpha4.PortMapping {
	everywhere := "0.0.0.0"
	if c.Networking.IPFamily == v1alpha4.IPv6Family {
		everywhere = "::"
	}
	all := []v1alpha4.PortMapping{{ListenAddress: cmp.Or(c.Networking.APIServerAddress, "127.0.0.1"), HostPort: c.Networking.APIServerPort}}
	for _, n := range c.Nodes {
		all = append(all, n.ExtraPortMappings...)
	}
	for i := range all {
		all[i].ListenAddress, all[i].Protocol = cmp.Or(all[i].ListenAddress, everywhere), cmp.Or(all[i].Protocol, v1alpha4.PortMappingProtocolTCP)
	}
	return all
}

// HostPorts returns the host ports for which the configuration sets a fixed number. c may be nil.
func HostPorts(c *v1alpha4.Cluster) (ports []HostPort) {
	if c == nil {
		return nil
	}
	for _, m := range portMappings(c) {
		if address, err := netip.ParseAddr(m.ListenAddress); err == nil && m.HostPort > 0 { // 0 and -1 ask for any free port
			ports = append(ports, HostPort{netip.AddrPortFrom(address, uint16(m.HostPort)), strings.ToLower(string(m.Protocol))})
		}
	}
	return ports
}

func checkHostPorts(c *v1alpha4.Cluster) error {
	for i, m := range portMappings(c) {
		if _, err := netip.ParseAddr(m.ListenAddress); err != nil {
			field := "extraPortMappings: listenAddress"
			if i == 0 {
				field = "networking.apiServerAddress"
			}
			return fmt.Errorf("%s: %q is not an IP address", field, m.ListenAddress)
		}
		for _, port := range []int32{m.HostPort, m.ContainerPort} {
			if port < -1 || port > 65535 {
				return fmt.Errorf("%d is not a port number", port)
			}
		}
	}
	ports := HostPorts(c)
	for i, p := range ports {
		if slices.ContainsFunc(ports[:i], p.Conflicts) {
			return fmt.Errorf("host port %s is published twice; give each mapping its own", p)
		}
	}
	return nil
}
