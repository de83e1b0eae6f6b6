package check

import (
	"context"
	"net/http"
	gopath "path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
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

// disturbance describes any outside interference with the check, such as an API server outage or a deleted namespace, or returns "".
func (cp *ControlPlane) disturbance(use contract.Use) string {
	lease, ok := cp.lease.(contract.Disturbable)
	if !ok || harness.Ended() {
		return ""
	}
	ctx, end := harness.EndingWithRun(context.Background())
	defer end()
	evidence, _ := lease.Disturbance(ctx, use) // on an error, assume no interference, so the check's result stands
	return evidence
}

// leaseUsage returns what to examine for outside interference: whether to look for an API server outage, and which namespaces should still exist.
func (cp *ControlPlane) leaseUsage(failed bool) contract.Use {
	use := contract.Use{Failed: failed, Outage: cp.exposure.mayHaveHitOutage.Load() || failed && cp.traffic}
	cp.mu.Lock()
	defer cp.mu.Unlock()
	for _, name := range cp.spaces {
		if _, own := cp.exposure.deletedNamespaces.Load(name); !own {
			use.Namespaces = append(use.Namespaces, name)
		}
	}
	return use
}

// noteDisturbance invalidates the result of a check that an outside event disturbed, whether it passed or not. Failures that
// were confirmed before the disturbance still count. It runs before the namespaces are deleted.
func (cp *ControlPlane) noteDisturbance() {
	r := current
	if summary := cp.others.DescribeOtherWriters(); summary != "" {
		Record("other writers", "%s", summary)
	}
	use := cp.leaseUsage(ginkgo.CurrentSpecReport().Failed())
	use.LeftOut, use.Outage = r.unjudged, use.Outage || use.Failed && r.unknown != ""
	r.disturbed = cp.disturbance(use)
	if r.disturbed == "" && use.Failed && cp.others.StuckDeletionMessage.Load() != nil {
		r.unknown = *cp.others.StuckDeletionMessage.Load()
	}
	if (r.disturbed != "" || r.unknown != "" || use.Failed && r.wrongWrite != "") && !r.confirmed {
		r.failures = append(r.failures, cp.duplicateFindings()...)
	}
}

// isUndisturbed reports whether nothing has interfered with the check so far, so that a failure it has just observed is real.
func (r *running) isUndisturbed() bool {
	if r.cp == nil || harness.Ended() || r.cp.others.StuckDeletionMessage.Load() != nil {
		return false
	}
	if l, ok := r.cp.lease.(contract.Living); ok && l.Alive(r.ctx) != nil {
		return false
	}
	return r.cp.disturbance(r.cp.leaseUsage(true)) == ""
}

// noteGoroutineFailure records that a goroutine of the check has ended early. The first such failure counts even if other goroutines
// later make the check inconclusive, provided that the check was not already inconclusive or disturbed by an outside event.
func (r *running) noteGoroutineFailure() {
	first := false
	note(func(l *ledger) {
		first, l.goroutineFailed = !l.goroutineFailed && !l.stoppedEarly && r.unknown == "", true
	})
	if first && r.ctx.Err() == nil && r.withheld.Load() == nil && r.isUndisturbed() {
		note(func(l *ledger) { l.confirmed = true })
	}
}

func (r *running) dropUnconfirmed() {
	r.failures = slices.DeleteFunc(r.failures, func(f Finding) bool { return !f.confirmed })
}

// candidateWithFewerNodes wraps a candidate and hides the capabilities that need more nodes than are available, as when some are drained.
type candidateWithFewerNodes struct {
	candidate.Candidate
	nodeCount int
}

func (c candidateWithFewerNodes) Describe() candidate.Description {
	what := c.Candidate.Describe()
	what.LimitNodes(c.nodeCount)
	return what
}

// limitNodes hides the capabilities that need more nodes than plane has, until the check ends. It returns the reduced description.
func limitNodes(plane candidate.DataPlane) candidate.Description {
	if whole, n := harness.Active.Candidate, len(plane.Nodes()); n < 3 {
		harness.Active.Candidate = candidateWithFewerNodes{whole, n}
		ginkgo.DeferCleanup(func() { harness.Active.Candidate = whole })
	}
	return harness.Active.Candidate.Describe()
}
