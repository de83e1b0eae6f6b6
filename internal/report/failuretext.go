package report

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Widths of the text, in characters.
const (
	textWidth        = 120
	labelWidth       = 10
	maxCommandLength = 500
)

// displayLimits limits how much of a failure is shown.
type displayLimits struct {
	factLines, maxRelatedRequirements int
	rows, columns, legendEntries      int // limits on the table's rows, columns and legend entries
}

var (
	fullLimits  = displayLimits{factLines: math.MaxInt, maxRelatedRequirements: 6, rows: 8, columns: 5, legendEntries: 3}
	briefLimits = displayLimits{factLines: 12, maxRelatedRequirements: 6, rows: 8, columns: 5, legendEntries: 3}
	// tighterLimits lists the limits that are tried in turn for a failure that does not fit on the screen.
	tighterLimits = []displayLimits{
		{factLines: 8, maxRelatedRequirements: 2, rows: 8, columns: 5, legendEntries: 3},
		{factLines: 6, maxRelatedRequirements: 2, rows: 6, columns: 3, legendEntries: 2},
		{factLines: 4, maxRelatedRequirements: 0, rows: 4, columns: 3, legendEntries: 2},
	}
)

func (v *failureView) heading(p Palette) string {
	word := p.Red + "FAILED" + p.Reset
	if v.Check.For(v.Requirement.ID).KnownDeviation != nil {
		word = p.Yellow + "KNOWN DEVIATION" + p.Reset
	}
	return word + "  " + visible(cmp.Or(string(v.Requirement.ID), v.Check.DisplayName())+parenthesizedSuffix(string(v.Requirement.Level)))
}

// text renders the failure within the display limits b, and appends the given details.
func (v *failureView) text(p Palette, b displayLimits, further ...detail) string {
	lines := append([]string{v.heading(p)}, wrapWithPrefixes("  ", "  ", v.Requirement.Statement)...)
	add := func(facts ...detail) {
		for _, f := range facts {
			own := f.text()
			if n := len(own) - b.factLines; n > 1 {
				own = append(own[:b.factLines], fmt.Sprintf("  %*sand %d more lines in the reports", labelWidth, "", n))
			}
			lines = append(lines, own...)
		}
	}
	if s := v.Source; s.URL != "" {
		source := s.Document.Title + ": " + s.URL
		if len(source) > textWidth-labelWidth-2 {
			source = s.URL
		}
		add(detail{Label: "Source", Lines: []string{source}})
	}
	location := v.Check.Failure.Location
	if sharedCodePattern.MatchString(location) { // point to the check instead
		location = cmp.Or(strings.TrimPrefix(v.Check.Location, "suites/"), location)
	}
	title := cmp.Or(idAndTitle(v.Check.Check), checkid.Title(v.Check.Check))
	if !strings.Contains(title, v.Check.ServiceCIDR) {
		title = result.DisplayName(title, v.Check.ServiceCIDR)
	}
	add(detail{Label: "Check", Lines: []string{title + parenthesizedSuffix(location)}})
	lines = append(lines, "")
	add(v.Facts...)
	if v.Table != nil {
		table := newFailureTable(v.allCases, b)
		lines = slices.Concat(lines, []string{""}, table.text(p), []string{""})
		add(table.Legend...)
	}
	add(slices.Concat(v.Findings, v.relatedDetails(b), further)...)
	if v.Rerun != "" {
		add(detail{"Rerun", []string{v.Rerun}, true})
	}
	return strings.TrimRight(strings.Join(lines, "\n"), "\n") + "\n"
}

func (f *detail) text() (lines []string) {
	label, indent := fmt.Sprintf("  %-*s", labelWidth, f.Label), strings.Repeat(" ", 2+labelWidth)
	for _, line := range f.Lines {
		if f.Verbatim {
			lines = append(lines, visible(label+line))
		} else {
			lines = append(lines, wrapWithPrefixes(label, indent+"  ", line)...)
		}
		label = indent
	}
	return lines
}

// wrapWithPrefixes breaks text into lines of textWidth. It starts the first line with firstPrefix, and later lines with laterPrefix.
func wrapWithPrefixes(firstPrefix, laterPrefix, text string) (lines []string) {
	for _, line := range wrap(text, textWidth-len(firstPrefix), textWidth-len(laterPrefix)) {
		lines, firstPrefix = append(lines, visible(firstPrefix+line)), laterPrefix
	}
	return lines
}

// Wrapped returns text as lines for a terminal. It starts the first with firstPrefix, and the others with laterPrefix.
func Wrapped(firstPrefix, laterPrefix, text string) string {
	return strings.Join(wrapWithPrefixes(firstPrefix, laterPrefix, text), "\n") + "\n"
}

// wrap breaks text into lines at spaces. width limits the first line, and laterWidth the other lines. A word that is too long for a line is
// broken only after a comma.
func wrap(text string, width, laterWidth int) (lines []string) {
	for rest := []rune(strings.TrimRight(text, " ")); len(rest) > 0; width = laterWidth {
		end := len(rest)
		if end > width {
			for end = width; end > 0 && rest[end] != ' '; {
				end--
			}
			for wide := end; wide > width/3; wide-- { // prefer to break at a double space, which separates a Service's settings
				if rest[wide] == ' ' && rest[wide-1] == ' ' {
					end = wide
					break
				}
			}
			for comma := width; end == 0 && comma > 0; comma-- {
				if rest[comma-1] == ',' {
					end = comma
				}
			}
			if end == 0 {
				end = width + slices.Index(append(rest[width:len(rest):len(rest)], ' '), ' ')
			}
		}
		lines, rest = append(lines, strings.TrimRight(string(rest[:end]), " ")), rest[end:]
		for len(rest) > 0 && rest[0] == ' ' {
			rest = rest[1:]
		}
	}
	return lines
}

// text renders the table with aligned columns. It wraps the cells of the widest columns until the table fits in textWidth.
func (t *failureTable) text(p Palette) (lines []string) {
	const mark, gap = "wrong", 3
	rows := [][]tableCell{nil}
	for _, text := range t.Header {
		rows[0] = append(rows[0], tableCell{Text: text})
	}
	for _, row := range t.Rows {
		if last := row[len(row)-1]; last.Wrong && !strings.HasPrefix(last.Text, mark) {
			row = append(slices.Clip(row), tableCell{mark, true})
		}
		rows = append(rows, row)
	}
	// spare is how far each column can shrink before its longest word no longer fits.
	widths, spare, total := make([]int, len(t.Header)+1), make([]int, len(t.Header)+1), 2-gap
	for k := range widths {
		word := 0
		for _, row := range slices.DeleteFunc(slices.Clone(rows), func(row []tableCell) bool { return k >= len(row) }) {
			widths[k] = max(widths[k], maxRuneCount(strings.Split(row[k].Text, "\n"))+gap)
			word = max(word, maxRuneCount(strings.Fields(strings.ReplaceAll(row[k].Text, ",", ", ")))+gap)
		}
		spare[k], total = widths[k]-word, total+widths[k]
	}
	for ; total > textWidth && slices.Max(spare) > 0; total-- {
		k := slices.Index(spare[1:], slices.Max(spare[1:])) + 1
		if spare[k] == 0 || widths[0] > textWidth/3 && spare[0] > 0 { // wrap the client column only if necessary: it makes every row taller
			k = 0
		}
		widths[k], spare[k] = widths[k]-1, spare[k]-1
	}
	for _, row := range rows {
		cells, height := make([][]string, len(row)), 0
		for k, cell := range row {
			for line := range strings.SplitSeq(cell.Text, "\n") {
				cells[k] = append(cells[k], wrap(line, widths[k]-gap, widths[k]-gap)...)
			}
			height = max(height, len(cells[k]))
		}
		for i := range height {
			line := "  "
			for k, cell := range cells {
				text := ""
				if i < len(cell) {
					text = visible(cell[i])
				}
				padding := strings.Repeat(" ", max(1, widths[k]-utf8.RuneCountInString(text)))
				if row[k].Wrong && text != "" {
					text = p.Red + text + p.Reset
				}
				line += text + padding
			}
			lines = append(lines, strings.TrimRight(line, " "))
		}
	}
	return lines
}

func maxRuneCount(texts []string) (n int) {
	for _, text := range texts {
		n = max(n, utf8.RuneCountInString(text))
	}
	return n
}

// failureText renders all failures of a check in full, with the requests that reproduce them.
func failureText(c *CheckVerdict) string {
	var texts []string
	for _, v := range c.failureViews() {
		var further []detail
		if x := c.For(v.Requirement.ID).KnownDeviation; x != nil {
			further = appendDetail(appendDetail(nil, "Reason", x.Reason), "Upstream", x.Source)
		}
		if why := c.alsoUnknown(c.Requirements...); why != "" {
			further = appendDetail(further, "Also", "inconclusive: "+why)
		}
		texts = append(texts, v.text(Palette{}, fullLimits, further...))
	}
	if len(c.Failure.Reproduce) > 0 {
		texts = append(texts, "requests:\n  "+strings.Join(c.Failure.Reproduce, "\n  ")+"\n")
	}
	return strings.Join(texts, "\n")
}

// alsoUnknown returns the reason why a failed check was also inconclusive for one of the given requirements. It returns "" if there is no
// separate reason, as when the failure simply ended the check.
func (c *CheckVerdict) alsoUnknown(ids ...spec.ID) string {
	for _, o := range c.Outcomes {
		if c.Failure != nil && o.State == verdict.Inconclusive && slices.Contains(ids, o.Requirement) && c.VerdictOn(o.Requirement) == result.Unknown {
			if _, excused := c.Excused[o.Requirement]; !excused {
				return o.Evidence
			}
		}
	}
	return ""
}

// managedFieldsPattern matches the managedFields of an object in a kubectl command. They are noise there, because the server set them.
var managedFieldsPattern = regexp.MustCompile(`,"managedFields":\[\{"manager":.*?\}(?:,"subresource":"status")?\}\]`)

// offendingCommands returns the shortened kubectl commands that caused a failure. They are shown if the outcome records no Services and steps.
func (c *CheckVerdict) offendingCommands() (commands []string) {
	for _, command := range c.Failure.Offending {
		commands = append(commands, truncateText(managedFieldsPattern.ReplaceAllString(command, ""), maxCommandLength))
	}
	return commands
}

// Line returns one line with the expected and observed results and the assertion's location, or the reason if the check did not fail.
func (c *CheckVerdict) Line() string {
	if c.Failure == nil {
		return visible(strings.Join(strings.Fields(c.Reason), " ") + c.judgedBy())
	}
	return c.failureViews()[0].sentence() + visible(parenthesizedSuffix(c.Failure.Location))
}

// lineForRequirement is like Line, but describes the check's failure of the requirement id.
func (c *CheckVerdict) lineForRequirement(id spec.ID) string {
	if c.Failure == nil || !c.Violates(id) {
		return c.Line()
	}
	v := c.failureView(id)
	return v.sentence() + visible(parenthesizedSuffix(c.Failure.Location))
}

func oneLine(text string) string {
	return visible(truncateText(strings.Join(strings.Fields(text), " "), maxOneLineLength))
}

func truncateText(text string, width int) string {
	if runes := []rune(text); len(runes) > width {
		return string(runes[:width]) + " …"
	}
	return text
}

func parenthesizedSuffix(remark string) string {
	if remark == "" {
		return ""
	}
	return " (" + remark + ")"
}

// idAndTitle returns "ID: title" for the named check. It returns "" for a user-written check, which has no ID.
func idAndTitle(name string) string {
	if id := checkid.Of(name); id != name {
		return id + ": " + checkid.Title(name)
	}
	return ""
}

// sharedCodePattern matches the location of an assertion in code that many checks share.
var sharedCodePattern = regexp.MustCompile(`^(check|state|invariant|control|engine)/|^proxy/row`)
