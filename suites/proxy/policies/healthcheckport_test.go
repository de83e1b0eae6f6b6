package policies

import (
	"net/http"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

func TestAnotherServiceMayGetAReleasedHealthCheckPort(t *testing.T) {
	deleted := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: "app"}}
	for _, c := range []struct {
		name, pod, body string
		passes          bool
	}{
		{"as its node port", "backend", "", true},
		{"as its health check port", "", `{"service":{"namespace":"ns","name":"other"}}`, true},
		{"the deleted Service still answers", "", `{"service":{"namespace":"ns","name":"app"}}`, false},
		{"the answer names no Service", "", "ok", false},
	} {
		answer := []candidate.Outcome{{Result: candidate.Answered, Pod: candidate.PodName{Name: c.pod}, HTTP: &candidate.HTTPAnswer{Code: http.StatusOK, Body: c.body}}}
		if closed, unhealthy := kit.NoHealth(deleted).Met(answer), wantNoHealthyResponse(deleted).Met(answer); closed != c.passes || unhealthy != c.passes {
			t.Errorf("%s: a new connection passes: %t, an open one: %t; want %t", c.name, closed, unhealthy, c.passes)
		}
	}
}
