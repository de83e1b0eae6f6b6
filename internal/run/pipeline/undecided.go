package pipeline

import (
	"github.com/service-conformance/conformance/internal/report"
)

// Undecided returns the report of a run that could not start. Every check is inconclusive, and has the same name as in a normal run.
func (p *Plan) Undecided(cause error) *report.Report {
	if p.Placed != nil {
		return report.UndecidedOn(p.Placed, true, cause.Error())
	}
	discovers := len(p.ServiceCIDRs) == 0 && (p.Tier == "cluster" || p.Tier == "kind")
	return report.UndecidedOn(p.Each(), !discovers, cause.Error())
}
