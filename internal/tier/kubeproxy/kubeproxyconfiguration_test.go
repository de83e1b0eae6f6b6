package kubeproxy

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/environment"
)

// A file that changes nothing, or sets a field that is set automatically for the test nodes, must get a clear error.
func TestChangesOfKubeProxyAreThoseThatAUserMayMake(t *testing.T) {
	const head = "apiVersion: kubeproxy.config.k8s.io/v1alpha1\nkind: KubeProxyConfiguration\n"
	for text, want := range map[string]string{
		"":                                      "it sets no fields",
		head:                                    "it sets no fields",
		"- mode":                                "invalid YAML",
		"kind: Service\nspec: {}":               "kind is Service, not KubeProxyConfiguration",
		head + "mode: ipvs":                     "mode is set by --proxy-mode",
		"clusterCIDR: 10.0.0.0/8\nipvs: {a: b}": "clusterCIDR is set automatically for the test nodes",
	} {
		if _, err := ParseChanges(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	changes, err := ParseChanges(head + "nodePortAddresses: [primary]")
	if err != nil || len(changes) != 1 {
		t.Errorf("a file with a head: %v, %v", changes, err)
	}
}

func TestTheDefaultModeDependsOnTheVersion(t *testing.T) {
	for _, c := range [][3]string{{"", "v1.39.4", environment.IPTables}, {"", "", environment.IPTables}, {"", "v1.40.0-eksbuild.1", environment.NFTables}, {environment.IPTables, "v1.40.0", environment.IPTables}} {
		if got := (&Configuration{Mode: c[0]}).ModeOf(c[1]); got != c[2] {
			t.Errorf("mode %q in %q: %s, want %s", c[0], c[1], got, c[2])
		}
	}
}
