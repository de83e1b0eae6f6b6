package report

import (
	"slices"

	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// explainingMisconfigurations returns the settings of the proxy that can explain every failed case of a failure.
func (r *Report) explainingMisconfigurations(v *failureView) (explanations []string) {
	for _, m := range r.Candidate.Misconfigurations {
		otherClient := func(f bug.Facts) bool { return m.From != "" && f.From != m.From }
		unexplained := func(c verdict.Case) bool { return otherClient(c.Facts) || slices.ContainsFunc(c.Similar, otherClient) }
		if m.Requirement == v.Requirement.ID && !slices.ContainsFunc(v.failedCases, unexplained) {
			explanations = append(explanations, m.Explanation)
		}
	}
	return explanations
}
