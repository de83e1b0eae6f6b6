package report

import (
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// RequiringComplete returns the report as it is under --require-complete. Older reports cannot store that, and stay as they are.
func (r *Report) RequiringComplete() *Report {
	strict := *r
	strict.RequireComplete = r.Revision >= typedRecord
	return strict.recomputed(false)
}

// ObjectionLines says in one line for each of Objections why the run does not pass.
func (r *Report) ObjectionLines() (lines []string) {
	const named = 3
	for _, o := range r.Objections {
		ids := plaintext.List(o.Requirements[:min(len(o.Requirements), named)])
		if len(o.Requirements) > named {
			ids += fmt.Sprintf(" and %d more", len(o.Requirements)-named)
		}
		line := "--require-complete: selected MUST requirements were not tested: " + ids
		if o.Reason == verdict.SetupFailed {
			line = "the run's set-up failed, so it could not test " + ids
			if i := slices.IndexFunc(r.Checks, func(c CheckVerdict) bool { return r.hasReason(&c, o.Reason) }); i >= 0 {
				line += ": " + r.Checks[i].Reason
			}
		}
		lines = append(lines, visible(line))
	}
	return lines
}

// Disturbances counts what kept a run from being done in one go, on one cluster.
type Disturbances struct {
	// Repeated is the number of checks with more than one attempt, and Resumed that of the results after a --resume.
	Repeated, Resumed int
	// Outages is how often the API server went down.
	Outages int
	// Clusters is the number of different existing clusters that the shards ran on, if it is more than one.
	Clusters int
}

// Disturbances returns the counts of this run.
func (r *Report) Disturbances() Disturbances {
	d := Disturbances{Outages: r.Outages}
	for i := range r.Checks {
		c := &r.Checks[i]
		if len(c.Attempts) > 0 || r.Revision < typedRecord && slices.ContainsFunc(c.Evidence, func(e check.Evidence) bool { return e.Name == check.EarlierAttempt }) {
			d.Repeated++
		}
	}
	for _, part := range r.Parts[min(1, len(r.Parts)):] {
		d.Resumed += part.Results
	}
	if n := len(slices.Compact(slices.Sorted(slices.Values(r.ShardClusters)))); n > 1 {
		d.Clusters = n
	}
	return d
}
