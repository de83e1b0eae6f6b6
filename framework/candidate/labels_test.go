package candidate

import (
	"errors"
	"testing"
)

func TestALabelNeverReplacesAnObservedVersion(t *testing.T) {
	const server, proxy = "v1.37.1+k3s1", "v1.36.2"
	for name, c := range map[string]struct {
		controlPlane, proxy Implementation
		refused             bool
	}{
		"the same release":       {controlPlane: Implementation{"acme", "v1.37.1"}, proxy: Implementation{"kube-proxy", "1.36"}},
		"a vendor's numbers":     {controlPlane: Implementation{"acme", "4.19.0"}, proxy: Implementation{"acme-proxy", "v1.2.0"}},
		"a number like Cilium's": {controlPlane: Implementation{"acme", "v1.20.2"}, proxy: Implementation{"kube-proxy", "v1.2.0"}},
		"only names":             {controlPlane: Implementation{Name: "acme"}, proxy: Implementation{Name: "acme"}},
		"a later minor release":  {controlPlane: Implementation{"acme", "v1.38.0"}, refused: true},
		"an older patch release": {controlPlane: Implementation{"acme", "v1.37.0"}, refused: true},
		"another kube-proxy":     {proxy: Implementation{"kube-proxy", "v1.37.1"}, refused: true},
	} {
		d := Description{Version: server, DataPlane: Implementation{"kube-proxy", proxy}}
		if err := d.Label(c.controlPlane, c.proxy); errors.Is(err, ErrContradiction) != c.refused || d.Version != server || d.KubeProxyVersion() != proxy {
			t.Errorf("%s: error %v, described as %+v", name, err, d)
		}
	}
	d := Description{Version: "unknown"}
	if err := d.Label(Implementation{"acme", "v1.37.1"}, Implementation{}); err != nil || d.Version != "v1.37.1" {
		t.Errorf("a server without a version: error %v, version %s", err, d.Version)
	}
}
