package runner

import (
	"maps"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

const (
	// maxUnexplainedRetries bounds the checks that are retried without evidence of a disturbance. More mean a broken environment.
	maxUnexplainedRetries = 10
	// maxRetries is how often a check is retried that is disturbed each time.
	maxRetries = 3
)

// FirstAttempt is the name of the evidence that describes each earlier attempt of a check.
const FirstAttempt = check.EarlierAttempt

// attempts holds back the results that a retry may change, and forwards all other events. It holds inconclusive
// results, and passes that an outage followed. A failure is final. It is safe for concurrent use.
type attempts struct {
	sink check.Sink
	// earlier has the attempts of the run that this run resumes, by display name.
	earlier map[string][]verdict.Attempt

	mu          sync.Mutex
	kept        map[string]check.Event // by display name
	round       int
	unexplained int
	// fatal is the set of digests of the requests that have taken the API server down twice.
	fatal map[string]bool
}

func (a *attempts) pass(e check.Event) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before, repeated := a.kept[e.DisplayName()]
	switch {
	case e.Result == nil:
		a.sink(e)
		return
	case repeated && e.Result.Interrupted(): // the earlier attempt is more informative
		return
	case repeated:
		addAttempts(e.Result, before.Result.AllAttempts())
		delete(a.kept, e.DisplayName())
	default:
		addAttempts(e.Result, a.earlier[e.DisplayName()])
	}
	r, why := e.Result, e.Result.Reason
	switch {
	case a.blameRequest(r), r.Verdict == check.NonConformant, a.round >= maxRetries:
		a.sink(e)
		return
	case e.Disturbed:
	case r.Outage != nil && r.Verdict == check.Conformant:
		why = "the API server went down right after it"
	case e.Transient && a.round == 0 && a.unexplained < maxUnexplainedRetries:
		a.unexplained++
	default:
		a.sink(e)
		return
	}
	if a.kept == nil {
		a.kept = map[string]check.Event{}
	}
	a.kept[e.DisplayName()] = e
	a.sink(check.Event{Check: e.Check, ServiceCIDR: e.ServiceCIDR, Time: e.Time, Postponed: why})
}

func addAttempts(r *check.Result, earlier []verdict.Attempt) {
	var evidence []check.Evidence
	for _, x := range earlier {
		text := "unknown: " + x.Evidence
		if x.State == verdict.Held {
			text = "passed, but the API server went down right after it"
		}
		evidence = append(evidence, check.Evidence{Name: FirstAttempt, Value: text})
	}
	r.Attempts, r.Evidence = earlier, append(evidence, r.Evidence...)
}

// blameRequest fails a check if the API server went down after the same request in two of its attempts. The server must
// have been up in between, or the later attempt would not have reached that request.
func (a *attempts) blameRequest(r *check.Result) bool {
	for _, earlier := range r.Attempts {
		requests := r.Outage.Repeats(earlier.Outage)
		if len(requests) == 0 {
			continue
		}
		var commands []string
		for _, q := range requests {
			commands = append(commands, q.Command)
			if a.fatal == nil {
				a.fatal = map[string]bool{}
			}
			a.fatal[q.Digest] = true
		}
		recordCrash(r, "the API server", "it went down right after this request, in two attempts", commands)
		return true
	}
	return false
}

// next begins another round, and returns its batches of display names. There are none after the last round. A check that may have
// caused an outage runs alone, so that no other is blamed for it.
func (a *attempts) next() (batches [][]string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.round++
	if a.round > maxRetries {
		return nil
	}
	var together []string
	for _, name := range slices.Sorted(maps.Keys(a.kept)) {
		if a.kept[name].Result.Outage != nil {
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

// harmful reports whether a retry would resend a request that is known to take the API server down. Such a check keeps its result.
func (a *attempts) harmful(name string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	e, ok := a.kept[name]
	return ok && e.Result.Outage != nil && slices.ContainsFunc(e.Result.Outage.Requests, func(q verdict.Request) bool { return a.fatal[q.Digest] })
}

// settle forwards the held results that no retry has replaced.
func (a *attempts) settle() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(a.kept)) {
		a.sink(a.kept[name])
	}
	a.kept, a.round = nil, maxRetries
}
