package result

import (
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Outcome is what one run of a check has shown about one requirement.
type Outcome = verdict.Outcome

// Recorded returns an outcome for each requirement. If Outcomes is empty, as for a plain pass, they are derived from the other fields.
func (r *Result) Recorded() []Outcome {
	if len(r.Outcomes) > 0 {
		return r.Outcomes
	}
	var all []Outcome
	for i, id := range r.Requirements {
		if slices.Contains(r.Requirements[:i], id) {
			continue
		}
		o := Outcome{Requirement: id, State: verdict.Inconclusive, Evidence: r.Reason, TestedBy: r.JudgedBy}
		switch on, f, gap := r.VerdictOn(id), r.Failure, r.Gap(id); {
		case on == Conformant:
			o.State = verdict.Held
		case on == NotApplicable:
			o.State = verdict.Inapplicable
		case on == NotJudged:
			o.State = verdict.LeftOut
			if gap != nil {
				o.Evidence, o.TestedBy = gap.Reason, gap.TestedBy
			}
		case on == NonConformant:
			o.State = verdict.Violated
			if f != nil {
				o.Evidence, o.Incidental, o.SetUp = f.Message, f.Diagnosed, f.SetUp && slices.Index(f.Violated, id) == 0
			}
		case f != nil:
			o.State = verdict.NotReached
		}
		all = append(all, o)
	}
	return all
}

// Interrupted reports whether the run ended before the check did.
func (r *Result) Interrupted() bool {
	return slices.ContainsFunc(r.Recorded(), func(o Outcome) bool { return o.Reason == verdict.Interrupted })
}

// AllAttempts returns the results of the earlier attempts of a retried check, followed by this result.
func (r *Result) AllAttempts() []verdict.Attempt {
	last := verdict.Attempt{State: verdict.Held, Outage: r.Outage}
	for _, o := range r.Recorded() {
		if o.State == verdict.Inconclusive {
			last.State, last.Reason, last.Evidence = o.State, o.Reason, o.Evidence
		}
	}
	return append(slices.Clip(r.Attempts), last)
}

// WithOutcomes returns the result with these outcomes, and with the fields that summarize them: Verdict, Reason, JudgedBy,
// Untested, and the requirements that Failure names.
func (r Result) WithOutcomes(outcomes []Outcome) Result {
	var f Failure
	if r.Failure != nil {
		f = *r.Failure
	}
	f.Violated, f.Undecided, f.Diagnosed, f.SetUp = nil, nil, false, false
	r.Outcomes, r.Verdict, r.Untested, r.Failure = outcomes, "", nil, nil
	for _, o := range outcomes {
		on := o.State.Verdict()
		if verdict.Worse(r.Verdict, on) != r.Verdict {
			r.Verdict, r.Reason, r.JudgedBy = on, o.Evidence, o.TestedBy
		}
		if !slices.Contains(r.Requirements, o.Requirement) {
			r.Requirements = append(slices.Clip(r.Requirements), o.Requirement)
		}
		switch on {
		case NonConformant:
			f.Violated, f.Diagnosed, f.SetUp = append(f.Violated, o.Requirement), f.Diagnosed || o.Incidental, f.SetUp || o.SetUp
		case Unknown:
			f.Undecided = append(f.Undecided, o.Requirement)
		case NotJudged:
			r.Untested = append(r.Untested, Gap{Requirement: o.Requirement, Reason: o.Evidence, TestedBy: o.TestedBy})
		}
	}
	switch r.Verdict {
	case NonConformant:
		r.Failure, r.Reason = &f, ""
	case Conformant:
		r.Reason, r.JudgedBy = "", ""
	default:
		r.Untested = nil
	}
	return r
}

// FollowsFromOutcomes reports whether Outcomes has one valid entry for each requirement, and the rest of the result agrees with them.
func (r *Result) FollowsFromOutcomes() bool {
	var ids []spec.ID
	for _, o := range r.Outcomes {
		ids = append(ids, o.Requirement)
		if o.State.Verdict() == "" {
			return false
		}
	}
	slices.Sort(ids)
	return slices.Equal(ids, slices.Compact(slices.Sorted(slices.Values(r.Requirements)))) && reflect.DeepEqual(*r, r.WithOutcomes(r.Outcomes))
}

// MarkInterrupted gives the outcomes of an inconclusive result the reason that the run was interrupted.
func (r *Result) MarkInterrupted() {
	r.Outcomes = r.Recorded()
	for i := range r.Outcomes {
		r.Outcomes[i].Reason = verdict.Interrupted
	}
}
