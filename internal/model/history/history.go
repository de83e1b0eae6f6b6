// Package history checks that the responses to concurrent API requests are linearizable. Start at History.Decide.
//
// Each IP address, node port and Service is modeled as a register, that is, a variable that requests read and write. The value of an IP or port is the Service
// that holds it, and the value of a Service is its state. A history is linearizable if some order of the requests explains every response, and keeps each
// request after those that finished before it began. Each register can be checked separately (Herlihy and Wing), which the porcupine library does here.
package history

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// Free is the value of an unallocated IP address or node port, and the state of a Service that does not exist.
const Free = ""

// Never is the end time of a request that got no response, and so may take effect at any time after it began.
const Never = math.MaxInt64

// Effect is what a response implies about one register (an IP address, a node port or a Service): its value before and after the request.
type Effect struct {
	Register string
	From, To string
	// Others means that the request was rejected because a Service other than From holds the register. The register does not change.
	Others bool
}

// Take returns the Effect of allocating a free IP or node port to the Service named holder.
func Take(ipOrPort, holder string) Effect { return Effect{Register: ipOrPort, From: Free, To: holder} }

// Give returns the Effect of the Service named holder releasing an IP or node port.
func Give(ipOrPort, holder string) Effect { return Effect{Register: ipOrPort, From: holder, To: Free} }

// See returns the Effect of a read that finds the given value in the register.
func See(register, value string) Effect { return Effect{Register: register, From: value, To: value} }

// Turn returns the Effect of changing a register's value.
func Turn(register, from, to string) Effect { return Effect{Register: register, From: from, To: to} }

// Refuse returns the Effect of a rejected request: the Service named requester asked for an IP or node port that another Service holds.
func Refuse(ipOrPort, requester string) Effect {
	return Effect{Register: ipOrPort, From: requester, Others: true}
}

func (e *Effect) changesValue() bool { return !e.Others && e.From != e.To }

// applyTo takes the value of e.Register before the request, such as the Service that holds an IP. It returns the new value, and whether e was possible.
func (e *Effect) applyTo(value string) (string, bool) {
	if e.Others {
		return value, value != Free && value != e.From
	}
	return e.To, value == e.From
}

// Operation is one request, with its start and end times and the effects that its response implies.
type Operation struct {
	Client int
	// Begin and End are measured on a clock that all clients share. End is Never if the request got no response.
	Begin, End time.Duration
	Effects    []Effect
	// Held lists IPs or node ports that must all have been in use for the response to be correct, for example if the response says that the range is full.
	Held []string
	// Fallback is the allocated IP or port, if the server took it from the lower (static) band of the range. Held then lists the upper (dynamic) band.
	Fallback string
	// Command is a command line for the request, and Answer is the response. Both are only for display.
	Command, Answer string
}

func (o *Operation) effectOn(register string) *Effect {
	for i := range o.Effects {
		if o.Effects[i].Register == register {
			return &o.Effects[i]
		}
	}
	return nil
}

// Cloud records that a request with an unknown outcome may have allocated an IP or node port (Register), which may thus be in use any time after From.
type Cloud struct {
	Register string
	From     time.Duration
}

// History is the record of all clients' operations, in any order.
type History struct {
	// Initially maps each IP or node port that is in use at the start to the Service that holds it, and each existing Service to its state.
	Initially  map[string]string
	Operations []Operation
	Clouds     []Cloud
	// Lag is how long after the release of an IP or port the server may still treat it as in use when it reports a full range (Operation.Held).
	Lag time.Duration
}

// Unexplained is the shortest part of a history that the search found for which no order of the requests explains every response.
type Unexplained struct {
	// Register is the affected IP, node port or Service, and Last is the operation with the impossible response. Operations is sorted by start time.
	Register   string
	Last       *Operation
	Operations []Operation
	// Why describes what is wrong with the last response.
	Why string
	// Twice means that Last was allocated an IP or port that was already in use. Leaked means that Last was refused a free IP or port. Stale means that Last
	// saw a value that Register did not have at the time.
	Twice, Leaked, Stale bool
}

// Decide returns a non-linearizable part of the history, or nil. It searches each IP, node port and Service separately, with timeLimit for each search. The
// second result lists those whose search timed out.
func (h *History) Decide(timeLimit time.Duration) (u *Unexplained, undecided []string) {
	byRegister := h.operationsByRegister()
	for _, name := range slices.Sorted(maps.Keys(byRegister)) {
		s := &linearizabilityChecker{register: name, initialValue: h.Initially[name], timeLimit: timeLimit}
		switch s.checkLinearizable(byRegister[name]) {
		case porcupine.Illegal:
			return s.firstViolation(byRegister[name]), undecided
		case porcupine.Unknown:
			undecided = append(undecided, name)
		}
	}
	return h.findFalseExhaustion(), undecided
}

// operationsByRegister returns the operations on each IP, node port and Service, sorted by start time. It omits rejections that an allocation by a request with
// an unknown outcome (h.Clouds) may have caused.
func (h *History) operationsByRegister() map[string][]Operation {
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
		slices.SortStableFunc(operations, compareByBegin)
	}
	return all
}

func compareByBegin(a, b Operation) int { return cmp.Compare(a.Begin, b.Begin) }

// holdInterval is a period during which an IP or node port may have been in use.
type holdInterval struct {
	from, to            time.Duration
	allocation, release *Operation // the requests that began and ended the period; each is nil if the history has no such operation
}

// holdIntervals returns the periods in which each IP or port may have been in use. A release is paired with the same Service's earliest open allocation.
func (h *History) holdIntervals() map[string][]holdInterval {
	all := map[string][]holdInterval{}
	for register, operations := range h.operationsByRegister() {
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
			switch e := o.effectOn(register); {
			case !e.changesValue():
			case e.From == Free:
				begin(e.To, holdInterval{from: o.Begin, to: Never, allocation: o})
			case len(open[e.From]) > 0:
				t := &all[register][open[e.From][0]]
				t.to, t.release = o.End, o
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

// maxUnseenLeaks is how many seemingly free IPs or ports EarlyFallback tolerates. The server may have leaked and later repaired them, unseen by clients.
const maxUnseenLeaks = 2

// EarlyFallback returns an operation that was given a lower-band IP or port although the upper band had free ones, and lists those free values.
// A value whose history is not linearizable does not count as free. If any upper-band value has leaked, EarlyFallback reports nothing,
// because the seemingly free values may have leaked too, and been repaired before a client requested them.
func (h *History) EarlyFallback(timeLimit time.Duration) (_ *Operation, free []string) {
	holdIntervals, operations := h.holdIntervals(), h.operationsByRegister()
	results := map[string]porcupine.CheckResult{}
	searchOf := func(register string) *linearizabilityChecker {
		return &linearizabilityChecker{register: register, initialValue: h.Initially[register], timeLimit: timeLimit}
	}
	resultOf := func(register string) porcupine.CheckResult {
		if results[register] == "" {
			results[register] = searchOf(register).checkLinearizable(operations[register])
		}
		return results[register]
	}
	for i := range h.Operations {
		o := &h.Operations[i]
		free = slices.DeleteFunc(slices.Clone(o.Held), func(register string) bool {
			return o.Fallback == "" || h.mayBeHeld(holdIntervals[register], o) || resultOf(register) != porcupine.Ok
		})
		if len(free) <= maxUnseenLeaks {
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

// findFalseExhaustion returns a violation if a response, such as "range is full", implies that an IP or port was in use while it was certainly free.
func (h *History) findFalseExhaustion() *Unexplained {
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
			if last != nil && last.allocation != nil {
				u.Operations = append(u.Operations, *last.allocation)
			}
			if last != nil && last.release != nil {
				u.Operations = append(u.Operations, *last.release)
			}
			u.Operations = append(u.Operations, *o)
			return u
		}
	}
	return nil
}
