package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// attributeChangesToBugs sets the Bug of each change. It also adds a change for each bug that is new or fixed in a requirement that fails in both reports.
func attributeChangesToBugs(changes []Change, old, now *Report) []Change {
	d := bugDiff{changes, old.newRetester(), now.newRetester()}
	d.markRegressions()
	d.addFixedBugs()
	d.withdrawUntestedFixes()
	d.setBugNames(now, d.now.failures)
	d.setBugNames(old, d.old.failures)
	return d.changes
}

type bugDiff struct {
	changes  []Change
	old, now *retester
}

func (d *bugDiff) changeOf(id spec.ID) *Change {
	if i := slices.IndexFunc(d.changes, func(c Change) bool { return c.Requirement == id }); i >= 0 {
		return &d.changes[i]
	}
	return nil
}

// markChanged records a change of the given kind for a requirement that has the same result in both reports.
func (d *bugDiff) markChanged(id spec.ID, kind Kind) {
	if c := d.changeOf(id); c == nil {
		is := d.now.ByID()[id]
		d.changes = append(d.changes, Change{Requirement: id, Level: is.Level, Kind: kind, Old: d.old.ByID()[id].Words(), New: is.Words()})
	} else if c.Kind == Relisted {
		c.Kind, c.Why = kind, ""
	}
}

func (d *bugDiff) passedBefore(f failure) bool { return !hasFailureOf(d.old.failures, f.Requirement) }

func hasFailureOf(failures []failure, id spec.ID) bool {
	return slices.ContainsFunc(failures, func(f failure) bool { return f.Requirement == id })
}

// wrongResult identifies a kind of failed case. Its check is empty for an invariant or a search, where any check may see it.
type wrongResult struct {
	check, observed, field string
	requirement            spec.ID
}

func wrongResultOf(c *bug.Case) wrongResult {
	w := wrongResult{observed: c.Observed, field: c.Field, requirement: cmp.Or(c.Breaks, c.Requirement)}
	if !c.Invariant && !bug.IsSearch(c.Check) {
		w.check = c.Check
	}
	return w
}

// notSeenIn reduces the failures to the cases that lack what the earlier cases with the same wrong result share.
func notSeenIn(earlier []bug.Case, failures []failure) []failure {
	shared := map[wrongResult]*bug.Pattern{}
	for i := range earlier {
		w, p := wrongResultOf(&earlier[i]), earlier[i].Pattern()
		if p.When = p.When.Defined(); w.check == "" {
			p = earlier[i].Trigger()
		}
		shared[w] = cmp.Or(shared[w], &p)
		shared[w].Widen(p)
	}
	return withoutCases(failures, func(c *bug.Case) bool {
		if shared[wrongResult{check: c.Check, requirement: c.Requirement}] != nil { // the report does not say how its cases failed
			return true
		}
		p := shared[wrongResultOf(c)]
		return p != nil && p.Matches(c.Facts)
	})
}

// markRegressions marks a failure as a regression if the old report has no such wrong result in that check. Any other failure is an old
// bug, even if it is now reported under a requirement that passed before.
func (d *bugDiff) markRegressions() {
	failures, newFailures := d.now.failures, notSeenIn(d.old.failedCases, d.now.failures)
	was, is := d.old.ByID(), d.now.ByID()
	for i := range d.changes {
		c, id := &d.changes[i], d.changes[i].Requirement
		if (c.Kind == Regression || c.Kind == New) && !was[id].KnownDeviation && is[id].Verdict == result.NonConformant && hasFailureOf(failures, id) && !hasFailureOf(newFailures, id) {
			c.Kind = Relisted
		}
	}
	newFailures = slices.DeleteFunc(newFailures, func(f failure) bool { return f.knownDeviation() != nil || f.check.lacksFacts && !d.passedBefore(f) })
	for _, f := range newFailures {
		d.markChanged(f.Requirement, Regression)
	}
	d.setBugNames(d.now.Report, newFailures)
	found := d.now.samples()
	_, untried := d.now.splitRegressions(newFailures, func(f failure) bool { return d.old.whyNotTried(d.old.resultOfSameCheck(f, d.now), f, found) == "" })
	for _, id := range untried {
		d.changeOf(id).Untried = true
	}
}

// addFixedBugs records a bug as fixed if the new report does not show the bug, and all of the bug's failed cases ran again and passed.
func (d *bugDiff) addFixedBugs() {
	failures := d.old.failures
	open := slices.DeleteFunc(slices.Clone(failures), func(f failure) bool { return d.now.whyNotProvenFixed(f, d.old) == "" })
	open = append(open, d.now.failures...)
	fixed := slices.DeleteFunc(d.old.bugsOf(failures), func(b titledBug) bool {
		return slices.ContainsFunc(open, func(f failure) bool { return f.mayShowBug(b) })
	})
	for _, f := range failures {
		if k, x := slices.IndexFunc(fixed, f.showsBug), f.knownDeviation(); k >= 0 && (x == nil || x.Own) {
			d.markChanged(f.Requirement, Fix)
			if c := d.changeOf(f.Requirement); c.Kind == Gone && f.check.Search != nil { // a search lists only the requirements that it saw broken
				c.Kind, c.New, c.Why = Fix, string(result.Conformant), ""
			}
			d.changeOf(f.Requirement).setBugName(fixed[k])
		}
	}
}

// withdrawUntestedFixes reclassifies each Fix that is not proven: one of the requirement's failures was not retested, or its bug still shows under another
// requirement. A requirement whose result was blamed on another failure (blocked) counts as fixed only if that failure is fixed.
func (d *bugDiff) withdrawUntestedFixes() {
	failures, remaining := d.old.failures, d.now.failures
	bugs, was := d.old.bugsOf(failures), d.old.ByID()
	stillShows := func(f failure) bool {
		k := slices.IndexFunc(bugs, f.showsBug)
		return k >= 0 && slices.ContainsFunc(remaining, func(g failure) bool { return g.mayShowBug(bugs[k]) })
	}
	for i := range d.changes {
		c := &d.changes[i]
		unfixedCause := func(f failure) bool {
			return slices.Contains(was[c.Requirement].BlockedBy, f.Requirement) && (d.now.whyNotProvenFixed(f, d.old) != "" || stillShows(f))
		}
		if c.Kind == Fix && !hasFailureOf(failures, c.Requirement) && slices.ContainsFunc(failures, unfixedCause) { // not a fix: the requirement was only blocked before
			c.Kind = New
		}
	}
	for _, f := range failures {
		c := d.changeOf(f.Requirement)
		if c == nil || c.Kind != Fix || c.Bug != "" {
			continue
		}
		if why := d.now.whyNotProvenFixed(f, d.old); why != "" {
			c.Kind, c.Why = Gone, "no fix is shown: "+why
		} else if stillShows(f) {
			c.Kind, c.Why = Relisted, ""
		}
	}
}

// setBugNames sets the Bug of each change that has none yet, from the given failures of r.
func (d *bugDiff) setBugNames(r *Report, failures []failure) {
	bugs := r.bugsOf(failures)
	for _, f := range failures {
		if c, k := d.changeOf(f.Requirement), slices.IndexFunc(bugs, f.showsBug); c != nil && k >= 0 {
			c.setBugName(bugs[k])
		}
	}
}

func (c *Change) setBugName(b titledBug) {
	c.Bug = cmp.Or(c.Bug, b.title)
}

const (
	headingNewBug         = "new bug"
	headingNotTriedBefore = "failure not tried before"
	headingFixedBug       = "fixed bug"
	headingNoLongerTested = "no longer tested"
	headingOtherChange    = "other change"
)

func (c Change) heading() string {
	worst := result.Verdict(c.New)
	switch {
	case c.Untried && (c.Kind == Regression || c.Kind == New):
		return headingNotTriedBefore
	case (c.Kind == Regression || c.Kind == New) && worst == result.NonConformant, c.Kind == Regression && worst == verdict.Excused:
		return headingNewBug
	case c.Kind == Fix && result.Verdict(c.Old) != result.Unknown:
		return headingFixedBug
	case c.Kind == Gone, c.Kind == Regression:
		return headingNoLongerTested
	}
	return headingOtherChange
}

func isBugHeading(heading string) bool {
	return heading == headingNewBug || heading == headingNotTriedBefore || heading == headingFixedBug
}

// changesUnderHeading returns the changes that belong under a heading, grouped by bug.
func changesUnderHeading(heading string, changes []Change) (groups [][]Change) {
	for _, c := range changes {
		switch i := slices.IndexFunc(groups, func(g []Change) bool { return g[0].Bug == c.Bug }); {
		case c.heading() != heading:
		case i < 0 || c.Bug == "" || !isBugHeading(heading):
			groups = append(groups, []Change{c})
		default:
			groups[i] = append(groups[i], c)
		}
	}
	return groups
}

// maxListedAbsent is the most requirements of a suite that are listed one by one although a report lacks them.
const maxListedAbsent = 10

// splitAbsent returns the changes under a heading. If one report lacks many requirements of a suite, a line that counts them replaces them.
func splitAbsent(heading string, changes []Change) (listed []Change, lines []string) {
	absence := func(c Change) string {
		q := spec.Default().Get(c.Requirement)
		switch {
		case q == nil || isBugHeading(heading) || c.Kind == Regression:
		case c.New == verdictNotInReport:
			return fmt.Sprintf("of the suite %s are not in the new report", q.Area)
		case c.Old == verdictNotInReport:
			return fmt.Sprintf("of the suite %s are only in the new report", q.Area)
		case c.Old == string(result.NotApplicable):
			return fmt.Sprintf("of the suite %s apply only in the new report", q.Area)
		case c.New == string(result.NotApplicable):
			return fmt.Sprintf("of the suite %s no longer apply", q.Area)
		}
		return ""
	}
	for _, g := range groupBy(slices.DeleteFunc(slices.Clone(changes), func(c Change) bool { return c.heading() != heading }), absence) {
		if absence(g[0]) == "" || len(g) <= maxListedAbsent {
			listed = append(listed, g...)
		} else {
			lines = append(lines, fmt.Sprintf("%d requirements %s; --format json lists them", len(g), absence(g[0])))
		}
	}
	return listed, lines
}

func summarizeBugCounts(changes []Change) string {
	if len(changes) == 0 {
		return "no verdict changed"
	}
	count := func(heading, noun string) string { return counted(len(changesUnderHeading(heading, changes)), noun) }
	text := fmt.Sprintf("%s, %s, %s %s", count(headingNewBug, headingNewBug), count(headingFixedBug, headingFixedBug), count(headingNoLongerTested, "requirement"), headingNoLongerTested)
	if len(changesUnderHeading(headingNotTriedBefore, changes)) > 0 {
		text += ", " + count(headingNotTriedBefore, "failure") + " in cases that the old run did not try"
	}
	return text
}

// WriteChanges writes the changes for a terminal: new bugs, fixed bugs, and what is no longer tested. behavior is the result of BehaviorChanges.
func WriteChanges(w io.Writer, p Palette, changes []Change, behavior ...string) {
	if len(behavior) > 0 {
		fmt.Fprintf(w, "%sChanges of behavior%s\n", p.Yellow, p.Reset)
		for _, line := range behavior {
			fmt.Fprintln(w, strings.Join(wrapWithPrefixes("  ", "    ", line), "\n"))
		}
		fmt.Fprintln(w)
	}
	for _, section := range []struct{ heading, title, color string }{
		{headingNewBug, "New bugs", p.Red}, {headingNotTriedBefore, "Failures in cases that the old run did not try", p.Yellow},
		{headingFixedBug, "Fixed bugs", p.Green}, {headingNoLongerTested, "No longer tested", p.Yellow}, {headingOtherChange, "Other changes", ""},
	} {
		listed, absent := splitAbsent(section.heading, changes)
		groups, lastWhy := changesUnderHeading(section.heading, listed), ""
		if len(groups)+len(absent) == 0 {
			continue
		}
		fmt.Fprintf(w, "%s%s%s\n", section.color, section.title, p.Reset)
		for _, line := range absent {
			fmt.Fprint(w, Wrapped("  ", "    ", line))
		}
		for _, g := range groups {
			indent := "  "
			if g[0].Bug != "" && isBugHeading(section.heading) {
				fmt.Fprint(w, Wrapped("  ", "      ", g[0].Bug))
				indent = "    "
			}
			for i, c := range g {
				status := fmt.Sprintf("%s, was %s", c.Results()[1], c.Results()[0])
				switch same := c.Results()[0].String() == c.Results()[1].String(); {
				case same && c.Untried:
					status = "it fails more cases"
				case same && c.Bug != "" && c.Kind != Relisted:
					status = "it also has another bug"
				case same:
					status = fmt.Sprintf("%s in both, but listed under another cause", c.Results()[1])
				case c.Kind == Relisted && c.Old == string(result.Conformant):
					status += "; the old report has this bug under another requirement"
				case c.Kind == Relisted && c.New == string(result.Conformant):
					status += "; the new report has this bug under another requirement"
				}
				fmt.Fprintf(w, "%s%s (%s): %s\n", indent, c.Requirement, c.Level, status)
				if i == 0 && c.Why != "" && c.Why != lastWhy && c.Kind != Fix && c.Kind != Relisted {
					lastWhy = c.Why
					fmt.Fprintf(w, "%s  %s\n", indent, visible(c.Why))
				}
			}
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, summarizeBugCounts(changes))
}
