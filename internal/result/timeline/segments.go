package timeline

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// request is a request of a lane. It has the times of the request and its result, on the candidate's clock since the start
// of the timeline. It has the mark before it, and what it got.
type request struct {
	start, end time.Duration
	sent       int64 // as its outcome says, in nanoseconds, by which it can be found again
	mark       int
	got        response
}

// response is the pod that answered, or what was observed otherwise.
type response struct {
	text     string
	answered bool
}

// maxRuns is how many segments a lane may have between two marks before those without an answer are joined with others.
const maxRuns = 12

// segmentsOf joins the requests of a lane to segments. A segment ends at each mark, where a backend begins or ceases to answer, and where requests begin or cease to be
// answered at all. So a client that stays at one backend has one segment, and one whose backends take turns has one, too.
func segmentsOf(requests []request) (all []Segment) {
	requests = slices.Clone(requests)
	slices.SortStableFunc(requests, func(a, b request) int { return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.mark, b.mark)) })
	for i := 1; i < len(requests); i++ { // a goroutine may ask for a request before a mark, and send it only after others that follow the mark
		requests[i].mark = max(requests[i].mark, requests[i-1].mark)
	}
	for len(requests) > 0 {
		n := slices.IndexFunc(requests, func(s request) bool { return s.mark != requests[0].mark })
		if n < 0 {
			n = len(requests)
		}
		all = append(all, betweenMarks(requests[:n])...)
		requests = requests[n:]
	}
	return all
}

// betweenMarks are the segments of requests that have no mark between them.
func betweenMarks(requests []request) []Segment {
	var exact []Segment
	for rest := requests; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(s request) bool { return s.got.answered != rest[0].got.answered })
		if n < 0 {
			n = len(rest)
		}
		exact = append(exact, turns(rest[:n])...)
		rest = rest[n:]
	}
	if len(exact) <= maxRuns {
		return exact
	}
	return turns(requests)
}

// turns are the segments of requests, split where something is observed for the first or the last time. A part that shows
// nothing but what its neighbour shows may be so short that random turns look like it. Then it belongs to the
// neighbour.
func turns(requests []request) []Segment {
	first, last := map[response]int{}, map[response]int{}
	for i, s := range requests {
		if _, seen := first[s.got]; !seen {
			first[s.got] = i
		}
		last[s.got] = i
	}
	cut := map[int]bool{len(requests): true}
	for m := range first {
		cut[first[m]], cut[last[m]+1] = true, true
	}
	var parts [][]request
	begin := 0
	for _, end := range slices.Sorted(maps.Keys(cut)) {
		if end == begin {
			continue
		}
		part := requests[begin:end]
		begin = end
		// A part may belong to the one before it, and the one before it to this one.
		for len(parts) > 0 && (byChance(part, parts[len(parts)-1]) || byChance(parts[len(parts)-1], part)) {
			before := parts[len(parts)-1]
			parts = parts[:len(parts)-1]
			part = requests[end-len(part)-len(before) : end]
		}
		parts = append(parts, part)
	}
	segments := make([]Segment, len(parts))
	for i, part := range parts {
		segments[i] = segmentOf(part)
	}
	return segments
}

// byChance reports whether a part may be a stretch of what a neighbour shows.
func byChance(part, of []request) bool {
	mine, others := kinds(part), kinds(of)
	for m := range mine {
		if !others[m] {
			return false
		}
	}
	if len(mine) == len(others) {
		return true
	}
	// One of n that take turns at random is not seen in k requests with probability (1-1/n)^k.
	return math.Pow(1-1/float64(len(others)), float64(len(part))) > significance
}

// significance is the probability below which a stretch of requests counts as different from its neighbour.
const significance = 0.01

func kinds(requests []request) map[response]bool {
	all := map[response]bool{}
	for _, s := range requests {
		all[s.got] = true
	}
	return all
}

func segmentOf(requests []request) Segment {
	s := Segment{After: requests[0].mark, From: seconds(requests[0].start)}
	end := requests[0].end
	for _, r := range requests {
		end = max(end, r.end)
		counts := &s.Otherwise
		if r.got.answered {
			counts = &s.Answered
		}
		if *counts == nil {
			*counts = map[string]int{}
		}
		(*counts)[r.got.text]++
	}
	s.To = max(s.From, seconds(end))
	return s
}

// seconds is a time as it stands in a report: to a tenth of a millisecond.
func seconds(d time.Duration) float64 { return math.Round(d.Seconds()*1e4) / 1e4 }
