package runner

import (
	"maps"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/check"
)

const (
	// mostSecondAttempts bounds the results that are repeated without evidence of a disturbance. More of them mean that the environment is broken.
	mostSecondAttempts = 10
	// mostRepeats is how often a check is repeated that is disturbed each time.
	mostRepeats = 3
)

// FirstAttempt names the evidence that a result has of each attempt before it.
const FirstAttempt = check.EarlierAttempt

// attempts holds back the unknown results that another attempt may decide, and passes on everything else. A pass or a failure is
// final. It is safe for concurrent use.
type attempts struct {
	sink check.Sink

	mu          sync.Mutex
	kept        map[string]check.Event // by display name
	round       int
	unexplained int
}

func (a *attempts) pass(e check.Event) {
	a.mu.Lock()
	defer a.mu.Unlock()
	before, repeated := a.kept[e.DisplayName()]
	switch {
	case e.Result == nil:
		a.sink(e)
		return
	case repeated && e.Result.Reason == check.Interrupted: // the earlier attempt says more
		return
	case repeated:
		earlier := slices.DeleteFunc(before.Result.Evidence, func(x check.Evidence) bool { return x.Name != FirstAttempt })
		e.Result.Evidence = slices.Concat(earlier, []check.Evidence{{Name: FirstAttempt, Value: "unknown: " + before.Result.Reason}}, e.Result.Evidence)
		delete(a.kept, e.DisplayName())
	}
	switch {
	case e.Disturbed && a.round < mostRepeats:
	case e.Transient && a.round == 0 && a.unexplained < mostSecondAttempts:
		a.unexplained++
	default:
		a.sink(e)
		return
	}
	if a.kept == nil {
		a.kept = map[string]check.Event{}
	}
	a.kept[e.DisplayName()] = e
	a.sink(check.Event{Check: e.Check, ServiceCIDR: e.ServiceCIDR, Time: e.Time, Postponed: e.Result.Reason})
}

// next begins another round, and returns the display names of its checks. There are none after the last round.
func (a *attempts) next() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.round++; a.round > mostRepeats {
		return nil
	}
	return slices.Sorted(maps.Keys(a.kept))
}

// settle passes on what no later attempt has replaced.
func (a *attempts) settle() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(a.kept)) {
		a.sink(a.kept[name])
	}
	a.kept, a.round = nil, mostRepeats
}
