package report

import (
	"cmp"
	"fmt"
	"io"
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

// shortList joins the first of the names, and says how many more there are.
func shortList[S ~string](names []S, most int) string {
	text := plaintext.List(names[:min(len(names), most)])
	if n := len(names) - most; n > 0 {
		text += fmt.Sprintf(" and %d more", n)
	}
	return text
}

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
	r.writeSummary(w, p, exitCode, fmt.Sprintf(" (exit code %d)", exitCode))
}

// WriteStoredSummary is like WriteSummary, for a command whose exit code is not the run's.
func (r *Report) WriteStoredSummary(w io.Writer) { r.writeSummary(w, Palette{}, r.ExitCode(), "") }

func (r *Report) writeSummary(w io.Writer, p Palette, exitCode int, suffix string) {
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
	for _, b := range r.BehaviorRows() {
		write(summaryRow{Label: b.Name, Items: []summaryItem{{Text: verbatim(b.String()), Class: b.Class}}})
	}
	fmt.Fprintln(w)
	for _, row := range r.summary() {
		write(row)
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
