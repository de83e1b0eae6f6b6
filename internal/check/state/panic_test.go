package state

import (
	"testing"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestAPanicHasItsOwnReasonEvenAfterAFailure(t *testing.T) {
	const id = spec.ProxyClusterIPReachable
	for want, findings := range map[result.Verdict][]Finding{result.Unknown: nil, result.NonConformant: {{Requirement: id}}} {
		got := judgeCheck(t, id, &running{ledger: ledger{failures: findings}}, types.SpecStatePanicked)
		if got.Verdict != want || got.Outcomes[0].Reason != verdict.Panicked {
			t.Errorf("got %+v, want %s", got, want)
		}
	}
}
