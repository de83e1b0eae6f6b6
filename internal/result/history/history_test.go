package history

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
		e := Request{Method: c.method, Target: c.target, ContentType: c.contentType, Body: []byte(c.body)}
		if got := e.Command(); got != c.want {
			t.Errorf("%s %s: got\n%s\nwant\n%s", c.method, c.target, got, c.want)
		}
	}
}

func send(l *Log, method, target string, code int) {
	l.Send(&Request{Method: method, Target: target})(code, nil, nil)
}

// targets lists the requests among the steps, each with the time for which it was repeated.
func targets(h History) string {
	var all []string
	for _, e := range h.Steps() {
		if r, ok := e.What.(*Request); ok {
			all = append(all, fmt.Sprint(r.Target, " ", e.Within))
		}
	}
	return strings.Join(all, ", ")
}

func TestTheLogOfAnAPICheckIsBounded(t *testing.T) {
	var l Log
	for i := range 3 * maxAPIEvents {
		send(&l, http.MethodGet, "/", http.StatusOK)
		h := l.History()
		if n := len(h.Events); n > maxAPIEvents || h.Events[0].Serial != 1 || h.Events[n-1].Serial != i+1 || (h.Forgotten > 0) != (i >= maxAPIEvents) {
			t.Fatalf("after %d requests: %d events from serial %d, forgotten up to %d", i+1, n, h.Events[0].Serial, h.Forgotten)
		}
	}
}

func TestTheLogOfATrafficCheckIsBoundedAndKeepsItsPods(t *testing.T) {
	seen := map[int]bool{}
	l := Log{Traffic: true, BeforeForgetting: func(h History) {
		for _, e := range h.Events {
			seen[e.Serial] = true
		}
	}}
	for range 2 * keptAtStart {
		send(&l, http.MethodPost, "/", http.StatusCreated)
	}
	l.Add(Pod{})
	early, passed := l.History(), make([]Passed, maxSize/sizeOfProbe/10)
	before := slices.Clone(early.Events)
	for range 100 {
		l.Add(Assertion{Passed: passed})
	}
	h := l.History()
	if pods := len(slices.Collect(All[Pod](h))); len(h.Events) > keptAtStart+1+10 || pods != 1 || !slices.Equal(early.Events, before) {
		t.Errorf("%d events and %d pods are left, or an earlier history has changed", len(h.Events), pods)
	}
	for serial := 1; serial <= h.Forgotten; serial++ {
		if !seen[serial] {
			t.Fatalf("event %d was forgotten unseen", serial)
		}
	}
}

func TestTheLogForgetsRetriesThatChangedNothing(t *testing.T) {
	var l Log
	send(&l, http.MethodPatch, "/cause", http.StatusOK)
	attempt := l.Retrying(time.Second)
	for i, code := range []int{http.StatusConflict, http.StatusCreated, http.StatusConflict, http.StatusConflict} {
		attempt(func() { send(&l, http.MethodPost, fmt.Sprint("/attempt", i), code) })
	}
	send(&l, http.MethodGet, "/after", http.StatusOK)
	if got, want := targets(l.History()), "/cause 0s, /attempt1 1s, /attempt3 1s, /after 0s"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestControlsAndCleanupAreNoSteps(t *testing.T) {
	for _, traffic := range []bool{false, true} {
		l := Log{Traffic: traffic}
		send(&l, http.MethodGet, "/step", http.StatusOK)
		end := l.Aside()
		send(&l, http.MethodGet, "/control", http.StatusOK)
		during := l.History()
		end()
		send(&l, http.MethodGet, "/next", http.StatusOK)
		l.End()
		send(&l, http.MethodGet, "/cleanup", http.StatusOK)
		if got := targets(l.History()) + "; " + targets(during); got != "/step 0s, /next 0s; /step 0s, /control 0s" {
			t.Errorf("traffic %v: got %s", traffic, got)
		}
	}
}

func TestOnlyRequestsThatOverlapAreConcurrent(t *testing.T) {
	var l Log
	send(&l, http.MethodGet, "/before", http.StatusOK)
	answered := l.Send(&Request{Target: "/slow"})
	send(&l, http.MethodGet, "/fast", http.StatusOK)
	answered(http.StatusOK, nil, nil)
	send(&l, http.MethodGet, "/after", http.StatusOK)
	got := ""
	for r := range All[*Request](l.History()) {
		got += fmt.Sprint(r.Target, " ", r.Concurrent, " ")
	}
	if want := "/before false /fast true /slow true /after false "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
