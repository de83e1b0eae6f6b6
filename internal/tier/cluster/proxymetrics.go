package cluster

import (
	"net/netip"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
)

// defaultMetricsAddress is where checks ask for the metrics of a node's kube-proxy.
var defaultMetricsAddress = netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), candidate.ProxyMetricsPort)

// metricsOnIPv6 reports whether kube-proxy serves its metrics on ::1, not 127.0.0.1. That is the default with an IPv6 bindAddress, which kubeadm
// sets on IPv6-only and IPv6-first clusters (getDefaultAddresses in pkg/proxy/apis/config/v1alpha1/defaults.go).
func metricsOnIPv6(c *kubeproxy.Configuration) bool {
	if c.MetricsBindAddress == "" {
		bind, err := netip.ParseAddr(c.BindAddress)
		return err == nil && bind.Is6()
	}
	metrics, err := netip.ParseAddrPort(c.MetricsBindAddress)
	return err == nil && metrics.Addr() == netip.IPv6Loopback()
}

// redirectMetrics points a probe for kube-proxy's metrics at the loopback address that this cluster uses.
func (c *Cluster) redirectMetrics(p candidate.Probe) candidate.Probe {
	if c.ipv6Metrics && p.To == defaultMetricsAddress {
		p.To = netip.AddrPortFrom(netip.IPv6Loopback(), p.To.Port())
	}
	return p
}
