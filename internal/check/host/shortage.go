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
}

// With enough memory, stalls are near zero, even on busy CPUs. But a run keeps two cores busy by itself, so CPUs are scarce only if processes
// wait for them nearly without a break. If the run caused that, the check gets its verdict when it runs again, after the others.
var (
	memoryResource = resource{"memory", memory.Stalled, 0.1}
	cpuResource    = resource{"CPU", memory.StalledOnCPU, 0.97}
)

// minStall keeps a brief stall from voiding a short wait. A virtual machine that reclaims idle page cache has such stalls with plenty of free memory.
const minStall = 2 * time.Second

// Meter returns a function that describes what the host has been short of since this call, or returns "".
func Meter() (shortage func() string) {
	if harness.Active.Candidate == nil || harness.OnVirtualClock() {
		return meter()
	}
	if harness.Active.Candidate.Describe().Tier == "cluster" { // an existing cluster has CPUs of its own
		return meter(memoryResource)
	}
	return meter(memoryResource, cpuResource)
}

func meter(resources ...resource) (shortage func() string) {
	start, before := time.Now(), map[string]time.Duration{}
	resources = slices.DeleteFunc(resources, func(r resource) bool {
		total, known := r.stalled()
		before[r.name] = total
		return !known
	})
	return func() string {
		passed := time.Since(start)
		for _, r := range resources {
			total, _ := r.stalled()
			if stalled := total - before[r.name]; stalled >= max(minStall, time.Duration(r.maxStallShare*float64(passed))) {
				return fmt.Sprintf("this machine was short of %s: processes waited for it for %.0f of %.0f s", r.name, stalled.Seconds(), passed.Seconds())
			}
		}
		return ""
	}
}
