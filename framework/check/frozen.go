package check

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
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
			o.State = verdict.LeftOut
			if gap != nil {
				o.Evidence, o.TestedBy = gap.Reason, gap.TestedBy
			}
			if o.Evidence == notReached {
				o.State = verdict.NoCase
			}
		case on == NonConformant:
			o.State = verdict.Violated
			if f != nil {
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

func flat(text string) string { return strings.Join(strings.Fields(text), " ") }

const inSetUp = "the set-up failed, before the change that the check is about"

// frozenCases returns what a symptom matches of a failed assertion: the lines of its cases, or else its whole message.
func frozenCases(message string, cases []verdict.Case) (lines []string) {
	for i := range cases {
		if line := cases[i].Line; line != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 {
		return []string{flat(message)}
	}
	return lines
}

func frozenLine(step string, within time.Duration, relapses int, cells ...string) string {
	heading := "when: " + step + " not met"
	if relapses > maxStableRelapses {
		heading = fmt.Sprintf("after: %s the expected state was reached %d times but never remained stable", step, relapses)
	} else if within > 0 {
		heading = fmt.Sprintf("after: %s not met within %s", step, within)
	}
	return flat(heading + " ✗ | " + strings.Join(cells, " | "))
}

// addFrozenLines gives each failed case of traffic the line of the row that it shares with others.
func addFrozenLines(recorded []verdict.Case, within time.Duration, relapses int, failed []Case, outcomes [][]candidate.Outcome) {
	rows := foldCases(failed, outcomes)
	for i := range recorded {
		if recorded[i].Met {
			continue
		}
		own := foldCases(failed[:1], outcomes)[0]
		r := rows[slices.IndexFunc(rows, func(r row) bool {
			return r.with == own.with && r.expected == own.expected && r.observed == own.observed &&
				slices.Contains(r.clients, own.clients[0]) && slices.Contains(r.destinations, own.destinations[0])
		})]
		recorded[i].Line = frozenLine(recorded[i].Step, within, relapses, clientsText(r.clients)+r.with, listed(r.destinations, listedDestinations), r.expected, r.observed)
		failed, outcomes = failed[1:], outcomes[1:]
	}
}

// KnownSymptom reports whether a failure message shows only the symptom of a known deviation of the running check. It knows
// only entries with a symptom or without any description.
//
// Deprecated: Use [KnownBug], which matches facts instead of a message.
func KnownSymptom(message string) bool { return knownSymptom(failedCases(message)) }

func knownSymptom(lines []string) bool {
	for glob, symptoms := range setup.KnownSymptoms {
		if current == nil || !slices.Contains(current.declared.Requirements, spec.ID(glob)) && !spec.MatchesCheck(spec.Glob(glob), current.declared.Name) {
			continue
		}
		for _, symptom := range symptoms {
			if !slices.ContainsFunc(lines, func(line string) bool { ok, _ := regexp.MatchString(symptom, line); return !ok }) {
				return true
			}
		}
	}
	return false
}
