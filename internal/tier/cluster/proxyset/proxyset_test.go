package proxyset

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

func FuzzParseName(f *testing.F) {
	for text, valid := range map[string]bool{"cilium": true, "calico-system/calico-node": true, "": false, "a/": false, "a/b/c": false, "a;b": false} {
		if _, err := ParseName(text); (err == nil) != valid {
			f.Errorf("%q: %v", text, err)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if name, err := ParseName(text); err == nil && name.String() != text && name.String() != "kube-system/"+text {
			t.Errorf("%q is read as %s", text, name)
		}
	})
}

func TestTheVersionIsTheTagOfTheImage(t *testing.T) {
	for image, want := range map[string]string{"example.com/proxy:v1.2@sha256:00": "v1.2", "localhost:5000/proxy": "", "proxy@sha256:00": ""} {
		s := Set{daemonSet: &appsv1.DaemonSet{}}
		s.daemonSet.Spec.Template.Spec.Containers = []corev1.Container{{Image: image}}
		if got := s.Proxy().Version; got != want {
			t.Errorf("%s has the version %q, want %q", image, got, want)
		}
	}
}

// slowlyReplacedPods is a fake pod client that replaces a deleted pod with a new pod that takes a minute to become ready.
type slowlyReplacedPods struct {
	apiclient.Pods
	deletedPodName string
	deletedAt      time.Time
}

func (s *slowlyReplacedPods) Delete(_ context.Context, name string, _ metav1.DeleteOptions) error {
	s.deletedPodName, s.deletedAt = name, time.Now()
	return nil
}

func (s *slowlyReplacedPods) List(context.Context, metav1.ListOptions) (*corev1.PodList, error) {
	pod := func(name, node string, owner types.UID) corev1.Pod {
		return corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Name: name, UID: types.UID(name), OwnerReferences: []metav1.OwnerReference{{UID: owner, Controller: new(true)}}},
			Spec:       corev1.PodSpec{NodeName: node},
			Status:     corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}},
		}
	}
	proxy := pod("old-1", "a", "set")
	if s.deletedPodName != "" {
		proxy = pod("new-1", "a", "set")
		if time.Since(s.deletedAt) < time.Minute {
			proxy.Status.Conditions = nil
		}
	}
	return &corev1.PodList{Items: []corev1.Pod{pod("foreign", "a", "other"), pod("elsewhere", "b", "set"), proxy}}, nil
}

func TestOnlyTheProxyOfTheNodeIsStoppedAndReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pods, ran := &slowlyReplacedPods{}, ""
		s := Set{daemonSet: &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{UID: "set"}}, pods: pods, shell: func(_ context.Context, node, script string) error {
			ran = node + ": " + script
			return nil
		}}
		if err := s.Stop(t.Context(), "a"); err != nil || !strings.HasPrefix(ran, "a: ") || !strings.Contains(ran, "podold[-_]1") {
			t.Errorf("Stop: %v, after %s", err, ran)
		}
		if err := s.Restart(t.Context(), "a"); err != nil || pods.deletedPodName != "old-1" || time.Since(pods.deletedAt) < time.Minute {
			t.Errorf("Restart: %v, %s after deleting %q", err, time.Since(pods.deletedAt), pods.deletedPodName)
		}
		if s.Stop(t.Context(), "c") == nil {
			t.Error("a node without a pod counts as stopped")
		}
	})
}
