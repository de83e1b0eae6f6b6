package state

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Known deviations may shorten a check's waits and its search for the cause of a failure. They never change which failed cases it records.

// KnownBug reports whether a known deviation accepts the failure of requirement id that f describes.
func KnownBug(id spec.ID, f bug.Facts) bool {
	return current != nil && slices.ContainsFunc(harness.Active.KnownBugs, func(k bug.Known) bool {
		return k.Accepts(&bug.Case{Facts: f, Check: current.declared.Name, Requirement: id})
	})
}

// DescribedBug is like KnownBug, but ignores an entry that lists the running check. Such an entry has no conditions, so it
// does not say what the bug is, and the check must find that out as it would without the entry.
func DescribedBug(id spec.ID, f bug.Facts) bool {
	return isDescribed(func(k *bug.Known, check string) bool {
		return k.Accepts(&bug.Case{Facts: f, Check: check, Requirement: id})
	})
}

// KnownToBreak reports whether a known deviation that does not just list the running check expects it to fail requirement id.
func KnownToBreak(id spec.ID) bool {
	return isDescribed(func(k *bug.Known, check string) bool { return k.Names(id) && k.AppliesTo(check) })
}

func isDescribed(by func(k *bug.Known, check string) bool) bool {
	return current != nil && slices.ContainsFunc(harness.Active.KnownBugs, func(k bug.Known) bool {
		return !k.Lists(current.declared.Name) && by(&k, current.declared.Name)
	})
}

// OnlyKnownFailures reports whether known deviations accept every failed case of the running assertion, so that its wait can end early.
func OnlyKnownFailures(cases ...verdict.Case) bool {
	o := result.Outcome{Observations: cases}
	current.addCheckFacts(&o)
	var broken []spec.ID
	note(func(r *running) { broken, _ = r.brokenBy(cases) })
	return !slices.ContainsFunc(o.Facts(false), func(f bug.Facts) bool {
		return slices.ContainsFunc(broken, func(id spec.ID) bool { return !KnownBug(id, f) })
	})
}

// AlreadyFailed returns the requirements that other checks of the run have failed so far, apart from known deviations.
func AlreadyFailed() []spec.ID {
	if harness.Active.Failed == nil {
		return nil
	}
	return harness.Active.Failed()
}

// Share adds to what the checks of the run have found out, and returns it all.
func Share(add harness.Lessons) harness.Lessons {
	if harness.Active.Share == nil {
		return harness.Lessons{}
	}
	return harness.Active.Share(add)
}

// SharedTriggers extends and returns the run-wide list of triggers: minimal Service settings known to cause a failure.
func SharedTriggers(add ...verdict.Trigger) []verdict.Trigger {
	return Share(harness.Lessons{Triggers: add}).Triggers
}

// MayStopAtKnownFailure reports whether a wait may end early: the check must be known to fail its only requirement, be past setup, and use the default limit.
func MayStopAtKnownFailure(limit time.Duration) (expected bool) {
	note(func(r *running) {
		d := r.declared
		expected = d.IsExpectedToFail() && limit == harness.ConvergenceBound && len(d.Requirements) == 1 && (r.pastSetUp || r.converged)
	})
	return expected
}
