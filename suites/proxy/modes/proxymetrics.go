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

// sample is one line of the Prometheus text format.
type sample struct {
	name   string
	labels map[string]string
	value  float64
}

// metrics is one reading of a proxy's metrics.
type metrics struct {
	samples []sample
	// asked and answered bound the time of the reading, on the candidate's clock.
	asked, answered time.Time
}

// metricsTimeout is how long a loaded machine may take to gather metrics.
const metricsTimeout = 10 * time.Second

func metricsOf(ctx context.Context, net *check.Network, node string) *metrics {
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
	return &metrics{samples: samples, asked: o.Start, answered: o.Start.Add(o.Duration)}
}

// parseMetrics reads the Prometheus text format; comments and timestamps are left out.
func parseMetrics(text string) ([]sample, error) {
	var samples []sample
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		s := sample{labels: map[string]string{}}
		end := strings.IndexAny(line, "{ ")
		if end < 0 {
			return nil, fmt.Errorf("metrics line %q has no value", line)
		}
		s.name = line[:end]
		rest := line[end:]
		for strings.HasPrefix(rest, "{") || strings.HasPrefix(rest, ",") {
			label, after, found := strings.Cut(rest[1:], "=")
			if strings.HasPrefix(label, "}") { // no labels, or a comma after the last one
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

// These are the metric names. kube-proxy adds the prefix kubeproxy_ to the documented ones.
const (
	syncDuration           = "kubeproxy_sync_proxy_rules_duration_seconds"
	restoreFailures        = "kubeproxy_sync_proxy_rules_iptables_restore_failures_total"
	partialRestoreFailures = "kubeproxy_sync_proxy_rules_iptables_partial_restore_failures_total"
	noLocalEndpoints       = "kubeproxy_sync_proxy_rules_no_local_endpoints_total"
	programmingDuration    = "kubeproxy_network_programming_duration_seconds"
)

// total is the sum of a metric over all labels; 0 if there is none.
func (m *metrics) total(name string) float64 {
	sum := 0.
	for _, v := range m.perFamily(name, nil) {
		sum += v
	}
	return sum
}

// perFamily sums the samples of a metric that have these labels, by IP family. The key is "" in versions without the ip_family label.
func (m *metrics) perFamily(name string, labels map[string]string) map[string]float64 {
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

// of sums the samples of a metric in one IP family that have these labels.
func (m *metrics) of(family corev1.IPFamily, name string, labels map[string]string) float64 {
	sums := m.perFamily(name, labels)
	return sums[string(family)] + sums[""]
}

// elapsed is the time from before the first reading to after the second one.
func elapsed(first, second *metrics) time.Duration { return second.answered.Sub(first.asked) }
