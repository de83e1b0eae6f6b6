package kubeproxy

import (
	"testing"

	"github.com/service-conformance/conformance/internal/environment"
)

func TestEveryProxyModeIsKnownAndCanBeAskedFor(t *testing.T) {
	seen := map[string]bool{}
	for _, mode := range environment.ProxyModes {
		capability := string(ModeCapability(mode))
		if err := environment.CheckProxyMode(mode); err != nil || capability == "" || seen[capability] {
			t.Errorf("%s: %v, capability %q", mode, err, capability)
		}
		seen[capability] = true
	}
	if environment.CheckProxyMode("") != nil || environment.ProxyModes[0] != environment.DefaultProxyMode {
		t.Error("the default is not the first one")
	}
	const want = `unknown proxy mode "ebpf"; use iptables, nftables or ipvs`
	if err := environment.CheckProxyMode("ebpf"); err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}
