//go:build unix

package kindcluster

import (
	"os/exec"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestANodeNeedsARouteToEachPodCIDROfItsPeers(t *testing.T) {
	all := []corev1.Node{
		{ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: corev1.NodeSpec{PodCIDRs: []string{"10.244.0.0/24", "fd00::/64"}}},
		{ObjectMeta: metav1.ObjectMeta{Name: "b"}, Spec: corev1.NodeSpec{PodCIDRs: []string{"10.244.1.0/24", "fd00:1::/64"}}},
	}
	for routes, want := range map[string]bool{"-410.244.1.0/24|-6fd00:1::/64": true, "-410.244.1.0/24": false, "-6fd00:1::/64": false} {
		ip := "ip() { case $1$4 in " + routes + ") echo $4;; esac; }\n"
		if out, err := exec.Command("sh", "-ec", ip+podRoutesScript("a", all)).CombinedOutput(); (err == nil) != want {
			t.Errorf("with the routes %s: %v %s", routes, err, out)
		}
	}
}
