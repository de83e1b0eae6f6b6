package report

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file describes one failed check at three lengths: a line, a block for the terminal, and in full.

// Bounds of a block.
const (
	blockMessageLines = 12
	blockFailedRows   = 4
	blockRequirements = 3
	blockWidth        = 500
)

// failureText is everything that a person needs to understand and repeat a failure.
func failureText(c *CheckVerdict) string {
	var b strings.Builder
	b.WriteString(strings.TrimSpace(c.Failure.Message) + "\n")
	for _, line := range slices.Concat(c.offendingLines(), c.requirementLines(), unverifiedLines(c)) {
		b.WriteString(line + "\n")
	}
	if x := c.KnownDeviation; x != nil {
		fmt.Fprintf(&b, "known deviation: %s\n", x.Reason)
		if x.Source != "" {
			fmt.Fprintf(&b, "source: %s\n", x.Source)
		}
	}
	if why := c.alsoUnknown(c.Requirements...); why != "" {
		fmt.Fprintf(&b, "also unknown: %s\n", why)
	}
	fmt.Fprintf(&b, "asserted at %s\n", c.Failure.Location)
	if len(c.Failure.Reproduce) > 0 {
		b.WriteString("requests:\n  " + strings.Join(c.Failure.Reproduce, "\n  ") + "\n")
	}
	return b.String()
}

// failureBlock is what a person needs to understand a failure, in about a dozen lines. It shows the first of the checks
// that failed alike.
func failureBlock(checks ...*CheckVerdict) string {
	c := checks[0]
	requirements := c.requirementLines()
	if n := len(requirements) - blockRequirements; n > 0 {
		requirements = append(requirements[:blockRequirements], "and "+counted(n, "more requirement"))
	}
	var b strings.Builder
	for _, line := range slices.Concat(requirements, shortMessage(c.Failure.Message), c.offendingLines(), unverifiedLines(checks...)) {
		b.WriteString(cut(line, blockWidth) + "\n")
	}
	return b.String() + "asserted at " + c.Failure.Location + "\n"
}

func (c *CheckVerdict) requirementLines() (lines []string) {
	for _, id := range c.Requirements {
		if r := spec.Default().Get(id); r != nil && c.VerdictOn(id) == check.NonConformant {
			lines = append(lines, fmt.Sprintf("requirement %s (%s): %s", id, r.Level, r.Statement))
		}
	}
	return lines
}

// alsoUnknown returns why a failed check left one of these requirements unknown, unless it merely stopped at its failure.
func (c *CheckVerdict) alsoUnknown(ids ...spec.ID) string {
	for _, o := range c.Outcomes {
		if c.Failure != nil && o.State == verdict.Inconclusive && slices.Contains(ids, o.Requirement) && c.VerdictOn(o.Requirement) == check.Unknown {
			if _, excused := c.Excused[o.Requirement]; !excused {
				return o.Evidence
			}
		}
	}
	return ""
}

// unverifiedLines explains why a run in which only a SHOULD failed can end as unknown.
func unverifiedLines(checks ...*CheckVerdict) []string {
	var musts []string
	for _, c := range checks {
		for _, id := range c.Requirements {
			if r := spec.Default().Get(id); r != nil && r.Level == spec.Must && c.VerdictOn(id) == check.Unknown && !c.BreaksMust() && !slices.Contains(musts, string(id)) {
				musts = append(musts, string(id))
			}
		}
	}
	if len(musts) == 0 {
		return nil
	}
	return []string{"this failure stopped a check, which leaves MUST requirements unknown: " + shortList(musts, blockRequirements)}
}

// serverFields matches the parts of an object in a command that the client only sent back.
var serverFields = regexp.MustCompile(`,"managedFields":\[\{"manager":.*?\}(?:,"subresource":"status")?\}\]`)

func (c *CheckVerdict) offendingLines() (lines []string) {
	label := "request: "
	if c.Suite == "proxy" {
		label = "last request: "
	}
	for _, command := range c.Failure.Offending {
		lines, label = append(lines, label+serverFields.ReplaceAllString(command, "")), "then: "
	}
	return lines
}

// shortMessage keeps the first failed rows of a table and one row that passed, and the start of any other long text.
func shortMessage(message string) (lines []string) {
	failed, passed := 0, 0
	for line := range strings.SplitSeq(strings.TrimSpace(message), "\n") {
		if strings.HasPrefix(line, "✗") {
			if failed++; failed > blockFailedRows {
				continue
			}
		} else if strings.HasPrefix(line, "✓") {
			if passed++; passed > 1 {
				continue
			}
		}
		lines = append(lines, line)
	}
	if failed > blockFailedRows {
		lines = append(lines, "and "+counted(failed-blockFailedRows, "more failed row"))
	}
	if n := len(lines) - blockMessageLines; n > 1 {
		lines = append(lines[:blockMessageLines], fmt.Sprintf("and %d more lines in the reports", n))
	}
	return narrowed(lines)
}

// betweenCells separates the cells of a table.
var betweenCells = regexp.MustCompile(` {2,}`)

// narrowed aligns a table again, whose columns may have been as wide as rows that are gone.
func narrowed(lines []string) []string {
	isRow := func(line string) bool {
		return strings.HasPrefix(line, "✗") || strings.HasPrefix(line, "✓") || tableHeading.MatchString(line)
	}
	widths := map[int]int{0: 1}
	for _, line := range lines {
		for i, cell := range betweenCells.Split(line, -1) {
			if isRow(line) {
				widths[i] = max(widths[i], len([]rune(cell)))
			}
		}
	}
	for k, line := range lines {
		if !isRow(line) {
			continue
		}
		lines[k] = ""
		for i, cell := range betweenCells.Split(line, -1) {
			lines[k] += fmt.Sprintf("%-*s  ", widths[i], cell)
		}
		lines[k] = strings.TrimRight(lines[k], " ")
	}
	return lines
}

var tableHeading = regexp.MustCompile(`^ +\w.*  expected +observed$`)

// Line is what was expected and observed, in one line, and where it was asserted.
func (c *CheckVerdict) Line() string {
	if c.Failure == nil {
		return visible(strings.Join(strings.Fields(c.Reason), " ") + c.judgedBy())
	}
	return visible(gist(c.Failure.Message) + " (" + c.Failure.Location + ")")
}

// requestInMessage matches the request before a response in a message.
var requestInMessage = regexp.MustCompile(`\b(GET|POST|PUT|PATCH|DELETE) /\S*: `)

// gist is a failure message in one line that starts with what was expected and observed. Each part is cut by itself, so
// that a long one cannot push out the others.
func gist(message string) string {
	lines := strings.Split(strings.TrimSpace(message), "\n")
	expected := slices.IndexFunc(lines, func(l string) bool {
		return strings.HasPrefix(l, "expected ") || strings.HasPrefix(l, "did not expect ")
	})
	observed := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "observed ") })
	heading := slices.IndexFunc(lines, tableHeading.MatchString)
	row := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "✗") })
	var parts []string
	switch {
	case heading >= 0 && row > heading:
		names, cells := betweenCells.Split(lines[heading], -1), betweenCells.Split(lines[row], -1)
		if len(names) != len(cells) {
			return oneLine(lines[row])
		}
		for i := range cells {
			cells[i] = names[i] + " " + cells[i]
		}
		n := len(cells)
		parts = []string{cells[n-2], cells[n-1], strings.Join(cells[1:n-2], ", "), strings.Join(lines[:heading], ", ")}
	case expected >= 0 && observed > expected:
		seen := requestInMessage.ReplaceAllString(strings.Join(lines[observed:], " "), "")
		parts = []string{strings.Join(lines[expected:observed], " "), seen, strings.ReplaceAll(strings.Join(lines[:expected], ", "), ":,", ":")}
	default:
		return cut(strings.Join(strings.Fields(message), " "), 2*failureWidth)
	}
	for i := range parts {
		parts[i] = oneLine(parts[i])
	}
	return strings.TrimSuffix(strings.Join(parts, "; "), "; ")
}

// oneLine is a text in one line, cut where it is long.
func oneLine(text string) string {
	return visible(cut(strings.Join(strings.Fields(text), " "), failureWidth))
}

func cut(text string, width int) string {
	if runes := []rune(text); len(runes) > width {
		return string(runes[:width]) + " …"
	}
	return text
}
