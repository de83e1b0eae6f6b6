package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func readyNode(name string, labels map[string]string, taints ...corev1.Taint) corev1.Node {
	return corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels}, Spec: corev1.NodeSpec{Taints: taints},
		Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}},
	}
}

func selectedNodeNames(t *testing.T, c *Cluster, nodes []corev1.Node) string {
	t.Helper()
	chosen, err := c.selectNodes(&corev1.NodeList{Items: nodes})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, n := range chosen {
		names = append(names, n.Name)
	}
	return strings.Join(names, " ")
}

func TestNodesAreSelectedAsByTheScheduler(t *testing.T) {
	const controlPlane = "node-role.kubernetes.io/control-plane"
	nodes := []corev1.Node{
		readyNode("control", map[string]string{controlPlane: ""}, corev1.Taint{Key: controlPlane, Effect: corev1.TaintEffectNoSchedule}),
		readyNode("gpu", nil, corev1.Taint{Key: "dedicated", Value: "gpu", Effect: corev1.TaintEffectNoSchedule}),
		readyNode("evicting", nil, corev1.Taint{Key: "maintenance", Effect: corev1.TaintEffectNoExecute}),
		readyNode("spot", nil, corev1.Taint{Key: "spot", Effect: corev1.TaintEffectPreferNoSchedule}),
		readyNode("virtual", map[string]string{"type": "virtual-kubelet"}),
		readyNode("plain", map[string]string{"pool": "test"}),
	}
	for _, c := range []struct {
		options       PodOptions
		want, leftOut string
	}{
		{PodOptions{}, "spot plain", "gpu: tainted; to use it, pass --toleration dedicated=gpu:NoSchedule"},
		{PodOptions{Tolerations: []corev1.Toleration{{Key: "dedicated", Value: "db"}}}, "spot plain", "virtual: a virtual node"},
		{PodOptions{Tolerations: []corev1.Toleration{{Key: "dedicated", Value: "gpu"}, {Key: "maintenance"}}}, "gpu evicting spot plain", "virtual: a virtual node"},
		{PodOptions{Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}}, "gpu spot plain control", "virtual: a virtual node"},
		{PodOptions{NodeSelector: "pool in (test)"}, "plain", "control and 4 more: not matched by --node-selector"},
	} {
		cluster := &Cluster{options: Options{Pods: c.options}}
		if got := selectedNodeNames(t, cluster, nodes); got != c.want || !slices.Contains(cluster.NodesLeftOut(), c.leftOut) {
			t.Errorf("%+v: %s, want %s; left out: %q", c.options, got, c.want, cluster.NodesLeftOut())
		}
	}
}

func TestTheAgentIsUploadedToFewNodesOfALargeCluster(t *testing.T) {
	var nodes []corev1.Node
	for i := range 300 {
		zone := string(rune('a' + i/100))
		nodes = append(nodes, readyNode(fmt.Sprint(zone, i%100), map[string]string{corev1.LabelTopologyZone: zone}))
	}
	c := &Cluster{options: Options{Pods: PodOptions{BaseImage: "busybox", AgentBinary: func(context.Context, string) ([]byte, error) { return nil, nil }}}}
	if got, want := selectedNodeNames(t, c, nodes), "a0 a1 a2 a3 b0 b1 b2 b3 c0 c1"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

func TestANodeThatIsNotReadyIsLeftUntilItRecovers(t *testing.T) {
	a, b := readyNode("a", nil), readyNode("b", nil)
	c := disposableCluster(t, &a, &b)
	c.nodes = usableNodes(&corev1.NodeList{Items: []corev1.Node{a, b}})
	for _, step := range []struct {
		status   corev1.ConditionStatus
		left     int
		evidence string // the disturbance that is recorded at this step
	}{
		{corev1.ConditionTrue, 2, ""},
		{corev1.ConditionUnknown, 1, "node b is not ready; continuing without it"},
		{corev1.ConditionFalse, 1, ""},
		{corev1.ConditionTrue, 2, ""},
	} {
		b.Status.Conditions[0].Status = step.status
		if _, err := c.client.CoreV1().Nodes().Update(t.Context(), &b, metav1.UpdateOptions{}); err != nil {
			t.Fatal(err)
		}
		c.drains.Store(nil)
		c.detectDrainedNodes(t.Context(), false)
		if left, evidence := len(c.undrainedNodes()), c.drains.since(time.Time{}); left != step.left || evidence != step.evidence {
			t.Errorf("%+v: %d nodes are left, evidence %q", step, left, evidence)
		}
	}
}
