package check

import (
	"fmt"
	"time"

	"github.com/service-conformance/conformance/internal/util/memory"
)

// maxMemoryStallShare is the fraction of a check's time that processes on the host may spend waiting for memory. Above it, everything
// runs minutes late, so a timeout is not the implementation's fault. With enough memory the fraction is near zero, even on busy CPUs.
const maxMemoryStallShare = 0.1

// minMemoryStall keeps a brief stall from voiding a short wait. A virtual machine that reclaims idle page cache has such stalls with plenty of free memory.
const minMemoryStall = 2 * time.Second

// totalMemoryStallTime returns the total time that processes on the host have waited for memory. Tests replace it.
var totalMemoryStallTime = memory.Stalled

// memoryMeter is a reading of totalMemoryStallTime at the start of an interval.
type memoryMeter struct {
	startTime        time.Time
	stallTimeAtStart time.Duration
	isStallTimeKnown bool
}

func meterMemory() memoryMeter {
	stalled, known := totalMemoryStallTime()
	return memoryMeter{time.Now(), stalled, known}
}

// noteShortage records whether the host was short of memory during a traffic check. That is irrelevant on a virtual clock.
func (r *running) noteShortage(since memoryMeter) {
	if !onVirtualClock() {
		r.shortOfMemory = since.describeMemoryPressure()
	}
}

// describeMemoryPressure describes the memory pressure since the meter started. It returns "" if the pressure was low or cannot be measured.
func (m *memoryMeter) describeMemoryPressure() string {
	stalled, known := totalMemoryStallTime()
	stalled -= m.stallTimeAtStart
	passed := time.Since(m.startTime)
	if !m.isStallTimeKnown || !known || stalled < max(minMemoryStall, time.Duration(maxMemoryStallShare*float64(passed))) {
		return ""
	}
	return fmt.Sprintf("this machine was short of memory: processes stalled on memory for %.0f of %.0f s", stalled.Seconds(), passed.Seconds())
}
