package cluster

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/service-conformance/conformance/framework/candidate/apiclient/fromclientset"
)

func TestTheCNIPluginIsRecorded(t *testing.T) {
	for _, test := range []struct{ owner, mount, backend, want string }{
		{"DaemonSet", "/etc/cni/net.d", "", "net (agent:v1)"},
		{"DaemonSet", "/var/lib/cni/bin", "", "net (agent:v1)"},
		{"DaemonSet", "/lib/modules", "vxlan", "flannel with vxlan"},
		{"Job", "/etc/cni/net.d", "", "not identified"},
	} {
		pod, node := &corev1.Pod{}, &corev1.Node{}
		pod.Name, pod.OwnerReferences = "net-1", []metav1.OwnerReference{{Kind: test.owner, Name: "net", Controller: new(true)}}
		pod.Spec.Containers = []corev1.Container{{Image: "example.com:5000/team/agent:v1@sha256:00"}}
		pod.Spec.Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: test.mount}}}}
		node.Name, node.Annotations = "a", map[string]string{"flannel.alpha.coreos.com/backend-type": test.backend}
		node.Status.Allocatable = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("110")}
		c := &Cluster{client: fromclientset.Of(fake.NewClientset(pod, node))}
		c.description.Components = map[string]string{}
		if err := c.discoverDataPlane(t.Context()); err != nil || c.Describe().Components["cni"] != test.want {
			t.Errorf("%+v: got %v, error %v", test, c.Describe().Components, err)
		}
	}
}
