// Package milestones announces each behavior in the log of a run: at its first failure, or once all its checks have ended.
// It also prints all six when the first pass ends.
package milestones

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/framework/words"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// Result is the part of a check's verdict that milestones need. A child process sends it to its parent.
type Result struct {
	Key          string    `json:"key"`
	Failed       []spec.ID `json:"failed,omitempty"`
	Tested       bool      `json:"tested,omitempty"`
	Inconclusive bool      `json:"inconclusive,omitempty"`
	// NotPassed are the check's requirements that failed or are undecided.
	NotPassed []spec.ID `json:"notPassed,omitempty"`
}

// ResultOf extracts the Result from a verdict. Known deviations and SHOULD requirements do not fail a behavior.
func ResultOf(v *report.CheckVerdict) Result {
	return Result{
		Key: check.DisplayName(v.Check, v.ServiceCIDR), Failed: v.BrokenMusts(),
		Tested: v.Verdict != check.NotJudged && v.Verdict != check.NotApplicable, Inconclusive: v.Effect == check.Unknown,
		NotPassed: slices.DeleteFunc(slices.Clone(v.Requirements), func(id spec.ID) bool { return v.VerdictOn(id) == check.Conformant }),
	}
}

// Log follows the behaviors of a run. It is not safe for concurrent use.
type Log struct {
	behaviors []*behavior
	// firstPass has the keys of the first-pass checks that have no result yet. It is empty in a run that has no second pass.
	firstPass map[string]bool
}

type behavior struct {
	spec.Behavior
	pending              map[string]int  // by Item.Key; several clusters may run the same check
	defining             map[string]bool // without one of these checks, the summary calls the behavior not tested
	defined              bool
	tested               int
	failed, inconclusive bool
}

// New takes the checks of each cluster, in the order of the run. Only the first cluster's first pass is announced, because the others start much later.
func New(clusters ...[]durations.Item) (l Log) {
	items := slices.Concat(clusters...)
	l.firstPass = map[string]bool{}
	for _, item := range slices.Concat(clusters[:min(1, len(clusters))]...) {
		if !item.Serial && slices.Contains(durations.FirstPass(), item.Name) { // serial checks come last
			l.firstPass[item.Key()] = true
		}
	}
	if !slices.ContainsFunc(items, func(i durations.Item) bool { return !slices.Contains(durations.FirstPass(), i.Name) }) {
		clear(l.firstPass)
	}
	for _, b := range spec.Behaviors() {
		pending, defining := map[string]int{}, map[string]bool{}
		for _, item := range items {
			if slices.ContainsFunc(item.Requirements, b.Includes) {
				pending[item.Key()]++
				defining[item.Key()] = slices.ContainsFunc(item.Requirements, func(id spec.ID) bool { return slices.Contains(b.DefinedBy, id) })
			}
		}
		l.behaviors = append(l.behaviors, &behavior{Behavior: b, pending: pending, defining: defining})
	}
	return l
}

// Add returns a line for each behavior that a result decides.
func (l Log) Add(r Result) (lines string) {
	for _, b := range l.behaviors {
		if text := b.add(r); text != "" {
			lines += fmt.Sprintf("%s: %s\n", words.Say(b.Name), text)
		}
	}
	if len(l.firstPass) == 1 && l.firstPass[r.Key] {
		lines += "first pass finished; the run goes on with the longer checks\n"
		for _, b := range l.behaviors {
			lines += fmt.Sprintf("  %-18s %s\n", words.Say(b.Name), b.soFar())
		}
	}
	delete(l.firstPass, r.Key)
	return lines
}

func (b *behavior) soFar() string {
	switch {
	case b.failed:
		return "failed"
	case b.inconclusive:
		return "inconclusive so far"
	case b.tested == 0:
		return "not tested so far"
	}
	return "no failure so far"
}

func (b *behavior) add(r Result) string {
	if !b.failed && slices.ContainsFunc(r.Failed, b.Includes) {
		b.failed = true
		return "failed"
	}
	if b.failed || b.pending[r.Key] == 0 {
		return ""
	}
	b.pending[r.Key]--
	if b.pending[r.Key] == 0 {
		delete(b.pending, r.Key)
	}
	// A check that has failed something else may not have reached this behavior.
	b.inconclusive = b.inconclusive || r.Inconclusive || len(r.Failed) > 0 && slices.ContainsFunc(r.NotPassed, b.Includes)
	if r.Tested {
		b.tested, b.defined = b.tested+1, b.defined || b.defining[r.Key]
	}
	switch {
	case len(b.pending) > 0 || !b.defined:
		return ""
	case b.inconclusive:
		return "finished with problems; see the summary"
	case b.tested == 1:
		return "ok (1 check)"
	}
	return fmt.Sprintf("ok (%d checks)", b.tested)
}
