// Package milestones prints a line in a run's log for each sixbehaviors.Behavior (a group of requirements), when it first fails or when all its checks have
// ended. It also prints the status of every behavior once the checks of quick.SmokeChecks have ended.
package milestones

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/words"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/run/quick"
)

// Result is the part of a check's verdict that Log needs. A child process sends it to its parent.
type Result struct {
	Key          string    `json:"key"`
	Failed       []spec.ID `json:"failed,omitempty"`
	Tested       bool      `json:"tested,omitempty"`
	Inconclusive bool      `json:"inconclusive,omitempty"`
	// NotPassed lists the check's requirements that failed or have no verdict.
	NotPassed []spec.ID `json:"notPassed,omitempty"`
}

// ResultOf extracts the Result from a verdict. Known deviations and SHOULD requirements do not fail a behavior.
func ResultOf(v *report.CheckVerdict) Result {
	return Result{
		Key: result.DisplayName(v.Check, v.ServiceCIDR), Failed: v.BrokenMusts(),
		Tested: v.Verdict != result.NotJudged && v.Verdict != result.NotApplicable, Inconclusive: v.Effect == result.Unknown,
		NotPassed: slices.DeleteFunc(slices.Clone(v.Requirements), func(id spec.ID) bool { return v.VerdictOn(id) == result.Conformant }),
	}
}

// Log tracks the progress of each behavior during a run. It is not safe for concurrent use.
type Log struct {
	behaviors []*behaviorProgress
	// pendingFirstPass is the set of keys of the unfinished checks of quick.SmokeChecks. It is empty if the first pass is the whole run.
	pendingFirstPass map[string]bool
}

type behaviorProgress struct {
	sixbehaviors.Behavior
	pendingRuns          map[string]int  // number of unfinished runs of each check, keyed by Item.Key; several clusters may run one check
	isDefiningCheck      map[string]bool // keyed by Item.Key; the behavior counts as tested only if a check of its DefinedBy requirements runs
	definingCheckRan     bool
	testedCheckCount     int
	failed, inconclusive bool
}

// New returns a Log for the given checks of each cluster. It announces the end of the initial checks (quick.SmokeChecks) only for
// the first cluster, because the other clusters start much later.
func New(clusters ...[]durations.Item) (l Log) {
	items, firstPass := slices.Concat(clusters...), quick.SmokeChecks()
	l.pendingFirstPass = map[string]bool{}
	for _, item := range slices.Concat(clusters[:min(1, len(clusters))]...) {
		if !item.Serial && slices.Contains(firstPass, item.Name) { // serial checks run last, so they would delay the announcement
			l.pendingFirstPass[item.Key()] = true
		}
	}
	if !slices.ContainsFunc(items, func(i durations.Item) bool { return !slices.Contains(firstPass, i.Name) }) {
		clear(l.pendingFirstPass)
	}
	for _, b := range sixbehaviors.All() {
		pending, defining := map[string]int{}, map[string]bool{}
		for _, item := range items {
			if slices.ContainsFunc(item.Requirements, b.Includes) {
				pending[item.Key()]++
				defining[item.Key()] = slices.ContainsFunc(item.Requirements, func(id spec.ID) bool { return slices.Contains(b.DefinedBy, id) })
			}
		}
		l.behaviors = append(l.behaviors, &behaviorProgress{Behavior: b, pendingRuns: pending, isDefiningCheck: defining})
	}
	return l
}

// Add records a result. It returns the lines to print, such as one for each behavior that has now failed or finished.
func (l Log) Add(r Result) (lines string) {
	for _, b := range l.behaviors {
		if text := b.add(r); text != "" {
			lines += fmt.Sprintf("%s: %s\n", words.Say(b.Name), text)
		}
	}
	if len(l.pendingFirstPass) == 1 && l.pendingFirstPass[r.Key] {
		lines += "first pass finished; the run goes on with the longer checks\n"
		for _, b := range l.behaviors {
			lines += fmt.Sprintf("  %-18s %s\n", words.Say(b.Name), b.statusSoFar())
		}
	}
	delete(l.pendingFirstPass, r.Key)
	return lines
}

func (b *behaviorProgress) statusSoFar() string {
	switch {
	case b.failed:
		return "failed"
	case b.inconclusive:
		return "inconclusive so far"
	case b.testedCheckCount == 0:
		return "not tested so far"
	}
	return "no failure so far"
}

func (b *behaviorProgress) add(r Result) string {
	if !b.failed && slices.ContainsFunc(r.Failed, b.Includes) {
		b.failed = true
		return "failed"
	}
	if b.failed || b.pendingRuns[r.Key] == 0 {
		return ""
	}
	b.pendingRuns[r.Key]--
	if b.pendingRuns[r.Key] == 0 {
		delete(b.pendingRuns, r.Key)
	}
	// A check that failed another requirement may have stopped before it tested this behavior.
	b.inconclusive = b.inconclusive || r.Inconclusive || len(r.Failed) > 0 && slices.ContainsFunc(r.NotPassed, b.Includes)
	if r.Tested {
		b.testedCheckCount, b.definingCheckRan = b.testedCheckCount+1, b.definingCheckRan || b.isDefiningCheck[r.Key]
	}
	switch {
	case len(b.pendingRuns) > 0 || !b.definingCheckRan:
		return ""
	case b.inconclusive:
		return "finished with problems; see the summary"
	case b.testedCheckCount == 1:
		return "ok (1 check)"
	}
	return fmt.Sprintf("ok (%d checks)", b.testedCheckCount)
}
