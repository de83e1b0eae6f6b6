package cluster

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

func TestAdviceForUnreachablePodsNamesDisabledSubresources(t *testing.T) {
	const (
		grant, allow = "grant pods/portforward", "allow connections from the control plane to pods"
		enable       = "remove %s from the API server's --disable-pod-subresources"
	)
	for resources, want := range map[string]string{
		`{"name":"pods/binding"},{"name":"pods/proxy"},{"name":"pods/portforward"}`: grant + ", or " + allow,
		`{"name":"pods/binding"},{"name":"pods/proxy"}`:                             fmt.Sprintf(enable+", or "+allow, "portforward"),
		`{"name":"pods/binding"},{"name":"pods/portforward"}`:                       fmt.Sprintf(grant+", or "+enable, "proxy"),
		`{"name":"pods/binding"}`:                                                   fmt.Sprintf(enable, "portforward or proxy"),
		`{"name":"pods"}`:                                                           grant + ", or " + allow,
		`malformed`:                                                                 grant + ", or " + allow,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/api/v1" {
				fmt.Fprintf(w, `{"resources":[%s]}`, resources)
			}
		}))
		client, err := apiclient.New(&rest.Config{Host: server.URL})
		if err != nil {
			t.Fatal(err)
		}
		if got := (&Cluster{client: client}).podAccessAdvice(t.Context(), "pods"); got != want {
			t.Errorf("%s: got %q, want %q", resources, got, want)
		}
		server.Close()
	}
}
