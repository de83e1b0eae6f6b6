package dataplane

import (
	"testing"

	"github.com/service-conformance/conformance/internal/environment"
)

func TestAKernelWithoutNATIsRefusedOnlyIfKubeProxyNeedsIt(t *testing.T) {
	for _, c := range []struct {
		proxy           ProxyOptions
		legacy, refused bool
	}{
		{proxy: ProxyOptions{Mode: environment.IPVS}, refused: true},
		{proxy: ProxyOptions{Mode: environment.IPTables}, refused: true},
		{proxy: ProxyOptions{Mode: environment.IPVS}, legacy: true},
		{proxy: ProxyOptions{Mode: environment.NFTables}},
		{proxy: ProxyOptions{Command: "another-proxy"}},
	} {
		if err := checkNATTableAvailable(c.proxy, func() bool { return false }, func() bool { return c.legacy }); (err != nil) != c.refused {
			t.Errorf("%+v: error %v", c, err)
		}
	}
}
