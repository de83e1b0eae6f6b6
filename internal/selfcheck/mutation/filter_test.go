package mutation

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
)

const proxyName = "service.kubernetes.io/service-proxy-name"

// serviceJSON is a Service without its kind, as in a list.
func serviceJSON(namespace string, version, port int, labelled bool) string {
	labels := ""
	if labelled {
		labels = fmt.Sprintf(`%q:"other"`, proxyName)
	}
	return fmt.Sprintf(`"metadata":{"namespace":%q,"name":"s","uid":%[1]q,"resourceVersion":"%d","labels":{%s}},"spec":{"ports":[{"port":%d}]}`, namespace, version, labels, port)
}

func TestFilter(t *testing.T) {
	upstream := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("labelSelector") || r.Header.Get("Accept") != "application/json" {
			t.Errorf("the API server got %s with Accept: %s", r.URL, r.Header.Get("Accept"))
		}
		w.Header().Set("Content-Type", "application/json")
		if !r.URL.Query().Has("watch") {
			fmt.Fprintf(w, `{"kind":"ServiceList","apiVersion":"v1","items":[{%s},{%s},{%s}]}`,
				serviceJSON("recorded", 1, 80, false), serviceJSON("mutated", 2, 80, false), serviceJSON("other", 3, 80, true))
			return
		}
		for _, e := range [][2]string{
			{"MODIFIED", serviceJSON("recorded", 4, 81, true)},
			{"MODIFIED", serviceJSON("mutated", 5, 81, true)},
			{"MODIFIED", serviceJSON("other", 6, 81, true)},
			{"MODIFIED", serviceJSON("other", 7, 82, false)},
			{"DELETED", serviceJSON("recorded", 8, 81, true)},
			{"DELETED", serviceJSON("mutated", 9, 81, true)},
			{"BOOKMARK", serviceJSON("", 10, 0, false)},
		} {
			fmt.Fprintf(w, `{"type":%q,"object":{"kind":"Service","apiVersion":"v1",%s}}`, e[0], e[1])
		}
	}))
	defer upstream.Close()
	server, _ := url.Parse(upstream.URL)
	freezeLabel := "freeze Service metadata.labels[" + proxyName + "]"
	reached := make(chan string, len(all))
	filter := httptest.NewServer(NewFilter(server, http.DefaultTransport, func(_ context.Context, namespace string) (Scope, error) {
		note := func(m *Mutation) { reached <- namespace + ": " + m.Name }
		return map[string]Scope{"recorded": {Reached: note}, "mutated": {Apply: Named(freezeLabel), Reached: note}}[namespace], nil
	}))
	defer filter.Close()
	api, err := apiclient.New(&rest.Config{Host: filter.URL})
	if err != nil {
		t.Fatal(err)
	}

	var got []string
	see := func(what any, s *corev1.Service) {
		got = append(got, fmt.Sprintf("%s %s@%s:%d", what, s.Namespace, s.ResourceVersion, s.Spec.Ports[0].Port))
	}
	selector := metav1.ListOptions{LabelSelector: "!" + proxyName}
	list, err := api.CoreV1().Services("").List(t.Context(), selector)
	if err != nil {
		t.Fatal(err)
	}
	for i := range list.Items {
		see("listed", &list.Items[i])
	}
	w, err := api.CoreV1().Services("").Watch(t.Context(), selector)
	if err != nil {
		t.Fatal(err)
	}
	for e := range w.ResultChan() {
		see(e.Type, e.Object.(*corev1.Service))
	}
	for len(reached) > 0 {
		got = append(got, <-reached)
	}
	want := []string{
		"listed recorded@1:80", "listed mutated@2:80",
		"DELETED recorded@4:80", "MODIFIED mutated@5:81", "ADDED other@7:82", "DELETED mutated@9:81", "BOOKMARK @10:0",
		"recorded: " + freezeLabel, "recorded: freeze Service spec.ports.port", "recorded: freeze Service spec.ports", "mutated: " + freezeLabel,
		"recorded: drop deletion of Service", "recorded: drop deletion of Service when metadata.labels[" + proxyName + "]",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}

	upstream.Close()
	if response, err := http.Get(filter.URL + "/version"); err == nil {
		body, _ := io.ReadAll(response.Body)
		t.Errorf("without an API server the filter answered %s %s, want a broken connection", response.Status, body)
	}
}
