package report

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/service-conformance/conformance/framework/words"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Palette colours words on a terminal; the zero Palette leaves them plain.
type Palette struct{ Red, Yellow, Green, Dim, Reset string }

// Colours is the palette of a terminal.
var Colours = Palette{Red: "\x1b[31m", Yellow: "\x1b[33m", Green: "\x1b[32m", Dim: "\x1b[2m", Reset: "\x1b[0m"}

// listedEnded bounds the list of programs that ended by themselves.
const listedEnded = 5

// listedResidue bounds the list of what a run has left.
const listedResidue = 5

// shortList joins the first of the names, and says how many more there are.
func shortList(names []string, most int) string {
	text := strings.Join(names[:min(len(names), most)], ", ")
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

// WriteSummary writes the closing lines of a run: whether it passed, what failed, what was not tested and what would
// test it.
func (r *Report) WriteSummary(w io.Writer, p Palette) {
	for _, note := range r.ExpectationNotes {
		fmt.Fprintf(w, "note: %s\n", visible(oneLine(note)))
	}
	for _, x := range r.UnexpectedPasses {
		fmt.Fprintf(w, "%sexpected to fail, but passed%s  %s: %s\n", p.Red, p.Reset, visible(string(x.Requirement)), oneLine(x.Reason))
	}
	for _, e := range r.Ended[:min(len(r.Ended), listedEnded)] {
		fmt.Fprintf(w, "%sexited unexpectedly%s  %s: %s\n    log in the report directory: %s\n", p.Red, p.Reset, visible(e.Program), plaintext.Lines(e.How), visible(e.Log))
	}
	if n := len(r.Ended) - listedEnded; n > 0 {
		fmt.Fprintf(w, "and %s exited unexpectedly: see report.json\n", counted(n, "more component"))
	}
	if r.Residue != nil && len(r.Residue.Left) > 0 {
		fmt.Fprintf(w, "%sleaked resources%s  %s\n", p.Yellow, p.Reset, visible(r.ResidueLine()))
	}
	for _, line := range r.ObjectionLines() {
		fmt.Fprintln(w, line)
	}
	if r.NotRun > 0 {
		fmt.Fprintf(w, "%s did not run\n", counted(r.NotRun, "check"))
	}
	if o := r.Overview(); r.Submitter != nil {
		fmt.Fprintf(w, "subject: %s\nscope: %s\n", o.Title, o.Scope)
		for _, caveat := range o.caveats() {
			fmt.Fprintln(w, caveat)
		}
	}
	colour := cmp.Or(map[int]string{ExitConformant: p.Green, ExitNonConformant: p.Red}[r.ExitCode()], p.Yellow)
	fmt.Fprintf(w, "%s%s%s\n", colour, r.headline(), p.Reset)
	for _, row := range append(r.summary(), r.behaviorsRow(), r.profilesRow()) {
		heading := words.Say(row.Label).String()
		for _, item := range row.Items {
			fmt.Fprintf(w, "  %-12s  %s\n", heading, item)
			heading = ""
		}
	}
	fmt.Fprintf(w, "verdict: %s%s%s   %.1f s, seed %d\n", colour, r.verdictLine(r.verdictWith("")), p.Reset, r.Seconds, r.Seed)
}

// headline says whether the run passed.
func (r *Report) headline() string {
	switch code := r.ExitCode(); {
	case code == ExitUnknown:
		return "INCONCLUSIVE: the run did not reach a verdict"
	case r.Verdict == Unlisted:
		return "FAILED: a known deviation did not occur"
	case code == ExitNonConformant:
		return "FAILED: not every MUST requirement is met"
	case r.Verdict == AsExpected:
		return "PASSED: only the expected MUST requirements failed"
	case r.Standing() == InPart:
		return "PASSED: no MUST requirement failed, but some checks were not run"
	}
	return "PASSED: no MUST requirement failed"
}
