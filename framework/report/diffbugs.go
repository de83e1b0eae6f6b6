package report

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file tells the changes between two reports as bugs.

// withBugs names the bug behind each change, and adds the bugs that came or went in a requirement that fails in both reports.
func withBugs(changes []Change, old, now *Report) []Change {
	d := bugDiff{changes, old.matcher(), now.matcher()}
	if now.Revision < passedKinds { // its cases lack the settings that would set them apart from the passes
		d.old.evidence = func() *bug.Evidence { return bug.NewEvidence(d.old.held, nil, nil) }
	}
	if min(old.Revision, now.Revision) >= bugIdentity {
		d.addNewBugs()
		d.addFixedBugs()
	}
	d.withdrawUntestedFixes()
	d.name(now, now.failures())
	d.name(old, old.failures())
	return d.changes
}

type bugDiff struct {
	changes  []Change
	old, now *matcher
}

// of returns the change of a requirement, or nil.
func (d *bugDiff) of(id spec.ID) *Change {
	if i := slices.IndexFunc(d.changes, func(c Change) bool { return c.Requirement == id }); i >= 0 {
		return &d.changes[i]
	}
	return nil
}

// mark gives a kind to a requirement that has the same result in both reports.
func (d *bugDiff) mark(id spec.ID, kind Kind) {
	if c := d.of(id); c == nil {
		is := d.now.ByID()[id]
		d.changes = append(d.changes, Change{Requirement: id, Level: is.Level, Kind: kind, Old: d.old.ByID()[id].Words(), New: is.Words()})
	} else if c.Kind == Relisted {
		c.Kind, c.Why = kind, ""
	}
}

func failsIn(failures []failure, id spec.ID) bool {
	return slices.ContainsFunc(failures, func(f failure) bool { return f.Requirement == id })
}

// addNewBugs takes a failure as new if a job with the baseline of the old report would report it. Any other is an old bug, even if a
// check names it after a requirement that passed.
func (d *bugDiff) addNewBugs() {
	failures, fresh := d.now.failures(), d.now.uncovered(d.old.accepted(), false)
	was, is := d.old.ByID(), d.now.ResultsByID()
	for i := range d.changes {
		c, id := &d.changes[i], d.changes[i].Requirement
		if (c.Kind == Regression || c.Kind == New) && !was[id].KnownDeviation && is[id].Verdict == check.NonConformant && failsIn(failures, id) && !failsIn(fresh, id) {
			c.Kind = Relisted
		}
	}
	fresh = slices.DeleteFunc(fresh, func(f failure) bool { return f.known() != nil })
	for _, f := range fresh {
		d.mark(f.Requirement, Regression)
	}
	d.name(d.now.Report, fresh)
}

// addFixedBugs takes a bug as fixed if the new report has no case of it, and a check that failed passes.
func (d *bugDiff) addFixedBugs() {
	failures, others, holds := d.old.failures(), d.now.failures(), d.holdsNow()
	bugs := d.old.bugsOf(failures)
	for _, f := range failures {
		k := slices.IndexFunc(bugs, f.shows)
		if x := f.known(); k >= 0 && (x == nil || x.Own) && holds(f) && !slices.ContainsFunc(others, func(g failure) bool { return g.shows(bugs[k]) }) {
			d.mark(f.Requirement, Fix)
			d.of(f.Requirement).name(bugs[k])
		}
	}
}

func (d *bugDiff) withdrawUntestedFixes() {
	failures, holds := d.old.failures(), d.holdsNow()
	repeated := slices.DeleteFunc(slices.Clone(failures), func(f failure) bool { return !holds(f) })
	for i := range d.changes {
		if c := &d.changes[i]; c.Kind == Fix && len(d.now.held) > 0 && failsIn(failures, c.Requirement) && !failsIn(repeated, c.Requirement) {
			c.Kind, c.Why = Gone, "the checks that failed it were not repeated"
		}
	}
}

// holdsNow returns a function that reports whether the check of an old failure has seen its requirement hold.
func (d *bugDiff) holdsNow() func(failure) bool {
	held := d.now.heldIn()
	return func(f failure) bool {
		return held[[2]string{d.old.stableName(f), ""}] || held[[2]string{d.old.stableName(f), string(f.Requirement)}]
	}
}

// name gives the changes that have no bug yet those of some failures.
func (d *bugDiff) name(r *Report, failures []failure) {
	if r.Revision < bugIdentity {
		return
	}
	bugs := r.bugsOf(failures)
	for _, f := range failures {
		if c, k := d.of(f.Requirement), slices.IndexFunc(bugs, f.shows); c != nil && k >= 0 {
			c.name(bugs[k])
		}
	}
}

func (c *Change) name(b bug.Bug) {
	c.Bug = cmp.Or(c.Bug, fmt.Sprintf("%s: %s", b.Requirement, b.Describe()))
}

func (r *Report) stableName(f failure) string {
	return catalogues.StableName(r.Catalogue, f.check.Check)
}

// heldIn has each pair of a check and a requirement that held in it. The empty requirement stands for a check that passed.
func (r *Report) heldIn() map[[2]string]bool {
	all := map[[2]string]bool{}
	for _, o := range r.outcomesIn(verdict.Held, verdict.Bounded) {
		if all[[2]string{r.stableName(o), string(o.Requirement)}] = true; o.check.Verdict == check.Conformant {
			all[[2]string{r.stableName(o), ""}] = true
		}
	}
	return all
}

const (
	newBug         = "new bug"
	fixedBug       = "fixed bug"
	noLongerTested = "no longer tested"
	otherChange    = "other change"
)

func (c Change) heading() string {
	result := check.Verdict(cmp.Or(c.newResult, c.New))
	switch {
	case (c.Kind == Regression || c.Kind == New) && result == check.NonConformant, c.Kind == Regression && result == check.Verdict(verdict.Excused):
		return newBug
	case c.Kind == Fix && check.Verdict(cmp.Or(c.oldResult, c.Old)) != check.Unknown:
		return fixedBug
	case c.Kind == Gone, c.Kind == Regression:
		return noLongerTested
	}
	return otherChange
}

// under returns the changes with a heading. Those of one bug are together.
func under(heading string, changes []Change) (groups [][]Change) {
	for _, c := range changes {
		switch i := slices.IndexFunc(groups, func(g []Change) bool { return g[0].Bug == c.Bug }); {
		case c.heading() != heading:
		case i < 0 || c.Bug == "" || heading != newBug && heading != fixedBug:
			groups = append(groups, []Change{c})
		default:
			groups[i] = append(groups[i], c)
		}
	}
	return groups
}

func countBugs(changes []Change) string {
	if len(changes) == 0 {
		return CountChanges(nil)
	}
	count := func(heading, noun string) string { return counted(len(under(heading, changes)), noun) }
	return fmt.Sprintf("%s, %s, %s %s", count(newBug, newBug), count(fixedBug, fixedBug), count(noLongerTested, "requirement"), noLongerTested)
}

// WriteChanges writes the changes for a terminal: new bugs, fixed bugs, and what is no longer tested.
func WriteChanges(w io.Writer, p Palette, changes []Change) {
	for _, section := range []struct{ heading, title, color string }{
		{newBug, "New bugs", p.Red}, {fixedBug, "Fixed bugs", p.Green}, {noLongerTested, "No longer tested", p.Yellow}, {otherChange, "Other changes", ""},
	} {
		groups, told := under(section.heading, changes), ""
		if len(groups) == 0 {
			continue
		}
		fmt.Fprintf(w, "%s%s%s\n", section.color, section.title, p.Reset)
		for _, g := range groups {
			indent := "  "
			if g[0].Bug != "" && (section.heading == newBug || section.heading == fixedBug) {
				fmt.Fprintf(w, "  %s\n", visible(g[0].Bug))
				indent = "    "
			}
			for i, c := range g {
				result := fmt.Sprintf("%s, was %s", c.Results()[1], c.Results()[0])
				switch same := c.Results()[0].String() == c.Results()[1].String(); {
				case same && c.Bug != "" && c.Kind != Relisted:
					result = "it also has another bug"
				case same:
					result = fmt.Sprintf("%s in both, but listed under another cause", c.Results()[1])
				case c.Kind == Relisted && c.Old == string(check.Conformant):
					result += "; the old report has this bug under another requirement"
				}
				fmt.Fprintf(w, "%s%s (%s): %s\n", indent, c.Requirement, c.Level, result)
				if i == 0 && c.Why != "" && c.Why != told && c.Kind != Fix && c.Kind != Relisted {
					told = c.Why
					fmt.Fprintf(w, "%s  %s\n", indent, visible(c.Why))
				}
			}
		}
		fmt.Fprintln(w)
	}
	fmt.Fprintln(w, countBugs(changes))
}
