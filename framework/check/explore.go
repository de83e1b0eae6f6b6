package check

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/search"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Exploring marks a check that searches for bugs at random. Such checks run only if Setup.Explore or Setup.Replay is set, and then no others run.
// They are not in the catalogue, so other runs and certificates do not count them as missing. name identifies the search in its findings.
// The check's title must begin with "explored: ". It is not a stable API.
func Exploring(name string) Option { return func(d *Declaration) { d.Search = name } }

// Exploration is what a search needs of the running check. It is not a stable API.
type Exploration struct {
	search.Task
	cp *ControlPlane
}

// Explore begins the search of a check with the option Exploring.
func (cp *ControlPlane) Explore() Exploration {
	name := current.declared.Search
	task := search.Task{Requirement: current.declared.Requirements[0], Duration: harness.Active.Explore, Record: &search.Record{Name: name, Ended: search.CutShort}}
	task.Random = seeded(name)
	task.Replay = slices.DeleteFunc(slices.Clone(harness.Active.Replay), func(f search.Finding) bool { return f.Search != name })
	note(func(*ledger) { current.result.Search = task.Record })
	return Exploration{task, cp}
}

// EditFindings changes the failures of the check, and sends its result so far, which is saved in case the run is killed.
func (e Exploration) EditFindings(edit func([]Finding) []Finding) {
	undisturbed := current.isUndisturbed()
	note(func(l *ledger) {
		l.failures = edit(l.failures)
		for i := range l.failures {
			l.failures[i].confirmed = l.failures[i].confirmed || undisturbed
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

// FindingOf returns the failure that a violation amounts to, and false if the run does not report it.
func (e Exploration) FindingOf(v Violation) (Finding, bool) {
	if v.requirement() == "" || !v.isSelected() {
		return Finding{}, false
	}
	return e.cp.findingForViolation(v), true
}

// StoredWrongly reports whether the API server has stored one of the Services wrongly in this round. The proxy is then not to blame for their traffic.
func (Exploration) StoredWrongly(services []string) (wrong bool) {
	note(func(l *ledger) {
		wrong = slices.ContainsFunc(services, func(name string) bool { return slices.Contains(l.wronglyStored, name) })
		l.wrongWrite, l.writesVerified = "", true
	})
	return wrong
}

// Withholds reports whether the run would refuse to store an object, because it could harm other workloads.
func (e Exploration) Withholds(object runtime.Object) bool {
	svc, isService := object.(*corev1.Service)
	return e.cp.InUse() && hazard.Of(object, e.cp.PrimaryFamily()) != "" ||
		e.cp.Guarded() && e.cp.description.SafeNodePorts != nil && isService && len(hazard.DynamicNodePorts(svc)) > 0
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
			e.cp.log.DropLast()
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
	m := e.cp.invariants
	m.conclude()
	m.mu.Lock()
	clear(m.services)
	clear(m.holders)
	m.mu.Unlock()
	m.bands.mu.Lock()
	m.bands.maxPendingAllocations.Store(0)
	for _, p := range m.bands.pools { // otherwise every value would soon count as possibly taken, and the upper band would no longer be verified
		clear(p.takenValues)
	}
	m.bands.mu.Unlock()

	e.cp.log.Restart()
	e.cp.model.Reset()

	note(func(l *ledger) {
		l.wronglyStored, l.wrongWrite, l.lostValue, l.writesVerified = nil, "", false, false
		// Keep one entry of each name: the first evidence, and the slowest convergence.
		r := &current.result
		slices.SortStableFunc(r.Evidence, func(a, b result.Evidence) int { return strings.Compare(a.Name, b.Name) })
		r.Evidence = slices.CompactFunc(r.Evidence, func(a, b result.Evidence) bool { return a.Name == b.Name })
		slices.SortFunc(r.Convergence, func(a, b result.Convergence) int {
			return cmp.Or(strings.Compare(a.What, b.What), cmp.Compare(b.Seconds, a.Seconds))
		})
		r.Convergence = slices.CompactFunc(r.Convergence, func(a, b result.Convergence) bool { return a.What == b.What })
	})
}
