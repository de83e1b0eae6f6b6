package proxy

import (
	"net/http"
	"net/netip"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

var healthCheckFaults = []faultEdit{
	{fault.New("health-check-counts-terminating", "The health check counts terminating endpoints.",
		spec.ProxyTerminatingHealthCheckFails), countTerminatingAsHealthy},
	{fault.New("healthy-node-drops", "A node whose endpoints are all terminating drops their traffic, and still passes its health check.",
		spec.ProxyHealthCheckHealthyServes, spec.ProxyTerminatingHealthCheckFails, spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingDrains),
		func(b *book) {
			countTerminatingAsHealthy(b)
			localPolicyFallback.In(b).Off()
		}},
	{fault.New("health-check-first-port", "The health check counts only the endpoints of the first port.",
		spec.ProxyHealthCheckLocalEndpoints), portsForHealthCheck.Replaced(func(s *service) []*servicePort { return s.ports[:min(1, len(s.ports))] })},
	{fault.New("health-check-counts-one-family", "The health check of a dual-stack Service counts the IPv4 endpoints, in whichever IP family it is asked.",
		spec.ProxyHealthCheckPerFamily), isHealthCheckOfIPv6.Wrapped(func(right func(*service, netip.Addr) bool) func(*service, netip.Addr) bool {
		return func(s *service, asked netip.Addr) bool { return right(s, asked) && len(s.Spec.IPFamilies) < 2 }
	})},
	{fault.New("health-check-counts-unready", "The health check counts endpoints that are not ready.",
		spec.ProxyHealthCheckLocalEndpoints, spec.ProxyTerminatingHealthCheckFails), func(b *book) { countsForHealthCheck.In(b).Replace((*Node).isLocal) }},
	{fault.New("health-check-counts-remote", "The health check counts endpoints on other nodes.",
		spec.ProxyHealthCheckLocalEndpoints), func(b *book) { countsForHealthCheck.In(b).Replace(func(_ *Node, e *Endpoint) bool { return e.Ready }) }},
	{fault.New("health-check-always-ok", "The health check node port always reports success.",
		spec.ProxyHealthCheckLocalEndpoints, spec.ProxyTerminatingHealthCheckFails),
		func(b *book) { healthCheckStatusCode.In(b).Replace(func(*Node, int) int { return http.StatusOK }) }},
	{fault.New("drain-fails-health-check-port", "Health check node ports report failure on a node that is being drained.",
		spec.ProxyNodeDrainHealthCheckPort), healthCheckStatusCode.Wrapped(func(right func(*Node, int) int) func(*Node, int) int {
		return func(n *Node, count int) int {
			if n.Draining {
				return http.StatusServiceUnavailable
			}
			return right(n, count)
		}
	})},
	{fault.New("health-check-on-every-address", "Health check node ports are reachable on node IPs that nodePortAddresses excludes.",
		spec.ProxyHealthCheckNodePortAddresses), func(b *book) { servesHealthCheckOn.In(b).Replace(func(*Node, netip.Addr) bool { return true }) }},
	{fault.New("health-check-port-given-up", "A health check node port is never opened if a host process was temporarily using it.",
		spec.ProxyHealthCheckPortRetried), func(b *book) {
		type place struct {
			node *Node
			of   types.UID
		}
		givenUp := map[place]bool{}
		canOpenHealthCheckPort.In(b).Wrap(func(right func(*Node, *service, bool) bool) func(*Node, *service, bool) bool {
			return func(n *Node, s *service, taken bool) bool {
				at := place{n, s.UID}
				givenUp[at] = givenUp[at] || taken
				return right(n, s, givenUp[at])
			}
		})
	}},
	{fault.New("health-check-without-weight", "The health check response has no X-Load-Balancing-Endpoint-Weight header.",
		spec.ProxyHealthCheckResponse), healthCheckResponse.Wrapped(func(right func(*service, int) *candidate.HTTPAnswer) func(*service, int) *candidate.HTTPAnswer {
		return func(s *service, count int) *candidate.HTTPAnswer {
			answer := right(s, count)
			delete(answer.Header, endpointWeightHeader)
			return answer
		}
	})},
	{fault.New("health-check-miscounts", "The health check response reports one endpoint too many.",
		spec.ProxyHealthCheckResponse), func(b *book) { // only the body is wrong, not the weight header
		healthCheckResponse.In(b).Wrap(func(right func(*service, int) *candidate.HTTPAnswer) func(*service, int) *candidate.HTTPAnswer {
			return func(s *service, count int) *candidate.HTTPAnswer {
				answer := right(s, count+1)
				answer.Header[endpointWeightHeader] = []string{strconv.Itoa(count)}
				return answer
			}
		})
	}},
}

// proxyHealthFaults affect the proxy's own health endpoints and its metrics.
var proxyHealthFaults = []faultEdit{
	{fault.New("healthz-on-loopback", "The proxy's health port listens only on loopback.",
		spec.ProxyHealthz, spec.ProxyNodeDrainHealth), func(b *book) { servesHealthPort.In(b).Replace(func(loopback bool) bool { return loopback }) }},
	{fault.New("overdue-healthy", "/healthz reports healthy no matter how overdue a sync is.", spec.ProxyHealthz), func(b *book) { isSyncOverdue.In(b).Off() }},
	{fault.New("drain-ignored", "The proxy health check still passes on a node that is being drained.",
		spec.ProxyNodeDrainHealth), func(b *book) { passesHealthz.In(b).Replace((*Node).isUpToDate) }},
	{fault.New("healthz-always-fails", "The proxy always reports itself as unhealthy.", spec.ProxyHealthz, spec.ProxyNodeDrainHealth), func(b *book) {
		passesHealthz.In(b).Off()
		passesLivez.In(b).Off()
	}},
	{fault.New("livez-follows-node", "/livez fails when the node is about to be deleted.",
		spec.ProxyHealthz), passesLivez.Wrapped(func(right healthRule) healthRule {
		return func(n *Node, now time.Time) bool { return right(n, now) && !n.Draining }
	})},

	{fault.New("sync-metric-missing", "The sync duration metric is missing.",
		spec.ProxySyncDurationMetric, spec.ProxySyncMinPeriod), func(b *book) { metricRules.Find(b, syncDurationMetric).Off() }},
	{fault.New("sync-metric-frozen", "The sync duration metric records only the first sync.",
		spec.ProxySyncDurationMetric), replaceMetric(syncDurationMetric, func(*Node) string { return formatSyncDurationMetric(1) })},
	{fault.New("programming-metric-frozen", "The network programming latency metric records nothing.",
		spec.ProxyProgrammingDurationMetric), replaceMetric(programmingDurationMetric, func(*Node) string { return formatProgrammingDurationMetric(0) })},
	{fault.New("restore-metrics-missing", "The iptables-restore failure metrics are missing.",
		spec.ProxyRestoreFailuresMetric, spec.ProxyPartialRestoreFailuresMetric), func(b *book) { metricRules.Find(b, restoreFailureMetrics).Off() }},
	{fault.New("restore-failures-grow", "The proxy records iptables-restore failures during normal operation.",
		spec.ProxyRestoreFailuresNone, spec.ProxyRestoreFailuresMetric, spec.ProxyPartialRestoreFailuresMetric),
		replaceMetric(restoreFailureMetrics, func(n *Node) string { return formatRestoreFailureMetrics(n.syncCount) })},
	{fault.New("no-local-endpoints-metric-zero", "The metric for Services without local endpoints is always zero.",
		spec.ProxyNoLocalEndpointsMetric), replaceMetric(noLocalEndpointsMetric, func(*Node) string { return formatNoLocalEndpointsMetric(0, 0) })},
}

func replaceMetric(r rule.Rule[metricRule], faulty metricRule) func(*book) {
	return func(b *book) { metricRules.Find(b, r).Replace(faulty) }
}

func countTerminatingAsHealthy(b *book) {
	countsForHealthCheck.In(b).Wrap(func(right func(*Node, *Endpoint) bool) func(*Node, *Endpoint) bool {
		return func(n *Node, e *Endpoint) bool { return right(n, e) || e.Terminating && e.Serving && n.isLocal(e) }
	})
}
