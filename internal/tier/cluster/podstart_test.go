package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient/fromclientset"
)

func TestTheKubeletGetsTimeToRepeatAFailedPull(t *testing.T) {
	for _, c := range []struct {
		reason          string
		runsAfter, ends time.Duration
		failure         string
	}{
		{"ErrImagePull", 30 * time.Second, 30 * time.Second, "<nil>"},
		{"ContainerCreating", 90 * time.Second, 90 * time.Second, "<nil>"},
		{"ImagePullBackOff", time.Hour, pullTimeout, "ImagePullBackOff: the message"},
		{"InvalidImageName", time.Hour, 0, "InvalidImageName: the message"},
	} {
		synctest.Test(t, func(t *testing.T) {
			object := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "p"}, Status: corev1.PodStatus{
				Phase:             corev1.PodPending,
				ContainerStatuses: []corev1.ContainerStatus{{State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: c.reason, Message: "the message"}}}},
			}}
			client := fake.NewSimpleClientset(object.DeepCopy())
			client.PrependWatchReactor("pods", func(a clienttesting.Action) (bool, watch.Interface, error) {
				return a.(clienttesting.WatchActionImpl).ListOptions.SendInitialEvents != nil, nil, errors.New("the fake client does not stream lists")
			})
			object.Status = corev1.PodStatus{Phase: corev1.PodRunning, PodIPs: []corev1.PodIP{{IP: "10.244.0.2"}}}
			defer time.AfterFunc(c.runsAfter, func() { client.CoreV1().Pods("ns").Update(t.Context(), object, metav1.UpdateOptions{}) }).Stop()
			p := &pod{Pod: candidate.Pod{PodName: candidate.PodName{Namespace: "ns", Name: "p"}, Unready: true}, cluster: &Cluster{client: fromclientset.Of(client)}}
			began := time.Now()
			_, err := p.awaitStart(t.Context())
			if took := time.Since(began).Round(time.Second); took != c.ends || !strings.Contains(fmt.Sprint(err), c.failure) {
				t.Errorf("%s: %v after %s", c.reason, err, took)
			}
		})
	}
}
