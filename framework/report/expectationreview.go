package report

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// reviewExpectations records the known deviations that no longer describe the candidate. covered holds the verdicts of
// the checks that each one matched. A shard only stores the list, because the review needs the results of all shards.
func (r *Report) reviewExpectations(run *Run, covered [][]check.Verdict) {
	list := &run.Expectations
	if run.Selection.ofShard() {
		r.Expectations, r.BuiltInExpectations, r.FailOnUnexpectedPass = list.Deviations, list.BuiltIn, list.FailOnUnexpectedPass
		return
	}
	r.noteOtherSymptoms(run)
	for i, verdicts := range covered {
		x := &list.Deviations[i]
		passed := !x.Intermittent && slices.Contains(verdicts, check.Conformant) &&
			!slices.Contains(verdicts, check.NonConformant) && !slices.Contains(verdicts, check.Unknown)
		switch builtIn := list.builtIn(x); {
		case x.Universal: // nobody has to fail as Kubernetes does
		case passed && builtIn && !list.FailOnUnexpectedPass:
			r.noteExpectation("built-in known deviation %s did not occur; this build may include a fix", x.Requirement)
		case passed:
			r.UnexpectedPasses = append(r.UnexpectedPasses, *x)
		case builtIn:
			if list.FailOnUnexpectedPass && len(verdicts) > 0 && x.expired(run.Started) {
				r.noteExpectation("built-in known deviation %s has been due for review since %s", x.Requirement, x.Expires)
			}
		case x.expired(run.Started):
			r.noteExpectation("expectation %d (%s) expired on %s and no longer covers failures; extend or remove it", i+1, x.Requirement, x.Expires)
		case len(verdicts) == 0:
			if cause := r.whyUnmatched(x); cause != "" {
				r.noteExpectation("expectation %d (%s) matches nothing: %s", i+1, x.Requirement, cause)
			}
		}
	}
}

// noteOtherSymptoms explains each failure that a known deviation names but does not cover.
func (r *Report) noteOtherSymptoms(run *Run) {
	for i := range r.Checks {
		c := &r.Checks[i]
		for _, d := range c.record(run.deviationsOf(c.found())).Deviations {
			for _, o := range c.Outcomes {
				other := slices.IndexFunc(o.Cases, func(text string) bool { return d.Symptom != nil && !d.Symptom.MatchString(text) })
				switch {
				case o.Requirement != d.Requirement || o.State != verdict.Violated || c.For(o.Requirement).KnownDeviation != nil:
				case other >= 0:
					r.noteExpectation("the known deviation of %s has another symptom than this: %s", o.Requirement, cut(o.Cases[other], blockWidth))
				case len(d.Signatures) > 0:
					r.noteExpectation("the known deviation of %s lists other cases than those that failed", o.Requirement)
				}
			}
		}
	}
}

func (r *Report) noteExpectation(format string, args ...any) {
	if note := fmt.Sprintf(format, args...); !slices.Contains(r.ExpectationNotes, note) {
		r.ExpectationNotes = append(r.ExpectationNotes, note)
	}
}

// whyUnmatched explains why x matched no result. It returns "" if a partial run left out the whole requirement.
func (r *Report) whyUnmatched(x *Expectation) string {
	var names []string
	named := false
	for i := range r.Checks {
		if c := &r.Checks[i]; slices.Contains(c.Requirements, x.Requirement) {
			names = append(names, c.Check)
			named = named || x.names(c.Requirements, c.Check, &r.Candidate)
		}
	}
	switch excluded := x.excludes(&r.Candidate); {
	case len(names) == 0 && (r.NotRun > 0 || r.Selection != nil && r.Selection.Partial()):
		return ""
	case len(names) == 0:
		return "this run has no check for that requirement"
	case excluded != "":
		return excluded
	case named:
		return "its checks failed on a different requirement"
	}
	return fmt.Sprintf("check pattern %q matches no check of that requirement in this run; it must match a whole name, such as %q", x.Check, slices.Min(names))
}
