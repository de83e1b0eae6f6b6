//go:build linux

package traffic

import (
	"sync"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
)

// If a proxy drops the traffic for some of its endpoints, a probe would spend minutes on one timeout after another. So once a probe
// has been answered and has lost lossesBeforeOverlap requests, it waits for only a part of each timeout before it sends the next request.
// Every request still gets its whole timeout.
const (
	lossesBeforeOverlap = 3
	overlapFactor       = 20
)

// On a busy machine, the client and the backend each wait for a CPU during every request, so a statistical sample would take minutes too.
// After candidate.OrderedRequests, a probe that has been answered therefore keeps sampleWindow requests in flight.
const sampleWindow = 8

// requestSeries runs the requests of one probe.
type requestSeries struct {
	probe    *candidate.Probe
	answered bool
	sent     int
	losses   int
	// inFlight has an element for each concurrent request that holds back the next ones.
	inFlight chan struct{}
	pending  sync.WaitGroup
}

// run calls send, which fills in o, and returns when the next request may start.
func (s *requestSeries) run(o *candidate.Outcome, send func()) {
	p := s.probe
	s.sent++
	independent := p.Connection == "" && p.SourcePort == 0 && p.Interval == 0 && p.Payload == 0 && p.Wire == ""
	switch {
	case independent && s.answered && s.losses >= lossesBeforeOverlap:
		done := make(chan struct{})
		s.pending.Go(func() {
			defer close(done)
			send()
		})
		select {
		case <-done:
		case <-time.After(p.Timeout / overlapFactor):
		}
	case independent && s.answered && s.sent > candidate.OrderedRequests:
		if s.inFlight == nil {
			s.inFlight = make(chan struct{}, sampleWindow)
		}
		s.inFlight <- struct{}{}
		s.pending.Go(func() {
			send()
			<-s.inFlight
		})
	default:
		send()
		s.answered = s.answered || o.Result == candidate.Answered
		if o.Result == candidate.Dropped && !o.Stranger { // a backend that accepts connections and responds late is overloaded
			s.losses++
		}
	}
}
