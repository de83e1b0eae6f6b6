package runner

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const (
	// maxUnexplainedRetries limits how many checks are retried without evidence of outside interference. More would suggest a broken environment.
	maxUnexplainedRetries = 10
	// maxRetries is the maximum number of retries for one check.
	maxRetries = 3
)

// attempts tracks retries. It holds back the results that a retry may change: inconclusive or disturbed results, and passes followed by an API
// server outage. It forwards all other events to the sink. No retry clears a failure. It is safe for concurrent use.
type attempts struct {
	sink result.Sink
	// earlier maps a check's display name to the attempts that the check made before this run was resumed.
	earlier map[string][]verdict.Attempt

	mu                    sync.Mutex
	heldResults           map[string]result.Event // results that wait for a retry, keyed by the check's display name
	round                 int
	unexplainedRetryCount int
	// crashingRequestDigests is the set of digests of the requests that have taken the API server down twice.
	crashingRequestDigests map[string]bool
}

// pass forwards an event to the sink, or holds it back if the event is a result that a retry may change.
func (a *attempts) pass(e result.Event) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before, repeated := a.heldResults[e.DisplayName()]
	switch {
	case e.Result == nil:
		a.sink(e)
		return
	case repeated && e.Result.Interrupted(): // keep the earlier result, which is more informative than an interrupted retry
		return
	case repeated:
		keepEarlierFailures(e.Result, before.Result)
		recordEarlierAttempts(e.Result, before.Result.AllAttempts())
		delete(a.heldResults, e.DisplayName())
	default:
		recordEarlierAttempts(e.Result, a.earlier[e.DisplayName()])
	}
	r, why := e.Result, e.Result.Reason
	switch {
	case a.failIfRequestCrashesServer(r), r.Verdict == result.NonConformant && !e.Disturbed, a.round >= maxRetries:
		a.sink(e)
		return
	case e.Disturbed:
		all := r.AllAttempts()
		why = cmp.Or(why, all[len(all)-1].Evidence)
	case r.Outage != nil && r.Verdict == result.Conformant:
		why = "the API server went down right after it"
	case e.Transient && a.round == 0 && a.unexplainedRetryCount < maxUnexplainedRetries:
		a.unexplainedRetryCount++
	default:
		a.sink(e)
		return
	}
	if a.heldResults == nil {
		a.heldResults = map[string]result.Event{}
	}
	a.heldResults[e.DisplayName()] = e
	a.sink(result.Event{Check: e.Check, ServiceCIDR: e.ServiceCIDR, Time: e.Time, Postponed: why})
}

// keepEarlierFailures adds to r the failed cases that an earlier attempt saw before it was disturbed.
func keepEarlierFailures(r, earlier *result.Result) {
	if earlier.Failure == nil {
		return
	}
	outcomes := verdict.AddFailures(r.Recorded(), earlier.Recorded())
	r.Failure = cmp.Or(r.Failure, earlier.Failure)
	if r.Search != nil && earlier.Search != nil {
		r.Search.Findings = append(r.Search.Findings, earlier.Search.Findings...)
	}
	*r = r.WithOutcomes(outcomes)
}

func recordEarlierAttempts(r *result.Result, earlier []verdict.Attempt) {
	var evidence []result.Evidence
	for _, x := range earlier {
		text := "unknown: " + x.Evidence
		if x.State == verdict.Held {
			text = "passed, but the API server went down right after it"
		}
		evidence = append(evidence, result.Evidence{Name: result.EarlierAttempt, Value: text})
	}
	r.Attempts, r.Evidence = earlier, append(evidence, r.Evidence...)
}

// failIfRequestCrashesServer fails the check, and returns true, if the API server went down after the same request in two attempts.
// These are two separate outages, because the later attempt could reach that request only with the server up again.
func (a *attempts) failIfRequestCrashesServer(r *result.Result) bool {
	for _, earlier := range r.Attempts {
		requests := r.Outage.Repeats(earlier.Outage)
		if len(requests) == 0 {
			continue
		}
		var commands []string
		for _, q := range requests {
			commands = append(commands, q.Command)
			if a.crashingRequestDigests == nil {
				a.crashingRequestDigests = map[string]bool{}
			}
			a.crashingRequestDigests[q.Digest] = true
		}
		recordCrash(r, "the API server", "it went down right after this request, in two attempts", commands)
		return true
	}
	return false
}

// next starts another round of retries, and returns its batches of check display names. It returns nil after the last round.
// A check that may have caused an API server outage runs alone in its batch, so that no other check is blamed.
func (a *attempts) next() (batches [][]string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.round++
	if a.round > maxRetries {
		return nil
	}
	var together []string
	for _, name := range slices.Sorted(maps.Keys(a.heldResults)) {
		if a.heldResults[name].Result.Outage != nil {
			batches = append(batches, []string{name})
		} else {
			together = append(together, name)
		}
	}
	if len(together) > 0 {
		batches = slices.Insert(batches, 0, together)
	}
	return batches
}

// harmful reports whether retrying the named check would resend a request that takes the API server down. Such a check is not retried.
func (a *attempts) harmful(name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	e, ok := a.heldResults[name]
	return ok && e.Result.Outage != nil && slices.ContainsFunc(e.Result.Outage.Requests, func(q verdict.Request) bool { return a.crashingRequestDigests[q.Digest] })
}

// settle ends the retries, and forwards the results that are still held back.
func (a *attempts) settle() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(a.heldResults)) {
		a.sink(a.heldResults[name])
	}
	a.heldResults, a.round = nil, maxRetries
}
