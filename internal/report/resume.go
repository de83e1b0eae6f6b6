package report

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Invocation is one execution of the program in a run that can be resumed.
type Invocation struct {
	Started time.Time `json:"started"`
	// Seconds is how long it ran.
	Seconds float64 `json:"seconds,omitempty"`
	// Results is the number of the report's results that came from this invocation.
	Results int `json:"results"`
	// Program is the digest of the binary, and Cluster the identity of the cluster.
	Program string `json:"program"`
	Cluster string `json:"cluster"`
}

// countResults returns a copy of parts in which the last invocation's Results is the total, results, minus those of the earlier invocations.
func countResults(parts []Invocation, results int) []Invocation {
	parts = slices.Clone(parts)
	for i := range parts {
		if i == len(parts)-1 {
			parts[i].Results = results
		}
		results -= parts[i].Results
	}
	return parts
}

// addInvocationTimes records the duration of this invocation, and makes r.Seconds the total of all.
func (r *Report) addInvocationTimes() {
	if n := len(r.Parts); n > 0 {
		r.Parts[n-1].Seconds = r.Seconds
		for _, earlier := range r.Parts[:n-1] {
			r.Seconds += earlier.Seconds
		}
	}
}

// TotalSeconds is the duration of the whole run. If the invocations of a resumed run did not record theirs, it includes the pauses.
func (r *Report) TotalSeconds() float64 {
	if n := len(r.Parts); n > 1 && r.Parts[n-1].Seconds == 0 {
		return r.Seconds + max(0, r.Started.Sub(r.Parts[0].Started).Seconds())
	}
	return r.Seconds
}

// Resume sets up the given run to continue this report's run, and returns the results to keep: every complete pass and every failure. It
// returns an error if the two runs differ, for example in cluster, binary or selection.
func (r *Report) Resume(run *Run) (kept []result.Result, err error) {
	switch {
	case r.Candidate.Tier != run.Candidate.Tier:
		return nil, fmt.Errorf("it was a run of --tier %s", r.Candidate.Tier)
	case r.Candidate.Implementation == "" && len(r.Parts) == 0: // the earlier run never reached a cluster, so there is no result to keep
		return nil, nil
	case len(r.Parts) == 0 || len(run.Parts) == 0 || r.Selection == nil:
		return nil, errors.New("its report does not identify one existing cluster: it is merged, of --cluster-command or of an older release")
	}
	then, now := *r.Selection, *run.Selection
	then.Arguments, now.Arguments, then.JUnitProperties, now.JUnitProperties = nil, nil, nil, nil
	then.RerunFlags, now.RerunFlags = nil, nil
	then.BaselineWithout = now.BaselineWithout
	then.ExpectationsDigest, now.ExpectationsDigest, then.BaselineSeed, now.BaselineSeed = "", "", 0, 0 // the expectations may change, because verdicts are recomputed
	was, is := &r.Candidate, &run.Candidate
	for _, same := range []struct {
		what      string
		then, now any
	}{
		{"binary", r.Parts[0].Program, run.Parts[0].Program}, {"cluster", r.Parts[0].Cluster, cmp.Or(run.Parts[0].Cluster, "unidentified")},
		{"version or proxy", []any{was.Version, was.DataPlane, was.ProxyMode}, []any{is.Version, is.DataPlane, is.ProxyMode}},
		{"claim or selection of checks", then, now}, {"seed", r.Seed, run.Seed}, {"submitter", r.Submitter, run.Submitter},
		{"declaration", fmt.Sprint(was.Declarations), fmt.Sprint(is.Declarations)},
	} {
		if !bytes.Equal(asJSON(same.then), asJSON(same.now)) {
			return nil, fmt.Errorf("it had another %s", same.what)
		}
	}
	for i := range r.Checks {
		if c := &r.Checks[i].Result; c.Verdict == result.NonConformant || c.Verdict == result.Conformant && len(c.Untested) == 0 {
			kept = append(kept, *c)
		}
	}
	run.Parts = append(countResults(r.Parts, len(kept)), run.Parts...)
	run.Outages = r.Outages
	return kept, nil
}

// UnknownAttempts returns the attempts of each inconclusive check, keyed by check.DisplayName, so that a resumed run can keep them.
func (r *Report) UnknownAttempts() map[string][]verdict.Attempt {
	all := map[string][]verdict.Attempt{}
	for i := range r.Checks {
		if c := &r.Checks[i].Result; c.Verdict == result.Unknown {
			all[result.DisplayName(c.Check, c.ServiceCIDR)] = c.AllAttempts()
		}
	}
	return all
}

// Unsettled returns the names of the checks that are failed or unknown, and have no known deviation.
func (r *Report) Unsettled() (names []string) {
	for i := range r.Checks {
		if c := &r.Checks[i]; c.KnownDeviation == nil && (c.Verdict == result.NonConformant || c.Verdict == result.Unknown) {
			names = append(names, c.Check)
		}
	}
	return slices.Compact(names)
}
