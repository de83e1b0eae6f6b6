// Package state owns the state of the running check. It arranges the check's environment (Run), records what the check shows
// about its requirements, and derives the check's result (Judge). Without a running check, nothing is recorded.
package state

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/workspace"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/recap"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// running is the state of the check that runs in this process; Ginkgo runs one at a time.
type running struct {
	mu        sync.Mutex
	result    result.Result
	unknown   string         // set when the environment failed
	transient bool           // what set unknown may pass
	disturbed string         // the evidence that voids the result
	reason    verdict.Reason // of an ending that is unknown or skipped
	unjudged  bool           // set when the check ends as not judged, and not as not applicable
	ctx       context.Context
	ledger
	finished  bool // the check has made all its assertions
	diagnosed bool // see FailWith
	session   *Session
	declared  *harness.Declaration
	// unmetUses are the features that the unmet cases of a demand use, one list for each kind of case.
	unmetUses       [][]string
	calledOnFailure atomic.Bool
	// failedAt is when an assertion ended the check.
	failedAt time.Time
	// shortage says how short of memory or CPU the machine was during a traffic check or a wait that timed out; empty if it was not.
	shortage string
	// withheld is why a request of the check was blocked, and stop ends its context.
	withheld atomic.Pointer[string]
	stop     func()
	// inSkippableStep is set during Exploration.UnlessWithheld.
	inSkippableStep atomic.Bool
}

// current is the running check, or nil. Assertions take no argument that could carry it.
var current *running

// Session is what a check works with once it has a control plane.
type Session struct {
	Workspace *workspace.Workspace
	Log       *history.Log
	Model     recap.Model  // of the log
	Names     atomic.Int64 // how many names of objects the check has taken
	Drew      atomic.Bool  // the check has used random numbers
	// Invariants watches the responses of the API server.
	Invariants interface {
		// Conclude records the wrong responses so far as failures.
		Conclude()
		// Duplicates returns a finding for a cluster IP, and one for a node port, that the server has allocated twice.
		Duplicates() []Finding
		// Reset forgets all Services.
		Reset()
	}
}

// Declaration returns the declaration of the running check, or nil.
func Declaration() *harness.Declaration {
	if current == nil {
		return nil
	}
	return current.declared
}

// Log returns the log of the running check, or nil if it has none yet.
func Log() *history.Log {
	if current == nil || current.session == nil {
		return nil
	}
	return current.session.Log
}

// note passes the running check to the callback, under the lock that guards what its goroutines record. Without one, it does nothing.
func note(change func(r *running)) {
	if r := current; r != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		change(r)
	}
}

// Record adds an observation to the evidence of the running check.
func Record(name, format string, args ...any) {
	AddEvidence(result.Evidence{Name: name, Value: fmt.Sprintf(format, args...)})
}

// AddEvidence is like Record, for evidence with more than a text.
func AddEvidence(e result.Evidence) {
	note(func(r *running) { r.result.Evidence = append(r.result.Evidence, e) })
}

// RecordConvergence records how long the implementation took to apply a change.
func RecordConvergence(what string, took time.Duration) {
	note(func(r *running) {
		r.result.Convergence = append(r.result.Convergence, result.Convergence{What: what, Seconds: took.Seconds()})
	})
}
