package kubeproxy

import (
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestEveryProxyModeIsKnownAndCanBeAskedFor(t *testing.T) {
	seen := map[string]bool{}
	for _, mode := range candidate.ProxyModes {
		capability := string(ModeCapability(mode))
		if err := candidate.CheckProxyMode(mode); err != nil || capability == "" || seen[capability] {
			t.Errorf("%s: %v, capability %q", mode, err, capability)
		}
		seen[capability] = true
	}
	if candidate.CheckProxyMode("") != nil || candidate.ProxyModes[0] != candidate.DefaultProxyMode {
		t.Error("the default is not the first one")
	}
	const want = `unknown proxy mode "ebpf"; use iptables, nftables or ipvs`
	if err := candidate.CheckProxyMode("ebpf"); err == nil || err.Error() != want {
		t.Errorf("%v, want %s", err, want)
	}
}
