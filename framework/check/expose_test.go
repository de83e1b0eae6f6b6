package check

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/result/history"
)

// timeoutServer is an API server with one Service. It carries out the first write of each method, but then reports a timeout.
type timeoutServer struct {
	code              int // the status code of the timeout
	message           string
	alreadyExistsCode int // the status code for creating a Service that already exists
	stored            *corev1.Service
	deleting          bool // the Service is being deleted, and waits for its last finalizer
	methods           []string
}

func (h *timeoutServer) RoundTrip(q *http.Request) (*http.Response, error) {
	first := !slices.Contains(h.methods, q.Method)
	h.methods = append(h.methods, q.Method)
	code := http.StatusOK
	switch {
	case q.Method == http.MethodPost && h.stored != nil:
		code = h.alreadyExistsCode
	case q.Method == http.MethodPost:
		h.stored = &corev1.Service{}
		if err := json.NewDecoder(q.Body).Decode(h.stored); err != nil {
			return nil, err
		}
		h.stored.Spec.ClusterIP = "10.0.0.1"
	case h.stored == nil:
		code = http.StatusNotFound
	case q.Method == http.MethodPatch && h.deleting:
		h.stored = nil
	case q.Method == http.MethodPatch:
		if err := json.NewDecoder(q.Body).Decode(h.stored); err != nil {
			return nil, err
		}
	case q.Method == http.MethodDelete:
		h.stored = nil
	}
	if first && q.Method != http.MethodGet {
		code = h.code
	}
	body := fmt.Appendf(nil, `{"kind":"Status","status":"Failure","message":%q}`, h.message)
	if code == http.StatusOK && h.stored != nil {
		body, _ = json.Marshal(h.stored)
	}
	return &http.Response{StatusCode: code, Body: io.NopCloser(strings.NewReader(string(body))), Request: q}, nil
}

func networkWithServer(server http.RoundTripper) *Network {
	w := &workspace.Workspace{HTTP: &http.Client{Transport: server}, Config: &rest.Config{Host: "http://server"}}
	w.Borrow("ns")
	cp := &ControlPlane{workspace: w, declared: &Declaration{}, log: &history.Log{}, session: &state.Session{}}
	return newNetwork(cp, fixedResultDataPlane{})
}

// Setup requests must succeed against an API server that carries them out and then reports a timeout.
func TestServicesAreInsistedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // synctest's fake clock skips the pauses between retries
		assertSetupRequestsAreRetried(t, &timeoutServer{code: http.StatusGatewayTimeout, message: "gave it up", alreadyExistsCode: http.StatusConflict})
		assertSetupRequestsAreRetried(t, &timeoutServer{code: http.StatusGatewayTimeout, message: "gave it up", alreadyExistsCode: http.StatusUnprocessableEntity}) // the retry gets a 422, because the first try allocated the cluster IP
		assertSetupRequestsAreRetried(t, &timeoutServer{code: http.StatusForbidden, alreadyExistsCode: http.StatusConflict, message: `services "app" is forbidden: the server was unable to return a response in the time allotted, but may still be processing the request`})
	})
}

func assertSetupRequestsAreRetried(t *testing.T, server *timeoutServer) {
	t.Helper()
	n := networkWithServer(server)
	if svc := n.Expose(t.Context(), Service("app")); svc == nil || svc.Spec.ClusterIP != "10.0.0.1" || !n.usedClusterIPs["10.0.0.1"] {
		t.Errorf("exposed %v", svc)
	}
	if svc := n.Change(t.Context(), "app", `{"spec":{"externalIPs":["192.0.2.1"]}}`); svc == nil || !slices.Equal(svc.Spec.ExternalIPs, []string{"192.0.2.1"}) {
		t.Errorf("changed into %v", svc)
	}
	n.Unexpose(t.Context(), "app")
	if want := []string{"POST", "POST", "GET", "PATCH", "PATCH", "DELETE", "DELETE"}; !slices.Equal(server.methods, want) || server.stored != nil {
		t.Errorf("asked %q, want %q; stored %v", server.methods, want, server.stored)
	}
}

// If removing the last finalizer times out and the Service is gone on the retry, the request has succeeded.
func TestLastFinalizerIsInsistedOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &timeoutServer{code: http.StatusGatewayTimeout, message: "gave it up", stored: &corev1.Service{}, deleting: true}
		networkWithServer(server).LetGo(t.Context(), "app")
		if want := []string{"PATCH", "PATCH"}; !slices.Equal(server.methods, want) {
			t.Errorf("asked %q, want %q", server.methods, want)
		}
	})
}

// A setup request that is rejected on the first try must end the check without a retry.
func TestRefusedArrangementsAreNotInsistedOn(t *testing.T) {
	for name, c := range map[string]struct {
		code    int
		arrange func(*Network)
	}{
		"another Service of the name": {http.StatusConflict, func(n *Network) { n.Expose(t.Context(), Service("app")) }},
		"no such Service":             {http.StatusNotFound, func(n *Network) { n.Unexpose(t.Context(), "app") }},
		"no finalizers":               {http.StatusNotFound, func(n *Network) { n.LetGo(t.Context(), "app") }},
		"no credentials":              {http.StatusUnauthorized, func(n *Network) { n.Change(t.Context(), "app", `{}`) }},
	} {
		asked := 0
		n := networkWithServer(statusCodeTransport(func(string) int {
			asked++
			return c.code
		}))
		if !endsCheck(func() { c.arrange(n) }) || asked != 1 {
			t.Errorf("%s: asked %d times", name, asked)
		}
	}
}

// An API server that times out on every request must end the check, after some retries.
func TestArrangementsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // synctest's fake clock skips the pauses between retries
		for _, code := range []int{http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout} {
			asked := 0
			n := networkWithServer(statusCodeTransport(func(string) int {
				asked++
				return code
			}))
			if !endsCheck(func() { n.Expose(t.Context(), Service("app")) }) || asked < 2 {
				t.Errorf("%d: asked %d times", code, asked)
			}
		}
	})
}

// endsCheck reports whether the callback ends the check. Ending a check always panics.
func endsCheck(do func()) (ended bool) {
	defer func() { ended = recover() != nil }()
	do()
	return false
}

// statusCodeTransport is a fake server. It gets each request as "METHOD path" and returns a status code, or 0 for no response.
type statusCodeTransport func(request string) int

func (f statusCodeTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	code := f(r.Method + " " + r.URL.Path)
	if code == 0 {
		return nil, io.ErrUnexpectedEOF
	}
	body := io.NopCloser(strings.NewReader(`{"kind":"ServiceList","apiVersion":"v1"}`))
	return &http.Response{StatusCode: code, Header: http.Header{"Content-Type": {"application/json"}}, Body: body, Request: r}, nil
}
