package selftest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// run runs a job, and records each check that panics in it (law 5). So the law covers every run of the self-test.
func (s *session) run(j job) *jobOutcome {
	o := s.workerPool.run(j)
	if problem := describePanics(o.Results); problem != "" {
		s.recordTrial(context.Background(), Trial{Law: 5, Faults: j.Faults, Problem: problem})
	}
	return o
}

// testNoPanic runs every check that f can affect.
func (s *session) testNoPanic(ctx context.Context, f *fault.Fault) {
	j := s.jobForFault(f)
	j.Only = itemKeys(s.affectedChecks(f, s.checks))
	s.recordTrial(ctx, Trial{Law: 5, Faults: j.Faults, Problem: describePanics(s.workerPool.run(j).Results)})
}

func describePanics(results []result.Result) string {
	var lines []string
	for i := range results {
		r := &results[i]
		if k := slices.IndexFunc(r.Outcomes, func(o result.Outcome) bool { return o.Reason == verdict.Panicked }); k >= 0 {
			evidence, _, _ := strings.Cut(r.Outcomes[k].Evidence, "\n")
			lines = append(lines, fmt.Sprintf("%s: %s", checkid.Of(r.Check), evidence))
		}
	}
	return joinFirstFew(lines)
}
