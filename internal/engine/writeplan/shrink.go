package writeplan

import (
	"context"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/result/recap"
)

// This file reduces a failure to its simplest form, and confirms it before it is reported.

// experiment is a sequence of writes that can be repeated on new Services: a batch of the plan, or a random history.
type experiment interface {
	run(ctx context.Context, t *trial)
	// simpler returns variants to try if the experiment fails, those that remove the most first.
	simpler() []experiment
	// composed reports whether the experiment makes several changes, so that the blame for a violation may fall on the wrong one.
	composed() bool
}

// batch is cases that share one Service.
type batch []plan.Case

func (b batch) run(ctx context.Context, t *trial) {
	t.begin(ctx, b...)
	t.runCases(ctx)
}

func (b batch) composed() bool { return b[0].Change.Composed() }

// simpler is for a batch of one case. runBatch bisects longer ones.
func (b batch) simpler() (variants []experiment) {
	for _, c := range b[0].Simpler() {
		variants = append(variants, batch{c})
	}
	return variants
}

// runBatch runs a batch. If that shows a new bug, it looks for single cases that do, and reports whether it found one.
func (r *runner) runBatch(ctx context.Context, b batch) (found bool) {
	t, before := r.try(ctx, b, false), len(r.reported)
	switch half := len(b) / 2; {
	case len(t.found) == 0:
	case half == 0:
		r.shrink(ctx, t)
	default:
		left := r.runBatch(ctx, b[:half])
		if !r.runBatch(ctx, b[half:]) && !left {
			r.confirm(ctx, t)
		}
	}
	return len(r.reported) > before
}

// Shrinking one failure ends after mostVariants experiments or, on a real server, after longestShrink.
const (
	mostVariants  = 200
	longestShrink = 90 * time.Second
)

// shrink reports the new violations of a trial, each with the simplest experiment that shows it. It returns the simplest trial that
// showed a bug, whether new or not, or nil.
func (r *runner) shrink(ctx context.Context, t *trial) *trial {
	left, deadline := mostVariants, time.Now().Add(longestShrink)
	if len(t.found) > 0 && t.experiment.composed() && len(r.try(ctx, t.experiment, false).found) == 0 {
		left = 0 // it does not repeat, so no variant would say anything about it
	}
	return r.shrinkWhile(ctx, t, func() bool {
		left--
		return left >= 0 && (r.cp.Simulated() || !t.experiment.composed() || time.Now().Before(deadline))
	})
}

// shrinkWhile is shrink that asks mayTry before each variant.
func (r *runner) shrinkWhile(ctx context.Context, t *trial, mayTry func() bool) (simplest *trial) {
	if len(t.found) > 0 {
		for _, variant := range t.experiment.simpler() {
			if len(t.found) == 0 || !mayTry() {
				break
			}
			if failed := r.shrinkWhile(ctx, r.try(ctx, variant, false), mayTry); failed != nil {
				simplest = failed
				t.dropExplainedBy(failed)
			}
		}
		r.confirm(ctx, t)
	}
	t.dropReported()
	if simplest == nil && len(t.reportedBefore) > 0 {
		return t
	}
	return simplest
}

// dropReported sets aside the violations that the check has already reported.
func (t *trial) dropReported() {
	t.found = slices.DeleteFunc(t.found, func(v check.Violation) bool {
		if t.reported[v.Key()] {
			t.reportedBefore = append(t.reportedBefore, v)
		}
		return t.reported[v.Key()]
	})
}

// dropExplainedBy forgets the violations that a simpler trial has shown. With fewer changes, it may have named another requirement.
func (t *trial) dropExplainedBy(simpler *trial) {
	t.dropReported()
	t.found = slices.DeleteFunc(t.found, func(v check.Violation) bool {
		return t.experiment.composed() && slices.ContainsFunc(simpler.reportedBefore, func(w check.Violation) bool {
			return recap.FieldName(v.Field) == recap.FieldName(w.Field) && v.Kind == w.Kind
		})
	})
}

// rejections is how often a valid request must be rejected, with new Services and values each time. Another Service may have held a
// value for a moment. If that hits one case in a hundred, six in a row stay below check.FalseAlarm for a thousand cases.
const rejections = 6

// confirm reports the violations of a trial: a rejection if it repeats, and any other at once.
func (r *runner) confirm(ctx context.Context, t *trial) {
	runs := rejections
	if t.cases[0].Static { // nobody competes for its values, and there are few
		runs = 2
	}
	for run, pending := 1, t.found; ; run++ {
		var repeated []check.Violation
		for _, v := range t.found {
			always := slices.ContainsFunc(pending, func(w check.Violation) bool { return w.Key() == v.Key() })
			if !t.doubtful[v.Key()] || always && run == runs {
				r.report(v)
			} else if always {
				repeated = append(repeated, v)
			}
		}
		pending = repeated
		if len(pending) == 0 {
			return
		}
		r.probing = true
		t = r.try(ctx, t.experiment, run == runs-1)
		if len(t.found) == 0 {
			check.Record("a rejection that did not repeat", "%s: %s", pending[0].Subject, pending[0].Observed)
		}
	}
}

// report reports a bug, unless the check already has.
func (r *runner) report(v check.Violation) {
	if !r.reported[v.Key()] {
		r.reported[v.Key()] = true
		r.cp.Report(v)
	}
}
