package kubeversion

import "testing"

func TestParseVersion(t *testing.T) {
	for text, want := range map[string]Version{
		"v1.37.1": {37, 1}, "1.37.1": {37, 1}, "1.37": {37, 0}, "v1.34.4-gke.100": {34, 4}, "v1.33.13+k3s1": {33, 13}, "v1.38.0-alpha.1": {38, 0},
	} {
		if v, err := Parse(text); err != nil || v != want {
			t.Errorf("%q: %v, %v; want %v", text, v, err, want)
		}
	}
	for _, text := range []string{"", "latest", "v2.0.0", "0.37.1", "v1.x", "v1.37.99999", "v1.-1.0", "vv1.37.1"} {
		if v, err := Parse(text); err == nil {
			t.Errorf("%q is read as %v", text, v)
		}
	}
}

func TestServerVersion(t *testing.T) {
	for _, c := range [][4]string{
		{"v1.37.1_acme.0", "", "", "v1.37.1_acme.0"},
		{"v0.0.0-master+abc123", "1", "37+", "v1.37.0"},
		{"v4.18.2", "1", "31", "v1.31.0"},
		{"v0.0.0-master+abc123", "", "", "unknown"},
		{"", "0", "0", "unknown"},
	} {
		if got := OfServer(c[0], c[1], c[2]); got != c[3] || Unreadable(got) != (got == "unknown") {
			t.Errorf("%q gives %q", c, got)
		}
	}
}
