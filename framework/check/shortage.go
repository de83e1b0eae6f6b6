package check

import (
	"fmt"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"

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

// meterHost returns a function that describes what the host has been short of since this call, or returns "".
func meterHost() (shortage func() string) {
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

// BeginWait is for an API check that has a time limit of its own. Call the returned function when the limit has expired. It ends
// the check as inconclusive if the machine was short of memory or CPU meanwhile. Converge and traffic checks need no such call.
func BeginWait() (timedOut func(what string)) {
	shortage := meterHost()
	return func(what string) {
		ginkgo.GinkgoHelper()
		if short := shortage(); short != "" {
			note(func(*ledger) { current.shortage = short })
			TooSlow("%s; %s", short, what)
		}
	}
}
