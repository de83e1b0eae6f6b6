package cluster

import (
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
)

func TestMetricsProbesFollowTheBindAddress(t *testing.T) {
	for text, want := range map[string]string{
		`{}`:                                "127.0.0.1:10249",
		`bindAddress: 0.0.0.0`:              "127.0.0.1:10249",
		`bindAddress: "::"`:                 "[::1]:10249",
		`metricsBindAddress: "[::1]:10249"`: "[::1]:10249",
		`{bindAddress: "::", metricsBindAddress: "127.0.0.1:10249"}`: "127.0.0.1:10249",
	} {
		configuration, err := kubeproxy.ParseConfiguration(text)
		if err != nil {
			t.Fatal(err)
		}
		c := &Cluster{ipv6Metrics: metricsOnIPv6(configuration)}
		if got := c.redirectMetrics(candidate.Probe{To: defaultMetricsAddress}).To.String(); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
