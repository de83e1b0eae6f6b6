package collection

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// NotClaimed is the matrix cell of a requirement that a report does not contain.
const NotClaimed = "not claimed"

// Matrix compares reports. It has a column for each report and a row for each requirement.
type Matrix struct {
	// Reports are the columns.
	Reports []string `json:"reports"`
	// Catalogues are the catalogue versions of the columns.
	Catalogues []string `json:"catalogues"`
	// Requirements are the rows, in the order of their IDs.
	Requirements []Row `json:"requirements"`
	// Declarations are the behaviors that each implementation states it has chosen, where several are allowed.
	Declarations []Declared `json:"declarations"`
}

func (m *Matrix) resultText(row Row, column int) string {
	v := row.Verdicts[column]
	if v == NotClaimed {
		v = "not in the report"
	}
	return words.Result(v).String()
}

// Row is a requirement with its stored verdict in each report.
type Row struct {
	ID       spec.ID    `json:"id"`
	Level    spec.Level `json:"level"`
	Verdicts []string   `json:"verdicts"`
	// Behavior is the statement of a requirement that holds in one mode of kube-proxy, and does not apply to another mode in the matrix.
	Behavior string `json:"behavior,omitempty"`
}

// Declared is a declaration with its value in each report, or "" if the report has none.
type Declared struct {
	Name   spec.Declarable `json:"name"`
	About  string          `json:"about"`
	Values []string        `json:"values"`
}

// Differs reports whether the reports that tested the requirement disagree, or it tells two proxy modes apart.
func (r Row) Differs() bool {
	return r.Behavior != "" || len(distinctValues(r.Verdicts, NotClaimed, "not judged", "not applicable")) > 1
}

func (r Row) behaviorSuffix() string { return strings.TrimSuffix(": "+r.Behavior, ": ") }

// Differs reports whether the implementations declare different values.
func (d Declared) Differs() bool { return len(distinctValues(d.Values, "")) > 1 }

func distinctValues(values []string, ignored ...string) []string {
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(values))), func(v string) bool { return slices.Contains(ignored, v) })
}

// Compare builds the matrix of the entries.
func Compare(all []Entry) *Matrix {
	m := &Matrix{}
	rows, declared := map[spec.ID]*Row{}, map[spec.Declarable]*Declared{}
	for i := range all {
		m.Reports = append(m.Reports, all[i].Name())
		m.Catalogues = append(m.Catalogues, catalogues.Name(all[i].Report.Catalogue))
		for _, v := range all[i].Report.Requirements {
			row := rows[v.ID]
			if row == nil {
				row = &Row{ID: v.ID, Level: v.Level, Verdicts: slices.Repeat([]string{NotClaimed}, len(all))}
				rows[v.ID] = row
			}
			row.Verdicts[i] = v.Words()
			if q := spec.Default().Get(v.ID); q != nil && v.OfOneMode() && v.Verdict == result.Conformant && slices.ContainsFunc(all, func(other Entry) bool {
				mode := other.Report.Candidate.ProxyMode
				return mode != "" && mode != all[i].Report.Candidate.ProxyMode && other.Report.ByID()[v.ID].Verdict == result.NotApplicable
			}) {
				row.Behavior = q.Statement
			}
		}
		for name, value := range all[i].Report.Candidate.Declarations {
			d := declared[name]
			if d == nil {
				d = &Declared{Name: name, About: spec.About(name), Values: make([]string, len(all))}
				declared[name] = d
			}
			d.Values[i] = value
		}
	}
	for _, id := range slices.Sorted(maps.Keys(rows)) {
		m.Requirements = append(m.Requirements, *rows[id])
	}
	for _, name := range slices.Sorted(maps.Keys(declared)) {
		m.Declarations = append(m.Declarations, *declared[name])
	}
	return m
}

var resultSymbols = map[string]string{"passed": "+", "failed": "X", "known deviation": "k", "inconclusive": "?", "not tested": "n", "not applicable": "-", "not in the report": "."}

const symbolLegend = "+ passed  X failed  k known deviation  ? inconclusive  n not tested  - not applicable  . not in the report"

// WriteText writes the matrix for a terminal, with a column for each report. It omits rows on which the reports agree, unless all is true.
func (m *Matrix) WriteText(w io.Writer, p report.Palette, all bool) {
	for i, name := range m.columnTitles(plaintext.Line) {
		fmt.Fprintf(w, "%2d  %s\n", i+1, name)
	}
	colors := map[string]string{"X": p.Red, "?": p.Yellow, "k": p.Yellow, "+": p.Green}
	var head strings.Builder
	for i := range m.Reports {
		fmt.Fprintf(&head, "%3d", i+1)
	}
	fmt.Fprintf(w, "\n%s  requirement\n", head.String())
	shown := 0
	for _, row := range m.Requirements {
		if !all && !row.Differs() {
			continue
		}
		shown++
		for i := range row.Verdicts {
			sign := resultSymbols[m.resultText(row, i)]
			fmt.Fprintf(w, "  %s%s%s", colors[sign], sign, p.Reset)
		}
		fmt.Fprintf(w, "  %s (%s)%s\n", row.ID, row.Level, row.behaviorSuffix())
	}
	fmt.Fprintf(w, "%s\n%s\n", m.rowCountLine(shown), symbolLegend)
	for _, d := range m.Declarations {
		if !all && !d.Differs() {
			continue
		}
		fmt.Fprintf(w, "\n%s\n", plaintext.Line(string(d.Name)+": "+d.About))
		for _, value := range distinctValues(d.Values, "") {
			fmt.Fprintf(w, "    %s\n", plaintext.Line(value+": "+strings.Join(d.reportsDeclaring(value, m.Reports), ", ")))
		}
	}
}

// WriteMarkdown writes the matrix for a pull request or a step summary.
func (m *Matrix) WriteMarkdown(w io.Writer, all bool) {
	fmt.Fprintf(w, "| requirement | level | %s |\n|---|---|%s\n", strings.Join(m.columnTitles(report.MarkdownText), " | "), strings.Repeat("---|", len(m.Reports)))
	shown := 0
	for _, row := range m.Requirements {
		if !all && !row.Differs() {
			continue
		}
		shown++
		var cells []string
		for i := range row.Verdicts {
			cells = append(cells, m.resultText(row, i))
		}
		fmt.Fprintf(w, "| `%s`%s | %s | %s |\n", row.ID, report.MarkdownText(row.behaviorSuffix()), row.Level, strings.Join(cells, " | "))
	}
	fmt.Fprintf(w, "\n%s.\n\n| declaration | value | implementations |\n|---|---|---|\n", m.rowCountLine(shown))
	for _, d := range m.Declarations {
		if !all && !d.Differs() {
			continue
		}
		for _, value := range distinctValues(d.Values, "") {
			fmt.Fprintf(w, "| %s: %s | %s | %s |\n", report.MarkdownText(string(d.Name)), d.About, report.MarkdownText(value), report.MarkdownText(strings.Join(d.reportsDeclaring(value, m.Reports), ", ")))
		}
	}
}

func (m *Matrix) columnTitles(escape func(string) string) (names []string) {
	for i, name := range m.Reports {
		if i < len(m.Catalogues) {
			name += ", catalogue " + m.Catalogues[i]
		}
		names = append(names, escape(name))
	}
	return names
}

func (m *Matrix) rowCountLine(shown int) string {
	if shown == len(m.Requirements) {
		return fmt.Sprintf("all %d requirements", shown)
	}
	return fmt.Sprintf("%d of %d requirements differ between the reports", shown, len(m.Requirements))
}

func (d Declared) reportsDeclaring(value string, reports []string) (names []string) {
	for i, v := range d.Values {
		if v == value {
			names = append(names, reports[i])
		}
	}
	return names
}
