package check

import (
	"context"
	"net/http"
	gopath "path"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/framework/candidate"
)

// exposure records what of a check's own requests a disturbance is measured against.
type exposure struct {
	// cutOff says that a request may have met an outage.
	cutOff  atomic.Bool
	deleted sync.Map // the namespaces that the check itself has deleted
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
	return response, err
}

// disturbance asks the lease whether something has interfered with it.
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

// noteDisturbance voids the result of a check that was disturbed, whether it passed or not. It runs before the namespaces are deleted.
func (cp *ControlPlane) noteDisturbance() {
	r := current
	if summary := cp.others.summary(); summary != "" {
		Record("other writers", "%s", summary)
	}
	use := candidate.Use{Failed: ginkgo.CurrentSpecReport().Failed(), LeftOut: r.unjudged}
	use.Outage = cp.exposure.cutOff.Load() || use.Failed && (cp.traffic || r.unknown != "")
	for _, name := range cp.spaces {
		if _, own := cp.exposure.deleted.Load(name); !own {
			use.Namespaces = append(use.Namespaces, name)
		}
	}
	if r.disturbed = cp.disturbance(use); r.disturbed == "" && use.Failed && cp.others.stuck.Load() != nil {
		r.unknown = *cp.others.stuck.Load()
	}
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

// limitNodes describes the candidate with the nodes of a lease until the check ends.
func limitNodes(plane candidate.DataPlane) candidate.Description {
	if whole, n := setup.Candidate, len(plane.Nodes()); n < 3 {
		setup.Candidate = withFewerNodes{whole, n}
		ginkgo.DeferCleanup(func() { setup.Candidate = whole })
	}
	return setup.Candidate.Describe()
}
