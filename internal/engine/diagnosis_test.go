package engine

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario/coverage"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/result/bug"
)

func TestDiagnosisGroupsProbesAndKeepsTheFactsOfEach(t *testing.T) {
	const reachable, affinity, should = spec.ProxyClusterIPReachable, spec.ProxyAffinityClientIP, spec.ProxyTopologyHintsUsed
	for name, c := range map[string]struct {
		probes []finding
		want   []spec.ID
	}{
		"two bugs":                         {[]finding{{requirement: reachable}, {requirement: affinity}}, []spec.ID{reachable, affinity}},
		"one bug twice":                    {[]finding{{requirement: affinity}, {requirement: affinity}}, []spec.ID{affinity}},
		"a broken plain Service":           {[]finding{{requirement: reachable, isControl: true}, {requirement: affinity}}, []spec.ID{reachable}},
		"a SHOULD on a plain Service":      {[]finding{{requirement: should, isControl: true}, {requirement: affinity}}, []spec.ID{should, affinity}},
		"a broken dual-stack Service":      {[]finding{{requirement: spec.ProxyDualStackAddresses, isControl: true}, {requirement: affinity}}, []spec.ID{spec.ProxyDualStackAddresses, affinity}},
		"a side effect":                    {[]finding{{requirement: affinity}, {requirement: reachable, reduction: naming.PassesAlone}, {requirement: reachable}}, []spec.ID{affinity}},
		"a SHOULD with the same trigger":   {[]finding{{requirement: affinity}, {requirement: should, earlierFailedRequirement: affinity}}, []spec.ID{affinity}},
		"a MUST that passes when repeated": {[]finding{{requirement: should}, {requirement: reachable, reduction: naming.PassesAlone}}, []spec.ID{should, reachable}},
	} {
		for i := range c.probes {
			c.probes[i].scenario, c.probes[i].reportedCase.Facts = coverage.PlainIn("4", false), bug.Facts{Observed: bug.Status(i)}
		}
		causes := mergeCauses(groupByCause(c.probes, false, func(f finding) finding {
			f.reportedCase.Facts.From = "pod" // imitate shrinking, which may change the facts of a finding
			return f
		}))
		if !slices.EqualFunc(causes, c.want, func(c *failureCause, id spec.ID) bool { return c.requirement == id }) {
			t.Errorf("%s: %d causes, want %v", name, len(causes), c.want)
		}
		for i, f := range c.probes {
			if !slices.ContainsFunc(causes, func(c *failureCause) bool {
				return slices.Contains(c.failedProbes, f.reportedCase.Facts) && c.requirementLevel() >= f.requirementLevel()
			}) {
				t.Errorf("%s: probe %d is lost", name, i)
			}
		}
	}
}
