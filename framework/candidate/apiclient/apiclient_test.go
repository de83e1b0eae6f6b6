package apiclient_test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/candidate/apiclient/fromclientset"
)

type recordingTransport struct{ requests []string }

func (r *recordingTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	r.requests = append(r.requests, strings.Join([]string{q.Method, q.URL.String(), q.Header.Get("Accept"), q.Header.Get("User-Agent")}, " "))
	return &http.Response{StatusCode: http.StatusNotFound, Header: http.Header{}, Body: io.NopCloser(strings.NewReader("")), Request: q}, nil
}

// Every client must send the same requests as client-go's clientset.
func TestRequestsAreThoseOfTheClientset(t *testing.T) {
	var own, other recordingTransport
	client, err := apiclient.New(&rest.Config{Host: "http://server", Transport: &own, QPS: -1})
	if err != nil {
		t.Fatal(err)
	}
	clientset, err := kubernetes.NewForConfig(&rest.Config{Host: "http://server", Transport: &other, QPS: -1})
	if err != nil {
		t.Fatal(err)
	}
	getAndListEveryKind(t.Context(), client)
	getAndListEveryKind(t.Context(), fromclientset.Of(clientset))
	if len(own.requests) != 22 || !slices.Equal(own.requests, other.requests) {
		t.Errorf("asked\n%s\nnot\n%s", strings.Join(own.requests, "\n"), strings.Join(other.requests, "\n"))
	}
}

func getAndListEveryKind(ctx context.Context, c apiclient.Interface) {
	const ns = "shop"
	getAndList(ctx, c.AppsV1().DaemonSets(ns))
	getAndList(ctx, c.AppsV1().Deployments(ns))
	getAndList(ctx, c.CoreV1().ConfigMaps(ns))
	getAndList(ctx, c.CoreV1().Endpoints(ns))
	getAndList(ctx, c.CoreV1().Namespaces())
	getAndList(ctx, c.CoreV1().Nodes())
	getAndList(ctx, c.CoreV1().Pods(ns))
	getAndList(ctx, c.CoreV1().Services(ns))
	getAndList(ctx, c.DiscoveryV1().EndpointSlices(ns))
	getAndList(ctx, c.NetworkingV1().IPAddresses())
	getAndList(ctx, c.NetworkingV1().ServiceCIDRs())
}

func getAndList[T, L any](ctx context.Context, client apiclient.Objects[T, L]) {
	_, _ = client.Get(ctx, "web", metav1.GetOptions{})
	_, _ = client.List(ctx, metav1.ListOptions{LabelSelector: "a=b", Limit: 5})
}
