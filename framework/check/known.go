package check

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func anyKnownBug(is func(bug.Known) bool) bool {
	return current != nil && slices.ContainsFunc(setup.KnownBugs, func(k bug.Known) bool {
		return is(k) && spec.MatchesCheck(spec.Glob(k.Check), current.declared.Name)
	})
}

// KnownBug reports whether a known deviation covers the failure of requirement id that f describes. The type of f is not a stable API.
func KnownBug(id spec.ID, f bug.Facts) bool {
	return anyKnownBug(func(k bug.Known) bool { return k.Typed() && (k.Own || k.Names(id)) && k.Covers(id, f) })
}

// withKnownResult completes the facts of a case that is wrong in several ways. It takes the first of the results that a known deviation
// describes, or else the first, because a baseline may list the case under any of them.
func withKnownResult(f bug.Facts, results ...string) bug.Facts {
	for _, f.Observed = range results {
		if anyKnownBug(func(k bug.Known) bool { return k.Typed() && k.Matches(f) }) {
			return f
		}
	}
	f.Observed = results[0]
	return f
}

// KnownInAnyForm reports whether requirement id has a known deviation without a bug.Pattern, so that any kind of failure may match that deviation.
func KnownInAnyForm(id spec.ID) bool {
	return setup.KnownBugs == nil && KnownToBreak(id) || anyKnownBug(func(k bug.Known) bool { return !k.Typed() && k.Requirement == id })
}

// Known reports whether this failed case matches a known deviation from requirement id.
func (o *Observation) Known(id spec.ID) bool {
	return KnownBug(id, o.Case.Facts) || KnownInAnyForm(id) && matchesKnownSymptom([]string{o.Case.Line})
}

// onlyKnownFailures reports whether every failed case matches a known deviation of the running check, so that the wait can end
// early. message is the failure message, which is matched against deviations that have a `symptom` regexp.
func onlyKnownFailures(message string, cases ...verdict.Case) bool {
	o := Outcome{Observations: cases}
	current.addCheckFacts(&o)
	return matchesKnownSymptom(symptomLines(message, cases)) || !slices.ContainsFunc(o.Facts(false), func(f bug.Facts) bool {
		return !KnownBug(current.declared.Requirements[0], f)
	})
}
