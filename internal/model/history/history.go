// Package history checks that the responses to concurrent API requests are linearizable. Start at History.Decide.
//
// Requests act on registers. An IP address or a node port is a register whose value is the Service that holds it, and a
// Service is a register whose value is its state. A history is linearizable if some order of the requests explains
// every response, and keeps each request after those that finished before it began. Each register can be checked
// separately (Herlihy and Wing), which porcupine does here.
package history

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// Free is the value of a register that nobody holds, and of a Service that does not exist.
const Free = ""

// Never is the end time of a request that got no response, and so may take effect at any time after it began.
const Never = math.MaxInt64

// Effect is what a response implies about one register: its value before and after the request.
type Effect struct {
	Register string
	From, To string
	// Others marks a rejection: the register is held by someone other than From, and does not change.
	Others bool
}

// Take is the effect of allocating a free register to holder.
func Take(register, holder string) Effect { return Effect{Register: register, From: Free, To: holder} }

// Give is the effect of holder releasing a register.
func Give(register, holder string) Effect { return Effect{Register: register, From: holder, To: Free} }

// See is the effect of reading value from a register.
func See(register, value string) Effect { return Effect{Register: register, From: value, To: value} }

// Turn is the effect of changing a register's value.
func Turn(register, from, to string) Effect { return Effect{Register: register, From: from, To: to} }

// Refuse is the effect of denying a register to a requester because another Service holds it.
func Refuse(register, to string) Effect { return Effect{Register: register, From: to, Others: true} }

func (e *Effect) changes() bool { return !e.Others && e.From != e.To }

// applied returns the value after the effect, and whether the effect is possible.
func (e *Effect) applied(value string) (string, bool) {
	if e.Others {
		return value, value != Free && value != e.From
	}
	return e.To, value == e.From
}

// Operation is one request, with its start and end times and the effects that its response implies.
type Operation struct {
	Client int
	// Begin and End are moments on one clock. End is Never for a request without an answer.
	Begin, End time.Duration
	Effects    []Effect
	// Held lists registers that the response implies were all in use, as when a range is reported full.
	Held []string
	// Fallback is the value that the server allocated from the lower band, if Held is the upper band.
	Fallback string
	// Command is a command line for the request, and Answer is the response. Both are only for display.
	Command, Answer string
}

// on returns the effect on a register.
func (o *Operation) on(register string) *Effect {
	for i := range o.Effects {
		if o.Effects[i].Register == register {
			return &o.Effects[i]
		}
	}
	return nil
}

// Cloud is a register that may be held from time From on, because a request for it has an unknown outcome.
type Cloud struct {
	Register string
	From     time.Duration
}

// History is the record of all clients' operations, in any order.
type History struct {
	// Initially are the values of registers that are not free at the beginning.
	Initially  map[string]string
	Operations []Operation
	Clouds     []Cloud
	// Lag is how long a released register may still count as in use for Operation.Held.
	Lag time.Duration
}

// Unexplained is the shortest non-linearizable part of a history that the search found.
type Unexplained struct {
	// Register is the affected register, and Last the operation with the impossible response. Operations is sorted by start time.
	Register   string
	Last       *Operation
	Operations []Operation
	// Why describes what is wrong with the last response.
	Why string
	// Twice means that Last was allocated a register already in use, and Leaked that it was refused a free one. Stale
	// means that it saw a value that the register did not have at the time.
	Twice, Leaked, Stale bool
}

// Decide returns a part of the history that is not linearizable, or nil if it finds none. It also returns the registers
// whose search took longer than bound.
func (h *History) Decide(bound time.Duration) (u *Unexplained, undecided []string) {
	byRegister := h.registers()
	names := make([]string, 0, len(byRegister))
	for name := range byRegister {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		s := &search{register: name, initially: h.Initially[name], bound: bound}
		switch s.decide(byRegister[name]) {
		case porcupine.Illegal:
			return s.firstViolation(byRegister[name]), undecided
		case porcupine.Unknown:
			undecided = append(undecided, name)
		}
	}
	return h.notHeld(), undecided
}

// registers groups the operations by register, sorted by start time. It omits rejections that a Cloud could explain.
func (h *History) registers() map[string][]Operation {
	uncertainFrom := map[string]time.Duration{}
	for _, c := range h.Clouds {
		if from, known := uncertainFrom[c.Register]; !known || c.From < from {
			uncertainFrom[c.Register] = c.From
		}
	}
	all := map[string][]Operation{}
	for i := range h.Operations {
		o := &h.Operations[i]
		for _, e := range o.Effects {
			if from, uncertain := uncertainFrom[e.Register]; uncertain && e.Others && o.End >= from {
				continue
			}
			all[e.Register] = append(all[e.Register], *o)
		}
	}
	for _, operations := range all {
		slices.SortStableFunc(operations, byBegin)
	}
	return all
}

func byBegin(a, b Operation) int { return cmp.Compare(a.Begin, b.Begin) }

// holdInterval is a period during which a register may have been held.
type holdInterval struct {
	from, to   time.Duration
	taken, end *Operation // nil if the register was held from the start, or was never released
}

// holdIntervals returns the intervals of each register. It pairs each release with its holder's earliest open allocation.
func (h *History) holdIntervals() map[string][]holdInterval {
	all := map[string][]holdInterval{}
	for register, operations := range h.registers() {
		open := map[string][]int{}
		begin := func(holder string, t holdInterval) {
			open[holder] = append(open[holder], len(all[register]))
			all[register] = append(all[register], t)
		}
		if holder := h.Initially[register]; holder != Free {
			begin(holder, holdInterval{to: Never})
		}
		for i := range operations {
			o := &operations[i]
			switch e := o.on(register); {
			case !e.changes():
			case e.From == Free:
				begin(e.To, holdInterval{from: o.Begin, to: Never, taken: o})
			case len(open[e.From]) > 0:
				t := &all[register][open[e.From][0]]
				t.to, t.end = o.End, o
				open[e.From] = open[e.From][1:]
			}
		}
	}
	for register, holder := range h.Initially {
		if len(all[register]) == 0 && holder != Free {
			all[register] = []holdInterval{{to: Never}}
		}
	}
	for _, c := range h.Clouds {
		all[c.Register] = append(all[c.Register], holdInterval{from: c.From, to: Never})
	}
	return all
}

func (h *History) mayBeHeld(holdIntervals []holdInterval, o *Operation) bool {
	return slices.ContainsFunc(holdIntervals, func(t holdInterval) bool { return t.from <= o.End && t.to >= o.Begin-h.Lag })
}

// unseenLeaks is how many values a server may have leaked and repaired at one time without a client noticing.
const unseenLeaks = 2

// EarlyFallback returns an operation that got a lower-band value while the upper band had free values, and those values. A value whose
// own history is not linearizable does not count as free. If one of the band has leaked, none does: the others may have leaked too, and been
// repaired before a client requested them.
func (h *History) EarlyFallback(bound time.Duration) (_ *Operation, free []string) {
	holdIntervals, operations := h.holdIntervals(), h.registers()
	results := map[string]porcupine.CheckResult{}
	searchOf := func(register string) *search {
		return &search{register: register, initially: h.Initially[register], bound: bound}
	}
	resultOf := func(register string) porcupine.CheckResult {
		if results[register] == "" {
			results[register] = searchOf(register).decide(operations[register])
		}
		return results[register]
	}
	for i := range h.Operations {
		o := &h.Operations[i]
		free = slices.DeleteFunc(slices.Clone(o.Held), func(register string) bool {
			return o.Fallback == "" || h.mayBeHeld(holdIntervals[register], o) || resultOf(register) != porcupine.Ok
		})
		if len(free) <= unseenLeaks {
			continue
		}
		if slices.ContainsFunc(o.Held, func(register string) bool {
			return resultOf(register) == porcupine.Illegal && searchOf(register).firstViolation(operations[register]).Leaked
		}) {
			break
		}
		return o, free
	}
	return nil, nil
}

// notHeld finds an operation whose Held lists a register that cannot have been in use at the time.
func (h *History) notHeld() *Unexplained {
	holdIntervals := h.holdIntervals()
	for i := range h.Operations {
		o := &h.Operations[i]
		for _, register := range o.Held {
			if h.mayBeHeld(holdIntervals[register], o) {
				continue
			}
			var last *holdInterval
			for k := range holdIntervals[register] {
				t := &holdIntervals[register][k]
				if t.from < o.Begin && (last == nil || t.to > last.to) {
					last = t
				}
			}
			u := &Unexplained{Register: register, Last: o, Why: register + " was free throughout, but the response implies that it was in use"}
			if last != nil && last.taken != nil {
				u.Operations = append(u.Operations, *last.taken)
			}
			if last != nil && last.end != nil {
				u.Operations = append(u.Operations, *last.end)
			}
			u.Operations = append(u.Operations, *o)
			return u
		}
	}
	return nil
}
