package transport

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// serviceServer stores one Service, records the writes, and rejects the first few.
type serviceServer struct {
	stored  string
	rejects int
	writes  []string
}

func (s *serviceServer) RoundTrip(r *http.Request) (*http.Response, error) {
	response := &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(s.stored))}
	if r.Method != http.MethodGet {
		body, _ := io.ReadAll(r.Body)
		if s.writes = append(s.writes, string(body)); len(s.writes) <= s.rejects {
			response.StatusCode = http.StatusUnprocessableEntity
		}
	}
	return response, nil
}

// write sends body through Unused, and returns the cluster IP, node ports and health check node port of the last request.
func (s *serviceServer) write(t *testing.T, method, body string) string {
	t.Helper()
	port := int32(31000)
	u := Unused{Next: s, NodePort: func() int32 { port++; return port }, ClusterIP: func(corev1.IPFamily) string { return "10.96.1.1" }}
	request, _ := http.NewRequestWithContext(t.Context(), method, "https://localhost/api/v1/namespaces/a/services", strings.NewReader(body))
	if method == http.MethodPatch {
		request.Header.Set("Content-Type", string(types.MergePatchType))
	}
	response, err := u.RoundTrip(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	var svc corev1.Service
	if err := json.Unmarshal([]byte(s.writes[len(s.writes)-1]), &svc); err != nil {
		t.Fatal(err)
	}
	var nodePorts []int32
	for _, p := range svc.Spec.Ports {
		nodePorts = append(nodePorts, p.NodePort)
	}
	return fmt.Sprintf("%s %v %d", svc.Spec.ClusterIP, nodePorts, svc.Spec.HealthCheckNodePort)
}

func TestUnusedChoosesOnlyWhatTheServerWouldAllocate(t *testing.T) {
	const nodePort = `{"spec":{"type":"NodePort","ports":[{"name":"a","port":80,"nodePort":30001}]}}`
	for _, c := range []struct{ method, stored, body, want string }{
		{http.MethodPost, "", `{"spec":{"ports":[{"port":80}]}}`, "10.96.1.1 [0] 0"},
		{http.MethodPost, "", `{"spec":{"clusterIP":"None","ports":[{"port":80}]}}`, "None [0] 0"},
		{http.MethodPost, "", `{"spec":{"type":"ExternalName"}}`, " [] 0"},
		{http.MethodPost, "", nodePort, "10.96.1.1 [30001] 0"},
		{http.MethodPost, "", `{"spec":{"type":"NodePort","ports":[{"port":53},{"port":53,"protocol":"UDP"},{"port":80}]}}`, "10.96.1.1 [31001 31001 31002] 0"},
		{http.MethodPost, "", `{"spec":{"type":"LoadBalancer","allocateLoadBalancerNodePorts":false,"externalTrafficPolicy":"Local","ports":[{"port":80}]}}`,
			"10.96.1.1 [0] 31001"},
		{http.MethodPatch, `{"spec":{"ports":[{"port":80}]}}`, `{"spec":{"type":"NodePort"}}`, " [31001] 0"},
		{http.MethodPatch, nodePort, `{"spec":{"ports":[{"name":"a","port":81},{"name":"b","port":82}]}}`, " [0 31001] 0"},
		{http.MethodPatch, nodePort, `{"spec":{"sessionAffinity":"ClientIP"}}`, " [] 0"},
	} {
		if got := (&serviceServer{stored: c.stored}).write(t, c.method, c.body); got != c.want {
			t.Errorf("%s %s: sent %q, want %q", c.method, c.body, got, c.want)
		}
	}
}

// A server that wrongly rejects a Service must still get the check's own request, so that the failure is about that request.
func TestUnusedEndsWithTheOriginalRequest(t *testing.T) {
	const body = `{"spec":{"type":"NodePort","ports":[{"port":80}]}}`
	s := &serviceServer{rejects: 100}
	s.write(t, http.MethodPost, body)
	if i := slices.Index(s.writes, body); i != unusedAttempts || len(s.writes) != i+1 {
		t.Errorf("sent %q", s.writes)
	}
}
