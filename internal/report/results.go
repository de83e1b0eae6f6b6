package report

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file maps the verdicts stored in a report to the six results that users see, such as "passed". See words.Result.

func (r *Report) idsWithVerdict(v result.Verdict) (ids []spec.ID) {
	for _, q := range r.Requirements {
		if q.Verdict == v {
			ids = append(ids, q.ID)
		}
	}
	return ids
}

func (r *Report) checksOf(id spec.ID) (all []*CheckVerdict) {
	for i := range r.Checks {
		if slices.Contains(r.Checks[i].Requirements, id) {
			all = append(all, &r.Checks[i])
		}
	}
	return all
}

// ResultCounts counts the requirements by verdict. Claimed requirements that the run did not select or start are counted as not tested.
func (r *Report) ResultCounts() Counts {
	n := r.countResults(func(RequirementVerdict) bool { return true })
	n.NotJudged += len(r.verdictsWithoutResults())
	return n
}

func (r *Report) countResults(member func(RequirementVerdict) bool) (n Counts) {
	for _, v := range r.Requirements {
		if member(v) {
			n.add(v.Verdict, v.KnownDeviation)
		}
	}
	return n
}

func (r *Report) mustCounts() Counts {
	return r.countResults(func(v RequirementVerdict) bool { return v.Level == spec.Must })
}

// ProfileResults returns r.Profiles, with the requirements that have no result counted among those that are not applicable.
func (r *Report) ProfileResults() []ProfileVerdict {
	all := slices.Clone(r.Profiles)
	for i := range all {
		all[i].Requirements.NotApplicable = r.NotApplicableOf(all[i].Profile)
	}
	return all
}

// Result is the result of the profile, qualified if it passed only in part.
func (p ProfileVerdict) Result() words.Phrase { return qualifiedResult(p.Verdict) }

func qualifiedResult(v result.Verdict) words.Phrase {
	if v == InPart {
		return words.Say("in-part", words.Result(v))
	}
	return words.Result(v)
}

// Conclusion returns the verdict of the run as it is shown: a run that tested nothing is inconclusive, as its exit code says.
func (r *Report) Conclusion() result.Verdict {
	if r.ExitCode() == ExitUnknown {
		return result.Unknown
	}
	return r.Verdict
}

// isPassedQuickRun reports whether this is a --quick run that passed all six headline behaviors (sixbehaviors.All), such as traffic policies.
func (r *Report) isPassedQuickRun() bool {
	return r.Selection != nil && r.Selection.Quick && r.Conclusion() == InPart && r.PassesEveryBehavior()
}

func (r *Report) headline() words.Phrase {
	switch n := len(r.newFailures()); {
	case n > 0:
		return words.Count("n-new-failures", n)
	case r.hasOnlyKnownFailures():
		return words.Say("no-new-failures")
	case r.isPassedQuickRun():
		return words.Say("all-six-behaviors-passed")
	}
	return words.Named(string(r.Conclusion()))
}

// grounds returns a short phrase that explains the run's verdict, such as how many MUST requirements failed.
func (r *Report) grounds() words.Phrase {
	n := r.mustCounts()
	tested := n.Decided() + n.Unknown
	switch v := r.Conclusion(); {
	case len(r.newFailures()) > 0:
		return verbatim(r.firstBug())
	case r.hasOnlyKnownFailures():
		return words.Say("grounds-expected", len(r.knownFailures()))
	case v == InPart && len(r.retryItems()) > 0:
		return words.Say("grounds-retried", words.Count("n-checks", len(r.retryItems())))
	case r.isPassedQuickRun():
		return words.Say("grounds-quick")
	case v == InPart && r.Selection != nil && r.Selection.MergedRuns > 0:
		return words.Say("grounds-merged")
	case v == InPart && r.Selection != nil && r.Selection.Smoke:
		return words.Say("grounds-smoke")
	case v == InPart:
		return words.Say("grounds-in-part")
	case v == Unlisted:
		return words.Count("grounds-unexpected", len(r.UnexpectedPasses))
	case v == result.Conformant && n.KnownDeviations > 0:
		return words.Say("grounds-known", n.Conformant, tested)
	case v == result.Conformant:
		return words.Say("grounds-passed")
	case v == result.NonConformant && n.Unexcused() > 0:
		return words.Say("grounds-failed", n.Unexcused(), words.Count("n-tested-musts", tested))
	case r.Interrupted:
		return words.Say("grounds-interrupted")
	case len(r.Ended) > 0:
		return words.Say("grounds-ended")
	case n.Unknown > 0:
		return words.Say("grounds-undecided", n.Unknown, words.Count("n-tested-musts", tested))
	case len(r.Objections) > 0 && r.Objections[0].Reason == verdict.SetupFailed:
		return words.Say("grounds-set-up")
	case len(r.Objections) > 0 && r.Objections[0].Reason == verdict.Undecided:
		return words.Say("grounds-untested-part")
	case len(r.Objections) > 0:
		return words.Say("grounds-required")
	case tested == 0:
		return words.Say("grounds-nothing")
	}
	return words.Say("grounds-incomplete")
}
