// Package history holds what one check did, as a sequence of typed events. A Log records it. Everything that a report says about
// the course of a check is a function of a History: see the packages recap, timeline and transcribe.
package history

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// History is a Log at one moment. Later events do not change it.
type History struct {
	// Traffic is set if the check sends traffic.
	Traffic bool
	Events  []*Event
	// Obstacle is something that the check did and that no script can repeat.
	Obstacle string
	// Forgotten is the serial number of the last event that a full Log has dropped, or 0.
	Forgotten int
}

// Event is one thing that a check did.
type Event struct {
	What   Detail
	Serial int
	Time   time.Time
	// Within is how long the check was prepared to repeat it.
	Within time.Duration
	// Aside marks what is no step of the check, such as a control.
	Aside bool
}

// Detail is *Request or one of the types below.
type Detail interface{ detail() }

// Mismatch is a wrong response. A right one meets all the conditions in Expected.
type Mismatch struct {
	Request  *Request
	Message  string
	Expected []transcript.Condition
	// Within is how long a correct server may keep giving this response.
	Within time.Duration
}

// Query is a DNS query that got a wrong response.
type Query candidate.Question

// Pod is an action on a pod.
type Pod struct {
	Action transcript.Action
	candidate.Pod
}

// Pause is time that the check lets pass on purpose.
type Pause time.Duration

// Action is any other step of the check, in words.
type Action string

// Assertion is the end of an assertion on traffic, about the change that What describes.
type Assertion struct {
	What   string
	Passed []Passed
	// Held is set if a failure would have ended the check, and there was none.
	Held bool
}

// Passed is a probe that had its expected result.
type Passed struct {
	Probe    candidate.Probe
	Answered bool
	// Pod is set if the same one answered every request.
	Pod string
}

// PassedWith summarizes the outcomes of a probe.
func PassedWith(probe candidate.Probe, outcomes []candidate.Outcome) Passed {
	probe.Count = 0
	p := Passed{Probe: probe, Answered: slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return o.Result == candidate.Answered })}
	if p.Answered && !slices.ContainsFunc(outcomes, func(o candidate.Outcome) bool { return o.Pod != outcomes[0].Pod }) {
		p.Pod = outcomes[0].Pod.Name
	}
	return p
}

// Nodes are the nodes that exist when an assertion on traffic fails.
type Nodes []candidate.Node

// Source is the address that a client sends from.
type Source struct {
	Client  candidate.Client
	Address netip.Addr
}

// A Log keeps these events only for a check with a timeline.
type (
	// Change is the start of a change, which the next Expectation describes.
	Change struct{}
	// Expectation is the start of an assertion on traffic. Helpers are the destinations that test no requirement, and What is empty
	// if there are no others.
	Expectation struct {
		What    string
		Helpers []netip.AddrPort
	}
	// Interval is the time between two polls.
	Interval time.Duration
	// Probe is a probe that the check issued at the given time, with its outcomes.
	Probe struct {
		candidate.Probe
		Issued   time.Time
		Outcomes []candidate.Outcome
	}
	// Lost says that the check counts an answered request of an earlier probe as dropped, because its SYN was lost.
	Lost struct {
		candidate.Probe
		Start time.Time
	}
)

func (*Request) detail()    {}
func (Mismatch) detail()    {}
func (Query) detail()       {}
func (Pod) detail()         {}
func (Pause) detail()       {}
func (Action) detail()      {}
func (Assertion) detail()   {}
func (Nodes) detail()       {}
func (Source) detail()      {}
func (Change) detail()      {}
func (Expectation) detail() {}
func (Interval) detail()    {}
func (Probe) detail()       {}
func (Lost) detail()        {}

// All returns the details of one type, oldest first. Requests are not decoded.
func All[T Detail](h History) iter.Seq[T] {
	return func(yield func(T) bool) {
		for _, e := range h.Events {
			if what, ok := e.What.(T); ok && !yield(what) {
				return
			}
		}
	}
}

// Last returns the last detail of one type, or the zero value.
func Last[T Detail](h History) (last T) {
	for what := range All[T](h) {
		last = what
	}
	return last
}

// Steps returns the events that are not aside, with their requests decoded.
func (h History) Steps() (steps []*Event) {
	for _, e := range h.Events {
		if e.Aside {
			continue
		}
		if r, ok := e.What.(*Request); ok {
			r.Decode()
		}
		steps = append(steps, e)
	}
	return steps
}

// Requests returns the requests among the steps, without the creation of namespaces.
func (h History) Requests() []*Request {
	return slices.DeleteFunc(slices.Collect(All[*Request](History{Events: h.Steps()})), (*Request).CreatesNamespace)
}

// With returns h with one more event.
func (h History) With(what Detail) History {
	h.Events = append(slices.Clip(h.Events), &Event{What: what})
	return h
}

// After returns the events that follow the one with a serial number.
func (h History) After(serial int) []*Event {
	i, _ := slices.BinarySearchFunc(h.Events, serial+1, func(e *Event, serial int) int { return cmp.Compare(e.Serial, serial) })
	return h.Events[i:]
}

// UpTo returns the history that ends with a request, or all of h if it lacks the request.
func (h History) UpTo(last *Request) History {
	if i := slices.IndexFunc(h.Events, func(e *Event) bool { return e.What == Detail(last) }); i >= 0 {
		h.Events = h.Events[:i+1]
	}
	return h
}

// Find returns the last request, given as its method and target, that got a response, or nil.
func (h History) Find(request string, code int, body []byte) *Request {
	for _, e := range slices.Backward(h.Events) {
		if r, ok := e.What.(*Request); ok && r.Code == code && r.String() == request && slices.Equal(r.received, body) {
			return r
		}
	}
	return nil
}

// MismatchIn returns the last mismatch that a failure message quotes, or the zero value. Others did not cause that failure: a retry passed.
func (h History) MismatchIn(message string) (last Mismatch) {
	for m := range All[Mismatch](h) {
		if m.Message != "" && strings.Contains(message, m.Message) {
			last = m
		}
	}
	return last
}
