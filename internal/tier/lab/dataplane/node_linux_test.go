package dataplane

import "testing"

func TestASyncIsReadFromMetrics(t *testing.T) {
	for text, want := range map[string]bool{
		"":                                      false,
		"# TYPE " + lastSyncMetric + " gauge\n": false,
		lastSyncMetric + " 0\n":                 false,
		lastSyncMetric + " 1.7637e+09\n":        true,
		lastSyncMetric + `{ip_family="IPv4"} 1.7637e+09` + "\n" + lastSyncMetric + `{ip_family="IPv6"} 0`: false,
		lastSyncMetric + `{ip_family="IPv4"} 1.7637e+09` + "\n" + lastSyncMetric + `{ip_family="IPv6"} 3`: true,
		lastSyncMetric + " soon\n": false,
	} {
		if got := hasSynced(text); got != want {
			t.Errorf("%q: %t", text, got)
		}
	}
}
