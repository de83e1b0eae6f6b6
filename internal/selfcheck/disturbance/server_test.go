package disturbance

import (
	"path/filepath"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

func TestAControllerCanRemoveItsFinalizerFromAServiceThatWasStoredInvalid(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := Start(Plan{Admit: true}, fault.Of(fault.Named("externalname-addressed")), filepath.Join(t.TempDir(), "kubeconfig"))
	must(err)
	t.Cleanup(func() { must(s.Close()) })
	ctx, services := t.Context(), s.client.CoreV1().Services(metav1.NamespaceSystem)
	svc, err := services.Create(ctx, &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: "a"}, Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "example.org"},
	}, metav1.CreateOptions{})
	must(err)
	must(testobjects.ReleaseService(ctx, services, svc))
	svc, err = services.Get(ctx, svc.Name, metav1.GetOptions{})
	must(err)
	if !slices.Contains(svc.Finalizers, Finalizer) {
		t.Fatal("the controller's finalizer was removed")
	}
	svc.Finalizers = nil
	_, err = services.Update(ctx, svc, metav1.UpdateOptions{})
	must(err)
}
