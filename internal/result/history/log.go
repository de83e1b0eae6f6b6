package history

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Log records the History of a check. Recording is cheap: nothing is decoded or formatted. The zero value suits a check that sends no
// traffic. It is safe for concurrent use.
type Log struct {
	// Traffic is set if the check sends traffic, and Timeline if the report draws it.
	Traffic, Timeline bool
	// BeforeForgetting, if set, sees the history of a full log before events are dropped. It must not call the Log.
	BeforeForgetting func(History)

	mu      sync.Mutex
	history History // its events are only appended to, or replaced by a copy
	size    int
	serial  int
	within  time.Duration // the bound of the wait that is under way
	ended   bool
	// sent counts the requests, and inFlight those without a response yet.
	sent, inFlight int
}

// A log that exceeds maxSize forgets events in the middle until half of it is free. Sizes are estimates in bytes.
const (
	maxSize     = 40 << 20
	keptAtStart = 64
	// maxAPIEvents fill the log of a check without traffic, whose script has all its requests. They are enough to fill a /24.
	maxAPIEvents = 640
	sizeOfEvent  = 1 << 10
	sizeOfProbe  = 300
	// maxResponse is the size of the largest response that a log holds on to, apart from the OpenAPI document.
	maxResponse = 256 << 10
)

// TooManyRequests is the obstacle of a check whose requests are not all known, or would make a script unreadable.
const TooManyRequests = "the check needs hundreds of requests or more"

func (l *Log) sizeOf(e *Event) int {
	if !l.Traffic {
		return maxSize / maxAPIEvents
	}
	switch what := e.What.(type) {
	case *Request:
		return 2*sizeOfEvent + len(what.received)
	case Assertion:
		return sizeOfEvent + sizeOfProbe*len(what.Passed)
	case Probe:
		return sizeOfProbe * (1 + len(what.Outcomes))
	}
	return sizeOfProbe
}

// lasts reports whether later steps may depend on an event, however old it is and whatever it was for.
func (e *Event) lasts() bool {
	switch e.What.(type) {
	case Pod, Source:
		return true
	}
	return false
}

// Add appends an event, unless the log has ended.
func (l *Log) Add(what Detail) {
	switch what.(type) {
	case Change, Expectation, Interval, Probe, Lost:
		if !l.Timeline {
			return
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.add(what)
}

func (l *Log) add(what Detail) {
	if l.ended {
		return
	}
	l.serial++
	e := &Event{What: what, Serial: l.serial, Time: time.Now(), Within: l.within}
	l.history.Traffic, l.history.Events, l.size = l.Traffic, append(l.history.Events, e), l.size+l.sizeOf(e)
	if l.size <= maxSize {
		return
	}
	if l.BeforeForgetting != nil {
		l.BeforeForgetting(l.history)
	}
	start := l.history.Events[min(keptAtStart, len(l.history.Events))-1].Serial
	l.drop(start, func(old *Event) bool {
		if l.size <= maxSize/2 || old.lasts() || old == e {
			return false
		}
		l.history.Forgotten = max(l.history.Forgotten, old.Serial)
		return true
	})
}

// drop removes the unwanted events among those after a serial number.
func (l *Log) drop(after int, unwanted func(*Event) bool) {
	l.rewrite(after, func(e *Event) *Event {
		if !unwanted(e) {
			return e
		}
		l.size -= l.sizeOf(e)
		return nil
	})
}

// rewrite replaces each event after a serial number, or removes it if the replacement is nil. Earlier histories keep their events.
func (l *Log) rewrite(after int, replace func(*Event) *Event) {
	later := l.history.After(after)
	if len(later) == 0 {
		return
	}
	events := slices.Clone(l.history.Events)[:len(l.history.Events)-len(later)]
	for _, e := range later {
		if e = replace(e); e != nil {
			events = append(events, e)
		}
	}
	l.history.Events = events
}

// History returns the events so far.
func (l *Log) History() History {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.history
}

// Send notes that a request is in flight. The function that it returns adds the request, with its response.
func (l *Log) Send(r *Request) (answered func(code int, header http.Header, body []byte)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	r.Concurrent = l.inFlight > 0
	l.inFlight, l.sent = l.inFlight+1, l.sent+1
	number := l.sent
	return func(code int, header http.Header, body []byte) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.inFlight--
		r.Code, r.Header, r.Concurrent = code, header, r.Concurrent || l.sent > number
		if len(body) <= maxResponse || strings.HasPrefix(r.Target, "/openapi/") {
			r.Response, r.received = body, body
		}
		l.add(r)
	}
}

// Probed adds the probes that the check issued at a time, with the outcomes of each.
func (l *Log) Probed(issued time.Time, probes []candidate.Probe, outcomes [][]candidate.Outcome) {
	for i := 0; l.Timeline && i < len(probes); i++ {
		l.Add(Probe{Probe: probes[i], Issued: issued, Outcomes: slices.Clone(outcomes[i])})
	}
}

// Obstruct notes that the check does something that no script can repeat.
func (l *Log) Obstruct(reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.history.Obstacle = reason
}

// End stops recording, so that cleanup is left out.
func (l *Log) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ended = true
}

// Aside begins what is no step of the check, such as a control. The function that it returns ends it. The log of a traffic check then marks
// its events, because a later probe may go to a helper's Service. Any other log forgets them.
func (l *Log) Aside() (end func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	start := l.serial
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if !l.Traffic {
			l.drop(start, func(*Event) bool { return true })
			return
		}
		l.rewrite(start, func(e *Event) *Event {
			marked := *e
			marked.Aside = !e.lasts()
			return &marked
		})
	}
}

// Retrying returns a function that makes one attempt of a wait. The log forgets the requests of each attempt that changed nothing,
// except the last, so that retries do not bury the cause of a failure.
func (l *Log) Retrying(within time.Duration) func(attempt func()) {
	previous := -1
	return func(attempt func()) {
		l.mu.Lock()
		if previous >= 0 && changesNothing(l.history.After(previous)) {
			l.drop(previous, (*Event).isAboutRequest)
		}
		previous, l.within = l.serial, within
		l.mu.Unlock()
		defer func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.within = 0
		}()
		attempt()
	}
}

func (e *Event) isAboutRequest() bool {
	switch e.What.(type) {
	case *Request, Mismatch, Query:
		return true
	}
	return false
}

// changesNothing reports whether the events only read, are rejected, or delete what they created.
func changesNothing(events []*Event) bool {
	created := 0
	for r := range All[*Request](History{Events: events}) {
		switch {
		case !r.Writes() || r.Code >= http.StatusBadRequest:
		case r.Method == http.MethodPost:
			created++
		case r.Method == http.MethodDelete && created > 0:
			created--
		default:
			return false
		}
	}
	return created == 0 && !slices.ContainsFunc(events, (*Event).lasts)
}

// DropLast forgets the last event, a request that was not sent after all.
func (l *Log) DropLast() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(l.serial-1, (*Event).isAboutRequest)
}

// Restart forgets all but the pods and clients, which the next round of a search reuses.
func (l *Log) Restart() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.drop(0, func(e *Event) bool { return !e.lasts() })
	l.history.Forgotten = 0
}
