package kubeversion

import (
	"fmt"
	"strings"
	"testing"
)

func TestVersionWarning(t *testing.T) {
	for version, want := range map[string]string{
		"v1.27.16-eks-1": "predates", "v1.28.0": "", "v1.37.99+k3s1": "", "v1.38.0-rc.0": "", "v1.99.0-alpha.1": "newer release", "v1.27.3_acme.0": "predates", "devel": "cannot be determined", "": "",
	} {
		if got := Warning(version); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("VersionWarning(%q) = %q, want %q", version, got, want)
		}
	}
}

func TestNewerThanSupported(t *testing.T) {
	_, newest := SupportedRange()
	supported, next := fmt.Sprintf("1.%d", newest.Minor), fmt.Sprintf("v1.%d.0-alpha.1", newest.Minor+1)
	for version, want := range map[string]string{next: supported, "v" + supported + ".99+k3s1": "", "v1.27.3": "", "devel": "", "": ""} {
		if got := NewerThanSupported(version); got != want {
			t.Errorf("NewerThanSupported(%q) = %q, want %q", version, got, want)
		}
	}
}
