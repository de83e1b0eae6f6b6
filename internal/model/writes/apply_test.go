package writes

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestAnApplyRemovesANestedFieldUnlessAnotherManagerOwnsIt(t *testing.T) {
	const stored = `{"metadata":{"labels":{"a":"shared"}},"spec":{"type":"ClusterIP","sessionAffinityConfig":{"clientIP":{"timeoutSeconds":77}}}}`
	fields := &metav1.FieldsV1{}
	if err := fields.UnmarshalJSON([]byte(`{"f:metadata":{"f:labels":{"f:a":{}}},"f:spec":{"f:sessionAffinityConfig":{"f:clientIP":{"f:timeoutSeconds":{}}}}}`)); err != nil {
		t.Fatal(err)
	}
	old := &corev1.Service{}
	for _, manager := range []metav1.ManagedFieldsEntry{{Manager: "owner", Operation: metav1.ManagedFieldsOperationApply}, {Manager: "other", Operation: metav1.ManagedFieldsOperationUpdate}} {
		manager.FieldsV1 = fields
		old.ManagedFields = append(old.ManagedFields, manager)
		got, err := serverSideApply(old, []byte(stored), []byte(`{"metadata":{"name":"a"},"spec":{"type":"ClusterIP"}}`), "owner")
		if kept := len(old.ManagedFields) > 1; err != nil || strings.Contains(string(got), "77") != kept || strings.Contains(string(got), "shared") != kept {
			t.Errorf("with %d managers: %s, %v", len(old.ManagedFields), got, err)
		}
	}
}
