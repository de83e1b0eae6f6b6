package report

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// failedResultUsing returns a failed result whose failed cases use the given features.
func failedResultUsing(id spec.ID, kinds ...[]string) check.Result {
	r := check.Result{Check: string(id), Requirements: []spec.ID{id}, Verdict: check.NonConformant, Failure: &check.Failure{Message: "no", Uses: kinds}}
	for _, kind := range kinds {
		r.Uses = append(r.Uses, kind...)
	}
	return r
}

// If a failed check used a broken optional feature, that feature's failed requirement blocks the check, unless it has another cause itself.
func TestFeaturesExplainFailures(t *testing.T) {
	external, policy := failedResultUsing(spec.ProxyExternalIPReachable), spec.ProxyExternalLocalDrops
	for name, test := range map[string]struct {
		results []check.Result
		want    []spec.ID // the requirements that block the second result
	}{
		"all unmet cases use it":      {[]check.Result{external, failedResultUsing(policy, []string{spec.FeatureExternalIPs})}, []spec.ID{spec.ProxyExternalIPReachable}},
		"one unmet case does not":     {[]check.Result{external, failedResultUsing(policy, []string{spec.FeatureExternalIPs}, []string{})}, nil},
		"no unmet case does":          {[]check.Result{external, failedResultUsing(policy)}, nil},
		"another feature is violated": {[]check.Result{external, failedResultUsing(policy, []string{spec.FeatureLoadBalancer})}, nil},
		"an unknown check that used it": {[]check.Result{external, {
			Check: "x", Requirements: []spec.ID{policy}, Verdict: check.Unknown, Reason: "the arrangement was not accepted", Uses: []string{spec.FeatureExternalIPs},
		}}, []spec.ID{spec.ProxyExternalIPReachable}},
		"two features that each used the other": {[]check.Result{
			failedResultUsing(spec.ProxyExternalIPReachable, []string{spec.FeatureNodePort}), failedResultUsing(spec.ProxyNodePortEveryNode, []string{spec.FeatureExternalIPs}),
		}, nil},
	} {
		r := Build(Run{Planned: len(test.results)}, test.results)
		r.Revision = 2 // only older reports let a broken feature block other failures
		r = r.recomputed()
		i := slices.IndexFunc(r.Checks, func(c CheckVerdict) bool { return c.Check == test.results[1].Check })
		c := r.Checks[i]
		if got := c.BlockedBy[c.Requirements[0]]; !slices.Equal(got, test.want) {
			t.Errorf("%s: blocked by %q, want %q", name, got, test.want)
		}
		if r.Verdict != check.NonConformant {
			t.Errorf("%s: the run is %s", name, r.Verdict)
		}
	}
}
