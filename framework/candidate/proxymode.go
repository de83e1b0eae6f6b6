package candidate

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
)

// The modes of kube-proxy on Linux, as the mode field of KubeProxyConfiguration names them.
const (
	IPTables = "iptables"
	NFTables = "nftables"
	IPVS     = "ipvs"
	// DefaultProxyMode is the mode in which the suite runs kube-proxy unless it is asked for another.
	DefaultProxyMode = IPTables
)

// ProxyModes are all modes, the default first.
var ProxyModes = []string{IPTables, NFTables, IPVS}

// CheckProxyMode returns an error that lists the valid modes if mode is unknown. Empty means DefaultProxyMode.
func CheckProxyMode(mode string) error {
	if mode == "" || slices.Contains(ProxyModes, mode) {
		return nil
	}
	last := len(ProxyModes) - 1
	return fmt.Errorf("unknown proxy mode %q; use %s or %s", mode, strings.Join(ProxyModes[:last], ", "), ProxyModes[last])
}

// KubeProxyDeclarations returns how a default kube-proxy in the given mode behaves where the specification leaves a choice (pkg/proxy, v1.37.1).
func KubeProxyDeclarations(mode string) map[spec.Declarable]string {
	d := map[spec.Declarable]string{
		spec.AffinityScope:                 "port",
		spec.AffinityTimer:                 "refreshed",
		spec.AffinityTimeout:               "settable",
		spec.UDPFlows:                      "follow",
		spec.NodelessEndpoints:             "remote",
		spec.ProxyHealth:                   "port-10256",
		spec.NoEndpoints:                   "reject",
		spec.InternalLocalWithoutEndpoints: "drop",
		spec.ExternalLocalWithoutEndpoints: "drop",
		spec.UnusedPort:                    "network",
		spec.NodePortLoopback:              "served",
		spec.Hairpin:                       "every-address",
		spec.HostAccess:                    "served",
	}
	if mode == IPVS {
		// The virtual server stays even without endpoints (pkg/proxy/ipvs/proxier.go lines 846-856), and the kernel rejects
		// traffic that has no backend (ip_vs_leave in net/netfilter/ipvs/ip_vs_core.c of Linux).
		d[spec.InternalLocalWithoutEndpoints] = "reject"
		d[spec.NodePortLoopback] = "not-served" // pkg/proxy/ipvs/netlink_linux.go line 162: loopback addresses are not node addresses
	}
	if mode == NFTables {
		d[spec.UnusedPort], d[spec.NodePortLoopback] = "reject", "not-served"
	}
	return d
}

// ProxyModeCapability returns the capability of a data plane that runs kube-proxy in this mode, or "" for an unknown mode.
func ProxyModeCapability(mode string) spec.Capability {
	return map[string]spec.Capability{IPTables: spec.IPTablesMode, NFTables: spec.NFTablesMode, IPVS: spec.IPVS}[mode]
}
