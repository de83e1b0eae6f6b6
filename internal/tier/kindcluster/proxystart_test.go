package kindcluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

func TestWaitForKubeProxyNeedsAnEventFromEachNode(t *testing.T) {
	var polls atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		body := `{"apiVersion":"apps/v1","kind":"DaemonSet","status":{"desiredNumberScheduled":2}}`
		if r.URL.Path == "/api/v1/events" { // in the first poll, both events come from node-1
			body = fmt.Sprintf(`{"items":[{"involvedObject":{"name":"node-1"}},{"involvedObject":{"name":"node-%d"}}]}`, polls.Add(1))
		}
		_, _ = w.Write([]byte(body))
	}))
	defer server.Close()
	client, err := apiclient.New(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	if waitForKubeProxy(t.Context(), client); polls.Load() != 2 {
		t.Errorf("listed the events %d times, want 2", polls.Load())
	}
}
