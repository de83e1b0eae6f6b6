package report

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestASettingIsNamedOnlyForTheFailuresThatItExplains(t *testing.T) {
	const id = spec.ProxyExternalLocalFromCluster
	run := Run{Candidate: candidate.Description{Misconfigurations: []environment.Misconfiguration{{Requirement: id, From: "pod", Explanation: "no clusterCIDR"}}}}
	pod, node := bug.Facts{From: "pod", Observed: bug.NoAnswer}, bug.Facts{From: "node", Observed: bug.NoAnswer}
	for name, c := range map[string]struct {
		id    spec.ID
		cases []verdict.Case
		named bool
	}{
		"pods":                {id, []verdict.Case{{Facts: pod}, {Facts: bug.Facts{From: "node"}, Met: true}}, true},
		"nodes too":           {id, []verdict.Case{{Facts: pod}, {Facts: node}}, false},
		"nodes, folded":       {id, []verdict.Case{{Facts: pod, Similar: []bug.Facts{node}}}, false},
		"another requirement": {spec.ProxyInternalLocalDrops, []verdict.Case{{Facts: pod}}, false},
	} {
		failed := resultOf(c.id, "a", result.NonConformant).WithOutcomes([]result.Outcome{{Requirement: c.id, State: verdict.Violated, Evidence: "e", Observations: c.cases}})
		r := Build(run, []result.Result{failed})
		var text strings.Builder
		r.WriteFailures(&text, Palette{}, nil)
		if !strings.Contains(text.String(), "FAILED  "+string(c.id)) || strings.Contains(text.String(), "no clusterCIDR") != c.named {
			t.Errorf("%s:\n%s", name, &text)
		}
	}
}
