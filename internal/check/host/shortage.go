// Package host measures whether this machine was too short of memory or CPU for a timeout to count.
package host

import (
	"fmt"
	"slices"
	"time"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/util/memory"
)

// resource is something without which everything on the host runs late, so that a timeout is not the implementation's fault.
type resource struct {
	name string
	// stalled returns the total time that processes have waited for the resource. It is scarce if they wait for more than maxStallShare of a check's time.
	stalled       func() (total time.Duration, known bool)
	maxStallShare float64
	// onlyDelays means that a shortage slows everything down, so it explains no failure while changes still take effect promptly.
	onlyDelays bool
}

// With enough memory, stalls are near zero, even on busy CPUs. But a run keeps two cores busy by itself, so CPUs are scarce only if processes
// wait for them nearly without a break. Even then the waits may be short: the share does not tell a busy machine from an overloaded one.
var (
	memoryResource = resource{"memory", memory.Stalled, 0.1, false}
	cpuResource    = resource{"CPU", memory.StalledOnCPU, 0.97, true}
)

// minStall keeps a brief stall from voiding a short wait. A virtual machine that reclaims idle page cache has such stalls with plenty of free memory.
const minStall = 2 * time.Second

// Meter returns a function that describes what the host has been short of since this call, or returns "". Pass it keptUp if changes
// took effect promptly meanwhile.
func Meter() (shortage func(keptUp bool) string) {
	if harness.Active.Candidate == nil || harness.OnVirtualClock() {
		return meter()
	}
	if harness.Active.Candidate.Describe().Preexisting { // such a cluster has CPUs of its own
		return meter(memoryResource)
	}
	return meter(memoryResource, cpuResource)
}

func meter(resources ...resource) (shortage func(keptUp bool) string) {
	start, before := time.Now(), map[string]time.Duration{}
	resources = slices.DeleteFunc(resources, func(r resource) bool {
		total, known := r.stalled()
		before[r.name] = total
		return !known
	})
	return func(keptUp bool) string {
		passed := time.Since(start)
		for _, r := range resources {
			if keptUp && r.onlyDelays {
				continue
			}
			total, _ := r.stalled()
			if stalled := total - before[r.name]; stalled >= max(minStall, time.Duration(r.maxStallShare*float64(passed))) {
				return fmt.Sprintf("this machine was short of %s: processes waited for it for %.0f of %.0f s", r.name, stalled.Seconds(), passed.Seconds())
			}
		}
		return ""
	}
}
