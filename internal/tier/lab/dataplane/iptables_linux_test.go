package dataplane

import (
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestAKernelWithoutNATIsRefusedOnlyIfKubeProxyNeedsIt(t *testing.T) {
	for _, c := range []struct {
		proxy           ProxyOptions
		legacy, refused bool
	}{
		{proxy: ProxyOptions{Mode: candidate.IPVS}, refused: true},
		{proxy: ProxyOptions{Mode: candidate.IPTables}, refused: true},
		{proxy: ProxyOptions{Mode: candidate.IPVS}, legacy: true},
		{proxy: ProxyOptions{Mode: candidate.NFTables}},
		{proxy: ProxyOptions{Command: "another-proxy"}},
	} {
		if err := checkNATTableAvailable(c.proxy, func() bool { return false }, func() bool { return c.legacy }); (err != nil) != c.refused {
			t.Errorf("%+v: error %v", c, err)
		}
	}
}
