package check

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/history"
)

type fixedResultDataPlane struct {
	candidate.DataPlane
	result candidate.Result
}

func (p fixedResultDataPlane) Send(_ context.Context, probes []candidate.Probe) (outcomes [][]candidate.Outcome, _ error) {
	for _, probe := range probes {
		outcomes = append(outcomes, slices.Repeat([]candidate.Outcome{{Result: p.result}}, probe.Count))
	}
	return outcomes, nil
}

func TestARejectionIsRetriedIfTheClientGotNoICMPErrorAtAll(t *testing.T) {
	cases := []Case{{Want: ConnectionRefused()}}
	for _, within := range []time.Duration{0, time.Minute} {
		for _, c := range []struct {
			first, retry candidate.Result
			met          bool
		}{
			{candidate.Dropped, candidate.Refused, true}, {candidate.Dropped, candidate.Dropped, false}, {candidate.Answered, candidate.Refused, false},
		} {
			n := networkOn(fixedResultDataPlane{result: c.retry})
			if got := allCasesMet(cases, n.retryLostRequests(t.Context(), within, cases, [][]candidate.Outcome{{{Result: c.first}}})); got != c.met {
				t.Errorf("within %s, %s and then %s: met is %t", within, c.first, c.retry, got)
			}
		}
	}
}

func TestAShortCaseThatTimedOutIsRetriedOnlyAmongMany(t *testing.T) {
	want := Want{Met: func(all []candidate.Outcome) bool { return all[0].Result == candidate.Answered }}
	for _, c := range []struct {
		cases int
		retry candidate.Result
		met   bool
	}{
		{manyCasesThreshold + 1, candidate.Answered, true}, {manyCasesThreshold + 1, candidate.Dropped, false}, {manyCasesThreshold, candidate.Answered, false},
	} {
		cases, outcomes := slices.Repeat([]Case{{Want: want}}, c.cases), slices.Repeat([][]candidate.Outcome{{{Result: candidate.Answered}}}, c.cases)
		outcomes[0] = []candidate.Outcome{{Result: candidate.Dropped}, {Result: candidate.Dropped}}
		n := networkOn(fixedResultDataPlane{result: c.retry})
		if got := allCasesMet(cases, n.retryLostRequests(t.Context(), time.Minute, cases, outcomes)); got != c.met {
			t.Errorf("%+v: met is %t", c, got)
		}
	}
}

func (fixedResultDataPlane) ExternalAddresses() []netip.Addr { return nil }

// networkOn returns a Network without an API server.
func networkOn(plane candidate.DataPlane) *Network {
	return newNetwork(&ControlPlane{declared: &Declaration{}, log: &history.Log{}}, plane)
}
