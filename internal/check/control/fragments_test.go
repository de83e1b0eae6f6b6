package control

import (
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestAHighMTUVoidsAPassButNoFailure(t *testing.T) {
	probes := []candidate.Probe{{From: candidate.Client{Pod: candidate.PodName{Name: "client"}}}, {From: candidate.Client{Node: "node"}}}
	split, whole := candidate.Outcome{Result: candidate.Answered}, candidate.Outcome{Result: candidate.Answered, Unfragmented: true}
	for name, c := range map[string]struct {
		pod, node candidate.Outcome
		want      bool
	}{
		"high MTU":             {whole, whole, true},
		"a node's own address": {split, whole, false},
		"a lost datagram":      {whole, candidate.Outcome{Result: candidate.Answered, Mishap: "dropped"}, false},
		"no answer":            {whole, candidate.Outcome{Result: candidate.Dropped}, false},
	} {
		if got := PassedWithoutFragments(probes, [][]candidate.Outcome{{c.pod}, {c.node}}); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
