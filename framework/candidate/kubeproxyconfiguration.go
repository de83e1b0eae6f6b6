package candidate

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/spec"
)

// KubeProxyConfiguration is what is read of a KubeProxyConfiguration (kubeproxy.config.k8s.io/v1alpha1).
type KubeProxyConfiguration struct {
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
}

// ParseKubeProxyConfiguration reads the text of a configuration file. Fields that decide nothing here are not looked at.
func ParseKubeProxyConfiguration(text string) (*KubeProxyConfiguration, error) {
	var p KubeProxyConfiguration
	if err := yaml.Unmarshal([]byte(text), &p); err != nil {
		return nil, fmt.Errorf("read the kube-proxy configuration: %w", err)
	}
	return &p, nil
}

// placed are the fields of a configuration that whoever runs the proxy of a node decides, with what decides them for a user.
var placed = map[string]string{
	"mode": "--proxy-mode", "hostnameOverride": "", "clientConnection": "", "clusterCIDR": "", "detectLocalMode": "", "metricsBindAddress": "", "healthzBindAddress": "",
}

// KubeProxyChanges reads a part of a KubeProxyConfiguration, which changes that of a tier. The error names a field that the tier decides. Whether kube-proxy knows the
// others is left to it.
func KubeProxyChanges(text string) (map[string]any, error) {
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
		if flag, decided := placed[name]; decided {
			if flag != "" {
				return nil, fmt.Errorf("%s is set by %s; remove it from the file", name, flag)
			}
			return nil, fmt.Errorf("%s is set automatically for the test nodes; remove it from the file", name)
		}
	}
	return changes, nil
}

// healthz are the forms in which a configuration has the default address of the health of the proxy.
var healthz = map[string]bool{"": true, "0.0.0.0:10256": true, "[::]:10256": true, ":10256": true}

// Declarations is DeclarationsOf for a kube-proxy whose version is not known.
func (p *KubeProxyConfiguration) Declarations(mode string) map[spec.Declarable]string {
	return p.DeclarationsOf(mode, "")
}

// DeclarationsOf returns KubeProxyDeclarations for a mode, adjusted to this configuration and to a version of kube-proxy.
// It leaves out what they do not determine.
func (p *KubeProxyConfiguration) DeclarationsOf(mode, version string) map[spec.Declarable]string {
	d := maps.Clone(KubeProxyDeclarations(mode))
	if !healthz[p.HealthzBindAddress] {
		delete(d, spec.ProxyHealth)
	}
	switch local := p.IPTables.LocalhostNodePorts; {
	case mode == IPTables && (local != nil && !*local || !p.onLoopback()):
		d[spec.NodePortLoopback] = "not-served"
	case mode == NFTables && p.namesLoopback():
		enabled, set := p.FeatureGates["KubeProxyNFTablesLocalhostNodePorts"]
		v, err := spec.ParseVersion(version)
		if !set && err != nil {
			delete(d, spec.NodePortLoopback)
		} else if enabled || !set && v.Minor >= 38 { // the gate is on by default since 1.38
			d[spec.NodePortLoopback] = "served"
		}
	case mode == IPVS && len(p.NodePortAddresses) > 0:
		delete(d, spec.NodePortLoopback)
	}
	return d
}

// namesLoopback reports whether nodePortAddresses includes 127.0.0.1 other than by covering all addresses, as nftables
// mode requires (ContainsExplicitLoopback in pkg/proxy/util/nodeport_addresses.go, v1.38.0-rc.0).
func (p *KubeProxyConfiguration) namesLoopback() bool {
	return slices.ContainsFunc(NodePortCIDRs(p.NodePortAddresses), func(cidr netip.Prefix) bool {
		return cidr.Bits() > 0 && cidr.Contains(netip.AddrFrom4([4]byte{127, 0, 0, 1}))
	})
}

// onLoopback reports whether loopback addresses are among those with node ports, as mode iptables has it (pkg/proxy/iptables/proxier.go (v1.37.1) lines 223-227).
func (p *KubeProxyConfiguration) onLoopback() bool {
	return len(p.NodePortAddresses) == 0 || slices.ContainsFunc(NodePortCIDRs(p.NodePortAddresses), func(cidr netip.Prefix) bool {
		return cidr.Addr().Is4() && (cidr.Bits() == 0 || cidr.Addr().IsLoopback())
	})
}

// NodePortCIDRs expands nodePortAddresses for a node with these primary IPs. Its keywords can be mixed with each other and with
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
