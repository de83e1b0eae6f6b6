package report

import (
	"slices"

	"github.com/service-conformance/conformance/internal/result/verdict"
)

// RequiringComplete returns the report recomputed under --require-complete.
func (r *Report) RequiringComplete() *Report {
	strict := *r
	strict.RequireComplete = true
	return strict.recomputed((*CheckVerdict).Deviations)
}

// ObjectionLines returns one line for each element of r.Objections. Each explains why the run does not pass although no MUST requirement failed.
func (r *Report) ObjectionLines() (lines []string) {
	for _, o := range r.Objections {
		ids := formatIDList(o.Requirements)
		line := "--require-complete: selected MUST requirements were not tested: " + ids
		if o.Reason == verdict.SetupFailed {
			line = "the run's set-up failed, so it could not test " + ids
			if i := slices.IndexFunc(r.Checks, func(c CheckVerdict) bool { return r.hasReason(&c, o.Reason) }); i >= 0 {
				line += ": " + r.Checks[i].Reason
			}
		}
		if o.Reason == verdict.Undecided {
			line = r.undecidedPartLine(&o)
		}
		lines = append(lines, visible(line))
	}
	return lines
}

// Disturbances counts the retries, resumptions, outages and additional clusters of a run.
type Disturbances struct {
	// Repeated is the number of checks with more than one attempt. Resumed is the number of results after a --resume.
	Repeated, Resumed int
	// Outages is how often the API server went down.
	Outages int
	// Clusters is the number of different existing clusters that the shards ran on, if it is more than one.
	Clusters int
}

// Disturbances counts the retries, resumptions, outages and additional clusters of this run.
func (r *Report) Disturbances() Disturbances {
	d := Disturbances{Outages: r.Outages}
	for i := range r.Checks {
		if len(r.Checks[i].Attempts) > 0 {
			d.Repeated++
		}
	}
	for _, part := range r.Parts[min(1, len(r.Parts)):] {
		d.Resumed += part.Results
	}
	if n := len(union(r.ShardClusters)); n > 1 {
		d.Clusters = n
	}
	return d
}
