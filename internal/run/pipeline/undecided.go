package pipeline

import (
	"iter"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/util/redact"
)

// Undecided returns the report of a run that could not start. Every check is inconclusive, and has the same name as in a normal run.
func (p *Plan) Undecided(cause error) *report.Report {
	if p.Placed != nil {
		return Undecided(p.Placed, true, cause.Error())
	}
	discovers := len(p.ServiceCIDRs) == 0 && (p.Tier == "cluster" || p.Tier == "kind")
	return Undecided(p.Each(), !discovers, cause.Error())
}

// Undecided returns the report of a cluster on which no check could run. Each check is inconclusive for the given reason. It comes with the Service CIDR that
// it would have run on, which is part of its JUnit name. If knownCIDR is false, a check that would have used the cluster's CIDR gets a single result without one.
func Undecided(checks iter.Seq2[*harness.Declaration, string], knownCIDR bool, reason string) *report.Report {
	var results []result.Result
	reason = redact.Credentials(reason)
	for d, cidr := range checks {
		if fixed, _ := d.Ranges(); !fixed && !knownCIDR {
			cidr = ""
			if len(results) > 0 && results[len(results)-1].Check == d.Name {
				continue
			}
		}
		results = append(results, result.Result{
			Suite: d.Suite, Check: d.Name, Title: d.Title, Requirements: d.Requirements, Verdict: result.Unknown, Reason: reason,
			ServiceCIDR: cidr, TimeoutSeconds: d.Timeout.Seconds(), Location: d.Location,
		})
		if reason == result.Interrupted {
			results[len(results)-1].MarkInterrupted()
		}
	}
	return report.Build(report.Run{Planned: len(results), Interrupted: reason == result.Interrupted}, results)
}
