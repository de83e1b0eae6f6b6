package runner

import (
	"context"

	"github.com/onsi/ginkgo/v2"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
)

// Turn configures one of the runs that InTurn executes one after another.
type Turn struct {
	Options
	// Only, if not nil, restricts the run to the selected checks whose check.DisplayName is in this set.
	Only map[string]bool
	// Take, if set, is called before each check. The check is skipped if it returns false.
	Take func() bool
}

// InTurn tests several implementations in this process, one after another, until all are done or ctx ends. It uses only Selection, Candidate, RunID, Version,
// Failed and Sink from each turn's Options, and Seed from the first turn. Call it at most once per process, and never together with Run.
func InTurn(ctx context.Context, turns []Turn) {
	silence()
	suite, reporter := ginkgo.GinkgoConfiguration()
	configure(&suite, turns[0].Seed)
	setups := make([]harness.Setup, len(turns))
	for i, t := range turns {
		s := t.setup(t.Candidate, t.Sink, t.RunID, t.Version)
		s.Context, s.Take, s.Failed = ctx, t.Take, t.Failed
		if t.Only != nil {
			s.SelectRange = func(d harness.Declaration, serviceCIDR string) bool {
				return t.Only[result.DisplayName(d.Name, serviceCIDR)]
			}
		}
		setups[i] = s
	}
	harness.RunInTurn(&noTest{}, setups, suite, reporter)
}
