package workspace

import (
	"context"
	"net/http"
	gopath "path"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/contract"
)

// exposure records what is needed to tell whether an outside event, such as an API server outage or a deleted namespace, disturbed a check.
type exposure struct {
	// mayHaveHitOutage is set after a transport error, a 403 or a 5xx, and after any watch, because a watch can break off after its 200 response.
	mayHaveHitOutage  atomic.Bool
	deletedNamespaces sync.Map // the namespaces that the check itself has deleted
	writes            writeLog
}

type exposureTransport struct {
	*exposure
	next http.RoundTripper
}

func (t exposureTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if dir, name := gopath.Split(request.URL.Path); request.Method == http.MethodDelete && strings.HasSuffix(dir, "/namespaces/") {
		t.deletedNamespaces.Store(name, true)
	}
	response, err := t.next.RoundTrip(request)
	if err != nil || response.StatusCode >= http.StatusInternalServerError || response.StatusCode == http.StatusForbidden || request.URL.Query().Has("watch") {
		t.mayHaveHitOutage.Store(true)
	}
	t.writes.add(request, response, err)
	return response, err
}

// Disturbance describes any outside interference with the check, such as an API server outage or a deleted namespace, or returns "".
func (w *Workspace) Disturbance(use contract.Use) string {
	lease, ok := w.Lease.(contract.Disturbable)
	if !ok || harness.Ended() {
		return ""
	}
	ctx, end := harness.EndingWithRun(context.Background())
	defer end()
	evidence, _ := lease.Disturbance(ctx, use) // on an error, assume no interference, so the check's result stands
	return evidence
}

// Usage returns what to examine for outside interference: whether to look for an API server outage, and which namespaces should still exist.
func (w *Workspace) Usage(failed bool) contract.Use {
	use := contract.Use{Failed: failed, Outage: w.exposure.mayHaveHitOutage.Load() || failed && w.declared.Traffic}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range w.spaces {
		if _, own := w.exposure.deletedNamespaces.Load(name); !own {
			use.Namespaces = append(use.Namespaces, name)
		}
	}
	return use
}

// IsUndisturbed reports whether nothing has interfered with the check so far, so that a failure it has just observed is real.
func (w *Workspace) IsUndisturbed(ctx context.Context) bool {
	if harness.Ended() || w.Others.StuckDeletionMessage.Load() != nil {
		return false
	}
	if l, ok := w.Lease.(contract.Living); ok && l.Alive(ctx) != nil {
		return false
	}
	return w.Disturbance(w.Usage(true)) == ""
}
