package state

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/runtime"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Exploration is what a search needs of the running check.
type Exploration struct {
	search.Task
	session *Session
}

// Explore begins the search of a check with the option Exploring.
func Explore() Exploration {
	name := current.declared.Search
	task := search.Task{Requirement: current.declared.Requirements[0], Duration: harness.Active.Explore, Record: &search.Record{Name: name, Ended: search.CutShort}}
	task.Random = harness.Seeded(name)
	task.Replay = slices.DeleteFunc(slices.Clone(harness.Active.Replay), func(f search.Finding) bool { return f.Search != name })
	note(func(r *running) { r.result.Search = task.Record })
	return Exploration{task, current.session}
}

// EditFindings changes the failures of the check, and sends its result so far, which is saved in case the run is killed.
func (e Exploration) EditFindings(edit func([]Finding) []Finding) {
	undisturbed := IsUndisturbed()
	note(func(r *running) {
		r.failures = edit(r.failures)
		for i := range r.failures {
			r.failures[i].Confirmed = r.failures[i].Confirmed || undisturbed
		}
	})
	e.sendInterim(false)
}

// SendCounts sends the check's result so far, which the run reports if an interruption stops this worker.
func (e Exploration) SendCounts() { e.sendInterim(true) }

func (e Exploration) sendInterim(onlyCounts bool) {
	r, end := current.result, result.Outcome{Requirement: e.Requirement, State: verdict.Inconclusive, Reason: verdict.Interrupted, Evidence: result.Interrupted}
	r.Evidence, r.Convergence = slices.Clone(r.Evidence), slices.Clone(r.Convergence) // EndRound reorders them
	outcomes := current.failedOutcomes(end)
	if r.Search = new(*e.Record); len(outcomes) > 0 {
		r.Failure = &result.Failure{Message: findingsText(current.failures), Location: r.Location}
	}
	if !slices.ContainsFunc(outcomes, func(o result.Outcome) bool { return o.Requirement == end.Requirement }) {
		outcomes = append(outcomes, end)
	}
	if harness.Active.Sink != nil {
		harness.Active.Sink(result.Event{
			Check: r.Check, ServiceCIDR: r.ServiceCIDR, Time: time.Now(),
			Step: &result.Step{}, Interim: new(r.WithOutcomes(outcomes)), OnlyCounts: onlyCounts,
		})
	}
}

// StoredWrongly reports whether the API server has stored one of the Services wrongly in this round. The proxy is then not to blame for their traffic.
func (Exploration) StoredWrongly(services []string) (wrong bool) {
	note(func(r *running) {
		wrong = slices.ContainsFunc(services, func(name string) bool { return slices.Contains(r.wronglyStored, name) })
		r.wrongWrite, r.writesVerified = "", true
	})
	return wrong
}

// UnlessWithheld calls step, and reports whether it ran to its end. A request that could harm other workloads ends only the step, and not
// the check. That request is left out of failure reports. The step must send its requests with Do, one at a time.
func (e Exploration) UnlessWithheld(step func()) (ran bool) {
	r := current
	r.inSkippableStep.Store(true)
	defer func() {
		r.inSkippableStep.Store(false)
		switch cause := recover(); cause.(type) {
		case nil:
		case withheldStep:
			e.session.Log.DropLast()
		default:
			panic(cause)
		}
	}()
	step()
	return true
}

// withheldStep is the panic that ends a step of UnlessWithheld.
type withheldStep struct{}

// EndRound drops what the check has collected about the Services of a round, so that a search of any length needs the same memory.
func (e Exploration) EndRound() {
	e.session.Invariants.Conclude()
	e.session.Invariants.Reset()
	e.session.Log.Restart()
	e.session.Model.Reset()

	note(func(check *running) {
		check.wronglyStored, check.wrongWrite, check.lostValue, check.writesVerified = nil, "", false, false
		// Keep one entry of each name: the first evidence, and the slowest convergence.
		r := &check.result
		slices.SortStableFunc(r.Evidence, func(a, b result.Evidence) int { return strings.Compare(a.Name, b.Name) })
		r.Evidence = slices.CompactFunc(r.Evidence, func(a, b result.Evidence) bool { return a.Name == b.Name })
		slices.SortFunc(r.Convergence, func(a, b result.Convergence) int {
			return cmp.Or(strings.Compare(a.What, b.What), cmp.Compare(b.Seconds, a.Seconds))
		})
		r.Convergence = slices.CompactFunc(r.Convergence, func(a, b result.Convergence) bool { return a.What == b.What })
	})
}

// EndSkippableStep ends the step of UnlessWithheld that has sent a blocked request. Outside such a step it does nothing.
func EndSkippableStep() {
	if current != nil && current.inSkippableStep.Load() {
		panic(withheldStep{})
	}
}

// Withholds reports whether the run would refuse to store an object, because it could harm other workloads.
func (e Exploration) Withholds(object runtime.Object) bool {
	return e.session.Workspace.Withholds(object)
}
