package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
)

// Kind classifies the change of a verdict between two reports.
type Kind string

// The kinds of change, in the order in which they are listed.
const (
	Regression Kind = "regression" // the requirement got worse, is no longer a known deviation, or has another bug
	Fix        Kind = "fix"        // it failed before and passes now
	New        Kind = "new"        // the old report has no pass or failure for it
	Gone       Kind = "gone"       // the new report has no pass or failure for it
	Relisted   Kind = "relisted"   // the result is the same but is classified differently, for example as a known deviation
	// Intermittent means that a published known deviation, which occurs only in some runs, occurred in exactly one of the two runs.
	Intermittent Kind = "intermittent"
)

// verdictNotInReport stands for the verdict on a requirement that a report does not have.
const verdictNotInReport = "not in the report"

// Change is a requirement on which two reports have different verdicts.
type Change struct {
	Requirement spec.ID    `json:"requirement"`
	Level       spec.Level `json:"level"`
	Kind        Kind       `json:"kind"`
	// Old and New are the stored verdicts, or "known deviation" for an expected failure.
	Old string `json:"old"`
	New string `json:"new"`
	// Why is the new report's explanation of its verdict.
	Why string `json:"why,omitempty"`
	// Bug is the title of the bug that is new, fixed or no longer tested. The changes that one bug causes have the same text.
	Bug string `json:"bug,omitempty"`
	// Untried marks a failure of cases that the old run did not try. It counts as a regression, but the bug may be old.
	Untried bool `json:"untried,omitempty"`
}

// Results returns Old and New as display text.
func (c Change) Results() [2]words.Phrase {
	return [2]words.Phrase{words.Result(c.Old), words.Result(c.New)}
}

// Changes returns the requirements whose verdicts differ, sorted by kind, with regressions first, and then by ID.
func Changes(old, now *Report) (all []Change) {
	was, is := old.ByID(), now.ByID()
	for id, o := range was {
		n, exists := is[id]
		if !exists {
			all = append(all, Change{Requirement: id, Level: o.Level, Kind: Gone, Old: o.Words(), New: verdictNotInReport})
			continue
		}
		if o.Words() == n.Words() {
			continue
		}
		c := Change{Requirement: id, Level: n.Level, Kind: Relisted, Old: o.Words(), New: n.Words(), Why: now.Why(id, n.Verdict)}
		failed, fails := o.Verdict == result.NonConformant, n.Verdict == result.NonConformant
		switch {
		case o.isUntestedOrInapplicable(), o.Verdict == result.Unknown && len(o.BlockedBy) == 0 && (n.Verdict == result.Conformant || n.KnownDeviation):
			c.Kind = New
		case n.isUntestedOrInapplicable():
			c.Kind = Gone
		case o.Verdict == result.Conformant && now.failsIntermittently(n), n.Verdict == result.Conformant && old.failsIntermittently(o):
			c.Kind = Intermittent
		case n.Verdict == result.Conformant:
			c.Kind = Fix
		case failed && !fails && !o.KnownDeviation:
			c.Kind = Gone
		case n.rank() > o.rank() && (!failed || o.KnownDeviation), fails && !failed && !n.KnownDeviation:
			c.Kind = Regression
		}
		all = append(all, c)
	}
	for id, n := range is {
		if _, exists := was[id]; !exists {
			all = append(all, Change{Requirement: id, Level: n.Level, Kind: New, Old: verdictNotInReport, New: n.Words(), Why: now.Why(id, n.Verdict)})
		}
	}
	all = attributeChangesToBugs(all, old, now)
	order := []Kind{Regression, Fix, New, Gone, Relisted, Intermittent}
	slices.SortFunc(all, func(a, b Change) int {
		return cmp.Or(cmp.Compare(slices.Index(order, a.Kind), slices.Index(order, b.Kind)), cmp.Compare(a.Requirement, b.Requirement))
	})
	return all
}

// failsIntermittently reports whether built-in, intermittent known deviations explain every failure of a requirement. Entries in the user's
// expectations file do not count, because a generated baseline may mark them as intermittent without evidence that they are.
func (r *Report) failsIntermittently(v RequirementVerdict) (found bool) {
	for _, c := range r.checksOf(v.ID) {
		if c.VerdictOn(v.ID) != result.NonConformant {
			continue
		}
		if x := c.For(v.ID).KnownDeviation; x == nil || !x.Intermittent || x.Own {
			return false
		}
		found = true
	}
	return found && v.KnownDeviation
}

// ByID returns the verdicts, indexed by requirement.
func (r *Report) ByID() map[spec.ID]RequirementVerdict {
	all := map[spec.ID]RequirementVerdict{}
	for _, v := range r.Requirements {
		all[v.ID] = v
	}
	return all
}

// Words returns the stored verdict, or "known deviation" for an expected failure. Use words.Result for display text.
func (v RequirementVerdict) Words() string {
	_, named := cssClassAndResult(v.Verdict, v.KnownDeviation)
	return named
}

// Class returns the CSS class of the verdict.
func (v RequirementVerdict) Class() string {
	class, _ := cssClassAndResult(v.Verdict, v.KnownDeviation)
	return class
}

func (v RequirementVerdict) isUntestedOrInapplicable() bool {
	return v.Verdict == result.NotApplicable || v.Verdict == result.NotJudged
}

// rank orders verdicts, the best first.
func (v RequirementVerdict) rank() int {
	if v.KnownDeviation {
		return 1
	}
	return map[result.Verdict]int{result.Unknown: 2, result.NonConformant: 3}[v.Verdict]
}

// Regressed reports whether a requirement got worse, or a MUST requirement that had no pass or failure before now fails.
func Regressed(changes []Change) bool {
	return slices.ContainsFunc(changes, func(c Change) bool {
		return c.Kind == Regression || c.Kind == New && c.Level == spec.Must && c.New == string(result.NonConformant)
	})
}

// CountedPhrase says how many changes there are of each kind.
func CountedPhrase(changes []Change) words.Phrase {
	if len(changes) == 0 {
		return words.Say("no-changes")
	}
	n := map[Kind]int{}
	for _, c := range changes {
		n[c.Kind]++
	}
	return words.Say("changes-counted", n[Regression], n[Fix], n[New], n[Gone])
}

// ComparisonNotes says what a comparison of two reports cannot show.
func ComparisonNotes(old, now *Report) (notes []string) {
	if old.Catalogue != now.Catalogue {
		notes = append(notes, fmt.Sprintf("the reports use different catalogues (%s and %s), so a change may come from the checks",
			catalogues.Name(old.Catalogue), catalogues.Name(now.Catalogue)))
	}
	if len(now.Skipped) > 0 {
		notes = append(notes, "the new run skipped the checks that its expectations file lists; to confirm a fix, run with --run-listed")
	}
	return notes
}

// ChangesMarkdown renders the changes as Markdown, for a pull request. lead is Markdown that precedes the table of requirements.
func ChangesMarkdown(old, now *Report, changes []Change, lead string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s, compared with %s\n\n%s. Verdict: %s, was %s.\n", MarkdownText(now.Title()), MarkdownText(old.Title()), summarizeBugCounts(changes), label(now.Verdict), label(old.Verdict))
	for _, note := range ComparisonNotes(old, now) {
		fmt.Fprintf(&b, "\nNote: %s.\n", note)
	}
	if lead != "" {
		b.WriteString("\n" + lead + "## Details\n")
	}
	for _, line := range BehaviorChanges(old, now) {
		fmt.Fprintf(&b, "\nChange of behavior: %s\n", MarkdownText(line))
	}
	var rows []Change
	for _, heading := range []string{headingNewBug, headingNotTriedBefore, headingFixedBug, headingNoLongerTested, headingOtherChange} {
		listed, absent := splitAbsent(heading, changes)
		rows = append(rows, listed...)
		for _, line := range absent {
			fmt.Fprintf(&b, "\n%s.\n", line)
		}
	}
	changes = rows
	if len(changes) > 0 {
		b.WriteString("\n| change | requirement | level | before | after | details |\n|---|---|---|---|---|---|\n")
	}
	for i, c := range changes {
		if isBugHeading(c.heading()) {
			c.Why = cmp.Or(c.Bug, c.Why)
		}
		row := fmt.Sprintf("| %s | `%s` | %s | %s | %s | %s |\n", c.heading(), c.Requirement, c.Level, c.Results()[0], c.Results()[1], MarkdownText(c.Why))
		if b.Len()+len(row) > maxMarkdownSize-1<<10 {
			fmt.Fprintf(&b, "\nAnd %d more.\n", len(changes)-i)
			break
		}
		b.WriteString(row)
	}
	return b.String()
}
