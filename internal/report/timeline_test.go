package report

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/timeline"
)

// largestTimeline returns a timeline with the maximum number of lanes, marks and segments that a run records.
func largestTimeline() *timeline.Timeline {
	t := &timeline.Timeline{LanesLeftOut: 8}
	for i := range 12 {
		t.Marks = append(t.Marks, timeline.Mark{At: float64(i), What: fmt.Sprintf("externalTrafficPolicy becomes Local, and that is change %d", i)})
	}
	for i := range 24 {
		lane := timeline.Lane{Client: fmt.Sprintf("outside by node-1 (address %d)", i+1), To: fmt.Sprintf("172.30.1.%d:31081/TCP", i)}
		for k := range 10 {
			lane.Segments = append(lane.Segments, timeline.Segment{After: k, From: float64(k), To: float64(k) + 0.1234, Answered: map[string]int{"app-1": 12, "app-2": 9, "app-3": 11}})
		}
		t.Lanes = append(t.Lanes, lane)
	}
	return t
}

// policyChangeTimeline returns a timeline with two clients, in which a Service's policy becomes Local and traffic is briefly unanswered.
func policyChangeTimeline() *timeline.Timeline {
	return &timeline.Timeline{
		Marks: []timeline.Mark{{At: 0, What: "the Service is created"}, {At: 2, What: "internalTrafficPolicy becomes Local"}},
		Lanes: []timeline.Lane{
			{Client: "pod client-1", To: "10.96.0.7:80/TCP", Segments: []timeline.Segment{
				{After: 0, From: 0, To: 1, Answered: map[string]int{"app-2": 1, "app-10": 3}},
				{After: 1, From: 2, To: 2.5, Answered: map[string]int{"app-10": 4}},
				{After: 1, From: 2.5, To: 2.501, Otherwise: map[string]int{"dropped": 1}},
				{After: 1, From: 3, To: 4, Answered: map[string]int{"app-2": 4}},
			}},
			{Client: "host of node-2", To: "10.96.0.7:80/TCP", Segments: []timeline.Segment{{After: 1, From: 3, To: 3, Answered: map[string]int{"app-2": 1}}}},
		},
	}
}

func TestATimelineIsDrawnToScaleAndCanBeSeen(t *testing.T) {
	p := newTimelinePicture(policyChangeTimeline())
	if p.To != "10.96.0.7:80/TCP" || p.Lanes[0].To != "" || len(p.Columns) != 2 {
		t.Errorf("%+v", p)
	}
	var legend []string
	for _, a := range p.Legend {
		legend = append(legend, strings.TrimSpace(a.Letter+" "+a.Name))
	}
	if got := strings.Join(legend, ", "); got != "A app-2, B app-10, ✕ dropped" {
		t.Errorf("legend %q", got)
	}
	boxes := p.Lanes[0].Boxes
	if len(boxes) != 4 || boxes[0].Label != "A B" || boxes[1].Label != "B app-10" || boxes[2].Label != "✕ dropped" {
		t.Fatalf("boxes %+v", boxes)
	}
	if bands := boxes[0].Bands; len(bands) != 2 || bands[0] != (resultStripe{"b0", 0, 25}) || bands[1] != (resultStripe{"b1", 25, 75}) {
		t.Errorf("shares %+v", bands)
	}
	// The second column spans two seconds, so half a second takes a quarter of it. A millisecond still gets the minimum width.
	wide := 50 - columnGap
	if first := boxes[1]; first.X != 50.4 || first.Width != roundToHundredths(wide/4) {
		t.Errorf("half of a second of two: %+v", first)
	}
	if lost := boxes[2]; lost.Width != minBoxWidth || lost.X < boxes[1].X+boxes[1].Width-0.02 || boxes[3].X < lost.X+lost.Width-0.02 {
		t.Errorf("a shot that was dropped: %+v", boxes)
	}
	if cell := p.Lanes[0].Cells[1]; cell != "2 s to 2.5 s: 4× app-10; 2.5 s to 2.501 s: 1× dropped; 3 s to 4 s: 4× app-2" {
		t.Errorf("in words: %q", cell)
	}
	if cells := p.Lanes[1].Cells; cells[0] != "" || cells[1] != "1× app-2" {
		t.Errorf("in words: %q", cells)
	}
}

// Whatever a timeline holds, no box leaves its column, covers another one, or is too narrow to be seen.
func TestBoxesStayInTheirColumn(t *testing.T) {
	for _, timeline := range []*timeline.Timeline{policyChangeTimeline(), largestTimeline(), crowdedTimeline(0), crowdedTimeline(1e-9), crowdedTimeline(1e9)} {
		p := newTimelinePicture(timeline)
		width := 100 / float64(len(p.Columns))
		for i, l := range p.Lanes {
			at, column := 0.0, -1
			for k, b := range l.Boxes {
				after := timeline.Lanes[i].Segments[k].After
				if after != column {
					at, column = float64(after)*width, after
				}
				if b.X < at-0.02 || b.X+b.Width > float64(after+1)*width+0.02 || b.Width < 0.05 {
					t.Fatalf("box %d of lane %d is at %+v, after %v in column %d", k, i, b, at, after)
				}
				at = b.X + b.Width
			}
		}
	}
}

// crowdedTimeline returns a timeline with forty segments in one of two columns. Segment i starts at apart*i*i seconds.
func crowdedTimeline(apart float64) *timeline.Timeline {
	t := &timeline.Timeline{Marks: []timeline.Mark{{What: "a"}, {What: "b"}}, Lanes: []timeline.Lane{{Client: "c", To: "t"}}}
	for i := range 40 {
		s := timeline.Segment{After: 1, From: apart * float64(i*i), Answered: map[string]int{fmt.Sprint("app-", i): 1}}
		s.To = s.From
		t.Lanes[0].Segments = append(t.Lanes[0].Segments, s)
	}
	return t
}

func TestTheTimelineOnThePageIsWellFormedAndSaysTheSameInWords(t *testing.T) {
	passed := resultOf(requirement(t, spec.Must), "a", result.Conformant)
	passed.Evidence = []result.Evidence{{Name: "who answered whom", Value: "v", Timeline: policyChangeTimeline()}}
	page, err := Build(Run{Planned: 1}, []result.Result{passed}).HTML()
	if err != nil {
		t.Fatal(err)
	}
	begin := bytes.Index(page, []byte("<figure>"))
	figure := page[begin : begin+bytes.Index(page[begin:], []byte("</figure>"))+len("</figure>")]
	decoder, elements := xml.NewDecoder(bytes.NewReader(figure)), map[string]int{}
	for {
		token, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			t.Fatalf("%v in\n%s", err, figure)
		}
		if e, ok := token.(xml.StartElement); ok {
			elements[e.Name.Local]++
		}
	}
	// Expect a picture with five boxes, one of which has two bands, and a table with a header and two clients.
	if elements["svg"] != 1+5 || elements["rect"] != 6 || elements["tr"] != 3 || elements["li"] != 2 {
		t.Errorf("elements %v in\n%s", elements, figure)
	}
	for _, want := range []string{`role="img"`, "internalTrafficPolicy becomes Local", "1× dropped", "✕ dropped", "B app-10"} {
		if !bytes.Contains(figure, []byte(want)) {
			t.Errorf("no %q in\n%s", want, figure)
		}
	}
}

func TestATimelineThatIsNotSoundContradictsItsReport(t *testing.T) {
	passed := resultOf(requirement(t, spec.Must), "a", result.Conformant)
	timeline := policyChangeTimeline()
	timeline.Lanes[0].Segments[1].After = 7
	passed.Evidence = []result.Evidence{{Timeline: timeline}}
	if problems := Build(Run{Planned: 1}, []result.Result{passed}).Problems(); len(problems) != 1 || !strings.Contains(problems[0].Error(), "follows mark 8 of 2") {
		t.Errorf("%v", problems)
	}
}
