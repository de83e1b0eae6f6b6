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

// The text formats in this file must not change. The file parses the messages in older reports, which lack structured outcomes, and
// it formats the lines that the `symptom` regular expressions in users' known-deviations files match.

// impliedOutcomes derives the outcome of each requirement from the other fields of a result whose Outcomes is empty.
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
			if o.Evidence == noAssertionReason {
				o.State = verdict.NoCase
			}
		case on == NonConformant:
			o.State = verdict.Violated
			if f != nil {
				o.Evidence, o.Cases, o.Incidental = f.Message, symptomLinesOfMessage(f.Message), f.Diagnosed
				o.SetUp = f.SetUp && slices.Index(f.Violated, id) == 0
			}
		case f != nil:
			o.State = verdict.NotReached
		}
		all = append(all, withReasonFromText(o))
	}
	return all
}

// RecordedBeforeReasons is like Recorded, for reports older than format revision 4. It infers each outcome's missing Reason from its text.
func (r *Result) RecordedBeforeReasons() []Outcome {
	all := slices.Clone(r.Recorded())
	for i := range all {
		all[i] = withReasonFromText(all[i])
	}
	return all
}

func withReasonFromText(o Outcome) Outcome {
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

// symptomLinesOfMessage returns one line for each failed row of the table in a failure message, prefixed with the text above
// the table. A message without a table becomes a single line.
func symptomLinesOfMessage(message string) (cases []string) {
	heading, rows, isTable := strings.Cut(message, "\n✗")
	if !isTable {
		return []string{collapseWhitespace(message)}
	}
	heading = heading[:max(0, strings.LastIndex(heading, "\n"))] // drop the last line, which holds the column names
	for row := range strings.Lines("✗" + rows) {
		if strings.HasPrefix(row, "✗") || strings.Contains(row, "more failing rows") && !strings.HasPrefix(row, "and 0 ") {
			cases = append(cases, collapseWhitespace(heading+" "+tableCellSeparator.ReplaceAllString(strings.TrimSpace(row), " | ")))
		}
	}
	return cases
}

var tableCellSeparator = regexp.MustCompile(` {2,}`)

func collapseWhitespace(text string) string { return strings.Join(strings.Fields(text), " ") }

const setUpFailurePrefix = "the set-up failed, before the change that the check is about"

// symptomLines returns the lines that the symptom regexp of a known deviation must match: one per failed case, or else the whole message.
func symptomLines(message string, cases []verdict.Case) (lines []string) {
	for i := range cases {
		if line := cases[i].Line; line != "" && !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	if len(lines) == 0 {
		return []string{collapseWhitespace(message)}
	}
	return lines
}

func formatSymptomLine(step string, within time.Duration, relapses int, cells ...string) string {
	heading := "when: " + step + " not met"
	if relapses > maxStableRelapses {
		heading = fmt.Sprintf("after: %s the expected state was reached %d times but never remained stable", step, relapses)
	} else if within > 0 {
		heading = fmt.Sprintf("after: %s not met within %s", step, within)
	}
	return collapseWhitespace(heading + " ✗ | " + strings.Join(cells, " | "))
}

// addSymptomLines sets the Line of each recorded case that failed to the text of its row in the failure table. Cases may share a row.
func addSymptomLines(recorded []verdict.Case, within time.Duration, relapses int, failed []Case, outcomes [][]candidate.Outcome) {
	rows := groupIntoRows(failed, outcomes)
	for i := range recorded {
		if recorded[i].Met {
			continue
		}
		own := groupIntoRows(failed[:1], outcomes)[0]
		r := rows[slices.IndexFunc(rows, func(r tableRow) bool {
			return r.clientDetails == own.clientDetails && r.expected == own.expected && r.observed == own.observed &&
				slices.Contains(r.clients, own.clients[0]) && slices.Contains(r.destinations, own.destinations[0])
		})]
		recorded[i].Line = formatSymptomLine(recorded[i].Step, within, relapses, clientsText(r.clients)+r.clientDetails, joinTruncated(r.destinations, maxListedDestinations), r.expected, r.observed)
		failed, outcomes = failed[1:], outcomes[1:]
	}
}

// KnownSymptom reports whether every failed case in a failure message matches the symptom of a known deviation of the running
// check. It considers only deviations that have a `symptom` regexp or no description at all.
//
// Deprecated: Use [KnownBug], which matches facts instead of a message.
func KnownSymptom(message string) bool { return matchesKnownSymptom(symptomLinesOfMessage(message)) }

func matchesKnownSymptom(lines []string) bool {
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
