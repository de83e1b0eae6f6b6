package cluster

import (
	"testing"
	"testing/synctest"

	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/candidate/apiclient/fromclientset"
)

func TestACheckWaitsUntilEarlierLoadBalancersAreGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, client := t.Context(), fake.NewClientset()
		c := &Cluster{client: fromclientset.Of(client), loadBalancers: semaphore.NewWeighted(candidate.MaxLoadBalancers)}
		admit := func(n int) func() {
			release, err := c.acquireSharedAccess(ctx, n)
			if err != nil {
				t.Error(err)
			}
			return release
		}
		release, admitted := admit(candidate.MaxLoadBalancers), make(chan func(), 1)
		go func() { admitted <- admit(1) }()
		synctest.Wait()
		if len(admitted) > 0 {
			t.Error("admitted beyond the limit")
		}
		admit(0)()
		deleted := metav1.ObjectMeta{Name: "a", Namespace: "conformance-1", DeletionTimestamp: new(metav1.Now()), Finalizers: []string{"gke.networking.io/l4-netlb-v2"}}
		if err := client.Tracker().Add(&corev1.Service{ObjectMeta: deleted}); err != nil {
			t.Fatal(err)
		}
		release()
		synctest.Wait()
		if len(admitted) > 0 {
			t.Error("admitted while the provider is still deleting")
		}
		(<-admitted)() // a provider that never finishes does not stop the run
	})
}
