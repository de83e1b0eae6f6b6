package writeplan

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/invariant"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/recap"
)

// experiment is a sequence of writes that can be repeated on new Services: either a batch of planned cases, or a random sequence.
type experiment interface {
	run(ctx context.Context, t *experimentRun)
	// simplerVariants returns the variants to try if the experiment fails, starting with those that remove the most.
	simplerVariants() []experiment
	// isComposed reports whether the experiment makes several changes, so that a violation may be attributed to the wrong change.
	isComposed() bool
}

// batch is a list of cases that share one Service.
type batch []plan.Case

func (b batch) run(ctx context.Context, t *experimentRun) {
	t.begin(ctx, b...)
	t.runCases(ctx)
}

func (b batch) isComposed() bool { return b[0].Change.Composed() }

// simplerVariants handles only a batch of one case, because runBatch bisects longer batches.
func (b batch) simplerVariants() (variants []experiment) {
	for _, c := range b[0].Simpler() {
		variants = append(variants, batch{c})
	}
	return variants
}

// runBatch runs a batch, and bisects it if it shows a new bug. It returns true if it has reported a bug.
func (r *runner) runBatch(ctx context.Context, b batch) (found bool) {
	t, before := r.runExperiment(ctx, b, false), len(r.reportedKeys)
	switch half := len(b) / 2; {
	case len(t.newViolations) == 0:
	case half == 0:
		r.shrink(ctx, t)
		if t.hasExplainedViolation {
			r.runSubsets(ctx, b[0])
		}
	default:
		left := r.runBatch(ctx, b[:half])
		if !r.runBatch(ctx, b[half:]) && !left {
			r.confirm(ctx, t, r.reporter(ctx))
		}
	}
	return len(r.reportedKeys) > before
}

// runSubsets reruns a write that combines several changes with each change left out in turn, in case a second bug has the same symptom as the bug
// that shrinking found. It runs each subset only once, and skips single changes, which the plan already covers.
func (r *runner) runSubsets(ctx context.Context, c plan.Case) {
	for _, subset := range c.Simpler() {
		key := [3]string{subset.Kind.Name, subset.Change.Name, string(subset.Verb)}
		if subset.Change != c.Change && subset.Change.Composed() && !r.subsetsRun[key] {
			r.subsetsRun[key] = true
			r.runBatch(ctx, batch{subset})
		}
	}
}

// Shrinking one failure ends after maxShrinkVariants experiments or, if the experiment makes several changes on a real server, after maxShrinkTime.
const (
	maxShrinkVariants = 200
	maxShrinkTime     = 90 * time.Second
)

// shrink reports the new violations of run t, each with the simplest sequence of writes that shows it. It returns the simplest
// run that showed a reported bug, including a bug reported earlier, or nil if there is no such run.
func (r *runner) shrink(ctx context.Context, t *experimentRun) *experimentRun {
	began := time.Now()
	defer func() { r.shrinkTimeSpent += time.Since(began) }()
	left, deadline := maxShrinkVariants, began.Add(min(maxShrinkTime, harness.ShrinkTime(math.MaxInt64)-r.shrinkTimeSpent))
	if len(t.newViolations) > 0 && t.experiment.isComposed() && len(r.runExperiment(ctx, t.experiment, false).newViolations) == 0 {
		left = 0 // the failure does not repeat, so a passing variant would prove nothing
	}
	return r.shrinkWhile(ctx, t, func() bool {
		left--
		return left >= 0 && (r.cp.Simulated() || !t.experiment.isComposed() || time.Now().Before(deadline))
	})
}

// shrinkWhile reruns simpler variants of the failed run t, recursively, for as long as mayTry returns true. Unlike shrink.Minimize, it backtracks,
// because one run can show several bugs.
func (r *runner) shrinkWhile(ctx context.Context, t *experimentRun, mayTry func() bool) (simplest *experimentRun) {
	if len(t.newViolations) > 0 {
		for _, variant := range t.experiment.simplerVariants() {
			if len(t.newViolations) == 0 || !mayTry() {
				break
			}
			if failed := r.shrinkWhile(ctx, r.runExperiment(ctx, variant, false), mayTry); failed != nil {
				simplest = failed
				t.dropViolationsExplainedBy(failed)
			}
		}
		r.confirm(ctx, t, r.reporter(ctx))
	}
	t.dropReportedViolations()
	if simplest == nil && len(t.repeatedViolations) > 0 {
		return t
	}
	return simplest
}

func (t *experimentRun) dropReportedViolations() {
	t.newViolations = slices.DeleteFunc(t.newViolations, func(v invariant.Violation) bool {
		reported := t.reportedKeys[t.keyOf(v)]
		if reported {
			t.repeatedViolations = append(t.repeatedViolations, v)
		}
		return reported
	})
}

// dropViolationsExplainedBy drops the violations of t that a run with simpler writes also showed, even under another requirement. A violated SHOULD
// in the simpler run never causes a violated MUST to be dropped.
func (t *experimentRun) dropViolationsExplainedBy(simpler *experimentRun) {
	t.dropReportedViolations()
	before := len(t.newViolations)
	t.newViolations = slices.DeleteFunc(t.newViolations, func(v invariant.Violation) bool {
		return t.experiment.isComposed() && slices.ContainsFunc(simpler.repeatedViolations, func(w invariant.Violation) bool {
			return recap.FieldName(v.Field) == recap.FieldName(w.Field) && v.Kind == w.Kind && highestRequirementLevel(w) >= highestRequirementLevel(v)
		})
	})
	t.hasExplainedViolation = t.hasExplainedViolation || len(t.newViolations) < before
}

func highestRequirementLevel(v invariant.Violation) (highest int) {
	for _, id := range v.Breaks {
		highest = max(highest, bug.Level(id))
	}
	return highest
}

// requiredRejections is how often a valid request must be rejected, with fresh IPs and ports each time, to count as a bug. Another Service may briefly
// hold a requested value. If that happens to 1% of requests, the chance of six rejections in a row in any of a thousand cases is below check.FalseAlarm.
const requiredRejections = 6

// confirm passes on the violations of run t: a wrong rejection only if it repeats in reruns, and any other violation at once.
func (r *runner) confirm(ctx context.Context, t *experimentRun, confirmed func(*experimentRun, invariant.Violation)) {
	runs := requiredRejections
	if t.cases[0].Static { // rerun less often: this case uses the scarce IPs and ports of the static band, which no other check can be holding
		runs = 2
	}
	for run, pending := 1, t.newViolations; ; run++ {
		var repeated []invariant.Violation
		for _, v := range t.newViolations {
			always := slices.ContainsFunc(pending, func(w invariant.Violation) bool { return w.Key() == v.Key() })
			if !t.keysNeedingRepeat[v.Key()] || always && run == runs {
				confirmed(t, v)
			} else if always {
				repeated = append(repeated, v)
			}
		}
		pending = repeated
		if len(pending) == 0 {
			return
		}
		r.skipRefusedPorts = true
		t = r.runExperiment(ctx, t.experiment, run == runs-1)
		if len(t.newViolations) == 0 {
			check.Record("a rejection that did not repeat", "%s: %s", pending[0].Subject, pending[0].Observed)
		}
	}
}

// keyOf identifies the bug behind v. A search goes on after a known bug, which must not stand in for another with the same symptom.
func (r *runner) keyOf(v invariant.Violation) string {
	if r.search != nil && r.search.IsKnown(v) {
		return "known " + v.Key()
	}
	return v.Key()
}

// report reports violation v of run t, unless its bug has been reported.
func (r *runner) report(t *experimentRun, v invariant.Violation) {
	key := r.keyOf(v)
	if r.reportedKeys[key] {
		return
	}
	if r.reportedKeys[key] = true; r.search == nil {
		r.cp.Invariants().Report(v)
	} else if f, ok := r.cp.Invariants().FindingOf(v); ok {
		r.search.Report(f, t.experiment.(*writeSequence).steps)
	}
}

// reporter returns a function like report, for an experiment whose Services are gone. It repeats the experiment for the command of --on-failure.
func (r *runner) reporter(ctx context.Context) func(*experimentRun, invariant.Violation) {
	return func(failed *experimentRun, v invariant.Violation) {
		r.report(failed, v)
		if f, ok := r.cp.Invariants().FindingOf(v); ok && state.AwaitsOnFailure(f) {
			t := &experimentRun{runner: r, experiment: failed.experiment, keysNeedingRepeat: map[string]bool{}}
			r.cp.Invariants().Trial(func() {
				t.experiment.run(ctx, t)
				state.CallOnFailure(ctx)
				t.cleanUp(ctx)
			})
		}
	}
}
