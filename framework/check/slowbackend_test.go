package check

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/check/describe"
	"github.com/service-conformance/conformance/internal/check/sample"
)

func TestConnectionsToASlowBackendAreRetriedHoweverMany(t *testing.T) {
	pod := candidate.Pod{PodName: candidate.PodName{Name: "app"}}
	answered := slices.Repeat([]candidate.Outcome{{Result: candidate.Answered, Pod: pod.PodName}}, 20)
	for _, accepted := range []bool{true, false} {
		timedOut := slices.Repeat([]candidate.Outcome{{Result: candidate.Dropped, Stranger: accepted}}, 10)
		if got := onlyFewRequestsLost(&Case{Want: AnsweredBy(pod)}, slices.Concat(answered, timedOut)); got != accepted {
			t.Errorf("accepted=%t: retried=%t", accepted, got)
		}
	}
}

func TestPayloadsThatAllTimedOutAreRetried(t *testing.T) {
	want := AnsweredBy(candidate.Pod{PodName: candidate.PodName{Name: "app"}})
	timedOut := slices.Repeat([]candidate.Outcome{{Result: candidate.Dropped}}, 2)
	for payload, retried := range map[int]bool{0: false, 1 << 20: true} {
		if got := onlyFewRequestsLost(&Case{Want: want, Payload: payload}, timedOut); got != retried {
			t.Errorf("payload of %d bytes: retried=%t", payload, got)
		}
	}
}

// slowBackend accepts connections at once, and responds after a delay.
type slowBackend struct {
	candidate.DataPlane
	delay time.Duration
}

func (slowBackend) ExternalAddresses() []netip.Addr { return nil }

func (slowBackend) Nodes() []candidate.Node { return nil }

func (b slowBackend) Send(_ context.Context, probes []candidate.Probe) (outcomes [][]candidate.Outcome, _ error) {
	for _, probe := range probes {
		o := answerFrom("app")
		if cmp.Or(probe.Timeout, candidate.DefaultProbeTimeout) < b.delay {
			o = candidate.Outcome{Result: candidate.Dropped, Stranger: true}
		}
		outcomes = append(outcomes, slices.Repeat([]candidate.Outcome{o}, max(1, probe.Count)))
	}
	return outcomes, nil
}

// When another case keeps failing, the last poll decides. It must wait for a slow backend, but still fail a connection that stalls for good.
func TestTheLastPollWaitsForABackendThatAcceptedTheConnection(t *testing.T) {
	for delay, met := range map[time.Duration]bool{3 * time.Second: true, time.Hour: false} {
		c := Case{Want: AnsweredBy(candidate.Pod{PodName: answerFrom("app").Pod})}
		p := &casePoller{
			Network: networkOn(slowBackend{delay: delay}), cases: []Case{c}, probes: []candidate.Probe{c.probe()}, timeLimit: time.Minute,
			precheckTimeout: firstPrecheckTimeout, mayPassByChance: []bool{false}, histories: []sample.History{{}},
			timedOutPrechecks: map[int][]candidate.Outcome{0: {{Result: candidate.Dropped, Stranger: true}}},
		}
		if got := p.poll(t.Context(), true); got != met {
			t.Errorf("with a delay of %s, met is %t: %s", delay, got, describe.Outcomes(p.outcomes[0]))
		}
	}
}

// lossyNetwork loses the last request of each series that has the default timeout.
type lossyNetwork struct{ slowBackend }

func (l lossyNetwork) Send(ctx context.Context, probes []candidate.Probe) ([][]candidate.Outcome, error) {
	outcomes, err := l.slowBackend.Send(ctx, probes)
	for i, probe := range probes {
		if probe.Count > 1 && probe.Timeout == 0 {
			outcomes[i][probe.Count-1] = candidate.Outcome{Result: candidate.Dropped}
		}
	}
	return outcomes, err
}

func TestAPollAtTheDeadlinePassesDespiteAFewLosses(t *testing.T) {
	c := Case{Want: AnsweredBy(candidate.Pod{PodName: answerFrom("app").Pod}), Shots: 30}
	p := &casePoller{
		Network: networkOn(lossyNetwork{}), cases: []Case{c}, probes: []candidate.Probe{c.probe()}, timeLimit: time.Minute, isExtensible: true,
		precheckTimeout: firstPrecheckTimeout, mayPassByChance: []bool{false}, histories: []sample.History{{}},
	}
	if p.poll(t.Context(), false) || !p.poll(t.Context(), true) {
		t.Errorf("only the decisive poll should retry and pass: %s", describe.Outcomes(p.outcomes[0]))
	}
}

func TestAFewTimeoutsDoNotDecideTheWrongResultOfACaseThatFailsAnyway(t *testing.T) {
	a, b := answerFrom("a"), answerFrom("b")
	stalled, dropped := candidate.Outcome{Result: candidate.Dropped, Stranger: true}, candidate.Outcome{Result: candidate.Dropped}
	c := &Case{Want: AlwaysBySame(candidate.Pod{PodName: a.Pod}, candidate.Pod{PodName: b.Pod})}
	for name, x := range map[string]struct {
		others  []candidate.Outcome
		removed int
	}{
		"a stall beside a lost session":    {[]candidate.Outcome{stalled, b}, 1},
		"a stall alone":                    {[]candidate.Outcome{stalled}, 0},
		"many drops beside a lost session": {[]candidate.Outcome{dropped, dropped, stalled, b}, 0},
		"a drop beside a lost session":     {[]candidate.Outcome{dropped, b}, 1},
	} {
		all := append(slices.Repeat([]candidate.Outcome{a}, 26), x.others...)
		if removed := len(all) - len(withoutIncidentalLosses(c, all)); removed != x.removed {
			t.Errorf("%s: %d outcomes were removed, want %d", name, removed, x.removed)
		}
	}
}
