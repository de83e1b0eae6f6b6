package history

import (
	"fmt"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/service-conformance/conformance/internal/util/shrink"
)

// search checks the linearizability of one register.
type search struct {
	register, initially string
	bound               time.Duration
}

// step is an operation as porcupine sees it. A pending step had not finished at the cutoff time, so it may have had no effect yet.
type step struct {
	effect  Effect
	pending bool
}

// decide looks for an order of operations on the register. Any of them may be pending.
func (s *search) decide(operations []Operation) porcupine.CheckResult {
	return s.until(operations, Never)
}

// until looks for a valid order of the operations that began by the given moment.
func (s *search) until(operations []Operation, moment time.Duration) porcupine.CheckResult {
	var porcupineOps []porcupine.Operation
	for i := range operations {
		o := &operations[i]
		e := o.on(s.register)
		pending := o.End > moment
		if o.Begin > moment || pending && !e.changes() { // an unfinished operation that changes nothing constrains nothing
			continue
		}
		end := o.End
		if pending {
			end = Never
		}
		porcupineOps = append(porcupineOps, porcupine.Operation{
			ClientId: o.Client, Input: step{*e, pending}, Call: int64(o.Begin), Return: int64(end),
		})
	}
	return porcupine.CheckOperationsTimeout(s.model(), porcupineOps, s.bound)
}

// model is a register with one value.
func (s *search) model() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return s.initially },
		Step: func(state, input, _ any) (bool, any) {
			value, in := state.(string), input.(step)
			after, possible := in.effect.applied(value)
			switch {
			case possible:
				return true, after
			case in.pending: // it has not taken effect yet, and is ordered last
				return true, value
			}
			return false, value
		},
	}
}

// firstViolation describes a history that is not linearizable. A read can show a duplicate allocation before the response to that
// allocation arrives. The allocation is reported then too, so that the kind of failure does not depend on which response was faster.
func (s *search) firstViolation(operations []Operation) *Unexplained {
	first := s.shortest(operations)
	writes := slices.DeleteFunc(slices.Clone(operations), func(o Operation) bool { return !o.on(s.register).changes() })
	if first.Stale && s.decide(writes) == porcupine.Illegal {
		if cause := s.shortest(writes); cause.Twice && cause.Last.Begin <= first.Last.End {
			return cause
		}
	}
	return first
}

// shortest shrinks a register's non-linearizable history by removing operations for as long as it stays non-linearizable.
func (s *search) shortest(operations []Operation) *Unexplained {
	// Every prefix of a linearizable history is linearizable, so a binary search finds the first violation.
	ends := make([]time.Duration, 0, len(operations))
	for i := range operations {
		ends = append(ends, operations[i].End)
	}
	slices.Sort(ends)
	ends = slices.Compact(ends)
	first, _ := slices.BinarySearchFunc(ends, true, func(end time.Duration, _ bool) int {
		if s.until(operations, end) == porcupine.Illegal {
			return 0
		}
		return -1
	})
	moment := ends[min(first, len(ends)-1)]
	operations = slices.DeleteFunc(slices.Clone(operations), func(o Operation) bool { return o.Begin > moment })
	last := slices.IndexFunc(operations, func(o Operation) bool { return o.End == moment })
	end := operations[last]
	operations = shrink.Minimize(operations, func(all []Operation) [][]Operation { return s.reductions(all, &end) },
		func(part []Operation) ([]Operation, bool) { return part, s.until(part, moment) == porcupine.Illegal })
	e := end.on(s.register)
	return &Unexplained{
		Register: s.register, Last: &end, Operations: operations, Why: s.why(&end),
		Leaked: e.Others, Twice: !e.Others && e.From == Free && e.changes(), Stale: !e.Others && e.From != Free,
	}
}

// reductions returns smaller histories, each without something whose removal cannot create a violation: either one
// operation that changes nothing, or all operations of one holder together with the rejections that it may have caused.
func (s *search) reductions(operations []Operation, last *Operation) (reductions [][]Operation) {
	without := func(leave func(o *Operation, e *Effect) bool) {
		part := slices.DeleteFunc(slices.Clone(operations), func(o Operation) bool { return !same(&o, last) && leave(&o, o.on(s.register)) })
		if len(part) < len(operations) {
			reductions = append(reductions, part)
		}
	}
	lastEffect := last.on(s.register)
	transientHolders := s.transientHolders(operations)
	latest, left := "", time.Duration(-1) // keep the last holder to release it, to show readers that the register was free
	for _, holder := range transientHolders {
		if _, to := s.holdIntervalOf(operations, holder); to > left && to < last.Begin {
			latest, left = holder, to
		}
	}
	for _, holder := range transientHolders {
		// Keep the holders that the last response mentions and, if it is a rejection, those that might explain it.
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
		if e := operations[i].on(s.register); !e.changes() {
			without(func(o *Operation, _ *Effect) bool { return same(o, &operations[i]) })
		}
	}
	return reductions
}

// transientHolders returns the holders that took the register when it was free, and never passed it directly to another holder.
func (s *search) transientHolders(operations []Operation) (transientHolders []string) {
	others := map[string]bool{Free: true, s.initially: true}
	for i := range operations {
		e := operations[i].on(s.register)
		switch {
		case !e.changes():
		case e.From == Free:
			transientHolders = append(transientHolders, e.To)
		case e.To != Free:
			others[e.From], others[e.To] = true, true
		}
	}
	slices.Sort(transientHolders)
	return slices.DeleteFunc(slices.Compact(transientHolders), func(g string) bool { return others[g] })
}

func same(a, b *Operation) bool { return a.Client == b.Client && a.Begin == b.Begin && a.End == b.End }

// holdIntervalOf returns the period during which holder may have held the register.
func (s *search) holdIntervalOf(operations []Operation, holder string) (from, to time.Duration) {
	from = Never
	for i := range operations {
		o := &operations[i]
		switch e := o.on(s.register); {
		case !e.changes():
		case e.To == holder:
			from, to = min(from, o.Begin), Never
		case e.From == holder:
			to = o.End
		}
	}
	return from, to
}

func (s *search) why(last *Operation) string {
	e := last.on(s.register)
	switch {
	case e.Others:
		return fmt.Sprintf("a request for %s was rejected, but in no order of the requests does another Service hold it", s.register)
	case e.From == Free && e.changes():
		return fmt.Sprintf("%s was allocated to %s, but in no order of the requests is it free", s.register, e.To)
	case e.changes():
		return fmt.Sprintf("%s was changed from %q, but in no order of the requests does it have that value", s.register, e.From)
	case e.From == Free:
		return fmt.Sprintf("%s was not found, but in no order of the requests is it absent", s.register)
	}
	return fmt.Sprintf("%s was observed with %s, but in no order of the requests does it have that value", s.register, e.From)
}
