package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/result"
)

// Limits on the list of failures in the terminal. The report files show more.
const (
	// screenLines is the space for the failures and the summary. The rest of a 60-line screen is for the run's earlier output.
	screenLines = 53
	// Up to maxFailuresOfOneBug failures probably come from one bug, so the first is shortened until it fits the screen along with the summary.
	maxFailuresOfOneBug = 3
	maxListedFailures   = 20
	maxOneLineLength    = 160
)

// WriteFailures prints each failure that is not a known deviation, MUST requirements first. rerunCommand builds a command line from the
// flags that select a failure. If it is nil, no rerun command is printed.
func (r *Report) WriteFailures(w io.Writer, p Palette, rerunCommand func(selection []string) string) {
	r.WriteFailuresOf(w, p, "", rerunCommand)
}

// WriteFailuresOf is like WriteFailures, but for a report that is stored at path. Each entry shows how to get its reproducer script.
// Failures below MUST level are omitted if they do not fit on the screen.
func (r *Report) WriteFailuresOf(w io.Writer, p Palette, path string, rerunCommand func(selection []string) string) {
	views := r.failureViews()
	if len(views) == 0 {
		return
	}
	var summary strings.Builder
	r.WriteSummary(&summary, p)
	room := screenLines - strings.Count(summary.String(), "\n") - 3 // reserve 3 lines: blank, rerun command, report path
	if len(views) > 1 {
		room -= 2
	}
	oneScreen := path != "" && len(views) <= maxFailuresOfOneBug
	rest := 0
	for i, v := range views {
		switch {
		case v.Check.Seed != 0: // an earlier run found this failure, so keep v.Rerun, which has that run's seed
		case rerunCommand == nil:
			v.Rerun = ""
		default:
			v.Rerun = rerunCommand(r.rerunArguments(v.Check, v.Requirement.ID)) + v.rerunFlags
		}
		var script []detail
		if v.hasScript && path != "" {
			script = []detail{{"Script", []string{fmt.Sprintf("conformance report defect %s %s --script", shellescape.Quote(path), v.Requirement.ID)}, true}}
		}
		text := "\n" + v.text(p, briefLimits, script...)
		for _, b := range tighterLimits {
			if i == 0 && oneScreen && strings.Count(text, "\n") > room {
				text = "\n" + v.text(p, b, script...)
			}
		}
		fits := strings.Count(text, "\n") <= room || v.Requirement.Level == spec.Must
		if i > 0 && !fits && path != "" || i >= maxListedFailures { // omit what does not fit on the screen only if the report is stored at path
			rest++
			continue
		}
		fmt.Fprint(w, text)
		room -= strings.Count(text, "\n")
	}
	if rest > 0 && path != "" {
		fmt.Fprintf(w, "\n%s; to see one in full: conformance report defect %s REQUIREMENT\n", counted(rest, "more failure"), visible(shellescape.Quote(path)))
	} else if rest > 0 {
		fmt.Fprintf(w, "\nand %s\n", counted(rest, "more failure"))
	}
	fmt.Fprintln(w)
}

// FailedChecks returns the checks that failed a requirement, the easiest to reproduce first, or ErrNoDefect if there are none.
func (r *Report) FailedChecks(id spec.ID) ([]*CheckVerdict, error) {
	if spec.Default().Get(id) == nil {
		return nil, fmt.Errorf("unknown requirement %q; `conformance list` shows them", id)
	}
	var failed, blocked []*CheckVerdict
	for _, c := range r.checksOf(id) {
		switch {
		case c.Failure == nil || !c.Violates(id):
		case len(c.BlockedBy[id]) == 0:
			failed = append(failed, c.For(id))
		default:
			blocked = append(blocked, c.For(id))
		}
	}
	if len(failed) == 0 { // no check failed this requirement independently, so use the checks that another failure explains
		failed = blocked
	}
	if len(failed) == 0 {
		return nil, fmt.Errorf("%s: %w", id, ErrNoDefect)
	}
	sortByReproductionEffort(failed, id)
	return failed, nil
}

func sortByReproductionEffort(checks []*CheckVerdict, id spec.ID) {
	slices.SortStableFunc(checks, func(a, b *CheckVerdict) int { return cmp.Compare(a.reproductionEffort(id), b.reproductionEffort(id)) })
}

func (c *CheckVerdict) reproductionEffort(id spec.ID) int {
	const withoutScript = 1 << 20
	if t := c.Transcript(id); t.Repeatable() {
		return t.Effort()
	}
	shrunk := func(o result.Outcome) bool { return o.Context != nil && len(o.Context.Needs) > 0 }
	if c.Failure.Diagnosed && !slices.ContainsFunc(c.Outcomes, shrunk) { // rank it last: the scenario was not minimized
		return 2*withoutScript + len(c.Failure.Message)
	}
	return withoutScript + len(c.Failure.Message)
}

// SimplestChecks is like FailedChecks, but sorts the checks by the simplicity of their failure, with known deviations last.
func (r *Report) SimplestChecks(id spec.ID) ([]*CheckVerdict, error) {
	checks, err := r.FailedChecks(id)
	const known = 1 << 20
	sizes := map[*CheckVerdict]int{}
	for _, c := range checks {
		sizes[c] = c.failureView(id).complexity
		if c.KnownDeviation != nil {
			sizes[c] += known
		}
	}
	slices.SortStableFunc(checks, func(a, b *CheckVerdict) int { return cmp.Compare(sizes[a], sizes[b]) })
	return checks, err
}

// focusPattern returns the --focus pattern that selects only this check.
func (c *CheckVerdict) focusPattern() string {
	// A user-written check has no ID, so its name is used. The wildcard "?" replaces the characters at which --focus would split the name.
	return strings.NewReplacer(": ", ":?", ",", "?").Replace(checkid.Of(c.Check))
}

// BreaksMust reports whether the check failed a MUST requirement without a known deviation, which means that the run cannot pass.
func (c *CheckVerdict) BreaksMust() bool { return len(c.BrokenMusts()) > 0 }

// Broken returns the requirements that the check failed without a known deviation.
func (c *CheckVerdict) Broken() []spec.ID {
	return slices.DeleteFunc(slices.Clone(c.Requirements), func(id spec.ID) bool {
		return c.KnownDeviation != nil || c.For(id).KnownDeviation != nil || c.VerdictOn(id) != result.NonConformant
	})
}

// BrokenMusts returns the MUSTs among Broken.
func (c *CheckVerdict) BrokenMusts() []spec.ID {
	return slices.DeleteFunc(c.Broken(), func(id spec.ID) bool {
		r := spec.Default().Get(id)
		return r == nil || r.Level != spec.Must
	})
}

// RerunArguments returns the flags that rerun just the simplest check that failed requirement id. The ID itself would be a wider
// pattern, which selects every check that can fail the requirement.
func (r *Report) RerunArguments(id spec.ID) []string {
	checks, err := r.SimplestChecks(id)
	if err != nil {
		return []string{"--focus", string(id)}
	}
	return r.rerunArguments(checks[0], id)
}
