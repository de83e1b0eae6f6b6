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

// withBugs names the bug behind each change. It adds the bugs that came or went in a requirement that fails in both reports, and
// withdraws a fix if no check that failed was repeated.
func withBugs(changes []Change, old, now *Report) []Change {
	was, is := old.ByID(), now.ByID()
	change := func(id spec.ID) int {
		return slices.IndexFunc(changes, func(c Change) bool { return c.Requirement == id })
	}
	for _, side := range []struct {
		with, without *Report
		kind          Kind
	}{{now, old, Regression}, {old, now, Fix}} {
		failures, others, held := side.with.failures(), side.without.failures(), side.without.heldIn()
		holds := func(f failure) bool {
			return held[[2]string{side.with.stableName(f), ""}] || held[[2]string{side.with.stableName(f), string(f.Requirement)}]
		}
		var bugs []bug.Bug
		if side.with.Revision >= bugIdentity {
			bugs = side.with.bugsOf(failures)
		}
		for _, f := range failures {
			id, k := f.Requirement, slices.IndexFunc(bugs, f.shows)
			i := change(id)
			if i >= 0 && changes[i].Kind == Fix && side.kind == Fix && len(held) > 0 && !slices.ContainsFunc(failures, func(g failure) bool { return g.Requirement == id && holds(g) }) {
				changes[i].Kind, changes[i].Why = Gone, "the checks that failed it were not repeated"
			}
			if k < 0 {
				continue
			}
			x := f.known()
			alone := side.without.Revision >= bugIdentity && (x == nil || x.Own) && !slices.ContainsFunc(others, func(g failure) bool { return g.shows(bugs[k]) })
			if alone && holds(f) && (i < 0 || changes[i].Kind == Relisted) && (x == nil || side.kind == Fix) {
				changes = slices.DeleteFunc(changes, func(c Change) bool { return c.Requirement == id })
				i, changes = len(changes), append(changes, Change{Requirement: id, Level: is[id].Level, Kind: side.kind, Old: was[id].Words(), New: is[id].Words()})
			}
			if i >= 0 && changes[i].Bug == "" {
				changes[i].Bug = fmt.Sprintf("%s: %s", bugs[k].Requirement, bugs[k].Describe())
			}
		}
	}
	return changes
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
	case (c.Kind == Regression || c.Kind == New) && result == check.NonConformant:
		return newBug
	case c.Kind == Fix && check.Verdict(cmp.Or(c.oldResult, c.Old)) != check.Unknown:
		return fixedBug
	case c.Kind == Gone, c.Kind == Regression && result != check.Verdict(verdict.Excused):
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
				if c.Results()[0].String() == c.Results()[1].String() && c.Bug != "" && c.Kind != Relisted {
					result = "it also has another bug"
				} else if c.Results()[0].String() == c.Results()[1].String() {
					result = fmt.Sprintf("%s in both, but listed under another cause", c.Results()[1])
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
