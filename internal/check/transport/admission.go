package transport

import (
	"net/http"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// RefusedByPlugin reports whether a 403 comes from an admission plugin. A 403 from authorization names the user instead.
func RefusedByPlugin(code int, s *metav1.Status) bool {
	return code == http.StatusForbidden && s != nil && s.Reason == metav1.StatusReasonForbidden &&
		strings.Contains(s.Message, "is forbidden: ") && !strings.Contains(s.Message, `is forbidden: User "`)
}

// RefusedByPolicy reports whether an admission webhook or a ValidatingAdmissionPolicy refused a request, or a webhook was not
// there to be asked. Their codes are those of other refusals; the texts are kube-apiserver's own.
func RefusedByPolicy(message string) bool {
	texts := []string{`admission webhook "`, `failed calling webhook "`, "ValidatingAdmissionPolicy '"}
	return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(message, text) })
}
