package report

import (
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// extendsBuiltIn is the only value of Expectations.Extends.
const extendsBuiltIn = "built-in"

// failedInBaselineReason is the default reason of an entry in a generated expectations file.
const failedInBaselineReason = "It failed in the baseline run."

// Extend appends the built-in known deviations to e if its file has `extends: built-in`.
func (e *Expectations) Extend(builtIn Expectations) {
	if e.Extends != "" {
		e.BuiltIn, e.Deviations = true, slices.Concat(e.Deviations, builtIn.Deviations) // if two entries cover a failure, the later one counts
	}
}

// Baseline returns an expectations file with an entry for each bug of the run that is not a built-in known deviation.
func (r *Report) Baseline() ([]byte, error) {
	text, _, err := r.UpdateBaseline("", nil)
	return text, err
}

const emptyBaselineYAML = `# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
extends: built-in
deviations: []
`

// UpdateBaseline adds the bugs of the run to an expectations file, which may be empty, and converts the entries in earlier formats. It
// keeps the user's reasons and comments. The notes say what has changed, what no longer fails, and what no entry can cover.
func (r *Report) UpdateBaseline(name string, data []byte) (text []byte, notes []string, err error) {
	return r.updateBaseline(name, data, false)
}

// NarrowBaseline is like UpdateBaseline, but also narrows each expectations entry that covers a case that passed in this run.
func (r *Report) NarrowBaseline(name string, data []byte) (text []byte, notes []string, err error) {
	if r.format().NoPasses {
		return nil, nil, errors.New("the report is from an earlier release and does not say which cases passed; repeat the run with this one")
	}
	return r.updateBaseline(name, data, true)
}

func (r *Report) updateBaseline(name string, data []byte, narrow bool) (text []byte, notes []string, err error) {
	unknown := slices.DeleteFunc(r.outcomesIn(verdict.Inconclusive), func(f failure) bool { return f.check.Effect == "" && f.knownDeviation() == nil })
	switch {
	case r.NotRun > 0 || r.Interrupted || len(r.Ended) > 0:
		advice := "repeat it first"
		if len(r.Parts) > 0 { // only a run on an existing cluster can be resumed
			advice = "repeat its command with --resume first"
		}
		return nil, nil, errors.New("the run did not finish, so it may lack failures; " + advice)
	case len(unknown) > 0 && len(r.failures())+len(r.passedRequirements()) == 0:
		return nil, nil, fmt.Errorf("the run decided nothing; fix this and repeat it: %s", visible(oneLine(unknown[0].Evidence)))
	case r.format().NoFacts:
		return r.legacyBaseline(data)
	}
	file, err := openBaseline(name, data)
	if err == nil {
		err = file.MarkOwn(&r.Candidate)
	}
	if err != nil {
		return nil, nil, err
	}
	u := baselineUpdate{expectationMatcher: r.newMatcher(), file: file, narrowWideEntries: narrow, notes: file.Warnings}
	u.baselineRun = file.Run
	u.runToWrite = u.runToRecord()
	u.findBugs()
	u.attributeInconclusive(unknown)
	u.rewriteEntries()
	if r.format().NoPasses && len(u.bugs) > len(file.Deviations) {
		u.addNote("the report is from an earlier release and does not say which cases passed; repeat the run for narrower entries")
	}
	text, reformatted, err := file.encode(u.entries)
	if reformatted {
		u.addNote("the layout or encoding of %s allows no edit in place, so it is reformatted", name)
	}
	if err == nil {
		text = u.recordRun(text)
	}
	return text, u.notes, err
}

type baselineUpdate struct {
	*expectationMatcher
	narrowWideEntries bool
	file              *baselineFile
	// runToWrite is the selection and seed to write to the updated file. It may be nil.
	runToWrite *Experiment
	// bugs[i] is the bug that entry i of the file describes, or zero if this run did not hit that bug. Newly found bugs follow the file's entries.
	bugs    []bug.Bug
	entries []baselineEntry
	notes   []string
}

func (u *baselineUpdate) addNote(format string, args ...any) {
	if note := visible(fmt.Sprintf(format, args...)); !slices.Contains(u.notes, note) {
		u.notes = append(u.notes, note)
	}
}

func (u *baselineUpdate) findBugs() {
	u.bugs = make([]bug.Bug, len(u.file.Deviations))
	for i := range u.bugs {
		if x := &u.file.Deviations[i]; x.Own && x.Typed() && len(u.outcomesCoveredBy(x)) > 0 {
			u.bugs[i] = x.bug()
		}
	}
	kept := slices.DeleteFunc(slices.Clone(u.file.Deviations), func(x Expectation) bool { return x.hasLegacyFormat() })
	u.bugs = append(u.bugs, u.bugsCovering(u.uncoveredFailures(kept, u.file.Extends != ""))...)
}

// attributeInconclusive adds each inconclusive requirement to the Blocks list of the bug that most likely made a precondition of its check fail.
func (u *baselineUpdate) attributeInconclusive(unknown []failure) {
	failures := u.failures()
	for _, o := range unknown {
		i := slices.IndexFunc(u.bugs, o.showsBug)
		for _, related := range []func(f failure) bool{
			func(f failure) bool {
				return f.check == o.check || slices.Contains(o.check.BlockedBy[o.Requirement], f.Requirement)
			},
			func(f failure) bool { return f.Requirement == o.Requirement },
			failure.rejectsValidWrite,
			func(f failure) bool { return f.check.Suite == o.check.Suite },
			func(f failure) bool { // both test the API server
				return f.check.Suite != string(spec.Proxy) && o.check.Suite != string(spec.Proxy)
			},
		} {
			if i < 0 {
				i = slices.IndexFunc(u.bugs, func(b bug.Bug) bool {
					return b.Typed() && slices.ContainsFunc(failures, func(f failure) bool { return related(f) && f.showsBug(b) })
				})
			}
		}
		switch {
		case i < 0 || o.Reason != verdict.Precondition:
			u.addNote("not covered: %s was inconclusive, and no bug explains it: %s", o.Requirement, oneLine(o.Evidence))
		case !o.showsBug(u.bugs[i]):
			u.bugs[i].Blocks = bug.SetOf(u.bugs[i].Blocks, bug.Set(o.Requirement))
			u.addNote("check that %s is the reason why %s was inconclusive: %s", u.bugs[i].Requirement, o.Requirement, oneLine(o.Evidence))
		}
	}
}

// rejectsValidWrite reports whether the API server rejected a Service that it must accept. That can break the setup of a check in any suite.
func (f failure) rejectsValidWrite() bool {
	return slices.ContainsFunc(f.cases, func(c bug.Facts) bool { return c.Observed == bug.Status(http.StatusUnprocessableEntity) })
}

func (u *baselineUpdate) rewriteEntries() {
	converted := 0
	for i := range u.file.Deviations {
		x, entry := &u.file.Deviations[i], u.file.entry(i)
		covered := u.outcomesCoveredBy(x)
		tested := len(covered) == 0 && u.ranChecksOf(x) && u.retestedCasesOf(x)
		successors := u.replacementBugs(entry, covered, tested)
		if x.expired(u.Started) {
			u.addNote("expired on %s: %s; its failures count until you extend or remove the entry", x.Expires, x.Requirement)
		}
		width := u.breadthOf(x)
		if width.isFarTooWide() && !u.narrowWideEntries {
			u.addNote("may hide new bugs: %s matches %s of case that failed, and %d that passed; add --narrow to replace it", x.Requirement, counted(width.failedCount, "kind"), width.passedCount)
		}
		switch {
		case u.narrowWideEntries && width.passedCount > 0:
			if width.failures[0].knownDeviation() != nil {
				u.addNote("known failures are not shrunk, so a run without --expectations may give simpler entries")
			}
			for k, b := range u.narrowerBugs(u.bugs[i], width.failures) {
				u.addOrMergeEntry(entry.withBug(b, k == 0))
				u.addNote("narrowed: %s: %s", b.Requirement, b.Describe())
			}
			continue
		case len(successors) > 0:
			converted++
			for k, b := range successors {
				u.addOrMergeEntry(entry.withBug(b, k == 0))
			}
			continue
		case u.bugs[i].Typed() && u.bugs[i] != x.bug():
			entry = entry.withBug(u.bugs[i], true)
		case len(covered) > 0:
		case x.excludes(&u.Candidate) != "":
			u.addNote("does not apply to this run: %s (%s)", x.Requirement, x.excludes(&u.Candidate))
		case tested && x.Intermittent && !x.hasLegacyFormat(): // one passing run does not show that an intermittent bug is fixed
		case tested && u.bugIsFixed(x):
			u.addNote("no longer fails: %s (%s); remove the entry if the bug is fixed", x.Requirement, oneLine(x.Reason))
		case tested && !u.passedIDs[x.Requirement]:
			u.addNote("fails in another way now: %s (%s); review the entry", x.Requirement, oneLine(x.Reason))
		case tested:
			u.addNote("not needed by this run, but not shown to be fixed: %s", x.Requirement)
		default:
			u.addNote("not tested by this run: %s", x.Requirement)
		}
		u.entries = append(u.entries, entry)
	}
	if converted > 0 {
		u.addNote("converted from an earlier format: %d of %d entries", converted, len(u.file.Deviations))
	}
	alike := map[[2]string]int{}
	for _, b := range u.bugs[len(u.file.Deviations):] {
		key := [2]string{string(b.Requirement), string(b.Observed)}
		alike[key]++
		if alike[key] == bug.EntriesSuggestingChance && b.Field == "" {
			u.addNote("%s needs many entries for %s; if the bug shows at random, replace them with a wider one that has `intermittent: true`", b.Requirement, b.Observed)
		}
		entry := newBaselineEntry(b)
		if u.exceedsRecordedRun() {
			entry.markIntermittent()
			u.addNote("the file's run (%s) does not include this one, so it cannot show a fix of the added entries; they are `intermittent`", u.runToWrite)
		} else if b.Erratic || u.mayGoUnseen(b) {
			entry.markIntermittent()
		}
		if b.Erratic {
			u.addNote("intermittent: %s: %s; the settings do not explain which of these cases fail, so the entry covers them all", b.Requirement, b.Describe())
		}
		added := u.addOrMergeEntry(entry)
		if added && u.file.existed {
			u.addNote("added: %s: %s", b.Requirement, b.Describe())
		}
	}
}

// replacementBugs returns the bugs to list in place of the old-format expectations entry e. It returns nil if e has the current format.
func (u *baselineUpdate) replacementBugs(e baselineEntry, covered []failure, tested bool) (all []bug.Bug) {
	if !e.hasLegacyFormat() {
		return nil
	}
	for _, b := range u.bugs {
		if tested && e.isUnedited() && b.Names(e.Requirement) { // replace an unedited entry even if this run hit its bug in other checks
			return []bug.Bug{b}
		}
		if b.Typed() && slices.ContainsFunc(covered, func(f failure) bool { return f.showsBug(b) }) {
			all = append(all, b)
		}
	}
	return all
}

// addOrMergeEntry appends e and returns true. If e can be merged with an entry for the same bug without losing user edits, it merges them and returns false.
func (u *baselineUpdate) addOrMergeEntry(e baselineEntry) bool {
	for i, other := range u.entries {
		if other.bug() != e.bug() || other.Check != "" || other.excludes(&u.Candidate) != "" {
			continue
		}
		if other.Expectation == e.Expectation || e.isUnedited() {
			other.moveCommentsFrom(e.node)
			return false
		}
		if other.isUnedited() {
			e.moveCommentsFrom(other.node)
			e.fileIndex = other.fileIndex
			u.entries[i] = e
			return false
		}
	}
	u.entries = append(u.entries, e)
	return true
}
