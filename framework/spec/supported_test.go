package spec

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestVersionWarning(t *testing.T) {
	for version, want := range map[string]string{
		"v1.27.16-eks-1": "predates", "v1.28.0": "", "v1.37.99+k3s1": "", "v1.38.0-alpha.1": "newer release", "v1.27.3_acme.0": "predates", "devel": "cannot be determined", "": "",
	} {
		if got := VersionWarning(version); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("VersionWarning(%q) = %q, want %q", version, got, want)
		}
	}
}

func TestNightlyCoversSupportedRange(t *testing.T) {
	script, err := os.ReadFile("../../.ci/run")
	if err != nil {
		t.Fatal(err)
	}
	oldest, newest := SupportedRange()
	for minor := oldest.Minor; minor <= newest.Minor; minor++ {
		if !strings.Contains(string(script), fmt.Sprintf("lab-v1.%d.", minor)) {
			t.Errorf(".ci/run has no step for Kubernetes 1.%d", minor)
		}
	}
}
