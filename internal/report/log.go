package report

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Log prints verdicts as they arrive: one failure for each requirement, and each reason for an inconclusive result once. Results blamed on another failure
// (blocked) are left to WriteFailures, because their cause is known only at the end. A Log is not safe for concurrent use.
type Log struct {
	Palette Palette
	// ShowKnownDeviations prints each known deviation with its reason. Otherwise the summary only counts them.
	ShowKnownDeviations bool
	// Brief writes a failure in one line, for callers that end with WriteFailures.
	Brief              bool
	failureCount       int
	failedRequirements []spec.ID       // the requirements of the failures that were written
	printedReasons     map[string]bool // the reasons that were already printed, keyed by normalizeReason(reason)
	// lastPrintTime and lineCount drive the rate limit. pendingFailures lists the failures that the limit has delayed.
	lineCount       int
	lastPrintTime   time.Time
	pendingFailures []string
}

// A brief log prints unthrottledLines lines and then only one line per logInterval, because one bug can fail many requirements.
const (
	unthrottledLines = 3
	logInterval      = time.Minute
)

// allowLines reports whether the rate limit allows printing now, and if so counts the new lines. The first failure is never delayed.
func (l *Log) allowLines(lines int) bool {
	if first := l.failureCount == 1 && len(l.pendingFailures) == 1; l.Brief && !first && l.lineCount+lines > unthrottledLines && time.Since(l.lastPrintTime) < logInterval {
		return false
	}
	l.lineCount, l.lastPrintTime = l.lineCount+lines, time.Now()
	return true
}

func (l *Log) flush(w io.Writer) {
	if len(l.pendingFailures) > 0 && l.allowLines(1) {
		fmt.Fprintf(w, "%sfailed%s  %s\n", l.Palette.Red, l.Palette.Reset, visible(shortList(l.pendingFailures, 2)))
		l.pendingFailures = nil
	}
}

// maxFullFailures is the number of failures that are printed in full, unless the log is brief.
const maxFullFailures = 10

// Write prints the result of a failed or inconclusive check. It skips requirements and reasons that it has already printed.
func (l *Log) Write(w io.Writer, c *CheckVerdict) {
	p := l.Palette
	defer l.flush(w)
	switch {
	case c.Verdict == result.NonConformant && c.KnownDeviation != nil:
		if !l.ShowKnownDeviations {
			return
		}
		fmt.Fprintf(w, "%sknown deviation%s  %s\n", p.Yellow, p.Reset, visible(c.DisplayName()))
		fmt.Fprint(w, indentLines(c.KnownDeviation.Reason))
	case c.Verdict == result.NonConformant:
		for _, v := range c.failureViews() {
			id := v.Requirement.ID
			if id != "" && (len(c.BlockedBy[id]) > 0 || slices.Contains(l.failedRequirements, id)) || c.For(id).KnownDeviation != nil {
				continue
			}
			l.failedRequirements = append(append(l.failedRequirements, id), v.Also...)
			l.failureCount++
			if l.Brief || l.failureCount > maxFullFailures {
				l.pendingFailures = append(l.pendingFailures, cmp.Or(string(id), c.DisplayName())+parenthesizedSuffix(string(v.Requirement.Level)))
				l.flush(w)
			} else {
				fmt.Fprint(w, v.text(p, briefLimits))
			}
		}
	case c.Verdict == result.Unknown && !c.isExplained() && !l.printedReasons[normalizeReason(c.Reason)]:
		const word = "inconclusive"
		lines := slices.Concat(wrapWithPrefixes(word+"  ", "      ", c.DisplayName()), wrapWithPrefixes("    ", "    ", strings.Join(strings.Fields(c.Reason), " ")))
		if !l.allowLines(len(lines)) { // the final summary prints the reason anyway
			return
		}
		if l.printedReasons == nil {
			l.printedReasons = map[string]bool{}
		}
		l.printedReasons[normalizeReason(c.Reason)] = true
		fmt.Fprintln(w, p.Yellow+word+p.Reset+strings.TrimPrefix(strings.Join(lines, "\n"), word))
	}
}

// Postpone prints that a check was inconclusive for the given reason, and will be retried at the end of the run.
func (l *Log) Postpone(w io.Writer, name, reason string) {
	fmt.Fprintf(w, "%spostponed%s  %s\n%s", l.Palette.Yellow, l.Palette.Reset, visible(name), indentLines(oneLine("inconclusive, will be retried at the end: "+reason)))
}

// normalizeReason normalizes the numbers in a reason, so that reasons that differ only in counts or Pod names compare equal.
func normalizeReason(reason string) string { return digitsPattern.ReplaceAllString(reason, "0") }

var digitsPattern = regexp.MustCompile(`[0-9]+`)

const maxListedReasons = 10

// WriteReasons prints why checks were inconclusive and how many had each reason, the most frequent first. It omits checks that are blocked by a
// failure, because those are listed with that failure.
func (r *Report) WriteReasons(w io.Writer, p Palette) {
	var reasons []string
	for _, c := range r.Checks {
		if reason := c.alsoUnknown(c.Requirements...); !c.isExplained() && (reason != "" || c.Verdict == result.Unknown) {
			reasons = append(reasons, cmp.Or(reason, c.Reason))
		}
	}
	groups := sortLargestFirst(groupBy(reasons, normalizeReason))
	for i, g := range groups {
		if i == maxListedReasons {
			fmt.Fprintf(w, "%sinconclusive%s  for %s: see the reports\n", p.Yellow, p.Reset, counted(len(groups)-i, "more reason"))
			break
		}
		fmt.Fprintf(w, "%sinconclusive%s  %s: %s\n", p.Yellow, p.Reset, counted(len(g), "check"), oneLine(g[0]))
	}
}

// counted formats a count with its noun: "1 check", "2 checks".
func counted(n int, thing string) string {
	return fmt.Sprintf("%d %s", n, pluralize(n, thing))
}

func pluralize(n int, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}

func indentLines(text string) string {
	return "    " + strings.ReplaceAll(plaintext.Lines(strings.TrimSpace(text)), "\n", "\n    ") + "\n"
}
