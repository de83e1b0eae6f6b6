package journal

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRequestsAreRepeatedWithTheSameMethod(t *testing.T) {
	const services, endpointSlices = "/api/v1/namespaces/ns/services", "/apis/discovery.k8s.io/v1/namespaces/ns/endpointslices"
	for _, c := range []struct {
		method, target, contentType, body, want string
	}{
		{http.MethodPost, services, "application/json", `{"a":"it's"}`, `kubectl create -n ns -f - <<<'{"a":"it'\''s"}'`},
		{http.MethodPost, services + "?dryRun=All&fieldValidation=Strict", "application/json", "{}", `kubectl create -n ns --dry-run=server --validate=strict -f - <<<'{}'`},
		{http.MethodPost, services, "application/yaml", "a: b", `curl -X POST 'http://localhost:8001` + services + `' -H 'Content-Type: application/yaml' --data-binary 'a: b' # requires a running kubectl proxy`},
		{http.MethodPut, services + "/app/status", "application/json", "{}", "kubectl replace -n ns --subresource=status -f - <<<'{}'"},
		{http.MethodGet, services + "/app", "", "", "kubectl get service -n ns app -o yaml"},
		{http.MethodGet, services, "", "", "kubectl get services -n ns -o yaml"},
		{http.MethodGet, services + "?watch=1", "", "", "kubectl get --raw '" + services + "?watch=1'"},
		{http.MethodGet, services + "/app/proxy/healthz", "", "", "kubectl get --raw '" + services + "/app/proxy/healthz'"},
		{http.MethodDelete, services + "/app", "", "", "kubectl delete service -n ns app"},
		{http.MethodDelete, services + "/app", "application/json", "{}", `curl -X DELETE 'http://localhost:8001` + services + `/app' -H 'Content-Type: application/json' --data-binary '{}' # requires a running kubectl proxy`},
		{http.MethodDelete, services + "?labelSelector=a", "", "", "kubectl delete --raw '" + services + "?labelSelector=a'"},
		{http.MethodDelete, "/apis/networking.k8s.io/v1/servicecidrs/more", "", "", "kubectl delete --raw '/apis/networking.k8s.io/v1/servicecidrs/more'"},
		{http.MethodPost, "/apis/networking.k8s.io/v1/servicecidrs", "application/json", "{}", "kubectl create --raw '/apis/networking.k8s.io/v1/servicecidrs' -f - <<<'{}'"},
		{http.MethodPatch, services + "/app", "application/merge-patch+json", "{}", "kubectl patch service -n ns app --type=merge -p '{}'"},
		{http.MethodPatch, services + "/app?fieldManager=me&force=true", "application/apply-patch+yaml", "{}", "kubectl apply --server-side -n ns --field-manager=me --force-conflicts -f - <<<'{}'"},
		{http.MethodPost, endpointSlices, "", "{}", "kubectl create -n ns -f - <<<'{}'"},
		{http.MethodPut, endpointSlices + "/app", "", "{}", "kubectl replace -n ns -f - <<<'{}'"},
		{http.MethodDelete, endpointSlices + "/app", "", "", "kubectl delete endpointslice -n ns app"},
		{http.MethodGet, "/apis/discovery.k8s.io/v1/endpointslices", "", "", "kubectl get --raw '/apis/discovery.k8s.io/v1/endpointslices'"},
		{http.MethodPatch, services + "/app", "text/plain", "x", `curl -X PATCH 'http://localhost:8001` + services + `/app' -H 'Content-Type: text/plain' --data-binary 'x' # requires a running kubectl proxy`},
	} {
		e := Entry{Method: c.method, Target: c.target, ContentType: c.contentType, Body: []byte(c.body)}
		if got := e.Command(); got != c.want {
			t.Errorf("%s %s: got\n%s\nwant\n%s", c.method, c.target, got, c.want)
		}
	}
}

func TestTheJournalKeepsTheSetupAndCollapsesLoops(t *testing.T) {
	var j Journal
	j.Add(Entry{Method: http.MethodDelete, Target: "/setup"})
	j.Add(Entry{Method: http.MethodGet, Target: "/early"})
	for i := range 100 {
		j.Add(Entry{Method: http.MethodDelete, Target: fmt.Sprint("/fill-", i)})
	}
	j.Add(Entry{Server: "second API server", Method: http.MethodGet, Target: "/late"})
	want := []string{
		"kubectl delete --raw '/setup'", "kubectl delete --raw '/fill-0'", "kubectl delete --raw '/fill-1'", "# and 98 more like it",
		"kubectl get --raw '/late' # through the second API server",
	}
	if got := j.Commands(maxCommands); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
	if got := j.Commands(3); !slices.Equal(got, []string{want[0], "# more requests are left out", want[4]}) {
		t.Errorf("with a limit of 3, got %q", got)
	}
}

func TestTheJournalIsBounded(t *testing.T) {
	var j Journal
	for range 3 * maxEntries {
		j.Add(Entry{Method: http.MethodGet, Target: "/"})
	}
	if len(j.entries) > maxEntries || j.entries[0].serial != 1 || j.transcript().Obstacle != TooManyRequests {
		t.Errorf("%d entries from serial %d, obstacle %q", len(j.entries), j.entries[0].serial, j.obstacle)
	}
}

func TestTheJournalForgetsRetriesThatChangedNothing(t *testing.T) {
	var j Journal
	j.Add(Entry{Method: http.MethodPatch, Target: "/cause", Code: http.StatusOK})
	previous := -1
	for i, code := range []int{http.StatusConflict, http.StatusCreated, http.StatusConflict, http.StatusConflict} {
		previous = j.BeginAttempt(previous, time.Second)
		j.Add(Entry{Method: http.MethodPost, Target: fmt.Sprint("/attempt", i), Code: code})
		j.EndAttempt()
	}
	var got []string
	for _, step := range j.transcript().Steps {
		got = append(got, fmt.Sprint(step.Request.Target, " ", step.Seconds))
	}
	if want := []string{"/cause 0", "/attempt1 1", "/attempt3 1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheJournalForgetsControlsAndCleanup(t *testing.T) {
	var j Journal
	add := func(name string) { j.Add(Entry{Method: http.MethodGet, Target: "/" + name}) }
	add("step")
	end := j.Aside()
	add("control")
	end()
	add("next")
	j.End()
	add("cleanup")
	if got := strings.Join(j.Commands(maxCommands), "; "); got != "kubectl get --raw '/step'; kubectl get --raw '/next'" {
		t.Errorf("got %s", got)
	}
}
