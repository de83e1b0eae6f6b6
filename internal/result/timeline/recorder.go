package timeline

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

// Recorder records the requests of a check for its timeline. A nil Recorder records nothing. It is safe for concurrent use.
type Recorder struct {
	hasVirtualClock bool

	mu               sync.Mutex
	clock            time.Time // virtual time, inferred from requests and waits; zero before the first request
	startTime        time.Time // time of the first mark or request
	marks            []recordedMark
	droppedMarkCount int // the number of marks dropped beyond maxMarks
	lanes            []*recordedLane
	ignoredAddresses map[netip.AddrPort]bool
}

// recordedMark is a point in the timeline at which the check changed something. Recorder.Changing creates it; Recorder.Expecting labels it.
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

// NewRecorder returns a Recorder. hasVirtualClock is true if the implementation under test runs in simulated time.
func NewRecorder(hasVirtualClock bool) *Recorder {
	return &Recorder{hasVirtualClock: hasVirtualClock, ignoredAddresses: map[netip.AddrPort]bool{}}
}

// maxClockSkew is the tolerated skew of a client's clock. Beyond it, requests are shifted to the time at which the check issued the probe.
const maxClockSkew = 50 * time.Millisecond

func (r *Recorder) now() time.Time {
	if r.hasVirtualClock {
		return r.clock
	}
	return time.Now()
}

// Changing records that the check is starting a change. The next call of Expecting supplies its description.
func (r *Recorder) Changing() {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.marks); n > 0 && r.marks[n-1].hasRequests && r.marks[n-1].description != "" {
		r.addMark("")
	}
}

// Expecting labels the latest change in the timeline with a description, such as "the Service is created".
func (r *Recorder) Expecting(description string) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.labelMark(description)
}

// Ignore keeps later traffic to an address out of the timeline.
func (r *Recorder) Ignore(to netip.AddrPort) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ignoredAddresses[to] = true
}

// Passed records that the duration d has elapsed. If the parameter mark is true, the wait was deliberate and is shown in the timeline.
func (r *Recorder) Passed(d time.Duration, mark bool) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.clock.IsZero() {
		r.clock = r.clock.Add(d)
	}
	if n := len(r.marks); mark && (n == 0 || r.marks[n-1].description != "") { // do not use the wait to label a change that still awaits its description
		r.labelMark(d.String() + " pass")
	}
}

// labelMark describes the last mark (a change or wait in the timeline) if it has no text yet. Otherwise it adds a mark, or extends the last mark's
// text if no request followed that mark.
func (r *Recorder) labelMark(description string) {
	n := len(r.marks)
	switch {
	case n > 0 && r.marks[n-1].description == "":
		r.marks[n-1].description = description
	case n == 0 || r.marks[n-1].hasRequests:
		r.addMark(description)
	case r.marks[n-1].description != description:
		r.marks[n-1].description += "; " + description
	}
}

func (r *Recorder) addMark(description string) {
	if len(r.marks) == maxMarks {
		if description != "" {
			r.droppedMarkCount++
		}
		return
	}
	r.marks = append(r.marks, recordedMark{at: r.now(), description: description})
}

// Sending must be called before probes are sent. It returns a function that records their outcomes.
func (r *Recorder) Sending() func(probes []candidate.Probe, outcomes [][]candidate.Outcome) {
	if r == nil {
		return func([]candidate.Probe, [][]candidate.Outcome) {}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	issuedAt, mark := r.now(), max(0, len(r.marks)-1)
	return func(probes []candidate.Probe, outcomes [][]candidate.Outcome) {
		r.mu.Lock()
		defer r.mu.Unlock()
		for i := range probes {
			if !r.ignoredAddresses[probes[i].To] && len(outcomes[i]) > 0 {
				r.add(&probes[i], outcomes[i], issuedAt, mark)
			}
		}
	}
}

// add records the outcomes of probe p. issuedAt is when p was issued, and mark is the index of the latest change in the timeline at that time. On a real
// clock, each outcome is instead assigned to a change by its own start time.
func (r *Recorder) add(p *candidate.Probe, outcomes []candidate.Outcome, issuedAt time.Time, mark int) {
	if len(r.marks) == 0 {
		r.marks = []recordedMark{{at: issuedAt, description: "the first requests are sent"}}
	}
	start, last := outcomes[0].Start, outcomes[len(outcomes)-1]
	end := last.Start.Add(last.Duration)
	var shift time.Duration
	if r.hasVirtualClock {
		if r.clock.IsZero() {
			for i := range r.marks {
				r.marks[i].at = start
			}
		}
		if end.After(r.clock) {
			r.clock = end
		}
	} else if start.Before(issuedAt.Add(-maxClockSkew)) || end.After(time.Now().Add(maxClockSkew)) { // the prober's machine has a skewed clock
		shift = issuedAt.Sub(start)
	}
	if r.startTime.IsZero() {
		r.startTime = r.marks[0].at
	}
	lane := r.laneFor(p)
	for _, o := range outcomes {
		at := o.Start.Add(shift)
		k := mark
		if !r.hasVirtualClock {
			k = max(0, r.markIndexAt(at))
		}
		r.marks[k].hasRequests = true
		lane.requests = append(lane.requests, request{
			start: max(0, at.Sub(r.startTime)), end: max(0, at.Add(o.Duration).Sub(r.startTime)), startUnixNano: o.Start.UnixNano(), markIndex: k, response: responseOf(&o),
		})
	}
}

// markIndexAt returns the index of the last mark at or before the given time, or 0 if all marks are later.
func (r *Recorder) markIndexAt(at time.Time) int {
	k := len(r.marks) - 1
	for k > 0 && r.marks[k].at.After(at) {
		k--
	}
	return k
}

func (r *Recorder) laneFor(p *candidate.Probe) *recordedLane {
	l := recordedLane{from: p.From, to: p.To, protocol: p.Protocol, connection: p.Connection, path: p.Path}
	i := slices.IndexFunc(r.lanes, func(o *recordedLane) bool {
		return o.from == l.from && o.to == l.to && o.protocol == l.protocol && o.connection == l.connection && o.path == l.path
	})
	if i >= 0 {
		return r.lanes[i]
	}
	r.lanes = append(r.lanes, &l)
	return &l
}

// Lost changes the recorded result of request o from answered to dropped. It is for checks that count a lost SYN as a dropped connection.
func (r *Recorder) Lost(p *candidate.Probe, o *candidate.Outcome) {
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ignoredAddresses[p.To] {
		return
	}
	requests := r.laneFor(p).requests
	if i := slices.IndexFunc(requests, func(s request) bool { return s.startUnixNano == o.Start.UnixNano() }); i >= 0 {
		requests[i].response = responseOf(&candidate.Outcome{Result: candidate.Dropped})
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

// Timeline returns the recorded timeline, cut to the size limits, or nil if it is empty. The request count includes the requests that were cut.
func (r *Recorder) Timeline(describe func(candidate.Client) string) (t *Timeline, requests int) {
	if r == nil {
		return nil, 0
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.lanes) == 0 {
		return nil, 0
	}
	t = &Timeline{MarksLeftOut: r.droppedMarkCount}
	place := make([]int, len(r.marks)) // maps each index in r.marks to an index in t.Marks, which omits unnamed and unused marks
	for i, m := range r.marks {
		if m.description != "" && (m.hasRequests || i == 0) {
			t.Marks = append(t.Marks, Mark{At: roundedSeconds(max(0, m.at.Sub(r.startTime))), What: m.description})
		}
		place[i] = max(0, len(t.Marks)-1)
	}
	for _, l := range r.lanesByClient() {
		requests += len(l.requests)
		for i := range l.requests {
			l.requests[i].markIndex = place[l.requests[i].markIndex]
		}
		t.Lanes = append(t.Lanes, Lane{Client: describe(l.from) + l.connectionSuffix(), To: fmt.Sprintf("%s/%s%s", l.to, l.protocol, l.path), Segments: segmentsOf(l.requests)})
	}
	t.Lanes, t.LanesLeftOut = limitLanes(t.Lanes)
	return t, requests
}

func (l *recordedLane) connectionSuffix() string {
	if l.connection == "" {
		return ""
	}
	return fmt.Sprintf(" on connection %q", l.connection)
}

// lanesByClient returns the lanes (client-destination pairs) grouped by client, in the order in which the clients first appeared.
func (r *Recorder) lanesByClient() []*recordedLane {
	firstLane := map[candidate.Client]int{}
	for i, l := range r.lanes {
		if _, before := firstLane[l.from]; !before {
			firstLane[l.from] = i
		}
	}
	lanes := slices.Clone(r.lanes)
	slices.SortStableFunc(lanes, func(a, b *recordedLane) int { return cmp.Compare(firstLane[a.from], firstLane[b.from]) })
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
