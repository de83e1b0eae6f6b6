package pipeline

import (
	"context"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/runner"
	"github.com/service-conformance/conformance/internal/retest"
)

// retestBlocked repeats the checks that a failed optional feature blocks, without that feature.
func (e *execution) retestBlocked(ctx context.Context, run report.Run, o runner.Options) error {
	plan := retest.For(report.Build(run, e.results))
	if plan == nil {
		return nil
	}
	e.print(plan.String() + "\n")
	var names []string
	for _, c := range plan.Checks {
		names = append(names, c.Check)
	}
	var second []check.Result
	o.Features = plan.Features(o.Features)
	o.Sink = func(event check.Event) {
		if event.Result != nil {
			second = append(second, *event.Result)
		}
	}
	if len(o.Features) == 0 { // which would claim all
		return nil
	}
	err := runner.Repeat(ctx, o, names)
	e.results = plan.Merge(e.results, second)
	return err
}
