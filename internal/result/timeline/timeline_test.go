package timeline

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/history"
)

// parseRequests returns a request for each letter, a millisecond apart. A lowercase letter is the Pod that answers, an uppercase letter is a failure, and "|"
// is a mark (a change or wait in the timeline).
func parseRequests(text string) (requests []request) {
	mark := 0
	for i, r := range text {
		if r == '|' {
			mark++
			continue
		}
		at := time.Duration(i) * time.Millisecond
		requests = append(requests, request{start: at, end: at + time.Millisecond, markIndex: mark, response: response{text: string(r), answered: r >= 'a'}})
	}
	return requests
}

// formatSegments formats segments as in "0:a4 1:a2,b2": after mark 0, Pod a answered four requests, and after mark 1, Pods a and b answered two each.
func formatSegments(segments []Segment) string {
	var texts []string
	for _, s := range segments {
		var counts []string
		for _, kind := range []map[string]int{s.Answered, s.Otherwise} {
			for name, n := range kind {
				counts = append(counts, fmt.Sprint(name, n))
			}
		}
		slices.Sort(counts)
		texts = append(texts, fmt.Sprintf("%d:%s", s.After, strings.Join(counts, ",")))
	}
	return strings.Join(texts, " ")
}

func TestSegmentsJoinWhatClientsMetInARow(t *testing.T) {
	mixed := strings.Repeat("acb", 12)
	for name, c := range map[string]struct{ requests, want string }{
		"a client that stays":                            {"aaaa|aaaa", "0:a4 1:a4"},
		"a client that moves":                            {"aaaabbb", "0:a4 0:b3"},
		"one request that went elsewhere":                {"aaaaXaaaa", "0:a4 0:X1 0:a4"},
		"one request that another backend answered":      {"aaaabaaaa", "0:a4 0:b1 0:a4"},
		"backends in turn":                               {mixed, "0:a12,b12,c12"},
		"a backend that is no longer there":              {mixed + strings.Repeat("ab", 12), "0:a12,b11,c12 0:a12,b13"},
		"a stretch that may look so by chance":           {mixed + "abab", "0:a14,b14,c12"},
		"nobody answers for a while":                     {mixed + "RRRR" + mixed, "0:a12,b12,c12 0:R4 0:a12,b12,c12"},
		"every other request is lost, for long":          {strings.Repeat("aX", 30), "0:X30,a30"},
		"silence becomes a refusal":                      {"DDDRRR", "0:D3 0:R3"},
		"an endpoint comes and another one goes":         {strings.Repeat("ab", 10) + "|" + strings.Repeat("bc", 10), "0:a10,b10 1:b10,c10"},
		"nothing was sent":                               {"", ""},
		"the next mark begins with what was before":      {"aaaa|abbbbbbbb", "0:a4 1:a1 1:b8"},
		"few requests in turn look like one after other": {"aab", "0:a2 0:b1"},
	} {
		if got := formatSegments(segmentsOf(parseRequests(c.requests))); got != c.want {
			t.Errorf("%s: %s\ngot  %s\nwant %s", name, c.requests, got, c.want)
		}
	}
}

// A request that was issued before a mark, but sent after requests that follow the mark, also counts as following it.
func TestARequestThatIsOvertakenFollowsTheLaterMark(t *testing.T) {
	requests := parseRequests("a|aab")
	requests[3].markIndex = 0
	if got, want := formatSegments(segmentsOf(requests)), "0:a1 1:a2 1:b1"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestSegmentsTellEveryRequestOnce(t *testing.T) {
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 1))
		var text strings.Builder
		kinds := "abcdXY|"[:1+random.IntN(7)]
		for range random.IntN(300) {
			text.WriteByte(kinds[random.IntN(len(kinds))])
		}
		requests := parseRequests(text.String())
		rand.Shuffle(len(requests), func(i, j int) { requests[i], requests[j] = requests[j], requests[i] })
		segments := segmentsOf(requests)
		marks := 1 + strings.Count(text.String(), "|")
		total := 0
		for i := range segments {
			total += segments[i].Shots()
		}
		timeline := Timeline{Marks: make([]Mark, marks), Lanes: []Lane{{Segments: segments}}}
		if err := timeline.Sound(); err != nil && marks <= maxReadMarks && len(segments) <= maxReadSegments {
			t.Fatalf("%s: %v in %+v", text.String(), err, segments)
		}
		if total != len(requests) || len(segments) > marks*(maxSegmentsPerMark+1) {
			t.Fatalf("%s: %d requests of %d in %d segments", text.String(), total, len(requests), len(segments))
		}
	}
}

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func answeredAt(pod string, after time.Duration) candidate.Outcome {
	o := answeredBy(pod)
	o.Start, o.Duration = noon.Add(after), time.Millisecond
	return o
}

func probeFrom(client candidate.Client) candidate.Probe {
	return candidate.Probe{From: client, To: netip.MustParseAddrPort("10.96.0.7:80"), Protocol: corev1.ProtocolTCP}
}

func newLog() *history.Log { return &history.Log{Traffic: true, Timeline: true} }

func send(l *history.Log, p candidate.Probe, outcomes ...candidate.Outcome) {
	l.Probed(time.Now(), []candidate.Probe{p}, [][]candidate.Outcome{outcomes})
}

func TestATimelineStaysWithinItsBounds(t *testing.T) {
	r := newLog()
	r.Add(history.Expectation{What: "the Service is created"})
	clients := 3 * maxLanes
	for i := range clients {
		outcomes := []candidate.Outcome{answeredAt("a", 0)}
		if i == clients-1 {
			outcomes = append(outcomes, answeredAt("b", time.Second)) // the last client switches backends
		}
		send(r, probeFrom(candidate.Client{Gateway: "node-1", Address: i}), outcomes...)
	}
	for i := range 2 * maxMarks {
		r.Add(history.Expectation{What: fmt.Sprint("change ", i)})
		send(r, probeFrom(candidate.Client{Gateway: "node-1"}), answeredAt("a", time.Minute))
	}
	timeline, requests := Of(r.History(), true, gatewayAndAddress)
	if err := timeline.Sound(); err != nil {
		t.Fatal(err)
	}
	if len(timeline.Lanes) != maxLanes || timeline.LanesLeftOut != clients-maxLanes || len(timeline.Marks) != maxMarks || timeline.MarksLeftOut != 1+2*maxMarks-maxMarks {
		t.Errorf("%d lanes and %d left out, %d marks and %d left out", len(timeline.Lanes), timeline.LanesLeftOut, len(timeline.Marks), timeline.MarksLeftOut)
	}
	if last := timeline.Lanes[maxLanes-1]; last.Client != fmt.Sprintf("node-1 %d", clients) || formatSegments(last.Segments) != "0:a1 0:b1" {
		t.Errorf("the client that moves is not the last one: %+v", last)
	}
	if want := 1 + clients + 2*maxMarks; requests != want {
		t.Errorf("%d requests, want %d", requests, want)
	}
}

// A change is marked where it begins, and named by the next expectation.
func TestMarksStandWhereChangesBegin(t *testing.T) {
	p := probeFrom(candidate.Client{Node: "node-0"})
	r := newLog()
	r.Add(history.Change{}) // adds no mark, because nothing was sent yet
	r.Add(history.Expectation{What: "the Service is created"})
	send(r, p, answeredAt("a", 0))
	r.Add(history.Expectation{Helpers: []netip.AddrPort{netip.MustParseAddrPort("10.96.0.9:80")}})
	send(r, candidate.Probe{From: p.From, To: netip.MustParseAddrPort("10.96.0.9:80")}, answeredAt("marker", 0))
	r.Add(history.Interval(time.Second)) // a polling interval, which adds no mark
	r.Add(history.Change{})
	send(r, p, answeredAt("a", time.Second))
	r.Add(history.Change{})
	send(r, p, answeredAt("b", time.Second))
	r.Add(history.Pause(time.Hour)) // adds no mark, because the pending change has no description yet
	r.Add(history.Expectation{What: "a pod is replaced"})
	send(r, p, answeredAt("b", time.Hour+time.Second))
	r.Add(history.Pause(3 * time.Hour))
	r.Add(history.Expectation{What: "clients come back"})
	send(r, p, answeredAt("c", 4*time.Hour+time.Second))
	r.Add(history.Change{})
	send(r, p, answeredAt("c", 4*time.Hour+2*time.Second)) // the check ends without a name for the change
	timeline, _ := Of(r.History(), true, gatewayAndAddress)
	want := []Mark{{0, "the Service is created"}, {1.001, "a pod is replaced"}, {4*3600 + 1.001, "3h0m0s pass; clients come back"}}
	if !slices.Equal(timeline.Marks, want) {
		t.Errorf("marks %v, want %v", timeline.Marks, want)
	}
	if len(timeline.Lanes) != 1 || formatSegments(timeline.Lanes[0].Segments) != "0:a1 1:a1 1:b2 2:c2" {
		t.Errorf("lanes %+v", timeline.Lanes)
	}
}

// On a real clock, a request belongs to the last mark before it was sent, whenever its outcome arrives. If the prober's
// clock is skewed, only its durations are used.
func TestRequestsOfARealClock(t *testing.T) {
	r := newLog()
	r.Add(history.Expectation{What: "the Service is created"})
	began := time.Now()
	early := answeredBy("a")
	early.Start = began
	send(r, probeFrom(candidate.Client{Node: "node-1"}), early)
	for !time.Now().After(began) { // the mark must be later than the request
	}
	r.Add(history.Change{})
	late := answeredBy("b")
	late.Start = time.Now()
	r.Add(history.Expectation{What: "a pod is replaced"})
	r.Probed(began, []candidate.Probe{probeFrom(candidate.Client{Node: "node-0"})}, [][]candidate.Outcome{{early, late}})
	wrong := answeredBy("c")
	wrong.Start = time.Now().Add(-time.Hour)
	send(r, probeFrom(candidate.Client{Node: "node-2"}), wrong)
	timeline, _ := Of(r.History(), false, gatewayAndAddress)
	for i, want := range []string{"0:a1", "0:a1 1:b1", "1:c1"} {
		if got := formatSegments(timeline.Lanes[i].Segments); got != want {
			t.Errorf("%s: got %s, want %s", timeline.Lanes[i].Client, got, want)
		}
	}
}

func TestARequestThatWasDroppedAtFirstIsToldSo(t *testing.T) {
	r := newLog()
	p, o := probeFrom(candidate.Client{Node: "node-0"}), []candidate.Outcome{answeredAt("a", 0), answeredAt("a", time.Second)}
	send(r, p, o...)
	r.Add(history.Lost{Probe: p, Start: o[1].Start})
	timeline, _ := Of(r.History(), true, gatewayAndAddress)
	if formatSegments(timeline.Lanes[0].Segments) != "0:a1 0:dropped1" || timeline.Marks[0].What != "the first requests are sent" {
		t.Errorf("%+v", timeline)
	}
}

func TestUnsoundTimelinesAreFound(t *testing.T) {
	sound := func() *Timeline {
		s := []Segment{{From: 1, To: 2, Answered: map[string]int{"a": 1}}, {After: 1, From: 2, To: 3, Otherwise: map[string]int{"dropped": 2}}}
		return &Timeline{Marks: []Mark{{0, "x"}, {2, "y"}}, Lanes: []Lane{{Client: "c", To: "t", Segments: s}}}
	}
	if err := sound().Sound(); err != nil {
		t.Fatal(err)
	}
	for want, spoil := range map[string]func(*Timeline){
		"exceeds the size limit":       func(x *Timeline) { x.Lanes = make([]Lane, maxReadLanes+1) },
		"follows mark 6 of 2":          func(x *Timeline) { x.Lanes[0].Segments[1].After = 5 },
		"follows mark 1 of 2":          func(x *Timeline) { slices.Reverse(x.Lanes[0].Segments) },
		"segments of its timeline are": func(x *Timeline) { x.Lanes[0].Segments[0].To = 0 },
		"has no requests":              func(x *Timeline) { x.Lanes[0].Segments[0].Answered["a"] = -1 },
		"marks of its timeline":        func(x *Timeline) { x.Marks[0].At = 9 },
		"negative count":               func(x *Timeline) { x.LanesLeftOut = -1 },
	} {
		x := sound()
		spoil(x)
		if err := x.Sound(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func answeredBy(pod string) candidate.Outcome {
	return candidate.Outcome{Result: candidate.Answered, Pod: candidate.PodName{Name: pod}}
}

func gatewayAndAddress(c candidate.Client) string { return fmt.Sprint(c.Gateway, " ", c.Address+1) }
