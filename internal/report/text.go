package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Palette colours words on a terminal; the zero Palette leaves them plain.
type Palette struct{ Red, Yellow, Green, Reset string }

// Colours is the palette of a terminal.
var Colours = Palette{Red: "\x1b[31m", Yellow: "\x1b[33m", Green: "\x1b[32m", Reset: "\x1b[0m"}

// listedResidue bounds the list of what a run has left.
const listedResidue = 5

func shortList[S ~string](names []S, most int) string { return plaintext.ShortList(names, most) }

// ResidueLine says in one line what is left of the run; empty where nobody looked.
func (r *Report) ResidueLine() string {
	switch {
	case r.Residue == nil:
		return ""
	case len(r.Residue.Left) == 0:
		return "none (" + strings.Join(r.Residue.Looked, ", ") + ")"
	}
	return shortList(r.Residue.Left, listedResidue)
}

// summaryMargin is the width of the summary's first column.
const summaryMargin = 21

// WriteSummary writes the closing lines of a run: the verdict, the six behaviors, each failure in a sentence, and what
// it would take to test the rest.
func (r *Report) WriteSummary(w io.Writer, p Palette) { r.WriteSummaryExiting(w, p, r.ExitCode()) }

// WriteSummaryExiting is like WriteSummary, for a process that exits with the given code.
func (r *Report) WriteSummaryExiting(w io.Writer, p Palette, exitCode int) {
	if exitCode == ExitConformant && r.Selection.failsOnEveryLevel() {
		r.writeSummary(w, p, exitCode, " (exit code 0)", r.briefSummary())
		return
	}
	r.writeSummary(w, p, exitCode, fmt.Sprintf(" (exit code %d)", exitCode), r.fullSummary(maxSummaryFailures))
}

// WriteStoredSummary is like WriteSummary, for a command whose exit code is not the run's. It lists every bug.
func (r *Report) WriteStoredSummary(w io.Writer) {
	r.writeSummary(w, Palette{}, r.ExitCode(), "", r.fullSummary(len(r.Checks)))
}

// fullSummary returns a row for each behavior, an empty one, and the rows of the summary.
func (r *Report) fullSummary(maxBugs int) (rows []summaryRow) {
	for _, b := range r.BehaviorRows() {
		rows = append(rows, summaryRow{Label: b.Name, Items: []summaryItem{{Text: verbatim(b.String()), Class: b.Class}}})
	}
	return slices.Concat(rows, []summaryRow{{}}, r.summaryOf(maxBugs))
}

// briefSummary returns the rows for a job that passed with its expectations file. What every such run has takes one line a row, and the
// reports have the rest. What needs attention, such as a retry or an entry that can be removed, is shown in full.
func (r *Report) briefSummary() (rows []summaryRow) {
	for _, row := range r.summary() {
		keep := map[string]int{"expected-failure": 2, "known-deviation": 1, "not-tested": 1}[row.Label]
		switch {
		case row.Label == "of-profiles", row.Label == "known-deviation" && len(row.Items) == 1: // the row of requirements counts them
			continue
		case keep > 0:
			more := len(row.Items) > keep
			row.Items = row.Items[:min(keep, len(row.Items))]
			for i, item := range row.Items {
				row.Items[i] = summaryItem{Text: verbatim(abridge(item.String(), more && i == keep-1))}
			}
		}
		rows = append(rows, row)
	}
	return rows
}

// abridge shortens an item of the summary to one line. It refers to the report if it leaves something out, or if more follows.
func abridge(text string, more bool) string {
	const width, reference = textWidth - summaryMargin, " … see " + MarkdownFile
	if !more && len(text) <= width {
		return text
	}
	return wrap(text, width-len(reference), width)[0] + reference
}

func (r *Report) writeSummary(w io.Writer, p Palette, exitCode int, suffix string, rows []summaryRow) {
	colours := map[string]string{"good": p.Green, "bad": p.Red, "unknown": p.Yellow}
	paint := func(class, text string) string {
		if colours[class] == "" {
			return text
		}
		return colours[class] + text + p.Reset
	}
	write := func(row summaryRow) {
		heading := words.Say(row.Label).String()
		heading = paint(row.Class, heading) + strings.Repeat(" ", max(1, summaryMargin-2-len(heading)))
		for _, item := range row.Items {
			for i, line := range wrap(item.String(), textWidth-summaryMargin, textWidth-summaryMargin-2) {
				fmt.Fprintf(w, "  %s%s%s\n", heading, strings.Repeat("  ", min(i, 1)), paint(item.Class, visible(line)))
				heading = strings.Repeat(" ", summaryMargin-2)
			}
		}
	}
	class := map[int]string{ExitConformant: "good", ExitNonConformant: "bad"}[exitCode]
	grounds, builtIn := r.grounds().String(), r.Candidate.Tier == referenceName
	if builtIn {
		grounds += ", on the built-in reference"
	}
	fmt.Fprintf(w, "verdict: %s, %s%s\n", paint(cmp.Or(class, "unknown"), r.withScope(r.headline()).String()), grounds, suffix)
	for _, row := range rows {
		if row.Label == "" {
			fmt.Fprintln(w)
		} else {
			write(row)
		}
	}
	if builtIn && len(r.Candidate.Faults) == 0 {
		write(summaryRow{"note", "unknown", itemsOf(verbatim("no cluster was tested; use --tier cluster for that of your kubeconfig, or --tier kind"))})
	}
	if o := r.Overview(); r.Submitter != nil {
		write(summaryRow{Label: "subject", Items: itemsOf(append([]words.Phrase{verbatim(o.Title), words.Say("scope-is", o.Scope)}, o.caveats()...)...)})
	} else if o.NewerThanSupported != "" {
		write(summaryRow{"note", "unknown", itemsOf(words.Say("newer-caveat", o.NewerThanSupported))})
	}
}
