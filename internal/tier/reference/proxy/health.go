package proxy

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// HealthCheck serves a GET on a Service's health check node port, or returns nil if the proxy does not listen on the given address.
// It counts only endpoints in that address's IP family. Any path but candidate.HealthCheckPath gets a 404.
// isPortTaken is true if another process on the node listens on the port.
func (n *Node) HealthCheck(at netip.AddrPort, path string, isPortTaken bool) *candidate.HTTPAnswer {
	if n.programmed == nil {
		return nil
	}
	s := n.programmed.healthCheckPorts[int(at.Port())]
	if s == nil || !n.running || !servesHealthCheckOn.In(n.book).Do(n, at.Addr()) || !canOpenHealthCheckPort.In(n.book).Do(n, s, isPortTaken) {
		return nil
	}
	if path != candidate.HealthCheckPath {
		return &candidate.HTTPAnswer{Code: http.StatusNotFound}
	}
	ipv6 := isHealthCheckOfIPv6.In(n.book).Do(s, at.Addr())
	seen := map[netip.Addr]bool{}
	for _, sp := range portsForHealthCheck.In(n.book).Do(s) {
		for _, e := range sp.endpoints(ipv6) {
			if countsForHealthCheck.In(n.book).Do(n, e) {
				seen[e.Address.Addr()] = true
			}
		}
	}
	answer := healthCheckResponse.In(n.book).Do(s, len(seen))
	answer.Code = healthCheckStatusCode.In(n.book).Do(n, len(seen))
	return answer
}

var (
	countsForHealthCheck = rulebook.Rule(registry, "proxy-health-check-counts-ready", func(n *Node, e *Endpoint) bool {
		return e.Ready && n.isLocal(e)
	}, spec.ProxyHealthCheckLocalEndpoints, spec.ProxyTerminatingHealthCheckFails, spec.ProxyHealthCheckHealthyServes)

	isHealthCheckOfIPv6 = rulebook.Rule(registry, "proxy-health-check-own-family", func(_ *service, asked netip.Addr) bool { return asked.Unmap().Is6() }, spec.ProxyHealthCheckPerFamily)

	// nodePortAddresses also applies to health check node ports.
	servesHealthCheckOn = rulebook.Rule(registry, "proxy-health-check-on-address", func(n *Node, a netip.Addr) bool {
		return len(n.config.NodePortAddresses) == 0 || servesNodePortsOn.In(n.book).Do(n, a)
	}, spec.ProxyHealthCheckNodePortAddresses)

	// The proxy opens the port as soon as no other process holds it.
	canOpenHealthCheckPort = rulebook.Rule(registry, "proxy-health-check-port-opened", func(_ *Node, _ *service, taken bool) bool { return !taken }, spec.ProxyHealthCheckLocalEndpoints)

	// Endpoints of all ports count, because each port may have different pods.
	portsForHealthCheck = rulebook.Rule(registry, "proxy-health-check-every-port", func(s *service) []*servicePort { return s.ports }, spec.ProxyHealthCheckLocalEndpoints)

	// Only the local endpoints determine the status code, even while the node is draining.
	healthCheckStatusCode = rulebook.Rule(registry, "proxy-health-check-code", func(_ *Node, count int) int {
		return httpStatusForHealth(count > 0)
	}, spec.ProxyHealthCheckLocalEndpoints, spec.ProxyTerminatingHealthCheckFails, spec.ProxyNodeDrainHealthCheckPort)

	healthCheckResponse = rulebook.Rule(registry, "proxy-health-check-answer", func(s *service, count int) *candidate.HTTPAnswer {
		body, _ := json.Marshal(map[string]any{ // plain values cannot fail to marshal
			"service": map[string]string{"namespace": s.Namespace, "name": s.Name}, "localEndpoints": count, "serviceProxyHealthy": true,
		})
		return &candidate.HTTPAnswer{Header: map[string][]string{"Content-Type": {"application/json"}, endpointWeightHeader: {strconv.Itoa(count)}}, Body: string(body)}
	}, spec.ProxyHealthCheckResponse)
)

// endpointWeightHeader carries the number of local endpoints.
const endpointWeightHeader = "X-Load-Balancing-Endpoint-Weight"

func httpStatusForHealth(healthy bool) int {
	if healthy {
		return http.StatusOK
	}
	return http.StatusServiceUnavailable
}

// Serve serves a GET on the proxy's health port or, on loopback only, its metrics port. It returns nil for any other request.
func (n *Node) Serve(now time.Time, loopback bool, port int, path string) *candidate.HTTPAnswer {
	if !n.running {
		return nil
	}
	switch {
	case port == candidate.ProxyMetricsPort && loopback && path == "/metrics":
		return &candidate.HTTPAnswer{Code: http.StatusOK, Body: n.metricsText()}
	case port == candidate.ProxyMetricsPort && loopback && path == "/proxyMode":
		return &candidate.HTTPAnswer{Code: http.StatusOK, Body: cmp.Or(n.config.Mode, "iptables")}
	case port == candidate.ProxyHealthPort && !servesHealthPort.In(n.book).Do(loopback):
	case port == candidate.ProxyHealthPort && path == "/healthz":
		return n.proxyHealthResponse(now, passesHealthz.In(n.book).Do(n, now))
	case port == candidate.ProxyHealthPort && path == "/livez":
		return n.proxyHealthResponse(now, passesLivez.In(n.book).Do(n, now))
	}
	return nil
}

func (n *Node) proxyHealthResponse(now time.Time, healthy bool) *candidate.HTTPAnswer {
	body, _ := json.Marshal(map[string]any{"lastUpdated": now, "currentTime": now, "nodeEligible": !n.Draining}) // plain values cannot fail to marshal
	return &candidate.HTTPAnswer{Code: httpStatusForHealth(healthy), Body: string(body)}
}

var (
	servesHealthPort = rulebook.Rule(registry, "proxy-health-on-every-address", func(bool) bool { return true }, spec.ProxyHealthz)

	passesHealthz = rulebook.Rule(registry, "proxy-health-with-node", func(n *Node, now time.Time) bool {
		return n.isUpToDate(now) && !n.Draining
	}, spec.ProxyHealthz, spec.ProxyNodeDrainHealth)

	passesLivez = rulebook.Rule(registry, "proxy-health-without-node", (*Node).isUpToDate, spec.ProxyHealthz)

	isSyncOverdue = rulebook.Rule(registry, "proxy-sync-overdue", func(n *Node, now time.Time) bool {
		return !n.syncPendingSince.IsZero() && now.Sub(n.syncPendingSince) >= 2*n.syncPeriod
	}, spec.ProxyHealthz)
)

func (n *Node) isUpToDate(now time.Time) bool {
	return n.programmed != nil && !isSyncOverdue.In(n.book).Do(n, now)
}

// metricsText returns the body of /metrics in the Prometheus text format. It has only the kube-proxy metrics that a requirement mentions.
func (n *Node) metricsText() string {
	var b strings.Builder
	for i := range metricRules.In(n.book) {
		b.WriteString(metricRules.In(n.book)[i].Do(n))
	}
	return b.String()
}

var metricRules = rulebook.List(registry, syncDurationMetric, programmingDurationMetric, restoreFailureMetrics, noLocalEndpointsMetric)

var (
	syncDurationMetric = rule.New("proxy-metric-of-syncs", func(n *Node) string {
		return formatSyncDurationMetric(n.syncCount)
	}, spec.ProxySyncDurationMetric, spec.ProxySyncMinPeriod)

	programmingDurationMetric = rule.New("proxy-metric-of-network-programming", func(n *Node) string {
		return formatProgrammingDurationMetric(n.programmedChangeCount)
	}, spec.ProxyProgrammingDurationMetric)

	restoreFailureMetrics = rule.New("proxy-metrics-of-failed-restores", func(n *Node) string {
		return formatRestoreFailureMetrics(n.failedSyncCount)
	}, spec.ProxyRestoreFailuresMetric, spec.ProxyPartialRestoreFailuresMetric, spec.ProxyRestoreFailuresNone)

	noLocalEndpointsMetric = rule.New("proxy-metric-of-no-local-endpoints", func(n *Node) string {
		return formatNoLocalEndpointsMetric(n.countServicesWithoutLocalEndpoints())
	}, spec.ProxyNoLocalEndpointsMetric)
)

func formatSyncDurationMetric(count int) string {
	return formatHistogram("kubeproxy_sync_proxy_rules_duration_seconds", count)
}

func formatProgrammingDurationMetric(count int) string {
	return formatHistogram("kubeproxy_network_programming_duration_seconds", count)
}

func formatRestoreFailureMetrics(count int) string {
	return formatCounter("kubeproxy_sync_proxy_rules_iptables_restore_failures_total", count) +
		formatCounter("kubeproxy_sync_proxy_rules_iptables_partial_restore_failures_total", count)
}

func formatNoLocalEndpointsMetric(internal, external int) string {
	const name = "kubeproxy_sync_proxy_rules_no_local_endpoints_total"
	return fmt.Sprintf("# TYPE %s gauge\n%s{traffic_policy=\"internal\"} %d\n%s{traffic_policy=\"external\"} %d\n", name, name, internal, name, external)
}

func formatHistogram(name string, count int) string {
	return fmt.Sprintf("# TYPE %s histogram\n%s_bucket{le=\"+Inf\"} %d\n%s_sum %g\n%s_count %d\n", name, name, count, name, float64(count)*1e-6, name, count)
}

func formatCounter(name string, count int) string {
	return fmt.Sprintf("# TYPE %s counter\n%s %d\n", name, name, count)
}

// countServicesWithoutLocalEndpoints counts, for each Local traffic policy, the Services that have endpoints but none on this node (KEP-2086).
func (n *Node) countServicesWithoutLocalEndpoints() (internal, external int) {
	if n.programmed == nil {
		return 0, 0
	}
	for _, s := range n.programmed.services {
		for _, sp := range s.ports {
			all := append(append([]*Endpoint{}, sp.v4...), sp.v6...)
			if len(n.clusterPolicyEndpoints(all)) == 0 || len(n.localEndpoints(all)) > 0 {
				continue
			}
			if hasLocalPolicy(&s.Spec, ClusterIP) {
				internal++
			}
			if hasLocalPolicy(&s.Spec, NodePort) && s.Spec.Type != "ClusterIP" {
				external++
			}
			break
		}
	}
	return internal, external
}
