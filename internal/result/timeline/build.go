package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/history"
)

// Of returns the timeline of a history, cut to the size limits, or nil if it has no probes. The request count includes the requests
// that were cut. hasVirtualClock is true if the implementation under test runs in simulated time.
func Of(h history.History, hasVirtualClock bool, describe func(candidate.Client) string) (t *Timeline, requests int) {
	b := builder{hasVirtualClock: hasVirtualClock, ignoredAddresses: map[netip.AddrPort]bool{}}
	for _, e := range h.Events {
		b.follow(e)
	}
	if len(b.lanes) == 0 {
		return nil, 0
	}
	t = &Timeline{MarksLeftOut: b.droppedMarkCount}
	place := make([]int, len(b.marks)) // maps each index in b.marks to an index in t.Marks, which omits unnamed and unused marks
	for i, m := range b.marks {
		if m.description != "" && (m.hasRequests || i == 0) {
			t.Marks = append(t.Marks, Mark{At: roundedSeconds(max(0, m.at.Sub(b.startTime))), What: m.description})
		}
		place[i] = max(0, len(t.Marks)-1)
	}
	for _, l := range b.lanesByClient() {
		requests += len(l.requests)
		for i := range l.requests {
			l.requests[i].markIndex = place[l.requests[i].markIndex]
		}
		to := fmt.Sprintf("%s/%s%s", l.to, l.protocol, l.path)
		t.Lanes = append(t.Lanes, Lane{Client: describe(l.from) + l.connectionSuffix(), To: to, Segments: segmentsOf(l.requests)})
	}
	t.Lanes, t.LanesLeftOut = limitLanes(t.Lanes)
	return t, requests
}

type builder struct {
	hasVirtualClock  bool
	now              time.Time // of the current event; on a virtual clock it is inferred from requests and waits, and zero before the first request
	startTime        time.Time // time of the first mark or request
	marks            []recordedMark
	droppedMarkCount int // the number of marks dropped beyond maxMarks
	lanes            []*recordedLane
	ignoredAddresses map[netip.AddrPort]bool
}

// recordedMark is a point in the timeline at which the check changed something. A history.Change creates it; an Expectation labels it.
type recordedMark struct {
	at          time.Time
	description string
	hasRequests bool // a request was sent between this mark and the next
}

type recordedLane struct {
	from       candidate.Client
	to         netip.AddrPort
	protocol   corev1.Protocol
	connection string
	path       string
	requests   []request
}

// maxClockSkew is the tolerated skew of a client's clock. Beyond it, requests are shifted to the time at which the check issued the probe.
const maxClockSkew = 50 * time.Millisecond

func (b *builder) follow(e *history.Event) {
	if !b.hasVirtualClock {
		b.now = e.Time
	}
	n := len(b.marks)
	switch what := e.What.(type) {
	case history.Change:
		if n > 0 && b.marks[n-1].hasRequests && b.marks[n-1].description != "" {
			b.addMark("")
		}
	case history.Expectation:
		for _, to := range what.Helpers {
			b.ignoredAddresses[to] = true
		}
		if what.What != "" {
			b.labelMark(what.What)
		}
	case history.Interval:
		b.advance(time.Duration(what))
	case history.Pause:
		b.advance(time.Duration(what))
		if n == 0 || b.marks[n-1].description != "" { // do not use the wait to label a change that still awaits its description
			b.labelMark(time.Duration(what).String() + " pass")
		}
	case history.Probe:
		if !b.ignoredAddresses[what.To] && len(what.Outcomes) > 0 {
			b.add(&what)
		}
	case history.Lost:
		if !b.ignoredAddresses[what.To] {
			b.laneFor(&what.Probe).lose(what.Start)
		}
	}
}

func (b *builder) advance(d time.Duration) {
	if b.hasVirtualClock && !b.now.IsZero() {
		b.now = b.now.Add(d)
	}
}

// labelMark describes the last mark (a change or wait in the timeline) if it has no text yet. Otherwise it adds a mark, or extends the last mark's
// text if no request followed that mark.
func (b *builder) labelMark(description string) {
	n := len(b.marks)
	switch {
	case n > 0 && b.marks[n-1].description == "":
		b.marks[n-1].description = description
	case n == 0 || b.marks[n-1].hasRequests:
		b.addMark(description)
	case b.marks[n-1].description != description:
		b.marks[n-1].description += "; " + description
	}
}

func (b *builder) addMark(description string) {
	if len(b.marks) == maxMarks {
		if description != "" {
			b.droppedMarkCount++
		}
		return
	}
	b.marks = append(b.marks, recordedMark{at: b.now, description: description})
}

// advanceVirtualClock moves the time to the end of a probe. Only probes tell the virtual time, so the first one also dates the marks before it.
func (b *builder) advanceVirtualClock(start, end time.Time) {
	if b.now.IsZero() {
		for i := range b.marks {
			b.marks[i].at = start
		}
	}
	if end.After(b.now) {
		b.now = end
	}
}

// clockSkew returns what to add to the times of a probe if the prober's machine has a wrong clock, and otherwise 0.
func (b *builder) clockSkew(issued, start, end time.Time) time.Duration {
	if start.Before(issued.Add(-maxClockSkew)) || end.After(b.now.Add(maxClockSkew)) {
		return issued.Sub(start)
	}
	return 0
}

// add puts the outcomes of a probe in their lane. On a virtual clock they follow the latest mark. On a real one, each follows the last
// mark before its own start.
func (b *builder) add(p *history.Probe) {
	if len(b.marks) == 0 {
		b.marks = []recordedMark{{at: p.Issued, description: "the first requests are sent"}}
	}
	start, last := p.Outcomes[0].Start, p.Outcomes[len(p.Outcomes)-1]
	end := last.Start.Add(last.Duration)
	var shift time.Duration
	if b.hasVirtualClock {
		b.advanceVirtualClock(start, end)
	} else {
		shift = b.clockSkew(p.Issued, start, end)
	}
	if b.startTime.IsZero() {
		b.startTime = b.marks[0].at
	}
	lane := b.laneFor(&p.Probe)
	for _, o := range p.Outcomes {
		at, k := o.Start.Add(shift), len(b.marks)-1
		for !b.hasVirtualClock && k > 0 && b.marks[k].at.After(at) {
			k--
		}
		b.marks[k].hasRequests = true
		lane.requests = append(lane.requests, request{
			start: max(0, at.Sub(b.startTime)), end: max(0, at.Add(o.Duration).Sub(b.startTime)),
			startUnixNano: o.Start.UnixNano(), markIndex: k, response: responseOf(&o),
		})
	}
}

func (b *builder) laneFor(p *candidate.Probe) *recordedLane {
	l := recordedLane{from: p.From, to: p.To, protocol: p.Protocol, connection: p.Connection, path: p.Path}
	i := slices.IndexFunc(b.lanes, func(o *recordedLane) bool {
		return o.from == l.from && o.to == l.to && o.protocol == l.protocol && o.connection == l.connection && o.path == l.path
	})
	if i >= 0 {
		return b.lanes[i]
	}
	b.lanes = append(b.lanes, &l)
	return &l
}

// lose changes the result of the request that began at start to dropped.
func (l *recordedLane) lose(start time.Time) {
	if i := slices.IndexFunc(l.requests, func(s request) bool { return s.startUnixNano == start.UnixNano() }); i >= 0 {
		l.requests[i].response = responseOf(&candidate.Outcome{Result: candidate.Dropped})
	}
}

func responseOf(o *candidate.Outcome) response {
	switch {
	case o.Result == candidate.Answered && o.Pod.Name != "":
		return response{text: o.Pod.Name, answered: true}
	case o.HTTP != nil:
		return response{text: fmt.Sprintf("HTTP %d", o.HTTP.Code)}
	case o.Stranger || o.Result == candidate.Answered:
		return response{text: "a stranger"}
	}
	return response{text: string(o.Result)}
}

func (l *recordedLane) connectionSuffix() string {
	if l.connection == "" {
		return ""
	}
	return fmt.Sprintf(" on connection %q", l.connection)
}

// lanesByClient returns the lanes (client-destination pairs) grouped by client, in the order in which the clients first appeared.
func (b *builder) lanesByClient() []*recordedLane {
	firstLane := map[candidate.Client]int{}
	for i, l := range b.lanes {
		if _, before := firstLane[l.from]; !before {
			firstLane[l.from] = i
		}
	}
	lanes := slices.Clone(b.lanes)
	slices.SortStableFunc(lanes, func(x, y *recordedLane) int { return cmp.Compare(firstLane[x.from], firstLane[y.from]) })
	return lanes
}

// limitLanes drops lanes (client-destination pairs) to fit the size limits, and keeps their order. It prefers those whose results change most often.
func limitLanes(lanes []Lane) (kept []Lane, left int) {
	order := make([]int, len(lanes))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int {
		return cmp.Or(cmp.Compare(lanes[b].countResultChanges(), lanes[a].countResultChanges()), cmp.Compare(len(lanes[b].Segments), len(lanes[a].Segments)))
	})
	segments, keep := 0, make([]bool, len(lanes))
	for n, i := range order {
		segments += len(lanes[i].Segments)
		if n >= maxLanes || segments > maxSegments {
			break
		}
		keep[i] = true
	}
	for i, l := range lanes {
		if keep[i] {
			kept = append(kept, l)
		}
	}
	return kept, len(lanes) - len(kept)
}

// countResultChanges counts how often the set of results changes from one segment to the next.
func (l *Lane) countResultChanges() (n int) {
	same := func(a, b map[string]int) bool {
		return maps.EqualFunc(a, b, func(int, int) bool { return true })
	}
	for i := 1; i < len(l.Segments); i++ {
		if a, b := &l.Segments[i-1], &l.Segments[i]; !same(a.Answered, b.Answered) || !same(a.Otherwise, b.Otherwise) {
			n++
		}
	}
	return n
}
