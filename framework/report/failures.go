package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Bounds of the list of failures. The reports have more.
const (
	failureBlocks  = 5
	listedFailures = 20
	failureWidth   = 160
)

// WriteFailures writes a short block for each failed requirement that is no known deviation, MUSTs first. The command
// that runs their checks again follows. again makes it of requirement IDs; nil leaves that line out.
func (r *Report) WriteFailures(w io.Writer, p Palette, again func(ids []string) string) {
	r.WriteFailuresOf(w, p, "", again)
}

// WriteFailuresOf is WriteFailures for a report that is stored at path. Each block says how to get its reproducer.
func (r *Report) WriteFailuresOf(w io.Writer, p Palette, path string, again func(ids []string) string) {
	groups := r.failureGroups()
	for i, g := range groups[:min(len(groups), listedFailures)] {
		c := g.checks[0]
		if i <= failureBlocks {
			fmt.Fprintln(w)
		}
		writeHeading(w, p, c)
		if i >= failureBlocks {
			fmt.Fprint(w, indented(c.Line()))
			continue
		}
		text := failureBlock(g.checks...) + alsoFailed(g.checks)
		if t := c.Failure.Transcript; t != nil && t.Obstacle == "" && path != "" {
			text += fmt.Sprintf("reproducer: conformance report defect %s %s --script\n", shellescape.Quote(path), g.id)
		}
		fmt.Fprint(w, indented(text))
	}
	if n := len(groups) - listedFailures; n > 0 {
		fmt.Fprintf(w, "and %s: see the reports\n", counted(n, "more failed requirement"))
	}
	if len(groups) > 0 {
		fmt.Fprintln(w)
	}
	if again != nil {
		r.WriteAgain(w, again)
	}
}

// failureGroup is a failed requirement with its failed checks, the simplest first.
type failureGroup struct {
	id     spec.ID
	checks []*CheckVerdict
}

// failureGroups leaves out a requirement if the check that stands for an earlier one breaks it too.
func (r *Report) failureGroups() (groups []failureGroup) {
	failed := slices.DeleteFunc(slices.Clone(r.Requirements), func(v RequirementVerdict) bool { return v.Verdict != check.NonConformant })
	slices.SortStableFunc(failed, func(a, b RequirementVerdict) int { return cmp.Compare(levelWeight[b.Level], levelWeight[a.Level]) })
	for _, v := range failed {
		checks, _ := r.FailedChecks(v.ID) // an error leaves none
		checks = slices.DeleteFunc(checks, func(c *CheckVerdict) bool { return c.KnownDeviation != nil })
		if len(checks) > 0 && !slices.ContainsFunc(groups, func(g failureGroup) bool { return g.checks[0].Violates(v.ID) }) {
			groups = append(groups, failureGroup{v.ID, checks})
		}
	}
	return groups
}

// FailedChecks returns the checks that found a requirement not met, the easiest to reproduce first. The error is
// ErrNoDefect if there are none.
func (r *Report) FailedChecks(id spec.ID) ([]*CheckVerdict, error) {
	if spec.Default().Get(id) == nil {
		return nil, fmt.Errorf("unknown requirement %q; `conformance list` shows them", id)
	}
	var failed []*CheckVerdict
	for i := range r.Checks {
		if c := &r.Checks[i]; c.Failure != nil && c.Violates(id) {
			failed = append(failed, c.For(id))
		}
	}
	if len(failed) == 0 {
		return nil, fmt.Errorf("%s: %w", id, ErrNoDefect)
	}
	slices.SortStableFunc(failed, func(a, b *CheckVerdict) int { return cmp.Compare(a.effort(), b.effort()) })
	return failed, nil
}

// effort rates how hard it is to reproduce the failure of a check.
func (c *CheckVerdict) effort() int {
	const withoutScript = 1 << 20
	if t := c.Failure.Transcript; t != nil && t.Obstacle == "" {
		return len(t.Steps)
	}
	return withoutScript + len(c.Failure.Message)
}

func writeHeading(w io.Writer, p Palette, c *CheckVerdict) {
	fmt.Fprintf(w, "%snon-conformant%s  %s\n", p.Red, p.Reset, visible(c.Titled()))
}

// alsoFailed names the checks after the first in one line.
func alsoFailed(checks []*CheckVerdict) string {
	var names []string
	for i, c := range checks[1:] {
		if c.Check == checks[i].Check && c.ServiceCIDR != "" {
			names = append(names, "the same on "+c.ServiceCIDR)
		} else {
			names = append(names, check.DisplayName(spec.CheckTitle(c.Check), c.ServiceCIDR))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf("%s failed: %s\n", counted(len(names), "more check"), oneLine(strings.Join(names, "; ")))
}

// WriteAgain writes the command that judges again what is not met and no known deviation, if there is something.
func (r *Report) WriteAgain(w io.Writer, again func(ids []string) string) {
	var ids []string
	for _, v := range r.Requirements {
		if v.Verdict == check.NonConformant && !v.KnownDeviation {
			ids = append(ids, r.focus(v.ID)...)
		}
	}
	if len(ids) > 0 {
		fmt.Fprintf(w, "rerun: %s\n", plaintext.Lines(again(ids)))
	}
}

// focus returns the --focus patterns that select the checks of a requirement, and those that diagnosed its failure.
func (r *Report) focus(id spec.ID) []string {
	patterns := []string{string(id)}
	for i := range r.Checks {
		if c := &r.Checks[i]; c.Failure != nil && c.Failure.Diagnosed && c.Requirements[0] != id && c.Violates(id) {
			// One is enough to reproduce it. A list of patterns is split at commas only if it has no ": ".
			return append(patterns, strings.NewReplacer(": ", ":?", ",", "?").Replace(spec.TitledCheck(c.Check)))
		}
	}
	return patterns
}

// BreaksMust reports whether the check found a MUST not met that is no known deviation: then the run cannot end well.
func (c *CheckVerdict) BreaksMust() bool {
	return c.KnownDeviation == nil && slices.ContainsFunc(c.Requirements, func(id spec.ID) bool {
		r := spec.Default().Get(id)
		return r != nil && r.Level == spec.Must && c.For(id).KnownDeviation == nil && c.VerdictOn(id) == check.NonConformant
	})
}
