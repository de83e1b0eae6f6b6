package check

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// knownBugs reports whether a known deviation that the running check may show satisfies a condition.
func knownBugs(is func(bug.Known) bool) bool {
	return current != nil && slices.ContainsFunc(setup.KnownBugs, func(k bug.Known) bool {
		return is(k) && spec.MatchesCheck(spec.Glob(k.Check), current.declared.Name)
	})
}

// KnownBug reports whether a known deviation describes a case that fails a requirement. The Go type of the facts is not a stable API.
func KnownBug(id spec.ID, f bug.Facts) bool {
	return knownBugs(func(k bug.Known) bool { return k.Typed() && (k.Own || k.Names(id)) && k.Covers(id, f) })
}

// KnownInAnyForm reports whether a requirement has a known deviation that describes no specific bug, so any failure may match it.
func KnownInAnyForm(id spec.ID) bool {
	return setup.KnownBugs == nil && KnownToBreak(id) || knownBugs(func(k bug.Known) bool { return !k.Typed() && k.Requirement == id })
}

// Known reports whether the failure of a requirement by this case is a known deviation.
func (o *Observation) Known(id spec.ID) bool {
	return KnownBug(id, o.Case.Facts) || KnownInAnyForm(id) && knownSymptom([]string{o.Case.Line})
}

// onlyKnownFailures reports whether each failed case of an assertion is a known deviation of the running check. Any other failure
// gets its full time to go away. The message is for entries with a symptom.
func onlyKnownFailures(message string, cases ...verdict.Case) bool {
	o := Outcome{Observations: cases}
	current.addCheckFacts(&o)
	return knownSymptom(frozenCases(message, cases)) || !slices.ContainsFunc(o.Facts(false), func(f bug.Facts) bool {
		return !KnownBug(current.declared.Requirements[0], f)
	})
}
