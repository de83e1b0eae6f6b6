package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result/timeline"
)

// timelinePicture shows which backend answered which client during a check. It has a row (lane) for each client, and a column from each change to the next.
// Horizontal positions are in percent, so that the picture fits any screen width while its text keeps its size.
type timelinePicture struct {
	Columns []timelineColumn
	Lanes   []timelineLane
	Legend  []legendEntry
	Height  int
	To      string // the destination, if all clients used the same one
	Caption words.Phrase
	LeftOut []words.Phrase // notes on the lanes and changes that exceeded the recording limits
}

type timelineColumn struct {
	X        float64
	Number   int
	At, What string
}

type timelineLane struct {
	Client, To string
	Y, BoxY    int // vertical positions of the label and of the boxes
	Boxes      []timelineBox
	Cells      []string // the results in each column, for the table
}

type timelineBox struct {
	X, Width float64
	Bands    []resultStripe // a stacked stripe for each result, sized by its share of the probes
	Label    string
}

type resultStripe struct {
	Class     string
	Y, Height float64 // in percent
}

// legendEntry is the letter and color of a backend, or of another result such as a dropped probe.
type legendEntry struct{ Letter, Name, Class string }

// Dimensions of a timeline, in pixels unless noted.
const (
	laneHeight        = 38
	laneTextHeight    = 13
	columnGap         = 0.8  // gap between columns in percent, half on each side
	minBoxWidth       = 3.2  // in percent of the picture's width
	backendColorCount = 6    // the number of backend colors in the style sheet
	maxDrawnSegments  = 900  // the limit for one page; a segment takes less than 300 bytes
	minTimeSpan       = 1e-4 // seconds; a shorter span counts as an instant
)

// newTimelinePicture lays out a timeline, which must be valid.
func newTimelinePicture(t *timeline.Timeline) *timelinePicture {
	marks := t.Marks
	if len(marks) == 0 {
		marks = []timeline.Mark{{What: "–"}}
	}
	p := &timelinePicture{Caption: words.Say("timeline-of-clients"), Height: laneHeight * len(t.Lanes)}
	width := 100 / float64(len(marks))
	for i, m := range marks {
		p.Columns = append(p.Columns, timelineColumn{X: roundToHundredths(float64(i) * width), Number: i + 1, At: formatSeconds(m.At), What: m.What})
	}
	legend := legendOf(t.Lanes)
	p.Legend = slices.SortedFunc(maps.Values(legend), func(a, b legendEntry) int {
		return cmp.Or(cmp.Compare(len(a.Letter), len(b.Letter)), cmp.Compare(a.Letter, b.Letter))
	})
	begin, end := columnTimeSpans(t.Lanes, len(marks))
	places := map[string]bool{}
	for i, l := range t.Lanes {
		places[l.To] = true
		lane := timelineLane{Client: l.Client, To: l.To, Y: i*laneHeight + laneTextHeight, BoxY: i*laneHeight + laneTextHeight + 4, Cells: make([]string, len(marks))}
		for k := range marks {
			var in []timeline.Segment
			for _, s := range l.Segments {
				if s.After == k {
					in = append(in, s)
				}
			}
			lane.Boxes = append(lane.Boxes, layOutBoxes(in, legend, float64(k)*width+columnGap/2, width-columnGap, begin[k], end[k])...)
			lane.Cells[k] = segmentsText(in)
		}
		p.Lanes = append(p.Lanes, lane)
	}
	if t.LanesLeftOut > 0 {
		p.LeftOut = append(p.LeftOut, words.Say("lanes-left-out", t.LanesLeftOut))
	}
	if t.MarksLeftOut > 0 {
		p.LeftOut = append(p.LeftOut, words.Say("marks-left-out", t.MarksLeftOut))
	}
	if len(places) == 1 {
		p.To = t.Lanes[0].To
		p.Caption = words.Say("timeline-to-one", p.To)
		for i := range p.Lanes {
			p.Lanes[i].To = ""
		}
	}
	return p
}

// probeResult is the result of a probe: the backend that answered, or the way in which it failed.
type probeResult struct {
	answered bool
	name     string
}

// probeResultsOf returns the probe results in one time span of a timeline, backends first and sorted by name, and the count of each result.
func probeResultsOf(s *timeline.Segment) (all []probeResult, probes map[probeResult]int) {
	probes = map[probeResult]int{}
	for i, counts := range []map[string]int{s.Answered, s.Otherwise} {
		for _, name := range slices.SortedFunc(maps.Keys(counts), compareNamesNumerically) {
			k := probeResult{answered: i == 0, name: name}
			all, probes[k] = append(all, k), counts[name]
		}
	}
	return all, probes
}

// compareNamesNumerically compares names so that app-10 comes after app-9.
func compareNamesNumerically(a, b string) int {
	return cmp.Or(cmp.Compare(strings.TrimRight(a, "0123456789"), strings.TrimRight(b, "0123456789")), cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

// legendOf assigns each backend a letter and a CSS class. Failed probes are marked with a cross.
func legendOf(lanes []timeline.Lane) map[probeResult]legendEntry {
	seen := map[probeResult]bool{}
	for _, l := range lanes {
		for i := range l.Segments {
			all, _ := probeResultsOf(&l.Segments[i])
			for _, k := range all {
				seen[k] = true
			}
		}
	}
	legend, backends := map[probeResult]legendEntry{}, 0
	for _, k := range slices.SortedFunc(maps.Keys(seen), func(a, b probeResult) int { return compareNamesNumerically(a.name, b.name) }) {
		if !k.answered {
			legend[k] = legendEntry{Letter: "✕ " + k.name, Class: "none"}
			continue
		}
		letter := fmt.Sprint(backends + 1)
		if backends < 26 {
			letter = string(rune('A' + backends))
		}
		legend[k] = legendEntry{Letter: letter, Name: k.name, Class: fmt.Sprint("b", backends%backendColorCount)}
		backends++
	}
	return legend
}

// columnTimeSpans returns the times of the first and last probe in each column.
func columnTimeSpans(lanes []timeline.Lane, columns int) (begin, end []float64) {
	begin, end = make([]float64, columns), make([]float64, columns)
	seen := make([]bool, columns)
	for _, l := range lanes {
		for _, s := range l.Segments {
			k := s.After
			if !seen[k] {
				begin[k], end[k], seen[k] = s.From, s.To, true
			}
			begin[k], end[k] = min(begin[k], s.From), max(end[k], s.To)
		}
	}
	return begin, end
}

// layOutBoxes places one client's time spans in a column, to scale but with a minimum width. If no time passed, they get equal widths.
func layOutBoxes(segments []timeline.Segment, legend map[probeResult]legendEntry, x, width, begin, end float64) (all []timelineBox) {
	n := len(segments)
	if n == 0 {
		return nil
	}
	least := min(minBoxWidth, width/float64(n))
	at := x
	for i := range segments {
		s := &segments[i]
		from, to := x+width*float64(i)/float64(n), x+width*float64(i+1)/float64(n)
		if span := end - begin; span > minTimeSpan {
			from, to = x+width*(s.From-begin)/span, x+width*(s.To-begin)/span
			from = min(max(from, at), x+width-least*float64(n-i))       // do not overlap the previous box, and leave room for the rest
			to = min(max(to, from+least), x+width-least*float64(n-i-1)) // keep the minimum width
		}
		at = to
		box := timelineBox{X: roundToHundredths(from), Width: roundToHundredths(to - from)}
		kinds, probes := probeResultsOf(s)
		y := 0.0
		var labels []string
		for _, k := range kinds {
			share := 100 * float64(probes[k]) / float64(s.Shots())
			box.Bands = append(box.Bands, resultStripe{legend[k].Class, roundToHundredths(y), roundToHundredths(share)})
			y += share
			labels = append(labels, legend[k].Letter)
		}
		box.Label = strings.Join(labels, " ")
		if len(kinds) == 1 && kinds[0].answered {
			box.Label += " " + kinds[0].name
		}
		all = append(all, box)
	}
	return all
}

// segmentsText describes the results of segments as text, with their times unless there is only one instant.
func segmentsText(segments []timeline.Segment) string {
	var texts []string
	for i := range segments {
		s := &segments[i]
		var counts []string
		kinds, probes := probeResultsOf(s)
		for _, k := range kinds {
			counts = append(counts, fmt.Sprintf("%d× %s", probes[k], k.name))
		}
		text := strings.Join(counts, ", ")
		switch {
		case len(segments) == 1 && s.To-s.From <= minTimeSpan:
		case s.To-s.From <= minTimeSpan:
			text = formatSeconds(s.From) + ": " + text
		default:
			text = fmt.Sprintf("%s to %s: %s", formatSeconds(s.From), formatSeconds(s.To), text)
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, "; ")
}

func formatSeconds(seconds float64) string {
	if seconds < 60 {
		return fmt.Sprintf("%.4g s", float64(int(seconds*1000+0.5))/1000)
	}
	return (time.Duration(min(seconds, 1e8)) * time.Second).String()
}

func roundToHundredths(x float64) float64 { return float64(int(x*100+0.5)) / 100 }

// drawTimelines draws the checks' timelines in page order, and skips those that would exceed the page's limit on segments.
func drawTimelines(requirements []requirementView) {
	drawn := 0
	for i := range requirements {
		for k := range requirements[i].Checks {
			c := &requirements[i].Checks[k]
			if !c.Whole {
				continue
			}
			for _, e := range c.Evidence {
				if e.Timeline == nil {
					continue
				}
				segments := 0
				for _, l := range e.Timeline.Lanes {
					segments += len(l.Segments)
				}
				if drawn+segments > maxDrawnSegments {
					c.NotDrawn = true
					continue
				}
				drawn += segments
				c.Timelines = append(c.Timelines, newTimelinePicture(e.Timeline))
			}
		}
	}
}
