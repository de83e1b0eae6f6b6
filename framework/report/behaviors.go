package report

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/words"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// behaviorResult is what a run found of a behavior. Name and Result are keys of words.
type behaviorResult struct {
	Name, Result, Class string
	Counts
}

// behaviorWords has the word and the style class for each verdict on a behavior.
var behaviorWords = map[verdict.Verdict][2]string{
	verdict.Passed: {"passed", "good"}, verdict.InPart: {"passed-in-part", "unjudged"}, verdict.AsExpected: {"known-deviation", "known"}, verdict.Failed: {"failed", "bad"},
	verdict.Unknown: {"inconclusive", "unknown"}, verdict.Blocked: {"inconclusive", "unknown"},
	verdict.NotTested: {"not-judged", "unjudged"}, verdict.NotApplicable: {"not-applicable", "na"},
}

// behaviorResults returns the result of each behavior. Reports do not store them, so older ones get today's rules too.
func (r *Report) behaviorResults() (all []behaviorResult) {
	for _, g := range r.decide(r.catalogue()).Behaviors {
		all = append(all, behaviorResult{g.Name, behaviorWords[g.Verdict][0], behaviorWords[g.Verdict][1], countsOf(g.Members)})
	}
	return all
}

// behaviorsRow groups the behaviors by result, for the terminal.
func (r *Report) behaviorsRow() summaryRow {
	var g grouping
	for _, b := range r.behaviorResults() {
		name := words.Say(b.Name).String()
		if b.KnownDeviations > 0 && b.Conformant > 0 {
			name += " (" + counted(b.KnownDeviations, "known deviation") + ")"
		}
		g.add(words.Say(b.Result).String(), name)
	}
	return summaryRow{Label: "behaviors", Items: g.items()}
}

// BehaviorSoFar describes a behavior by the results of a run that is still going on. It is empty if they do not test it.
func BehaviorSoFar(run Run, results []check.Result, name string) string {
	run.Planned = len(results)
	r := Build(run, slices.Clone(results))
	for _, g := range r.decide(r.catalogue()).Behaviors {
		switch {
		case g.Name != name, g.Verdict == verdict.NotTested, g.Verdict == verdict.NotApplicable:
		case g.Verdict == verdict.Passed, g.Verdict == verdict.InPart:
			return fmt.Sprintf("%s: no failure so far", words.Say(name))
		default:
			return fmt.Sprintf("%s: %s", words.Say(name), words.Say(behaviorWords[g.Verdict][0]))
		}
	}
	return ""
}
