package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

// Covered is a report with the name of its column in a coverage table, such as "kind".
type Covered struct {
	Name string
	*Report
}

// CoverageMarkdown renders a table that shows whether each report tested each check on at least one Service CIDR, and if not, why. Reasons are
// numbered by frequency. Reports with the same name, such as those of several suites, share a column.
func CoverageMarkdown(reports []Covered) string {
	var columns []string
	for _, g := range groupBy(reports, func(r Covered) string { return r.Name }) {
		columns = append(columns, g[0].Name)
	}
	cells := map[string][]coverageCell{} // keyed by check name, with a cell for each column
	for _, r := range reports {
		for _, c := range r.Checks {
			if cells[c.Check] == nil {
				cells[c.Check] = make([]coverageCell, len(columns))
			}
			cells[c.Check][slices.Index(columns, r.Name)].add(&c)
		}
	}
	names, count := slices.Sorted(maps.Keys(cells)), map[string]int{} // count maps each reason to the number of cells that have it
	for _, name := range names {
		for _, cell := range cells[name] {
			count[cell.reason]++
		}
	}
	delete(count, "")
	texts := slices.SortedFunc(maps.Keys(count), func(a, b string) int { return cmp.Or(count[b]-count[a], strings.Compare(a, b)) })

	var out strings.Builder
	head, line := "| |", "|---|"
	for _, name := range columns {
		head += " " + MarkdownText(name) + " |"
		line += "---:|"
	}
	fmt.Fprintf(&out, "%s\n%s\n", head, line)
	for _, state := range []struct{ status, title string }{
		{stateTested, "checks tested"}, {stateNotTested, "checks not tested"}, {stateNotApplicable, "checks not applicable"}, {"", "checks not selected"},
	} {
		fmt.Fprintf(&out, "| %s |", state.title)
		for i := range columns {
			n := 0
			for _, name := range names {
				if cells[name][i].status == state.status {
					n++
				}
			}
			fmt.Fprintf(&out, " %d |", n)
		}
		out.WriteString("\n")
	}
	out.WriteString("| requirements tested |")
	for _, name := range columns {
		decided := map[spec.ID]bool{}
		for _, r := range reports {
			for _, v := range r.Requirements {
				if r.Name == name && (v.Verdict == result.Conformant || v.Verdict == result.NonConformant) {
					decided[v.ID] = true
				}
			}
		}
		fmt.Fprintf(&out, " %d |", len(decided))
	}
	out.WriteString("\n")

	out.WriteString("\n## Reasons\n\nA plain number is the reason why a check was not tested. A number in parentheses is the reason why it does not apply.\n\n")
	for i, text := range texts {
		fmt.Fprintf(&out, "%d. %s\n", i+1, MarkdownText(text))
	}
	fmt.Fprintf(&out, "\n## Checks\n\n%s\n|---|%s\n", strings.Replace(head, "| |", "| check |", 1), strings.Repeat("---|", len(columns)))
	for _, name := range names {
		fmt.Fprintf(&out, "| %s |", MarkdownText(cmp.Or(idAndTitle(name), name)))
		for _, cell := range cells[name] {
			switch cell.status {
			case stateTested:
				out.WriteString(" tested |")
			case stateNotTested:
				fmt.Fprintf(&out, " %d |", slices.Index(texts, cell.reason)+1)
			case stateNotApplicable:
				fmt.Fprintf(&out, " (%d) |", slices.Index(texts, cell.reason)+1)
			default:
				out.WriteString(" – |")
			}
		}
		out.WriteString("\n")
	}
	return out.String()
}

// The states of a check in the coverage table.
const (
	stateTested        = "judged"
	stateNotTested     = "not judged"
	stateNotApplicable = "not bound"
)

// coverageCell is a cell of the coverage table: the state of a check, and the reason if it was not tested.
type coverageCell struct{ status, reason string }

// add merges a result into the cell. Tested takes precedence over not tested, and not tested over not applicable.
func (c *coverageCell) add(v *CheckVerdict) {
	state, why := stateTested, ""
	switch v.Verdict {
	case result.NotJudged:
		state, why = stateNotTested, oneLine(v.Reason)+v.judgedBy()
	case result.NotApplicable:
		state, why = stateNotApplicable, oneLine(v.Reason)
	}
	if order := []string{"", stateNotApplicable, stateNotTested, stateTested}; slices.Index(order, state) > slices.Index(order, c.status) {
		c.status, c.reason = state, why
	}
}
