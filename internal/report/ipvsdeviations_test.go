package report

import (
	"slices"
	"testing"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
)

func TestIPVSModeExcusesLostRepliesOnlyForNodesWithoutEndpoints(t *testing.T) {
	const local, noneHere = "externalTrafficPolicy=Local", "localEndpoints=none"
	for _, c := range []struct {
		mode, from string
		when       bug.Set
		excused    bool
	}{
		{"ipvs", "node", bug.SetOf(local, noneHere), true},
		{"iptables", "node", bug.SetOf(local, noneHere), false},
		{"ipvs", "pod", bug.SetOf(local, noneHere), false},
		{"ipvs", "node", local, false},
		{"ipvs", "node", noneHere, false},
	} {
		cluster := plainCluster()
		cluster.DataPlane.Name, cluster.ProxyMode = "kube-proxy", c.mode
		list, err := RunExpectations(&cluster)
		if err != nil {
			t.Fatal(err)
		}
		facts := bug.Facts{When: bug.Settings(c.when), From: c.from, To: "loadBalancerIP", Observed: bug.NoAnswer}
		got := slices.ContainsFunc(list.Deviations, func(x Expectation) bool {
			return x.excludes(&cluster) == "" && x.known().Accepts(&bug.Case{Requirement: spec.ProxyExternalLocalFromCluster, Facts: facts})
		})
		if got != c.excused {
			t.Errorf("%+v: excused is %v", c, got)
		}
	}
}
