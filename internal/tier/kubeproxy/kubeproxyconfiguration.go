// Package kubeproxy reads the configuration of kube-proxy, and derives what it declares and which requirements it breaks.
package kubeproxy

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/kubeversion"
)

// Configuration holds the fields of kube-proxy's configuration (kubeproxy.config.k8s.io/v1alpha1) that matter to checks.
type Configuration struct {
	Mode               string   `json:"mode"`
	BindAddress        string   `json:"bindAddress"`
	MetricsBindAddress string   `json:"metricsBindAddress"`
	HealthzBindAddress string   `json:"healthzBindAddress"`
	NodePortAddresses  []string `json:"nodePortAddresses"`
	IPTables           struct {
		LocalhostNodePorts *bool `json:"localhostNodePorts"`
	} `json:"iptables"`
	Conntrack struct {
		UDPTimeout       string `json:"udpTimeout"`
		UDPStreamTimeout string `json:"udpStreamTimeout"`
	} `json:"conntrack"`
	FeatureGates map[string]bool `json:"featureGates"`
	// Traffic holds more top-level fields of the configuration file, which are unmarshaled separately.
	Traffic Traffic `json:"-"`
}

// ParseConfiguration parses a kube-proxy configuration file. It ignores fields that the struct lacks.
func ParseConfiguration(text string) (*Configuration, error) {
	var p Configuration
	if err := cmp.Or(yaml.Unmarshal([]byte(text), &p), yaml.Unmarshal([]byte(text), &p.Traffic)); err != nil {
		return nil, fmt.Errorf("read the kube-proxy configuration: %w", err)
	}
	return &p, nil
}

// ModeOf returns the mode in which the given version of kube-proxy runs with this configuration. The default changes in 1.40 (KEP-5343).
func (p *Configuration) ModeOf(version string) string {
	if v, err := kubeversion.Parse(version); err == nil && v.Minor >= 40 {
		return cmp.Or(p.Mode, environment.NFTables)
	}
	return cmp.Or(p.Mode, environment.IPTables)
}

// reservedFieldFlags lists the fields that the test environment (the tier) controls. Each value is the flag that a user can pass instead, or "".
var reservedFieldFlags = map[string]string{
	"mode": "--proxy-mode", "hostnameOverride": "", "clientConnection": "", "clusterCIDR": "", "detectLocalMode": "", "metricsBindAddress": "", "healthzBindAddress": "",
}

// ParseChanges parses a partial KubeProxyConfiguration that overrides the test environment's. It rejects the fields that the
// environment must set itself, and leaves the validation of all others to kube-proxy.
func ParseChanges(text string) (map[string]any, error) {
	var changes map[string]any
	if err := yaml.Unmarshal([]byte(text), &changes); err != nil {
		return nil, fmt.Errorf("invalid YAML: %w", err)
	}
	if kind := changes["kind"]; kind != nil && kind != "KubeProxyConfiguration" {
		return nil, fmt.Errorf("kind is %v, not KubeProxyConfiguration", kind)
	}
	delete(changes, "kind")
	delete(changes, "apiVersion")
	if len(changes) == 0 {
		return nil, errors.New("it sets no fields; add KubeProxyConfiguration fields, such as nodePortAddresses: [primary]")
	}
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		if flag, setByTier := reservedFieldFlags[name]; setByTier {
			if flag != "" {
				return nil, fmt.Errorf("%s is set by %s; remove it from the file", name, flag)
			}
			return nil, fmt.Errorf("%s is set automatically for the test nodes; remove it from the file", name)
		}
	}
	return changes, nil
}

var defaultHealthzAddresses = map[string]bool{"": true, "0.0.0.0:10256": true, "[::]:10256": true, ":10256": true}

// DeclarationsOf returns the Declarations of the given proxy mode, adjusted to this configuration and kube-proxy version. It omits a
// declaration whose value cannot be derived from the configuration and the version.
func (p *Configuration) DeclarationsOf(mode, version string) map[spec.Declarable]string {
	d := maps.Clone(Declarations(mode))
	if !defaultHealthzAddresses[p.HealthzBindAddress] {
		delete(d, spec.ProxyHealth)
	}
	switch local := p.IPTables.LocalhostNodePorts; {
	case mode == environment.IPTables && (local != nil && !*local || !p.iptablesServesLoopback()):
		d[spec.NodePortLoopback] = "not-served"
	case mode == environment.NFTables && p.listsLoopbackExplicitly():
		enabled, set := p.FeatureGates["KubeProxyNFTablesLocalhostNodePorts"]
		v, err := kubeversion.Parse(version)
		if !set && err != nil {
			delete(d, spec.NodePortLoopback)
		} else if enabled || !set && v.Minor >= 38 { // the gate is on by default since 1.38
			d[spec.NodePortLoopback] = "served"
		}
	case mode == environment.IPVS && len(p.NodePortAddresses) > 0:
		delete(d, spec.NodePortLoopback)
	}
	return d
}

// listsLoopbackExplicitly reports whether nodePortAddresses has a range other than 0.0.0.0/0 that includes 127.0.0.1. Only then can nftables mode serve node
// ports on loopback (ContainsExplicitLoopback in pkg/proxy/util/nodeport_addresses.go, v1.38.0-rc.0).
func (p *Configuration) listsLoopbackExplicitly() bool {
	return slices.ContainsFunc(NodePortCIDRs(p.NodePortAddresses), func(cidr netip.Prefix) bool {
		return cidr.Bits() > 0 && cidr.Contains(netip.AddrFrom4([4]byte{127, 0, 0, 1}))
	})
}

// iptablesServesLoopback reports whether iptables mode serves node ports on loopback (pkg/proxy/iptables/proxier.go, v1.37.1, lines 223-227).
func (p *Configuration) iptablesServesLoopback() bool {
	return len(p.NodePortAddresses) == 0 || slices.ContainsFunc(NodePortCIDRs(p.NodePortAddresses), func(cidr netip.Prefix) bool {
		return cidr.Addr().Is4() && (cidr.Bits() == 0 || cidr.Addr().IsLoopback())
	})
}

// NodePortCIDRs expands nodePortAddresses for a node with these primary IPs. Keywords such as "primary" can be mixed with each other and with
// CIDRs (expandNodePortAddressKeywords in cmd/kube-proxy/app/server.go, v1.37.1).
func NodePortCIDRs(nodePortAddresses []string, primary ...netip.Addr) (all []netip.Prefix) {
	for _, text := range nodePortAddresses {
		switch text {
		case "primary":
			for _, a := range primary {
				all = append(all, netip.PrefixFrom(a, a.BitLen()))
			}
		case "localhost":
			all = append(all, netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128"))
		case "all":
			all = append(all, netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0"))
		default:
			if cidr, err := netip.ParsePrefix(text); err == nil {
				all = append(all, cidr)
			}
		}
	}
	return all
}
