package state

import (
	"context"
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
)

// resultAfterCancel returns the result of a check that failed after its context had ended with cause.
func resultAfterCancel(t *testing.T, cause error) result.Result {
	t.Helper()
	before := harness.Active
	defer func() { harness.Active = before }()
	var got result.Result
	harness.Active.Sink = func(e result.Event) {
		if e.Result != nil {
			got = *e.Result
		}
	}
	ctx, end := context.WithCancelCause(t.Context())
	end(cause)
	current = &running{declared: &harness.Declaration{Requirements: []spec.ID{spec.AllocUnique}, Timeout: time.Minute}, ctx: ctx}
	NoteCases() // as Run does when the body ends
	Judge(ginkgo.SpecReport{State: types.SpecStateFailed, Failure: types.Failure{Message: "expected 1, observed 2", FailureNodeType: types.NodeTypeIt}})
	return got
}

func TestWhatACheckSaysAfterItsTimeoutAccusesNobody(t *testing.T) {
	if r := resultAfterCancel(t, errTimedOut); r.Verdict != result.Unknown || r.Reason != "timed out after 1m0s" || r.Failure != nil {
		t.Errorf("verdict %s, reason %q, failure %v", r.Verdict, r.Reason, r.Failure)
	}
	if r := resultAfterCancel(t, harness.ErrRunEnded); r.Verdict != result.Unknown || r.Reason != result.Interrupted {
		t.Errorf("verdict %s, reason %q", r.Verdict, r.Reason)
	}
	if r := resultAfterCancel(t, nil); r.Verdict != result.NonConformant {
		t.Errorf("verdict %s of a check that failed in time", r.Verdict)
	}
}
