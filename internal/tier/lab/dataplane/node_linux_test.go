package dataplane

import "testing"

func TestASyncIsReadFromMetrics(t *testing.T) {
	for text, want := range map[string]bool{
		"": false,
		"# TYPE " + lastSyncMetricName + " gauge\n": false,
		lastSyncMetricName + " 0\n":                 false,
		lastSyncMetricName + " 1.7637e+09\n":        true,
		lastSyncMetricName + `{ip_family="IPv4"} 1.7637e+09` + "\n" + lastSyncMetricName + `{ip_family="IPv6"} 0`: false,
		lastSyncMetricName + `{ip_family="IPv4"} 1.7637e+09` + "\n" + lastSyncMetricName + `{ip_family="IPv6"} 3`: true,
		lastSyncMetricName + " soon\n": false,
	} {
		if got := metricsShowSync(text); got != want {
			t.Errorf("%q: %t", text, got)
		}
	}
}
