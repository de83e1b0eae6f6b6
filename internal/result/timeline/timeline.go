// Package timeline shows which backend answered each client during a check, for the report to draw. Start with Of.
package timeline

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Timeline shows which backends answered which clients during a check, and what the check changed meanwhile. Times are in
// seconds since the first change or request, on the clock of the implementation under test, which may be virtual.
type Timeline struct {
	// Marks are the check's changes and waits, in order.
	Marks []Mark `json:"marks"`
	// Lanes hold the results for each pair of client and destination.
	Lanes []Lane `json:"lanes"`
	// LanesLeftOut and MarksLeftOut count the lanes and marks dropped at the size limits. Requests after a dropped mark follow the last kept mark.
	LanesLeftOut int `json:"lanesLeftOut,omitempty"`
	MarksLeftOut int `json:"marksLeftOut,omitempty"`
}

// Mark is a change or a wait between requests.
type Mark struct {
	At   float64 `json:"at"`
	What string  `json:"what"`
}

// Lane holds the results of one client's requests to one destination.
type Lane struct {
	Client   string    `json:"client"`
	To       string    `json:"to"`
	Segments []Segment `json:"segments"`
}

// Segment is a period in which a client's results did not change: one backend answered, or the same backends alternated.
type Segment struct {
	// After is the index of the last mark before the segment.
	After int `json:"after"`
	// From is when its first request was sent, and To is when its last request ended.
	From float64 `json:"from"`
	To   float64 `json:"to"`
	// Answered counts requests by the name of the pod that answered.
	Answered map[string]int `json:"answered,omitempty"`
	// Otherwise counts the other requests by result: "refused", "dropped", "a stranger" (an unknown server), "HTTP 503" and so on.
	Otherwise map[string]int `json:"otherwise,omitempty"`
}

// Shots returns the total number of requests in the segment, answered or not.
func (s *Segment) Shots() (n int) {
	for _, k := range s.Answered {
		n += k
	}
	for _, k := range s.Otherwise {
		n += k
	}
	return n
}

// Summary describes the size of the timeline. The given request count includes the client-destination pairs that were left out.
func (t *Timeline) Summary(requests int) string {
	return fmt.Sprintf("%d requests across %d client-destination pairs, %d changes or waits", requests, len(t.Lanes)+t.LanesLeftOut, len(t.Marks)+t.MarksLeftOut)
}

// Limits on what is recorded, to keep the report small and the picture readable.
const (
	maxLanes    = 24
	maxMarks    = 12
	maxSegments = 240
)

// Limits for reading a timeline from a report. They exceed the recording limits, because another version of the suite may have written it.
const (
	maxReadLanes    = 10 * maxLanes
	maxReadMarks    = 10 * maxMarks
	maxReadSegments = 10 * maxSegments
)

// Sound validates a timeline from an untrusted report. It returns an error if the timeline is out of order, malformed or too large.
func (t *Timeline) Sound() error {
	segments := 0
	for _, l := range t.Lanes {
		segments += len(l.Segments)
	}
	if len(t.Lanes) > maxReadLanes || len(t.Marks) > maxReadMarks || segments > maxReadSegments {
		return fmt.Errorf("its timeline exceeds the size limit with %d lanes, %d marks and %d segments", len(t.Lanes), len(t.Marks), segments)
	}
	if t.LanesLeftOut < 0 || t.MarksLeftOut < 0 {
		return errors.New("its timeline has a negative count of omitted entries")
	}
	if !slices.IsSortedFunc(t.Marks, func(x, y Mark) int { return cmp.Compare(x.At, y.At) }) || len(t.Marks) > 0 && t.Marks[0].At < 0 {
		return errors.New("the marks of its timeline are not in order")
	}
	for i := range t.Lanes {
		last := Segment{}
		for _, s := range t.Lanes[i].Segments {
			switch {
			case s.After < last.After || s.After >= max(1, len(t.Marks)):
				return fmt.Errorf("a segment of its timeline follows mark %d of %d", s.After+1, len(t.Marks))
			case s.From < last.From || s.To < s.From:
				return errors.New("the segments of its timeline are not in order")
			case !allPositive(s.Answered) || !allPositive(s.Otherwise) || len(s.Answered)+len(s.Otherwise) == 0:
				return errors.New("a segment of its timeline has no requests")
			}
			last = s
		}
	}
	return nil
}

func allPositive(requests map[string]int) bool {
	for _, n := range requests {
		if n < 1 {
			return false
		}
	}
	return true
}
