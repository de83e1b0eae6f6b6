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
)

// exposure records the facts about a check's requests that are needed to tell whether something else disturbed it.
type exposure struct {
	// cutOff is set if a request may have been hit by an API server outage.
	cutOff  atomic.Bool
	deleted sync.Map // the namespaces that the check itself has deleted
	writes  writeLog
}

type exposureTransport struct {
	*exposure
	next http.RoundTripper
}

func (t exposureTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	if dir, name := gopath.Split(request.URL.Path); request.Method == http.MethodDelete && strings.HasSuffix(dir, "/namespaces/") {
		t.deleted.Store(name, true)
	}
	response, err := t.next.RoundTrip(request)
	if err != nil || response.StatusCode >= http.StatusInternalServerError || response.StatusCode == http.StatusForbidden || request.URL.Query().Has("watch") {
		t.cutOff.Store(true)
	}
	t.writes.add(request, response, err)
	return response, err
}

func (cp *ControlPlane) disturbance(use candidate.Use) string {
	lease, ok := cp.lease.(candidate.Disturbable)
	if !ok || ended() {
		return ""
	}
	ctx, end := endingWithRun(context.Background())
	defer end()
	evidence, _ := lease.Disturbance(ctx, use) // without evidence, the result stands
	return evidence
}

// use summarizes how the check has used its lease so far.
func (cp *ControlPlane) use(failed bool) candidate.Use {
	use := candidate.Use{Failed: failed, Outage: cp.exposure.cutOff.Load() || failed && cp.traffic}
	cp.mu.Lock()
	defer cp.mu.Unlock()
	for _, name := range cp.spaces {
		if _, own := cp.exposure.deleted.Load(name); !own {
			use.Namespaces = append(use.Namespaces, name)
		}
	}
	return use
}

// noteDisturbance voids the result of a check that was disturbed, whether it passed or not, except for the failures that were
// confirmed before that. It runs before the namespaces are deleted.
func (cp *ControlPlane) noteDisturbance() {
	r := current
	if summary := cp.others.summary(); summary != "" {
		Record("other writers", "%s", summary)
	}
	use := cp.use(ginkgo.CurrentSpecReport().Failed())
	use.LeftOut, use.Outage = r.unjudged, use.Outage || use.Failed && r.unknown != ""
	r.disturbed = cp.disturbance(use)
	if r.disturbed == "" && use.Failed && cp.others.stuck.Load() != nil {
		r.unknown = *cp.others.stuck.Load()
	}
	if (r.disturbed != "" || r.unknown != "") && !r.confirmed {
		r.findings = append(r.findings, cp.duplicates()...)
	}
}

// undisturbed reports whether nothing has interfered with the check so far, so that a failure it has just observed is real.
func (r *running) undisturbed() bool {
	if r.cp == nil || ended() || r.cp.others.stuck.Load() != nil {
		return false
	}
	if l, ok := r.cp.lease.(candidate.Living); ok && l.Alive(r.ctx) != nil {
		return false
	}
	return r.cp.disturbance(r.cp.use(true)) == ""
}

// noteGoroutineFailure records that a goroutine of the check has ended early. If it is the first, and no request had
// gone unanswered, its failure counts even if other goroutines later make the check inconclusive.
func (r *running) noteGoroutineFailure() {
	first := false
	note(func(l *ledger) { first, l.goroutineFailed = !l.goroutineFailed && r.unknown == "", true })
	if first && r.ctx.Err() == nil && r.withheld.Load() == nil && r.undisturbed() {
		note(func(l *ledger) { l.confirmed = true })
	}
}

func (r *running) dropUnconfirmed() {
	r.findings = slices.DeleteFunc(r.findings, func(f Finding) bool { return !f.confirmed })
}

// withFewerNodes is a candidate while some of its nodes are drained.
type withFewerNodes struct {
	candidate.Candidate
	nodes int
}

func (c withFewerNodes) Describe() candidate.Description {
	what := c.Candidate.Describe()
	what.LimitNodes(c.nodes)
	return what
}

// limitNodes removes the capabilities for which the lease has too few nodes, until the check ends. It returns the new description.
func limitNodes(plane candidate.DataPlane) candidate.Description {
	if whole, n := setup.Candidate, len(plane.Nodes()); n < 3 {
		setup.Candidate = withFewerNodes{whole, n}
		ginkgo.DeferCleanup(func() { setup.Candidate = whole })
	}
	return setup.Candidate.Describe()
}
