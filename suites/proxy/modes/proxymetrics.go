package modes

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// metricSample is one line of the Prometheus text format.
type metricSample struct {
	name   string
	labels map[string]string
	value  float64
}

// metricsSnapshot is the result of scraping a proxy's /metrics once.
type metricsSnapshot struct {
	samples []metricSample
	// requestedAt and receivedAt are the start and end of the scrape, on the clock of the implementation under test.
	requestedAt, receivedAt time.Time
}

// metricsTimeout is the timeout for a request to /metrics. It is long because a busy machine gathers metrics slowly.
const metricsTimeout = 10 * time.Second

func scrapeMetrics(ctx context.Context, net *check.Network, node string) *metricsSnapshot {
	ginkgo.GinkgoHelper()
	o := net.Send(ctx, candidate.Probe{
		From: check.Host(node), To: kit.OnLoopback(candidate.ProxyMetricsPort), Protocol: corev1.ProtocolTCP, Path: "/metrics", Timeout: metricsTimeout,
	})[0][0]
	if o.HTTP == nil || o.HTTP.Code != http.StatusOK {
		check.As("GET /metrics of the proxy on %s", node).Expected("200 OK").
			Fail(fmt.Sprintf("the proxy on %s does not serve its metrics: %s", node, o.Result))
	}
	samples, err := parseMetrics(o.HTTP.Body)
	Expect(err).NotTo(HaveOccurred(), "parsing the metrics of the proxy on %s", node)
	return &metricsSnapshot{samples: samples, requestedAt: o.Start, receivedAt: o.Start.Add(o.Duration)}
}

// parseMetrics reads the Prometheus text format; comments and timestamps are left out.
func parseMetrics(text string) ([]metricSample, error) {
	var samples []metricSample
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		s := metricSample{labels: map[string]string{}}
		end := strings.IndexAny(line, "{ ")
		if end < 0 {
			return nil, fmt.Errorf("metrics line %q has no value", line)
		}
		s.name = line[:end]
		rest := line[end:]
		for strings.HasPrefix(rest, "{") || strings.HasPrefix(rest, ",") {
			label, after, found := strings.Cut(rest[1:], "=")
			if strings.HasPrefix(label, "}") { // the label set is empty, or ends with a trailing comma
				rest = rest[1:]
				break
			}
			value, err := strconv.QuotedPrefix(after)
			if !found || err != nil {
				return nil, fmt.Errorf("metrics line %q has a label without a value", line)
			}
			rest = after[len(value):]
			if value, err = strconv.Unquote(value); err != nil {
				return nil, fmt.Errorf("metrics line %q: label %s: %w", line, label, err)
			}
			s.labels[strings.TrimSpace(label)] = value
		}
		fields := strings.Fields(strings.TrimPrefix(rest, "}"))
		if len(fields) == 0 {
			return nil, fmt.Errorf("metrics line %q has no value", line)
		}
		var err error
		if s.value, err = strconv.ParseFloat(fields[0], 64); err != nil {
			return nil, fmt.Errorf("metrics line %q: %w", line, err)
		}
		samples = append(samples, s)
	}
	return samples, nil
}

// These are the names of kube-proxy's metrics. The kube-proxy documentation lists them without the prefix kubeproxy_.
const (
	syncDurationMetric           = "kubeproxy_sync_proxy_rules_duration_seconds"
	restoreFailuresMetric        = "kubeproxy_sync_proxy_rules_iptables_restore_failures_total"
	partialRestoreFailuresMetric = "kubeproxy_sync_proxy_rules_iptables_partial_restore_failures_total"
	noLocalEndpointsMetric       = "kubeproxy_sync_proxy_rules_no_local_endpoints_total"
	programmingDurationMetric    = "kubeproxy_network_programming_duration_seconds"
)

func (m *metricsSnapshot) sumSamples(name string) float64 {
	sum := 0.
	for _, v := range m.sumByFamily(name, nil) {
		sum += v
	}
	return sum
}

// sumByFamily sums the metric's samples that have the given labels. The result is keyed by the ip_family label, or "" if that is missing.
func (m *metricsSnapshot) sumByFamily(name string, labels map[string]string) map[string]float64 {
	sums := map[string]float64{}
	for _, s := range m.samples {
		if s.name == name && hasLabels(s.labels, labels) {
			sums[s.labels["ip_family"]] += s.value
		}
	}
	return sums
}

func hasLabels(all, wanted map[string]string) bool {
	for k, v := range wanted {
		if all[k] != v {
			return false
		}
	}
	return true
}

// sumForFamily sums the metric's samples that have the given labels, and either the given IP family or no ip_family label.
func (m *metricsSnapshot) sumForFamily(family corev1.IPFamily, name string, labels map[string]string) float64 {
	sums := m.sumByFamily(name, labels)
	return sums[string(family)] + sums[""]
}

func timeSpannedByScrapes(first, second *metricsSnapshot) time.Duration {
	return second.receivedAt.Sub(first.requestedAt)
}
