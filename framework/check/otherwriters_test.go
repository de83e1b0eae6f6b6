package check

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/internal/check/transport"
	"github.com/service-conformance/conformance/internal/environment"
)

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
		client, err := apiclient.New(&rest.Config{
			Host: "http://server", QPS: -1, ContentConfig: rest.ContentConfig{ContentType: "application/json"},
			Transport: transport.OtherWriters{Next: server, ForeignMetadata: transport.NewForeignMetadata(&environment.Admission{Finalizers: []string{"example.com/guard"}}, func(string) bool { return true })},
		})
		if err != nil {
			t.Fatal(err)
		}
		err = (&ControlPlane{client: client}).deleteServices(context.WithValue(t.Context(), transport.CleaningUp{}, true), "n")
		if err != nil || len(server.Finalizers) != 1 || server.Spec.ClusterIP != corev1.ClusterIPNone {
			t.Errorf("finalizers %v, cluster IP %q, error %v", server.Finalizers, server.Spec.ClusterIP, err)
		}
	})
}
