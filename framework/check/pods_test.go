package check

import (
	"context"
	"maps"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/topology"
)

func TestFirstEnded(t *testing.T) {
	object := func(name string, phase corev1.PodPhase) corev1.Pod {
		return corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}, Status: corev1.PodStatus{Phase: phase}}
	}
	pod := func(namespace, name string) candidate.Pod {
		return candidate.Pod{PodName: candidate.PodName{Namespace: namespace, Name: name}}
	}
	objects := []corev1.Pod{object("runs", corev1.PodRunning), object("failed", corev1.PodFailed), object("done", corev1.PodSucceeded)}
	for _, c := range []struct {
		started []candidate.Pod
		ended   string
	}{
		{nil, ""},
		{[]candidate.Pod{{PodName: pod("ns", "host").PodName, Outside: true}}, ""},
		{[]candidate.Pod{pod("ns", "runs"), pod("other", "elsewhere")}, ""},
		{[]candidate.Pod{pod("ns", "runs"), pod("ns", "failed")}, "failed"},
		{[]candidate.Pod{pod("ns", "done")}, "done"},
		{[]candidate.Pod{pod("ns", "gone"), pod("ns", "failed")}, "gone"},
	} {
		var started []topology.Pod
		for _, p := range c.started {
			started = append(started, topology.Pod{Pod: p})
		}
		if p, ended := firstEndedPod(objects, started, "ns"); p.Name != c.ended || ended != (c.ended != "") {
			t.Errorf("of %v %q (%t) has ended, want %q", c.started, p.Name, ended, c.ended)
		}
	}
}

type fixedEnvDataPlane struct {
	candidate.DataPlane
	env []string
}

func (t *fixedEnvDataPlane) Environment(context.Context, candidate.PodName) ([]string, error) {
	return t.env, nil
}

func TestEnvironmentByName(t *testing.T) {
	n := &Network{plane: &fixedEnvDataPlane{env: []string{"EMPTY=", "HOST=10.96.0.1", "URL=tcp://x?a=b"}}}
	want := map[string]string{"EMPTY": "", "HOST": "10.96.0.1", "URL": "tcp://x?a=b"}
	if got := n.Environment(t.Context(), candidate.Pod{}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
