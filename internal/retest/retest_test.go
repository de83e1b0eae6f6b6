package retest

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
)

const core, optional = spec.ProxyExternalLocalDrops, spec.ProxyExternalIPReachable

func result(id spec.ID, verdict check.Verdict, failure *check.Failure) check.Result {
	return check.Result{Check: string(id), Requirements: []spec.ID{id}, Verdict: verdict, Failure: failure}
}

func verdicts(results []check.Result) map[spec.ID]check.Verdict {
	all := map[spec.ID]check.Verdict{}
	for _, v := range report.Build(report.Run{}, results).Requirements {
		all[v.ID] = v.Verdict
	}
	return all
}

func TestOnlyAPassWithoutTheFeatureLiftsABlock(t *testing.T) {
	diagnosed := result(core, check.NonConformant, &check.Failure{Message: "m", Diagnosed: true, Violated: []spec.ID{optional}, Undecided: []spec.ID{core}})
	diagnosed.Requirements = append(diagnosed.Requirements, optional)
	for name, first := range map[string][]check.Result{
		"another check found the cause": {
			result(optional, check.NonConformant, &check.Failure{Message: "m"}),
			result(core, check.NonConformant, &check.Failure{Message: "m", Uses: [][]string{{spec.FeatureExternalIPs}}}),
		},
		"the check itself found the cause": {diagnosed},
	} {
		p := For(report.Build(report.Run{}, first))
		if p == nil || !slices.Equal(p.Without, []string{spec.FeatureExternalIPs}) || len(p.Checks) != 1 {
			t.Fatalf("%s: plan %+v", name, p)
		}
		if got := p.Features([]string{spec.FeatureExternalIPs, spec.FeatureUDP}); !slices.Equal(got, []string{spec.FeatureUDP}) {
			t.Errorf("%s: features %v", name, got)
		}
		for second, want := range map[check.Verdict]check.Verdict{check.Conformant: check.Conformant, check.NotApplicable: check.Blocked, check.Unknown: check.Blocked} {
			got := verdicts(p.Merge(first, []check.Result{result(core, second, nil)}))
			if got[core] != want || got[optional] != check.NonConformant {
				t.Errorf("%s, then %s: %v", name, second, got)
			}
		}
	}
}

func TestAFailureOfItsOwnIsNotRepeated(t *testing.T) {
	first := []check.Result{result(optional, check.NonConformant, &check.Failure{Message: "m"}), result(core, check.NonConformant, &check.Failure{Message: "m"})}
	if p := For(report.Build(report.Run{}, first)); p != nil {
		t.Errorf("plan: %v", p)
	}
}
