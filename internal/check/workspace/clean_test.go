package workspace

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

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

// The cleanup must try every namespace, retry temporary errors, and name the namespaces that are left.
func TestCleaningLeavesNoNamespaceBecauseOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // synctest's fake clock skips the pauses between retries
		asked := map[string]int{}
		client, err := apiclient.New(&rest.Config{Host: "http://server", QPS: -1, Transport: statusCodeTransport(func(request string) int {
			asked[request]++
			switch {
			case request == "DELETE /api/v1/namespaces/late/services" && asked[request] < 3:
				return 0
			case request == "DELETE /api/v1/namespaces/late" && asked[request] < 4:
				return http.StatusInternalServerError
			case request == "DELETE /api/v1/namespaces/kept":
				return http.StatusForbidden
			case strings.HasPrefix(request, "DELETE /api/v1/namespaces/dead"):
				return http.StatusServiceUnavailable
			}
			return http.StatusOK
		})})
		if err != nil {
			t.Fatal(err)
		}
		w := &Workspace{Client: client, spaces: []string{"kept", "dead", "late", "good"}}
		err = w.removeNamespaces(t.Context())
		if err == nil || !strings.Contains(err.Error(), "delete namespace kept") || !strings.Contains(err.Error(), "delete namespace dead") ||
			strings.Contains(err.Error(), "late") || strings.Contains(err.Error(), "good") {
			t.Errorf("error %v, not one about the namespaces kept and dead", err)
		}
		for request, want := range map[string]int{
			"DELETE /api/v1/namespaces/kept": 1, "DELETE /api/v1/namespaces/dead": cleanRetries.Steps,
			"DELETE /api/v1/namespaces/late": 4, "DELETE /api/v1/namespaces/good": 1,
		} {
			if asked[request] != want {
				t.Errorf("%s was sent %d times, want %d", request, asked[request], want)
			}
		}
	})
}

// All Services must be deleted, at most one page per request. The cleanup must not keep retrying Services that a finalizer holds.
func TestCleaningDeletesServicesByPages(t *testing.T) {
	for name, want := range map[string]struct{ services, held, atOnce, requests int }{
		"few": {3, 0, deletePage, 1}, "one page": {deletePage, 0, deletePage, 2}, "some": {2*deletePage + 7, 0, deletePage, 3},
		"some held": {2*deletePage + 7, 2, deletePage, 3}, "a page held": {deletePage, deletePage, deletePage, 1},
		"a slow server": {300, 0, deletePage / 4, 4}, "a very slow server": {20, 0, leastDeletePage, 6}, "a server that gives up": {20, 20, 0, 4},
	} {
		left, requests := want.services, 0
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests++
			limit, err := strconv.Atoi(r.URL.Query().Get("limit"))
			if err != nil || r.Method != http.MethodDelete {
				t.Errorf("%s %s, not the deletion of a page", r.Method, r.URL)
			}
			if limit > want.atOnce {
				left -= min(1, left-want.held) // simulate a server that deletes one Service and then times out
				w.WriteHeader(http.StatusGatewayTimeout)
				return
			}
			n := min(limit, left)
			list := corev1.ServiceList{TypeMeta: metav1.TypeMeta{Kind: "ServiceList", APIVersion: "v1"}, Items: make([]corev1.Service, n)}
			for i := range min(n, want.held) {
				list.Items[i].Finalizers = []string{testobjects.BalancerCleanup}
			}
			left -= max(0, n-want.held)
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(list)
		}))
		client, err := apiclient.New(&rest.Config{Host: server.URL, QPS: -1})
		if err != nil {
			t.Fatal(err)
		}
		err = (&Workspace{Client: client}).DeleteServices(t.Context(), "own")
		server.Close()
		if (err != nil) != (want.atOnce == 0) || requests != want.requests || left != want.held {
			t.Errorf("%s: %d requests left %d Services, want %d and %d: %v", name, requests, left, want.requests, want.held, err)
		}
	}
}

// invalidServiceServer is an API server that stores one invalid Service. It rejects every update of it that keeps the cluster IP.
type invalidServiceServer struct{ corev1.Service }

func (s *invalidServiceServer) RoundTrip(r *http.Request) (*http.Response, error) {
	code, body := http.StatusOK, transport.MustJSON(&s.Service)
	switch r.Method {
	case http.MethodDelete:
		body = transport.MustJSON(&corev1.ServiceList{Items: []corev1.Service{s.Service}})
		s.ResourceVersion, s.DeletionTimestamp, s.DeletionGracePeriodSeconds = "2", new(metav1.Now()), new(int64(0))
	case http.MethodPut:
		var sent corev1.Service
		switch err := json.NewDecoder(r.Body).Decode(&sent); {
		case err != nil:
			return nil, err
		case sent.ResourceVersion != s.ResourceVersion:
			code = http.StatusConflict
		case sent.Spec.Type == corev1.ServiceTypeExternalName && sent.Spec.ClusterIP != "":
			code = http.StatusUnprocessableEntity
		default:
			s.Service = sent
		}
	}
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	w.Body.Write(body)
	return w.Result(), nil
}

func TestCleanupRepairsAServiceThatNoControllerCanUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := &invalidServiceServer{corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: "a", UID: "1", ResourceVersion: "1", Finalizers: []string{"example.com/guard"}},
			Spec:       corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ClusterIP: "10.96.0.9"},
		}}
		admission := &environment.Admission{Finalizers: []string{"example.com/guard"}}
		client, err := apiclient.New(&rest.Config{
			Host: "http://server", QPS: -1, ContentConfig: rest.ContentConfig{ContentType: "application/json"},
			Transport: transport.OtherWriters{Next: server, ForeignMetadata: transport.NewForeignMetadata(admission, func(string) bool { return true })},
		})
		if err != nil {
			t.Fatal(err)
		}
		err = (&Workspace{Client: client}).DeleteServices(context.WithValue(t.Context(), transport.CleaningUp{}, true), "n")
		if err != nil || len(server.Finalizers) != 1 || server.Spec.ClusterIP != corev1.ClusterIPNone {
			t.Errorf("finalizers %v, cluster IP %q, error %v", server.Finalizers, server.Spec.ClusterIP, err)
		}
	})
}
