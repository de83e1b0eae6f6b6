package check

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Outcome is what one run of a check has shown about one requirement. Its Go type is not a stable API.
type Outcome = verdict.Outcome

// Recorded returns an outcome for each requirement. A result without Outcomes, such as one of an older report, implies them.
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
			if o.State = verdict.LeftOut; gap != nil {
				o.Evidence, o.TestedBy = gap.Reason, gap.TestedBy
			}
			if o.Evidence == notReached {
				o.State = verdict.NoCase
			}
		case on == NonConformant:
			if o.State = verdict.Violated; f != nil {
				o.Evidence, o.Cases, o.Incidental = f.Message, failedCases(f.Message), f.Diagnosed
				o.SetUp = f.SetUp && slices.Index(f.Violated, id) == 0
			}
		case f != nil:
			o.State = verdict.NotReached
		}
		all = append(all, o)
	}
	return all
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
		on := Verdict(o.State.Verdict())
		if Worse(r.Verdict, on) != r.Verdict {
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
		if ids = append(ids, o.Requirement); o.State.Verdict() == "" {
			return false
		}
	}
	slices.Sort(ids)
	return slices.Equal(ids, slices.Compact(slices.Sorted(slices.Values(r.Requirements)))) && reflect.DeepEqual(*r, r.WithOutcomes(r.Outcomes))
}

// failedCases turns a failure message into one line for each failed row of its table, each with the text above the table. A
// message without a table is one case.
func failedCases(message string) (cases []string) {
	flat := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	heading, rows, isTable := strings.Cut(message, "\n✗")
	if !isTable {
		return []string{flat(message)}
	}
	heading = heading[:max(0, strings.LastIndex(heading, "\n"))] // without the names of the columns
	for row := range strings.Lines("✗" + rows) {
		if strings.HasPrefix(row, "✗") || strings.Contains(row, "more failing rows") && !strings.HasPrefix(row, "and 0 ") {
			cases = append(cases, flat(heading+" "+betweenCells.ReplaceAllString(strings.TrimSpace(row), " | ")))
		}
	}
	return cases
}

var betweenCells = regexp.MustCompile(` {2,}`)
