package report

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Log writes verdicts as they come. It writes one failure for each requirement, and a reason that many checks have only
// once. What is blocked is left to WriteReasons: which requirement is at the root is known at the end. For use by one
// goroutine.
type Log struct {
	Palette Palette
	// ShowKnownDeviations prints each known deviation with its reason. Otherwise the summary only counts them.
	ShowKnownDeviations bool
	// Brief writes a failure in two lines, for callers that end with WriteFailures.
	Brief    bool
	failures int
	failed   []spec.ID       // the requirements of the failures that were written
	told     map[string]bool // by reason
}

// failuresInFull is how many failures a log that is not brief writes as a block.
const failuresInFull = 10

// Write writes what there is to say of a check that is not conformant: nothing for a reason that was told before.
func (l *Log) Write(w io.Writer, c *CheckVerdict) {
	p := l.Palette
	switch {
	case c.Verdict == check.NonConformant && c.KnownDeviation != nil:
		if !l.ShowKnownDeviations {
			return
		}
		fmt.Fprintf(w, "%sknown deviation%s  %s\n", p.Yellow, p.Reset, visible(c.Titled()))
		fmt.Fprint(w, indented(c.KnownDeviation.Reason))
	case c.Verdict == check.NonConformant:
		known := len(l.failed)
		for _, id := range c.Requirements {
			if c.Violates(id) && !slices.Contains(l.failed, id) {
				l.failed = append(l.failed, id)
			}
		}
		if len(c.Requirements) > 0 && len(l.failed) == known {
			return
		}
		writeHeading(w, p, c)
		if l.failures++; l.Brief || l.failures > failuresInFull {
			fmt.Fprint(w, indented(c.Line()))
			return
		}
		fmt.Fprint(w, indented(failureBlock(c)))
	case c.Verdict == check.Unknown && !l.told[kindOf(c.Reason)]:
		if l.told == nil {
			l.told = map[string]bool{}
		}
		l.told[kindOf(c.Reason)] = true
		fmt.Fprintf(w, "%sunknown%s  %s\n%s", p.Yellow, p.Reset, visible(c.Titled()), indented(c.Reason))
	}
}

// Postpone writes that a check is unknown so far, for this reason. It runs once more at the end of the run.
func (l *Log) Postpone(w io.Writer, name, reason string) {
	fmt.Fprintf(w, "%spostponed%s  %s\n%s", l.Palette.Yellow, l.Palette.Reset, visible(name), indented(oneLine("unknown, will be retried at the end: "+reason)))
}

// kindOf is what reasons have in common that differ by numbers and by names of pods only.
func kindOf(reason string) string { return digits.ReplaceAllString(reason, "0") }

var digits = regexp.MustCompile(`[0-9]+`)

// listedReasons is how many reasons a summary lists.
const listedReasons = 10

// WriteReasons writes why checks are unknown and what blocks others, with the number of checks, the most frequent reason first.
func (r *Report) WriteReasons(w io.Writer, p Palette) {
	for _, verdict := range []check.Verdict{check.Unknown, check.Blocked} {
		var groups []group
		index := map[string]int{}
		for i := range r.Checks {
			c := &r.Checks[i]
			reason := c.Reason
			switch also := c.alsoUnknown(c.Requirements...); {
			case verdict == check.Unknown && also != "":
				reason = also
			case c.Verdict != verdict:
				continue
			case verdict == check.Blocked:
				reason = blockedText(c)
			}
			if k, ok := index[kindOf(reason)]; ok {
				groups[k].checks++
			} else {
				index[kindOf(reason)] = len(groups)
				groups = append(groups, group{reason, 1})
			}
		}
		slices.SortStableFunc(groups, func(a, b group) int { return b.checks - a.checks })
		for i, g := range groups {
			if i == listedReasons {
				fmt.Fprintf(w, "%s%s%s  for %s: see the reports\n", p.Yellow, verdict, p.Reset, counted(len(groups)-i, "more reason"))
				break
			}
			fmt.Fprintf(w, "%s%s%s  %s: %s\n", p.Yellow, verdict, p.Reset, counted(g.checks, "check"), strings.TrimPrefix(oneLine(g.reason), "blocked "))
		}
	}
}

// group is the checks that have one reason.
type group struct {
	reason string
	checks int
}

// counted is a number of things: "1 check", "2 checks".
func counted(n int, thing string) string {
	return fmt.Sprintf("%d %s", n, plural(n, thing))
}

// plural returns the form of a regular noun that follows the number n.
func plural(n int, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}

// indented puts a text below a heading.
func indented(text string) string {
	return "    " + strings.ReplaceAll(plaintext.Lines(strings.TrimSpace(text)), "\n", "\n    ") + "\n"
}
