package transcript

import (
	"net/http"
	"testing"
)

func TestKeep(t *testing.T) {
	const service = `{"metadata":{"labels":{"a":"b"},"name":"a"},"spec":{"clusterIP":"10.96.0.9"}}`
	for _, c := range []struct {
		what, target, body string
		whole              bool
		want               string
	}{
		{"a whole object", "/api/v1/namespaces/n/services/a", service, true, service},
		{"an abridged one", "/api/v1/namespaces/n/services/a", service, false, `{"metadata":{"name":"a"},"spec":{"clusterIP":"10.96.0.9"}}`},
		{"other people's Services", "/api/v1/services", `{"items":[` + service + `]}`, true, `{}`},
		{"discovery", "/api/v1", `{"resources":[{"name":"pods"},{"name":"services/status"}]}`, true, `{"resources":[{"name":"services/status"}]}`},
		{"OpenAPI", "/openapi/v3/api/v1", `{"paths":{},"components":{"schemas":{"io.k8s.api.core.v1.Pod":{},"io.k8s.api.core.v1.Service":{"description":"d"}}}}`, true,
			`{"components":{"schemas":{"io.k8s.api.core.v1.Service":{}}}}`},
		{"YAML", "/api/v1/namespaces/n/services/a", "kind: Service", true, ""},
	} {
		if got := Keep(&Request{Target: c.target}, http.StatusOK, nil, []byte(c.body), c.whole); got.Body != c.want {
			t.Errorf("%s: got %s, want %s", c.what, got.Body, c.want)
		}
	}
}
