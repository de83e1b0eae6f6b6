package report

import (
	"fmt"

	"github.com/service-conformance/conformance/framework/words"
	"github.com/service-conformance/conformance/internal/verdict"
)

// behaviorResult is what a run found of a behavior. Name and Result are keys of words.
type behaviorResult struct {
	Name, Result, Class string
	Counts
}

// behaviorWords has the word and the style class for each verdict on a behavior.
var behaviorWords = map[verdict.Verdict][2]string{
	verdict.Passed: {"passed", "good"}, verdict.InPart: {"passed-in-part", "unjudged"}, verdict.AsExpected: {"excused", "known"}, verdict.Failed: {"failed", "bad"},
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
			name += fmt.Sprintf(" (%d excused)", b.KnownDeviations)
		}
		g.add(words.Say(b.Result).String(), name)
	}
	return summaryRow{Label: "behaviors", Items: g.items()}
}
