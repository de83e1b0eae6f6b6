package kindcluster

import "testing"

func TestDNSIsUncachedOnlyIfBothCachesAreDisabledForTheClusterDomain(t *testing.T) {
	for cache, want := range map[string]bool{
		"cache 30 {\n disable success cluster.local\n disable denial cluster.local\n}":   true,
		"cache 30 {\n disable success cluster.local\n # disable denial cluster.local\n}": false,
		"cache 30 {\n disable success example.com\n disable denial example.com\n}":       false,
		"cache 30": false,
	} {
		if got := disablesClusterDomainCache(".:53 {\n kubernetes cluster.local in-addr.arpa ip6.arpa {\n }\n" + cache + "\n}"); got != want {
			t.Errorf("%q: got %t", cache, got)
		}
	}
}
