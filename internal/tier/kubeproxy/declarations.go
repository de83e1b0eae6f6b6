package kubeproxy

import (
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
)

// Declarations returns how a default kube-proxy in the given mode behaves where the specification leaves a choice (pkg/proxy, v1.37.1).
func Declarations(mode string) map[spec.Declarable]string {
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
	if mode == environment.IPVS {
		// The virtual server stays even without endpoints (pkg/proxy/ipvs/proxier.go lines 846-856), and the kernel rejects
		// traffic that has no backend (ip_vs_leave in net/netfilter/ipvs/ip_vs_core.c of Linux).
		d[spec.InternalLocalWithoutEndpoints] = "reject"
		d[spec.NodePortLoopback] = "not-served" // pkg/proxy/ipvs/netlink_linux.go line 162: loopback addresses are not node addresses
	}
	if mode == environment.NFTables {
		d[spec.UnusedPort], d[spec.NodePortLoopback] = "reject", "not-served"
	}
	return d
}

// ModeCapability returns the capability of a data plane that runs kube-proxy in this mode, or "" for an unknown mode.
func ModeCapability(mode string) spec.Capability {
	return map[string]spec.Capability{environment.IPTables: spec.IPTablesMode, environment.NFTables: spec.NFTablesMode, environment.IPVS: spec.IPVS}[mode]
}
