// Package progress tells the run how far the current check has come.
package progress

import (
	"sync"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
)

const (
	countReportInterval = time.Second
	minReportedWait     = 5 * time.Second
)

// Count shows a count in the progress line, such as "1,200 of 4,094 addresses". It is cheap and safe for concurrent use.
func Count(done, total int, unit string) {
	StepReports.Send(result.Step{Done: done, Total: total, Unit: unit}, time.Now())
}

// stepReporter rate-limits the progress reports of the running check, and drops any that arrive after the check's result.
type stepReporter struct {
	mu        sync.Mutex
	sink      result.Sink // nil if no check is running, or Setup.ReportSteps is off
	lastEvent result.Event
}

// StepReports is the reporter of this process.
var StepReports stepReporter

// Follow is called with each start and result event, to track which check is running.
func (r *stepReporter) Follow(e result.Event, s *harness.Setup) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sink = nil
	if s.ReportSteps && e.Result == nil {
		r.sink, r.lastEvent = s.Sink, e
	}
}

func (r *stepReporter) Send(s result.Step, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	due := s.Wait >= minReportedWait
	if s.Total > 0 {
		due = now.Sub(r.lastEvent.Time) >= countReportInterval || s.Done == s.Total && r.lastEvent.Step != nil
	}
	if due && r.sink != nil {
		r.lastEvent.Time, r.lastEvent.Step = now, &s
		r.sink(r.lastEvent)
	}
}
