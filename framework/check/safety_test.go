package check

import (
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestLongestNamesAreWithheldOnlyWhereTheyDoHarm(t *testing.T) {
	for _, c := range []struct {
		what candidate.Description
		want bool
	}{
		{candidate.Description{Version: "v1.37.1", ProxyMode: "nftables"}, true},
		{candidate.Description{Version: "v1.34.3", ProxyMode: "iptables"}, true},
		{candidate.Description{Version: "v1.34.3", Careful: true, Disposable: true}, true},
		{candidate.Description{Version: "v1.34.3", ProxyMode: "nftables"}, false},
		{candidate.Description{Version: "v1.37.1", ProxyMode: "nftables", DataPlane: candidate.Implementation{Name: "kube-proxy", Version: "v1.36.0"}}, false},
		{candidate.Description{Version: "v1.37.1", Careful: true}, false},
	} {
		if got := toleratesLongestNames(&c.what); got != c.want {
			t.Errorf("%+v: got %t, want %t", c.what, got, c.want)
		}
	}
}
