package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/selfcheck/selftest"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/workload"
	_ "github.com/service-conformance/conformance/suites/allocation"
	_ "github.com/service-conformance/conformance/suites/apischema"
	_ "github.com/service-conformance/conformance/suites/proxy"
)

const seed = 1

// usageCounts maps a group of checks, such as a suite, and then a quantity, such as "requests", to the amount used.
type usageCounts map[string]map[string]int64

// racingGroup is the budget group of the checks whose clients race each other or a timer, so that their number of requests depends on scheduling.
// Every other check is counted in the group of its suite.
const racingGroup = "racing"

var racingRequirements = []spec.ID{
	spec.AllocCutUpdateLeaksNothing, spec.AllocHistoryExplained, spec.AllocNodePortHistoryExplained, spec.AllocRepairKeepsUsed,
	spec.AllocRepairUnused, spec.AllocRestartDuringCreates, spec.AllocUpdateFreesOwn,
}

func budgetGroupOf(r *result.Result) string {
	if slices.Contains(racingRequirements, r.Requirements[0]) {
		return racingGroup
	}
	return r.Suite
}

// quantity is a resource whose use is budgeted. readTotal returns how much of it the process has used so far.
type quantity struct {
	name string
	// tolerance is the percentage by which a count may exceed its budget. racingTolerance replaces it for racingGroup.
	tolerance, racingTolerance int64
	readTotal                  func() int64
}

var quantities = []quantity{
	{"requests", 2, 100, workload.Requests.Load},
	{"pods", 0, 0, workload.Pods.Load},
}

// measureUsage runs the checks of a default kind run, with the reference imitating kind.
// Checks run one at a time, each on a separate API server, so that a check's counts do not depend on earlier checks.
func measureUsage() (usageCounts, error) {
	imitation, err := selftest.Setups()[0].Imitate(reference.Options{Seed: seed, Apart: true})
	if err != nil {
		return nil, err
	}
	used, atStart := usageCounts{}, map[string]int64{}
	var failed []error
	count := func(e result.Event) {
		r := e.Result
		if r == nil {
			for _, q := range quantities {
				atStart[q.name] = q.readTotal()
			}
			return
		}
		if r.Verdict == result.NonConformant || r.Verdict == result.Unknown {
			failed = append(failed, fmt.Errorf("%s is %s, so its counts are incomplete; `conformance run` shows why", e.DisplayName(), r.Verdict))
		}
		group := budgetGroupOf(r)
		if used[group] == nil {
			used[group] = map[string]int64{}
		}
		for _, q := range quantities {
			used[group][q.name] += q.readTotal() - atStart[q.name]
		}
	}
	ctx := context.Background()
	runner.InTurn(ctx, []runner.Turn{{Options: runner.Options{Candidate: imitation, Seed: seed, Sink: count}}})
	return used, errors.Join(append(failed, imitation.Close(ctx))...)
}
