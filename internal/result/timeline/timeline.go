// Package timeline records which backend answered each client in the course of a check, for the report to draw.
package timeline

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Timeline is which backends answered whom in the course of a check, and what the check changed meanwhile. Times are in seconds since the first mark or request, on
// the candidate's clock, which may be virtual.
type Timeline struct {
	// Marks are what the check changed, or the time that it let pass, in their order.
	Marks []Mark `json:"marks"`
	// Lanes are what each client got, by client and destination.
	Lanes []Lane `json:"lanes"`
	// LanesLeftOut and MarksLeftOut count what there was beyond the bounds. After a mark that is left out, requests stand after the last one that is there.
	LanesLeftOut int `json:"lanesLeftOut,omitempty"`
	MarksLeftOut int `json:"marksLeftOut,omitempty"`
}

// Mark is something that happened between requests.
type Mark struct {
	At   float64 `json:"at"`
	What string  `json:"what"`
}

// Lane is what a client got at one destination.
type Lane struct {
	Client   string    `json:"client"`
	To       string    `json:"to"`
	Segments []Segment `json:"segments"`
}

// Segment is a time in which a client got the same: the same backend, or the same ones in turn.
type Segment struct {
	// After is the index of the mark that the segment follows, of which no other one lies in between.
	After int `json:"after"`
	// From is when its first request was sent, To when its last one had its result.
	From float64 `json:"from"`
	To   float64 `json:"to"`
	// Answered counts requests by the name of the pod that answered.
	Answered map[string]int `json:"answered,omitempty"`
	// Otherwise counts the others by what they got: refused, dropped, a stranger, HTTP 503 and so on.
	Otherwise map[string]int `json:"otherwise,omitempty"`
}

// Shots is how many there were.
func (s *Segment) Shots() (n int) {
	for _, k := range s.Answered {
		n += k
	}
	for _, k := range s.Otherwise {
		n += k
	}
	return n
}

// Summary says how large it is. requests counts all, also those of lanes that are left out.
func (t *Timeline) Summary(requests int) string {
	return fmt.Sprintf("%d requests across %d client-destination pairs, %d changes or waits", requests, len(t.Lanes)+t.LanesLeftOut, len(t.Marks)+t.MarksLeftOut)
}

// Bounds of what is kept, so that a report stays small and a picture can be read.
const (
	maxLanes    = 24
	maxMarks    = 12
	maxSegments = 240
)

// Limits for a report that is read: they leave room for other versions of the suite.
const (
	maxReadLanes    = 10 * maxLanes
	maxReadMarks    = 10 * maxMarks
	maxReadSegments = 10 * maxSegments
)

// Sound reports what is wrong with a timeline that somebody else has written down: what is not in order, or more than can be drawn.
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
			case !counted(s.Answered) || !counted(s.Otherwise) || len(s.Answered)+len(s.Otherwise) == 0:
				return errors.New("a segment of its timeline has no requests")
			}
			last = s
		}
	}
	return nil
}

func counted(requests map[string]int) bool {
	for _, n := range requests {
		if n < 1 {
			return false
		}
	}
	return true
}
