package check

import (
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// recordedCases returns the cases of a failed traffic assertion for the check's record.
func (n *Network) recordedCases(step string, cases []Case, outcomes [][]candidate.Outcome) (all []verdict.Case) {
	for i := range cases {
		c, p := &cases[i], n.pathOf(&cases[i])
		recorded := verdict.Case{
			Met: c.Want.Met(outcomes[i]), Step: step,
			Client:      verdict.Place{Kind: p.client, Name: c.From.Pod.Name, Node: n.nodeOf(c.From)},
			Destination: verdict.Place{Kind: p.feature, Address: c.To.String(), Protocol: string(p.protocol)},
			Expected:    verdict.Observation{Text: c.Want.Text},
		}
		for _, o := range outcomes[i] {
			results := &recorded.Observed.Results
			k := slices.IndexFunc(*results, func(t verdict.Tally) bool { return t.Result == string(o.Result) && t.Backend == o.Pod.Name })
			if k < 0 {
				k, *results = len(*results), append(*results, verdict.Tally{Result: string(o.Result), Backend: o.Pod.Name})
			}
			(*results)[k].Count++
		}
		all = append(all, recorded)
	}
	return all
}
