package state

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2/types"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// ending is what is known when a check has ended.
type ending struct {
	// state and message are Ginkgo's. inCleanup says that the failure came after the check's body.
	state     types.SpecState
	message   string
	inCleanup bool
	// panicked is the outcome if state says that the check panicked.
	panicked              result.Outcome
	interrupted, timedOut bool
	timeout               time.Duration
	// withheld, if set, is why a request of the check was blocked.
	withheld *string
	// onlyRecorded says that the check ran to its end, and failed only by what it recorded on the way.
	onlyRecorded bool
	// afterWrongWrite says that a Service that the API server stored wrongly explains the failure.
	afterWrongWrite bool

	// The rest are those of running and ledger.
	reason                                              verdict.Reason
	unknown, disturbed, shortage, wrongWrite, judgedBy  string
	confirmed, unjudged, transient, hadEnvironmentError bool
}

// conclusion is what follows from an ending.
type conclusion struct {
	// Outcome is the default for the requirements that have no more specific result.
	result.Outcome
	// retry says that the cause of an inconclusive outcome may pass.
	retry bool
	// setAside is the message of a failed assertion that does not count.
	setAside string
}

// conclude is a pure function. The first case that applies decides.
func (e ending) conclude() conclusion {
	unknown := func(reason verdict.Reason, evidence string, retry bool) conclusion {
		return conclusion{Outcome: result.Outcome{State: verdict.Inconclusive, Reason: reason, Evidence: evidence}, retry: retry}
	}
	switch {
	case e.confirmed && e.state == types.SpecStateFailed && e.shortage == "":
	case e.disturbed != "" && e.message != "":
		return unknown(verdict.Disturbed, fmt.Sprintf("%s; the check then saw: %.300s", e.disturbed, strings.Join(strings.Fields(e.message), " ")), false)
	case e.disturbed != "":
		return unknown(verdict.Disturbed, e.disturbed, false)
	case e.withheld != nil:
		return conclusion{Outcome: harness.BlockedAsUnsafeOutcome(*e.withheld)}
	case e.state == types.SpecStatePassed:
		return conclusion{State: verdict.Held}
	case e.state == types.SpecStateSkipped && e.unjudged:
		return conclusion{State: verdict.LeftOut, Reason: e.reason, Evidence: e.message, TestedBy: e.judgedBy}
	case e.state == types.SpecStateSkipped:
		return conclusion{State: verdict.Inapplicable, Reason: cmp.Or(e.reason, verdict.Unsupported), Evidence: e.message}
	case e.interrupted:
		return unknown(verdict.Interrupted, result.Interrupted, false)
	case e.unknown != "" && e.reason == "" && !e.transient && !e.hadEnvironmentError:
		return unknown(verdict.Precondition, cmp.Or(e.wrongWrite, e.unknown), false)
	case e.unknown != "":
		return unknown(e.reason, e.unknown, e.timedOut) // the timeout may have caused the error
	case e.state == types.SpecStateTimedout || e.timedOut: // a failure after the timeout does not count
		return unknown("", "timed out after "+e.timeout.String(), true)
	case e.state == types.SpecStatePanicked:
		return conclusion{Outcome: e.panicked}
	case e.inCleanup:
		return unknown("", "cleaning up failed: "+e.message, false)
	case e.shortage != "":
		return conclusion{State: verdict.Inconclusive, Evidence: e.shortage, retry: true, setAside: e.message}
	case e.onlyRecorded: // those failures get outcomes of their own
		return conclusion{State: verdict.Held}
	}
	if e.afterWrongWrite {
		return unknown(verdict.Precondition, e.wrongWrite, false)
	}
	return conclusion{State: verdict.Violated, Evidence: e.message}
}
