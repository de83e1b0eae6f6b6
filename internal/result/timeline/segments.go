package timeline

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"
)

// request is one recorded request, with its response and the index of the preceding change or wait in the timeline. start and end are on the clock of
// the implementation under test, relative to the start of the timeline.
type request struct {
	start, end    time.Duration
	startUnixNano int64 // the start in Unix nanoseconds; it identifies the request of a history.Lost
	markIndex     int
	response      response
}

// response is the name of the Pod that answered, or another result such as "dropped".
type response struct {
	text     string
	answered bool
}

// maxSegmentsPerMark is the number of segments between two changes in the timeline above which answered and unanswered requests may share a segment.
const maxSegmentsPerMark = 12

// segmentsOf groups the requests of one client to one destination into segments. A segment ends at each mark (a change or wait), where a backend starts
// or stops answering, and where requests start or stop being answered at all. So a client that stays on one backend has one segment, and so does a
// client whose backends alternate.
func segmentsOf(requests []request) (all []Segment) {
	requests = slices.Clone(requests)
	slices.SortStableFunc(requests, func(a, b request) int {
		return cmp.Or(cmp.Compare(a.start, b.start), cmp.Compare(a.markIndex, b.markIndex))
	})
	for i := 1; i < len(requests); i++ { // a request issued before a mark may be sent late, so keep the mark indexes in order
		requests[i].markIndex = max(requests[i].markIndex, requests[i-1].markIndex)
	}
	for len(requests) > 0 {
		n := slices.IndexFunc(requests, func(s request) bool { return s.markIndex != requests[0].markIndex })
		if n < 0 {
			n = len(requests)
		}
		all = append(all, splitIntoSegments(requests[:n])...)
		requests = requests[n:]
	}
	return all
}

func splitIntoSegments(requests []request) []Segment {
	var exact []Segment
	for rest := requests; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(s request) bool { return s.response.answered != rest[0].response.answered })
		if n < 0 {
			n = len(rest)
		}
		exact = append(exact, splitByResponse(rest[:n])...)
		rest = rest[n:]
	}
	if len(exact) <= maxSegmentsPerMark {
		return exact
	}
	return splitByResponse(requests)
}

// splitByResponse splits requests into segments where a response occurs for the first or last time. It merges a part into its
// neighbor if random load balancing could explain the difference between them.
func splitByResponse(requests []request) []Segment {
	first, last := map[response]int{}, map[response]int{}
	for i, s := range requests {
		if _, seen := first[s.response]; !seen {
			first[s.response] = i
		}
		last[s.response] = i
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
		// Merge the part with the one before it while either could be a random sample of the other.
		for len(parts) > 0 && (couldBeSampleOf(part, parts[len(parts)-1]) || couldBeSampleOf(parts[len(parts)-1], part)) {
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

// couldBeSampleOf reports whether part could be a random sample of the responses in its neighbor.
func couldBeSampleOf(part, neighbor []request) bool {
	inPart, inNeighbor := distinctResponses(part), distinctResponses(neighbor)
	for m := range inPart {
		if !inNeighbor[m] {
			return false
		}
	}
	if len(inPart) == len(inNeighbor) {
		return true
	}
	// With n backends chosen at random, a given backend is absent from k requests with probability (1-1/n)^k.
	return math.Pow(1-1/float64(len(inNeighbor)), float64(len(part))) > significanceLevel
}

// significanceLevel is the probability below which a stretch of requests counts as different from its neighbor.
const significanceLevel = 0.01

func distinctResponses(requests []request) map[response]bool {
	all := map[response]bool{}
	for _, s := range requests {
		all[s.response] = true
	}
	return all
}

func segmentOf(requests []request) Segment {
	s := Segment{After: requests[0].markIndex, From: roundedSeconds(requests[0].start)}
	end := requests[0].end
	for _, r := range requests {
		end = max(end, r.end)
		counts := &s.Otherwise
		if r.response.answered {
			counts = &s.Answered
		}
		if *counts == nil {
			*counts = map[string]int{}
		}
		(*counts)[r.response.text]++
	}
	s.To = max(s.From, roundedSeconds(end))
	return s
}

// roundedSeconds converts d to seconds, rounded to 0.1 ms for the report.
func roundedSeconds(d time.Duration) float64 { return math.Round(d.Seconds()*1e4) / 1e4 }
