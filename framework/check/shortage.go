package check

import (
	"fmt"
	"time"

	"github.com/service-conformance/conformance/internal/util/memory"
)

// stallShare is the fraction of a check's time that processes on this machine may spend waiting for memory. Above it, everything is
// late for minutes, so a timeout is not the implementation's fault. With enough memory the fraction is near zero, even on busy CPUs.
const stallShare = 0.1

// memoryStalled returns the total time that processes on this machine have waited for memory. Tests replace it.
var memoryStalled = memory.Stalled

// memoryMeter is a reading of memoryStalled at the start of an interval.
type memoryMeter struct {
	began   time.Time
	stalled time.Duration
	known   bool
}

func meterMemory() memoryMeter {
	stalled, known := memoryStalled()
	return memoryMeter{time.Now(), stalled, known}
}

// noteShortage records whether the machine was short of memory during a traffic check. That cannot delay a virtual clock.
func (r *running) noteShortage(since memoryMeter) {
	if !onVirtualClock() {
		r.shortOfMemory = since.shortage()
	}
}

// shortage describes the memory pressure since the meter started. It returns "" if the pressure was low or cannot be measured.
func (m *memoryMeter) shortage() string {
	stalled, known := memoryStalled()
	stalled -= m.stalled
	passed := time.Since(m.began)
	if !m.known || !known || stalled < time.Duration(stallShare*float64(passed)) {
		return ""
	}
	return fmt.Sprintf("this machine was short of memory: processes stalled on memory for %.0f of %.0f s", stalled.Seconds(), passed.Seconds())
}
