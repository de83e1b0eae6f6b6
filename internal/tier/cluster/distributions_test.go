package cluster

import (
	"cmp"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient/fromclientset"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/tier/kubeproxy"
)

func TestTheProxyModeIsReadWhereThePodReadsIt(t *testing.T) {
	c := &Cluster{client: fromclientset.Of(fake.NewClientset(
		&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "kube-proxy"}, Data: map[string]string{"kubeconfig": "x"}},
		&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "kube-proxy-config"}, Data: map[string]string{"config": "mode: nftables"}},
	))}
	for command, want := range map[string]string{
		"kube-proxy --v=2 --config=/var/lib/kube-proxy-config/config": "nftables", // EKS
		"exec kube-proxy --kubeconfig=/k --proxy-mode ipvs 2>&1":      "ipvs",
		"kube-proxy --config=/on/the/host":                            "not readable",
		"kube-proxy":                                                  "not readable",
	} {
		p := &corev1.Pod{Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Command: []string{"sh", "-c", command}, VolumeMounts: []corev1.VolumeMount{{Name: "v", MountPath: "/var/lib/kube-proxy-config/"}}}},
			Volumes:    []corev1.Volume{{Name: "v"}},
		}}
		p.Spec.Volumes[0].ConfigMap = &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: "kube-proxy-config"}}
		got, err := c.kubeProxyConfiguration(t.Context(), p)
		if err != nil || cmp.Or(got, &kubeproxy.Configuration{Mode: "not readable"}).Mode != want {
			t.Errorf("%s: %+v, %v; want %s", command, got, err, want)
		}
	}
}

func TestTrafficSettingsAreReadFromFlags(t *testing.T) {
	got := configurationFromFlags("kube-proxy --cluster-cidr=10.4.0.0/14 --masquerade-all --detect-local-mode NodeCIDR").Traffic
	if got.ClusterCIDR != "10.4.0.0/14" || got.DetectLocalMode != "NodeCIDR" || !got.IPTables.MasqueradeAll {
		t.Errorf("got %+v", got)
	}
	if got := configurationFromFlags(`kube-proxy --cluster-cidr="" --masquerade-all=false`).Traffic; got.ClusterCIDR != "" || got.IPTables.MasqueradeAll {
		t.Errorf("got %+v", got)
	}
}

func TestTheDNSServiceIsFoundUnderAnyName(t *testing.T) {
	for namespace, want := range map[string]bool{"kube-system": true, "openshift-dns": true, "some-app": false} {
		c := &Cluster{client: fromclientset.Of(fake.NewClientset(&corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "dns-default"},
			Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 53, Protocol: corev1.ProtocolUDP}}},
		}))}
		if found, err := c.findDNS(t.Context()); err != nil || (found != nil) != want {
			t.Errorf("in %s: %v, %v", namespace, found, err)
		}
	}
}

func TestSmallPodLimitsReduceTheLoad(t *testing.T) {
	c, list := &Cluster{client: fromclientset.Of(fake.NewClientset())}, &corev1.NodeList{}
	for name, limit := range map[string]string{"a": "17", "b": "110", "c": "110", "full": "2"} {
		c.nodes = append(c.nodes, candidate.Node{Name: name})
		list.Items = append(list.Items, corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.NodeStatus{Allocatable: corev1.ResourceList{corev1.ResourcePods: resource.MustParse(limit)}}})
	}
	if err := c.measureCapacity(t.Context(), list); err != nil || len(c.nodes) != 3 || c.maxBackendsPerNode() != 11 {
		t.Fatalf("%d nodes, room for %d backends, error %v", len(c.nodes), c.maxBackendsPerNode(), err)
	}
	release, _ := c.reserveBackends(t.Context(), contract.MostBackends)
	if c.backends.podSlots.TryAcquire(5) {
		t.Error("12 backends fit")
	}
	release()
	if !c.backends.podSlots.TryAcquire(11) {
		t.Error("the room was not released")
	}
}

func TestWorkersAndIdleBackendsAreLimited(t *testing.T) {
	client := fake.NewClientset()
	c := &Cluster{client: fromclientset.Of(client), nodes: []candidate.Node{{Name: "node"}}}
	for _, name := range []string{"a", "b", "c", "d"} {
		client.Tracker().Add(&corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name}})
		c.backends.pods.Return("ns/node", &pod{Pod: candidate.Pod{PodName: candidate.PodName{Namespace: "ns", Name: name}}, cluster: c})
	}
	if err := c.cleanNamespace(t.Context(), "ns", nil); err != nil {
		t.Fatal(err)
	}
	left, _ := client.CoreV1().Pods("ns").List(t.Context(), metav1.ListOptions{})
	if idle := len(c.backends.pods.TakeAll()); c.TrafficWorkers() != 8 || len(left.Items) != 2 || idle != 2 {
		t.Errorf("%d workers, %d pods, %d idle", c.TrafficWorkers(), len(left.Items), idle)
	}
}

func TestTheProxyVersionComesFromItsImageTag(t *testing.T) {
	for image, want := range map[string]string{"example.com/eks/kube-proxy:v1.30.3-minimal-eksbuild.5": "v1.30.3", "kube-proxy-amd64:v1.37.1": "v1.37.1", "kube-proxy@sha256:1": "", "sidecar:v1.2.3": ""} {
		if got := kubeProxyVersion(&corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Image: image}}}}); got != want {
			t.Errorf("%s: %q, want %q", image, got, want)
		}
	}
}

func TestAVClusterIsNotDisposable(t *testing.T) {
	for label, want := range map[string]error{vclusterFakeNode: ErrSharedRanges, vclusterSyncedNode: ErrSharedRanges, "other": nil} {
		c := &Cluster{client: fromclientset.Of(fake.NewClientset(&corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a", Labels: map[string]string{label: "true"}}}))}
		if err := c.ownsRanges(t.Context()); !errors.Is(err, want) {
			t.Errorf("with the label %s: %v", label, err)
		}
	}
}

func TestHostPortsAvoidThoseOfTheNodes(t *testing.T) {
	if got, want := longestFreeRange(spec.PortRange{First: 29000, Last: 29255}, []int{29103, 29105}), (spec.PortRange{First: 29106, Last: 29255}); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
