package workspace

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/service-conformance/conformance/framework/candidate/apiclient/fromclientset"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// IPAddress objects that belong to others, or that are in use, must stay.
func TestOnlyAddressesOfChecksWhoseServicesAreGoneAreRemoved(t *testing.T) {
	address := func(name, resource, namespace, parent string) runtime.Object {
		a := &networkingv1.IPAddress{ObjectMeta: metav1.ObjectMeta{Name: name}}
		if resource != "" {
			a.Spec.ParentRef = &networkingv1.ParentReference{Resource: resource, Namespace: namespace, Name: parent}
		}
		return a
	}
	client := fake.NewClientset(
		&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "conformance-a-1", Name: "there"}},
		address("10.96.0.2", "services", "conformance-a-1", "there"),
		address("10.96.0.3", "services", "conformance-a-1", "gone"),
		address("10.96.0.4", "services", "shop", "gone"),
		address("10.96.0.5", "gateways", "conformance-a-1", "gone"),
		address("10.96.0.6", "", "", ""),
		&networkingv1.IPAddress{ObjectMeta: metav1.ObjectMeta{Name: "10.96.0.7", Labels: map[string]string{testobjects.RunLabel: "conformance-a-2"}}}, // reserved by a check that was killed
	)
	w := &Workspace{Client: fromclientset.Of(client)}
	if err := w.RemoveStrays(t.Context(), func(string, string, ...any) {}); err != nil {
		t.Fatal(err)
	}
	list, err := client.NetworkingV1().IPAddresses().List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var left []string
	for _, a := range list.Items {
		left = append(left, a.Name)
	}
	slices.Sort(left)
	if !slices.Equal(left, []string{"10.96.0.2", "10.96.0.4", "10.96.0.5", "10.96.0.6"}) {
		t.Errorf("left are %v", left)
	}
}
