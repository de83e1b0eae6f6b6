package check

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/internal/check/harness"
)

// callOnFailure calls Setup.OnFailure, once for each check, and records what it returns.
func (cp *ControlPlane) callOnFailure(ctx context.Context) {
	if harness.Active.OnFailure == nil || harness.Ended() {
		return
	}
	current.onFailure.Do(func() {
		Record("on failure", "%s", harness.Active.OnFailure(ctx, current.result.Check, cp.Namespace(), cp.workspace.Lease.Access()))
	})
}

// noteFailure runs before the cleanup. It passes over a check that is inconclusive, or has only a known deviation.
func (cp *ControlPlane) noteFailure(ctx ginkgo.SpecContext) {
	if ginkgo.CurrentSpecReport().Failed() && current.unknown == "" && (!current.declared.IsExpectedToFail() || current.declared.Traffic && !onlyKnownFailures(current.cases...)) {
		cp.callOnFailure(ctx)
	}
}
