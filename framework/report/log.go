package report

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Log writes verdicts as they come. It writes one failure for each requirement, and a reason that many checks have only
// once. What is blocked is left to WriteFailures: which requirement is at the root is known at the end. For use by one
// goroutine.
type Log struct {
	Palette Palette
	// ShowKnownDeviations prints each known deviation with its reason. Otherwise the summary only counts them.
	ShowKnownDeviations bool
	// Brief writes a failure in one line, for callers that end with WriteFailures.
	Brief    bool
	failures int
	failed   []spec.ID       // the requirements of the failures that were written
	told     map[string]bool // by reason
	// lines counts what a brief log wrote, and last is when. pending are the failures that wait for the next line.
	lines   int
	last    time.Time
	pending []string
}

// After its first lines, a brief log writes one a minute: one bug can fail many requirements.
const (
	promptLines = 3
	logInterval = time.Minute
)

// due reports whether the log may write now, and if so counts that many lines. The first failure never waits.
func (l *Log) due(lines int) bool {
	if first := l.failures == 1 && len(l.pending) == 1; l.Brief && !first && l.lines+lines > promptLines && time.Since(l.last) < logInterval {
		return false
	}
	l.lines, l.last = l.lines+lines, time.Now()
	return true
}

// flush names the pending failures, if it is time.
func (l *Log) flush(w io.Writer) {
	if len(l.pending) > 0 && l.due(1) {
		fmt.Fprintf(w, "%sfailed%s  %s\n", l.Palette.Red, l.Palette.Reset, visible(shortList(l.pending, 2)))
		l.pending = nil
	}
}

// failuresInFull is how many failures a log that is not brief writes as a block.
const failuresInFull = 10

// Write writes what there is to say of a check that is not conformant: nothing for a reason that was told before.
func (l *Log) Write(w io.Writer, c *CheckVerdict) {
	p := l.Palette
	defer l.flush(w)
	switch {
	case c.Verdict == check.NonConformant && c.KnownDeviation != nil:
		if !l.ShowKnownDeviations {
			return
		}
		fmt.Fprintf(w, "%sknown deviation%s  %s\n", p.Yellow, p.Reset, visible(c.Titled()))
		fmt.Fprint(w, indented(c.KnownDeviation.Reason))
	case c.Verdict == check.NonConformant:
		for _, v := range c.failureViews() {
			id := v.Requirement.ID
			if id != "" && (!c.Violates(id) || slices.Contains(l.failed, id)) || c.For(id).KnownDeviation != nil {
				continue
			}
			l.failed = append(append(l.failed, id), v.Also...)
			if l.failures++; l.Brief || l.failures > failuresInFull {
				l.pending = append(l.pending, cmp.Or(string(id), c.Titled())+inParens(string(v.Requirement.Level)))
				l.flush(w)
			} else {
				fmt.Fprint(w, v.text(p, briefly))
			}
		}
	case c.Verdict == check.Unknown && !l.told[kindOf(c.Reason)]:
		const word = "inconclusive"
		lines := slices.Concat(wrapped(word+"  ", "      ", c.Titled()), wrapped("    ", "    ", strings.Join(strings.Fields(c.Reason), " ")))
		if !l.due(len(lines)) { // the summary has the reason
			return
		}
		if l.told == nil {
			l.told = map[string]bool{}
		}
		l.told[kindOf(c.Reason)] = true
		fmt.Fprintln(w, p.Yellow+word+p.Reset+strings.TrimPrefix(strings.Join(lines, "\n"), word))
	}
}

// Postpone writes that a check is unknown so far, for this reason. It runs once more at the end of the run.
func (l *Log) Postpone(w io.Writer, name, reason string) {
	fmt.Fprintf(w, "%spostponed%s  %s\n%s", l.Palette.Yellow, l.Palette.Reset, visible(name), indented(oneLine("inconclusive, will be retried at the end: "+reason)))
}

// kindOf is what reasons have in common that differ by numbers and by names of pods only.
func kindOf(reason string) string { return digits.ReplaceAllString(reason, "0") }

var digits = regexp.MustCompile(`[0-9]+`)

// listedReasons is how many reasons a summary lists.
const listedReasons = 10

// WriteReasons writes why checks are inconclusive, with the number of checks, the most frequent reason first. Those that a
// failure blocks are listed with it.
func (r *Report) WriteReasons(w io.Writer, p Palette) {
	var groups []group
	index := map[string]int{}
	for i := range r.Checks {
		c := &r.Checks[i]
		reason := c.alsoUnknown(c.Requirements...)
		if reason == "" && c.Verdict != check.Unknown {
			continue
		}
		reason = cmp.Or(reason, c.Reason)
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
			fmt.Fprintf(w, "%sinconclusive%s  for %s: see the reports\n", p.Yellow, p.Reset, counted(len(groups)-i, "more reason"))
			break
		}
		fmt.Fprintf(w, "%sinconclusive%s  %s: %s\n", p.Yellow, p.Reset, counted(g.checks, "check"), oneLine(g.reason))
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
