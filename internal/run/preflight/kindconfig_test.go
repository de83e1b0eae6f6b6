package preflight

import (
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

func TestKindConfigFindings(t *testing.T) {
	busy, err := new(net.ListenConfig).Listen(t.Context(), "tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	o, err := kindcluster.FromConfig("kind.yaml", fmt.Appendf(nil, `kind: Cluster
apiVersion: kind.x-k8s.io/v1alpha4
networking: {apiServerPort: %d}
kubeadmConfigPatches: ["{apiVersion: kubeadm.k8s.io/v1beta2, kind: InitConfiguration}"]
nodes: [{extraMounts: [{hostPath: ./missing, containerPath: /a}, {hostPath: ., containerPath: /b}]}]
`, busy.Addr().(*net.TCPAddr).Port), "")
	if err != nil {
		t.Fatal(err)
	}
	expect := func(local bool, want ...string) {
		t.Helper()
		var got []string
		for _, f := range checkKindConfigs(t.Context(), []kindcluster.Options{o, o}, local) {
			got = append(got, f.Severity.String()+" "+f.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	expect(true, "warning kind configuration", "problem host port", "warning mount")
	expect(false, "warning kind configuration")
	busy.Close()
	expect(true, "warning kind configuration", "warning mount")
}
