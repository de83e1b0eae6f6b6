package kindconfig

import (
	"testing"

	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"
)

func TestAV1beta4PatchTakesArgumentsOnlyAsAList(t *testing.T) {
	for arguments, want := range map[string]string{"{v: x}": "", "[{name: v, value: x}]": "x"} {
		c := v1alpha4.Cluster{
			Nodes:                []v1alpha4.Node{{Role: v1alpha4.ControlPlaneRole, Image: "node:v1.37.1"}},
			KubeadmConfigPatches: []string{"apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\napiServer: {extraArgs: " + arguments + "}"},
		}
		p, err := PatchesOf(&c, &c.Nodes[0])
		if got := p.Text(ClusterConfiguration, "apiServer", "extraArgs", "v"); err != nil || got != want || (len(p.Ignored) > 0) != (want == "") {
			t.Errorf("%s: got %q, ignored %q, error %v", arguments, got, p.Ignored, err)
		}
	}
}
