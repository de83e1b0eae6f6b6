package publicbugs

import (
	"fmt"
	"strings"

	"github.com/service-conformance/conformance/internal/catalogue/realbugs"
)

// classSection describes the page section of one realbugs.BugClass. column and cell give the heading and content of its table's last column.
type classSection struct {
	name           realbugs.BugClass
	title, meaning string
	column         string
	cell           func(*realbugs.RealBug) string
}

var classSections = []classSection{
	{realbugs.BugReproduced, "Reproduced on the affected release", "A check failed on a real component that has the bug.",
		"Evidence", func(b *realbugs.RealBug) string { return fmt.Sprintf("[`%s`](../../%[1]s)", b.Evidence) }},
	{realbugs.BugSameTrigger, "Same trigger on a fault", "A check makes the bug's trigger, and catches a fault that behaves like the bug.",
		"Fault", func(b *realbugs.RealBug) string { return "`" + b.Fault + "`" }},
	{realbugs.BugRelated, "Related only", "Checks test the behavior, but the fault is coarser or different, or the trigger is unconfirmed. The real bug may pass.",
		"Reason", noteCell},
	{realbugs.BugNotCovered, "Not covered", "The trigger is known, and no check or fault has it.", "Reason", noteCell},
	{realbugs.BugDuplicate, "Duplicate", "Another entry reports the same bug.",
		"Duplicate of", func(b *realbugs.RealBug) string { return issueLink(&realbugs.RealBug{Issue: b.DuplicateOf}) }},
	{realbugs.BugNotAServiceBug, "Not a Service bug", "The report describes no defect in a Service implementation.", "Reason", noteCell},
}

func noteCell(b *realbugs.RealBug) string { return b.Note }

func issueLink(b *realbugs.RealBug) string { return fmt.Sprintf("[%s](%s)", b.Issue, b.URL()) }

const introductionFormat = `<!-- Generated from fixtures/realbugs.yaml by "make generate". Do not edit. -->

# Public bugs

The checks catch **%d of %d** distinct Service bugs from %d public reports. Only the first two classes below count as caught.

The classes are model-labelled. A model compared each report with the fault and the check, and only the first class involves a run on the real component.
Many checks were written from these reports, so the share does not predict how many new bugs are caught.

The *basis* of a class is an excerpt of the upstream report, or only a one-line summary of it.
A summary is not enough for the second class, so some bugs that are listed as related may in fact be caught.

| Class | Meaning | Reports | From a summary |
|---|---|--:|--:|
`

// Markdown returns the content of docs/contributing/public-bugs.md. It depends only on its argument, so no self-test has to run first.
func Markdown(bugs []realbugs.RealBug) string {
	var overview, tables strings.Builder
	caught, distinct := 0, 0
	for _, c := range classSections {
		fmt.Fprintf(&tables, "\n## %s\n\n| Report | Bug | Basis | %s |\n|---|---|---|---|\n", c.title, c.column)
		reports, fromSummary := 0, 0
		for i := range bugs {
			b := &bugs[i]
			if b.Class != c.name {
				continue
			}
			reports++
			if b.Basis == realbugs.BasisSummary {
				fromSummary++
			}
			fmt.Fprintf(&tables, "| %s | %s | %s | %s |\n", issueLink(b), b.About, b.Basis, c.cell(b))
		}
		fmt.Fprintf(&overview, "| %s (`%s`) | %s | %d | %d |\n", c.title, c.name, c.meaning, reports, fromSummary)
		if c.name.IsCaught() {
			caught += reports
		}
		if c.name.Counted() {
			distinct += reports
		}
	}
	return fmt.Sprintf(introductionFormat, caught, distinct, len(bugs)) + overview.String() + tables.String()
}
