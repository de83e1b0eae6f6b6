package history

import (
	"fmt"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/service-conformance/conformance/internal/util/shrink"
)

type linearizabilityChecker struct {
	register, initialValue string
	timeLimit              time.Duration
}

// modelInput is the input of a porcupine operation. If pending is set, the request had not finished at the cutoff time, and may have had no effect yet.
type modelInput struct {
	effect  Effect
	pending bool
}

func (s *linearizabilityChecker) checkLinearizable(operations []Operation) porcupine.CheckResult {
	return s.checkLinearizableUntil(operations, Never)
}

// checkLinearizableUntil checks the linearizability of the history as it stood at the given moment, ignoring operations that began later.
func (s *linearizabilityChecker) checkLinearizableUntil(operations []Operation, moment time.Duration) porcupine.CheckResult {
	var porcupineOps []porcupine.Operation
	for i := range operations {
		o := &operations[i]
		e := o.effectOn(s.register)
		pending := o.End > moment
		if o.Begin > moment || pending && !e.changesValue() { // an unfinished operation that changes nothing constrains nothing
			continue
		}
		end := o.End
		if pending {
			end = Never
		}
		porcupineOps = append(porcupineOps, porcupine.Operation{
			ClientId: o.Client, Input: modelInput{*e, pending}, Call: int64(o.Begin), Return: int64(end),
		})
	}
	return porcupine.CheckOperationsTimeout(s.registerModel(), porcupineOps, s.timeLimit)
}

func (s *linearizabilityChecker) registerModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return s.initialValue },
		Step: func(state, input, _ any) (bool, any) {
			value, in := state.(string), input.(modelInput)
			after, possible := in.effect.applyTo(value)
			switch {
			case possible:
				return true, after
			case in.pending: // treat the unfinished request as not yet applied
				return true, value
			}
			return false, value
		},
	}
}

// firstViolation describes the earliest impossible response in operations. A read may reveal a duplicate allocation before the allocating request
// returns. In that case it describes the allocation instead, so that the kind of failure does not depend on which response was faster.
func (s *linearizabilityChecker) firstViolation(operations []Operation) *Unexplained {
	first := s.shortestViolation(operations)
	writes := slices.DeleteFunc(slices.Clone(operations), func(o Operation) bool { return !o.effectOn(s.register).changesValue() })
	if first.Stale && s.checkLinearizable(writes) == porcupine.Illegal {
		if cause := s.shortestViolation(writes); cause.Twice && cause.Last.Begin <= first.Last.End {
			return cause
		}
	}
	return first
}

// shortestViolation removes operations from a non-linearizable history for as long as it stays non-linearizable, and describes what is left.
func (s *linearizabilityChecker) shortestViolation(operations []Operation) *Unexplained {
	// Every prefix of a linearizable history is linearizable, so a binary search finds the first violation.
	ends := make([]time.Duration, 0, len(operations))
	for i := range operations {
		ends = append(ends, operations[i].End)
	}
	slices.Sort(ends)
	ends = slices.Compact(ends)
	first, _ := slices.BinarySearchFunc(ends, true, func(end time.Duration, _ bool) int {
		if s.checkLinearizableUntil(operations, end) == porcupine.Illegal {
			return 0
		}
		return -1
	})
	moment := ends[min(first, len(ends)-1)]
	operations = slices.DeleteFunc(slices.Clone(operations), func(o Operation) bool { return o.Begin > moment })
	last := slices.IndexFunc(operations, func(o Operation) bool { return o.End == moment })
	end := operations[last]
	operations = shrink.Minimize(operations, func(all []Operation) [][]Operation { return s.smallerHistories(all, &end) },
		func(part []Operation) ([]Operation, bool) {
			return part, s.checkLinearizableUntil(part, moment) == porcupine.Illegal
		})
	e := end.effectOn(s.register)
	return &Unexplained{
		Register: s.register, Last: &end, Operations: operations, Why: s.describeViolation(&end),
		Leaked: e.Others, Twice: !e.Others && e.From == Free && e.changesValue(), Stale: !e.Others && e.From != Free,
	}
}

// smallerHistories returns shorter copies of operations, for shrinking. Each lacks a part whose removal cannot create a new violation: either one operation
// that changes nothing, or all operations of one Service that held the IP or port, with the rejections that this Service may have caused.
func (s *linearizabilityChecker) smallerHistories(operations []Operation, last *Operation) (reductions [][]Operation) {
	without := func(leave func(o *Operation, e *Effect) bool) {
		part := slices.DeleteFunc(slices.Clone(operations), func(o Operation) bool { return !sameOperation(&o, last) && leave(&o, o.effectOn(s.register)) })
		if len(part) < len(operations) {
			reductions = append(reductions, part)
		}
	}
	lastEffect := last.effectOn(s.register)
	transientHolders := s.transientHolders(operations)
	latest, left := "", time.Duration(-1) // find the last Service to release the IP or port, so that the report of a wrong rejection shows that release
	for _, holder := range transientHolders {
		if _, to := s.holdIntervalOf(operations, holder); to > left && to < last.Begin {
			latest, left = holder, to
		}
	}
	for _, holder := range transientHolders {
		// Do not remove a holder that the last response mentions. If that response is a rejection, keep any holder that might have caused the rejection.
		if holder == latest && lastEffect.Others || !lastEffect.Others && (lastEffect.From == holder || lastEffect.To == holder) {
			continue
		}
		from, to := s.holdIntervalOf(operations, holder)
		if lastEffect.Others && from <= last.End && last.Begin <= to {
			continue
		}
		without(func(o *Operation, e *Effect) bool {
			return e.Others && from <= o.End && o.Begin <= to || !e.Others && (e.From == holder || e.To == holder)
		})
	}
	for i := range operations {
		if e := operations[i].effectOn(s.register); !e.changesValue() {
			without(func(o *Operation, _ *Effect) bool { return sameOperation(o, &operations[i]) })
		}
	}
	return reductions
}

// transientHolders returns the Services that took the register (an IP or port) when it was free, and never passed it directly to another Service.
func (s *linearizabilityChecker) transientHolders(operations []Operation) (transientHolders []string) {
	others := map[string]bool{Free: true, s.initialValue: true}
	for i := range operations {
		e := operations[i].effectOn(s.register)
		switch {
		case !e.changesValue():
		case e.From == Free:
			transientHolders = append(transientHolders, e.To)
		case e.To != Free:
			others[e.From], others[e.To] = true, true
		}
	}
	slices.Sort(transientHolders)
	return slices.DeleteFunc(slices.Compact(transientHolders), func(g string) bool { return others[g] })
}

func sameOperation(a, b *Operation) bool {
	return a.Client == b.Client && a.Begin == b.Begin && a.End == b.End
}

// holdIntervalOf returns the period during which the Service named holder may have held the IP or port s.register.
func (s *linearizabilityChecker) holdIntervalOf(operations []Operation, holder string) (from, to time.Duration) {
	from = Never
	for i := range operations {
		o := &operations[i]
		switch e := o.effectOn(s.register); {
		case !e.changesValue():
		case e.To == holder:
			from, to = min(from, o.Begin), Never
		case e.From == holder:
			to = o.End
		}
	}
	return from, to
}

func (s *linearizabilityChecker) describeViolation(last *Operation) string {
	e := last.effectOn(s.register)
	switch {
	case e.Others:
		return fmt.Sprintf("a request for %s was rejected, but in no order of the requests does another Service hold it", s.register)
	case e.From == Free && e.changesValue():
		return fmt.Sprintf("%s was allocated to %s, but in no order of the requests is it free", s.register, e.To)
	case e.changesValue():
		return fmt.Sprintf("%s was changed from %q, but in no order of the requests does it have that value", s.register, e.From)
	case e.From == Free:
		return fmt.Sprintf("%s was not found, but in no order of the requests is it absent", s.register)
	}
	return fmt.Sprintf("%s was observed with %s, but in no order of the requests does it have that value", s.register, e.From)
}
