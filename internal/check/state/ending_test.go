package state

import (
	"testing"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestHowACheckEnds(t *testing.T) {
	const passed, skipped, failed = types.SpecStatePassed, types.SpecStateSkipped, types.SpecStateFailed
	const unknown = verdict.Inconclusive
	for name, c := range map[string]struct {
		ending
		want   verdict.State
		reason verdict.Reason
		retry  bool
	}{
		"a pass":                       {ending{state: passed}, verdict.Held, "", false},
		"a failure":                    {ending{state: failed}, verdict.Violated, "", false},
		"a failure before an outage":   {ending{state: failed, confirmed: true, disturbed: "outage", unknown: "error"}, verdict.Violated, "", false},
		"a failure after an outage":    {ending{state: failed, disturbed: "outage", message: "wrong"}, unknown, verdict.Disturbed, false},
		"a disturbed pass":             {ending{state: passed, disturbed: "drain"}, unknown, verdict.Disturbed, false},
		"a blocked request":            {ending{state: failed, withheld: new("unsafe"), interrupted: true}, verdict.LeftOut, "", false},
		"not tested":                   {ending{state: skipped, unjudged: true, reason: verdict.Listed}, verdict.LeftOut, verdict.Listed, false},
		"not applicable":               {ending{state: skipped}, verdict.Inapplicable, verdict.Unsupported, false},
		"an interruption":              {ending{state: failed, interrupted: true, unknown: "error"}, unknown, verdict.Interrupted, false},
		"a failed control":             {ending{state: failed, unknown: "error"}, unknown, verdict.Precondition, false},
		"a failed set-up":              {ending{state: failed, unknown: "error", reason: verdict.SetupFailed}, unknown, verdict.SetupFailed, false},
		"an error of the environment":  {ending{state: failed, unknown: "error", hadEnvironmentError: true}, unknown, "", false},
		"an error after the timeout":   {ending{state: failed, unknown: "error", hadEnvironmentError: true, timedOut: true}, unknown, "", true},
		"a failure after the timeout":  {ending{state: failed, timedOut: true}, unknown, "", true},
		"Ginkgo's timeout":             {ending{state: types.SpecStateTimedout}, unknown, "", true},
		"a failed cleanup":             {ending{state: failed, inCleanup: true}, unknown, "", false},
		"a failure on a busy machine":  {ending{state: failed, confirmed: true, shortage: "CPU"}, unknown, "", true},
		"a pass on a busy machine":     {ending{state: passed, shortage: "CPU"}, verdict.Held, "", false},
		"failures along the way":       {ending{state: failed, onlyRecorded: true}, verdict.Held, "", false},
		"a failure from a wrong write": {ending{state: failed, confirmed: true, afterWrongWrite: true}, unknown, verdict.Precondition, false},
		"a panic": {
			ending{state: types.SpecStatePanicked, panicked: result.Outcome{State: unknown, Reason: verdict.Panicked}}, unknown, verdict.Panicked, false,
		},
	} {
		if got := c.conclude(); got.State != c.want || got.Reason != c.reason || got.retry != c.retry {
			t.Errorf("%s: %s, reason %q, retry %t", name, got.State, got.Reason, got.retry)
		}
	}
}
