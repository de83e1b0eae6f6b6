package invariant

import (
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/internal/model/writes"
)

func TestOnlyAnExistingServiceHoldsItsClusterIP(t *testing.T) {
	service := func(name, version string, deleted *metav1.Time, finalizers ...string) *corev1.Service {
		return &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Name: name, ResourceVersion: version, DeletionTimestamp: deleted, Finalizers: finalizers},
			Spec:       corev1.ServiceSpec{ClusterIP: "10.96.1.1", ClusterIPs: []string{"10.96.1.1"}},
		}
	}
	for name, c := range map[string]struct {
		method     string
		code       int
		response   *corev1.Service
		duplicates int
	}{
		"updated":                {http.MethodPatch, http.StatusOK, service("first", "2", nil), 1},
		"update rejected":        {http.MethodPatch, http.StatusUnprocessableEntity, nil, 1},
		"kept by a finalizer":    {http.MethodPatch, http.StatusOK, service("first", "2", &metav1.Time{}, "example.com/keep"), 1},
		"last finalizer removed": {http.MethodPatch, http.StatusOK, service("first", "2", &metav1.Time{}), 0},
		"finalizer removed, and the response has the old version": {http.MethodPatch, http.StatusOK, service("first", "1", &metav1.Time{}), 0},
		"not found":     {http.MethodGet, http.StatusNotFound, nil, 0},
		"deleted":       {http.MethodDelete, http.StatusOK, nil, 0},
		"response lost": {http.MethodPatch, 0, nil, 0},
	} {
		t.Run(name, func(t *testing.T) {
			m := &Monitor{services: map[types.NamespacedName]*trackedService{}}
			m.holders = map[writes.Value]valueHolder{}
			send := func(method, name string, code int, response *corev1.Service) {
				x := &serviceRequest{Monitor: m, method: method, name: types.NamespacedName{Name: name}}
				x.beforeSend()
				x.track(code, response)
				if response != nil {
					x.noteAllocations(x.service)
				}
			}
			send(http.MethodPost, "first", http.StatusCreated, service("first", "1", nil))
			send(c.method, "first", c.code, c.response)
			send(http.MethodPost, "second", http.StatusCreated, service("second", "3", nil))
			if got := m.seenDuplicates(); len(got) != c.duplicates {
				t.Errorf("got duplicates %v, want %d", got, c.duplicates)
			}
		})
	}
}
