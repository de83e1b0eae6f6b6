package main

import (
	"context"
	"errors"
	"fmt"
	"runtime/metrics"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/workload"

	_ "github.com/service-conformance/conformance/suites/allocation"
	_ "github.com/service-conformance/conformance/suites/apischema"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

const seed = 1

// counts holds, for each group of checks, the value of each quantity by its name.
type counts map[string]map[string]int64

// racing is the group of the checks whose clients race each other or a timer, so that the number of their requests depends
// on scheduling. Every other check belongs to the group of its suite.
const racing = "racing"

var racingRequirements = []spec.ID{
	spec.AllocCutUpdateLeaksNothing, spec.AllocHistoryExplained, spec.AllocNodePortHistoryExplained, spec.AllocRepairKeepsUsed,
	spec.AllocRepairUnused, spec.AllocRestartDuringCreates, spec.AllocUpdateFreesOwn,
}

func groupOf(r *check.Result) string {
	if slices.Contains(racingRequirements, r.Requirements[0]) {
		return racing
	}
	return r.Suite
}

// quantity is something that is counted.
type quantity struct {
	name string
	// tolerance is by how many percent a count may exceed its budget, and racingTolerance the same for the racing group.
	tolerance, racingTolerance int64
	total                      func() int64
}

var quantities = []quantity{
	{"requests", 2, 100, workload.Requests.Load},
	{"servers", 0, 0, workload.Servers.Load},
	{"pods", 0, 0, workload.Pods.Load},
	{"bytesAllocated", 10, 100, bytesAllocated},
}

func bytesAllocated() int64 {
	sample := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(sample)
	return int64(sample[0].Value.Uint64())
}

// measure runs the checks one at a time. Each gets its own server, so that its counts do not depend on the checks before it.
func measure() (used counts, err error) {
	c, err := reference.New(reference.Options{Seed: seed, Apart: true})
	if err != nil {
		return nil, err
	}
	used = counts{}
	before := map[string]int64{}
	var failed []error
	sink := func(e check.Event) {
		r := e.Result
		if r == nil {
			for _, q := range quantities {
				before[q.name] = q.total()
			}
			return
		}
		if r.Verdict != check.Conformant && r.Verdict != check.NotApplicable {
			failed = append(failed, fmt.Errorf("%s is %s, so its counts are incomplete; `conformance run` shows why", e.DisplayName(), r.Verdict))
		}
		group := groupOf(r)
		if used[group] == nil {
			used[group] = map[string]int64{}
		}
		for _, q := range quantities {
			used[group][q.name] += q.total() - before[q.name]
		}
	}
	ctx := context.Background()
	err = runner.Run(ctx, runner.Options{Selection: runner.Selection{Slow: true}, Candidate: c, Parallel: 1, Seed: seed, Sink: sink})
	return used, errors.Join(append(failed, err, c.Close(ctx))...)
}
