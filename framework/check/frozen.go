package check

import (
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Frozen: this file reads the text of results that have no typed record, and writes the text that symptoms match. Stored
// reports and users' expectation files depend on both.

// impliedOutcomes returns the outcomes of a result that stores none.
func (r *Result) impliedOutcomes() []Outcome {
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
		all = append(all, withReasonOfText(o))
	}
	return all
}

// RecordedBeforeReasons is Recorded for a result of a report below revision 4, whose outcomes have no Reason.
func (r *Result) RecordedBeforeReasons() []Outcome {
	all := slices.Clone(r.Recorded())
	for i := range all {
		all[i] = withReasonOfText(all[i])
	}
	return all
}

func withReasonOfText(o Outcome) Outcome {
	switch {
	case o.State == verdict.Inconclusive && o.Evidence == Interrupted:
		o.Reason = verdict.Interrupted
	case o.State == verdict.Inconclusive && strings.Contains(o.Evidence, candidate.SetupFailed):
		o.Reason = verdict.SetupFailed
	case o.State == verdict.LeftOut && strings.HasPrefix(o.TestedBy, ByAnotherRange):
		o.Reason = verdict.OtherServiceCIDR
	}
	return o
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
