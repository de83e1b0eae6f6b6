package check

import (
	"context"

	"github.com/onsi/ginkgo/v2"
)

// callOnFailure calls Setup.OnFailure, once for each check, and records what it returns.
func (cp *ControlPlane) callOnFailure(ctx context.Context) {
	if setup.OnFailure == nil || ended() {
		return
	}
	current.onFailure.Do(func() {
		Record("on failure", "%s", setup.OnFailure(ctx, current.result.Check, cp.Namespace(), cp.lease.Access()))
	})
}

// noteFailure runs before the cleanup. It passes over a check that is inconclusive, or has only a known deviation.
func (cp *ControlPlane) noteFailure(ctx ginkgo.SpecContext) {
	if ginkgo.CurrentSpecReport().Failed() && current.unknown == "" && (!current.declared.isExpectedToFail() || current.declared.Traffic && !onlyKnownFailures(current.cases...)) {
		cp.callOnFailure(ctx)
	}
}
