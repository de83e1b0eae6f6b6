package transcribe

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/history"
	"github.com/service-conformance/conformance/internal/result/transcript"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

type outcomes = []candidate.Outcome

var (
	podA, podB, client, idle = pod("a", "10.1.0.1"), pod("b", "10.1.0.2"), pod("client", "10.1.0.3"), pod("idle", "10.1.0.4")

	probe   = candidate.Probe{From: candidate.Client{Pod: client.PodName}, To: netip.MustParseAddrPort("10.96.0.9:80"), Protocol: corev1.ProtocolTCP, Count: 30}
	dropped = candidate.Outcome{Result: candidate.Dropped}
)

func pod(name, address string) candidate.Pod {
	return candidate.Pod{
		PodName: candidate.PodName{Name: name}, Node: "node", Addresses: []netip.Addr{netip.MustParseAddr(address)},
		Ports: []candidate.PodPort{{Protocol: corev1.ProtocolTCP, Number: 8080}},
	}
}

func by(p candidate.Pod) candidate.Outcome {
	return candidate.Outcome{Result: candidate.Answered, Pod: p.PodName, PodPort: 8080, Source: netip.MustParseAddrPort("10.9.9.9:1")}
}

func all(allowed func(candidate.Outcome) bool) func(outcomes) bool {
	return func(os outcomes) bool {
		return !slices.ContainsFunc(os, func(o candidate.Outcome) bool { return !allowed(o) })
	}
}

func answeredBy(pods ...candidate.Pod) func(outcomes) bool {
	return all(func(o candidate.Outcome) bool {
		return slices.ContainsFunc(pods, func(p candidate.Pod) bool { return p.PodName == o.Pod })
	})
}

func countPods(os outcomes) int {
	pods := map[candidate.PodName]bool{}
	for _, o := range os {
		pods[o.Pod] = true
	}
	return len(pods)
}

type testLog struct{ history.Log }

func (l *testLog) create(resource, name, body, response string) {
	l.Add(&history.Request{
		Method: "POST", Target: "/namespaces/n/" + resource, Body: []byte(body),
		Code: 201, Response: fmt.Appendf(nil, `{"metadata":{"name":%q},"spec":{%s}}`, name, response),
	})
}

// newLog has the Service web, with session affinity and the endpoints a and b.
func newLog() *testLog {
	l := &testLog{history.Log{Traffic: true}}
	for _, p := range []candidate.Pod{podA, podB, client, idle} {
		l.Add(history.Pod{Action: transcript.Start, Pod: p})
	}
	l.create("services", "web", `{"metadata":{"uid":"1"},"spec":{"sessionAffinity":"ClientIP","loadBalancerSourceRanges":["10.1.0.0/16","10.2.0.0/16"]}}`,
		`"clusterIP":"10.96.0.9","sessionAffinityConfig":{"clientIP":{"timeoutSeconds":10}}`)
	l.create("endpointslices", "web-1", `{"metadata":{"labels":{"kubernetes.io/service-name":"web"}},"endpoints":["10.1.0.1","10.1.0.2"]}`, "")
	return l
}

func (l *testLog) fail(reported verdict.Case, met, few func(outcomes) bool, services []string, observed ...candidate.Outcome) *transcript.Transcript {
	reported.Recording = &Case{
		History: l.History(), Nodes: func() []candidate.Node { return []candidate.Node{{Name: "node", Zone: "z"}, {Name: "other"}} }, What: "it fails",
		Probe: probe, Outcomes: repeated(probe.Count, observed...), Met: met, MetByFew: few,
	}
	t, _ := Traffic([]verdict.Case{reported}, services, &verdict.Context{})
	return t
}

func lastProbe(t *transcript.Transcript) string {
	if t.Obstacle != "" {
		return "none"
	}
	p := t.Steps[len(t.Steps)-1].Probes[0]
	return strings.TrimSpace(fmt.Sprintln(strings.Join(p.Allowed, " "), p.Spread))
}

func TestAProbeDemandsOnlyWhatWasBroken(t *testing.T) {
	both, refused := answeredBy(podA, podB), all(func(o candidate.Outcome) bool { return o.Result == candidate.Refused })
	preserved := all(func(o candidate.Outcome) bool { return o.Pod == podA.PodName && o.Source.Addr() == client.Addresses[0] })
	same := func(os outcomes) bool { return both(os) && countPods(os) == 1 }
	for _, c := range []struct {
		met, few func(outcomes) bool
		observed outcomes
		want     string
	}{
		{answeredBy(podA), answeredBy(podA), outcomes{by(podB)}, "a:8080"},
		{refused, refused, outcomes{dropped}, "refused"},
		{refused, refused, outcomes{by(podA)}, "refused unreachable dropped reset"},
		{preserved, preserved, outcomes{by(podA)}, "a:8080:preserved"},
		{preserved, preserved, outcomes{by(podB)}, "a:8080"},
		{func(os outcomes) bool { return both(os) && countPods(os) == 2 }, both, outcomes{by(podA)}, "a:8080 b:8080 each"},
		{same, same, outcomes{by(podA), by(podB)}, "a:8080 b:8080 one"},
		{func(os outcomes) bool { return both(os) && os[0].Pod != os[1].Pod }, both, outcomes{by(podA), by(podA), by(podB)}, "none"}, // an uneven spread
		{both, both, outcomes{by(pod("foreign", "10.1.0.9"))}, "none"},
	} {
		if got := lastProbe(newLog().fail(verdict.Case{}, c.met, c.few, nil, c.observed...)); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestASessionIsComparedWithTheEarlierProbe(t *testing.T) {
	both, l := answeredBy(podA, podB), newLog()
	for observed, want := range map[string]string{bug.AffinityLost: "lasts", bug.AffinityKept: "expires"} {
		if got := lastProbe(l.fail(verdict.Case{Facts: bug.Facts{Observed: observed}}, both, both, nil, by(podB))); got != want {
			t.Errorf("%s: got %q, want %q", observed, got, want)
		}
	}
	l.Add(history.Assertion{What: "it is created", Passed: []history.Passed{history.PassedWith(probe, outcomes{by(podA)})}})
	moved := l.fail(verdict.Case{Observed: verdict.Observation{Results: []verdict.Tally{{}}}}, both, both, nil, by(podB))
	if got, pinned := lastProbe(moved), moved.Steps[len(moved.Steps)-2].Probes[0].Pinned; got != "a:8080" || pinned != "a" {
		t.Errorf("got %q for a client that is pinned to %q", got, pinned)
	}
}

func TestATranscriptHasOnlyWhatBearsOnTheProbe(t *testing.T) {
	l := newLog()
	l.create("services", "neighbor", "{}", "")
	end := l.Aside()
	l.create("services", "marker", "{}", "")
	end()
	for want, services := range map[string][]string{"a b client web web-1 neighbor": nil, "a b client web web-1": {"web"}} {
		recorded := l.fail(verdict.Case{}, answeredBy(podA), answeredBy(podA), services, dropped)
		var names []string
		for _, s := range recorded.Steps[:len(recorded.Steps)-1] {
			if s.Pod != nil {
				names = append(names, s.Pod.Name)
			} else {
				names = append(names, strings.Split(s.Response.Body, `"`)[5])
			}
		}
		if got := strings.Join(names, " "); got != want || fmt.Sprint(recorded.Nodes) != "[{node [] }]" {
			t.Errorf("got %q on %v, want %q", got, recorded.Nodes, want)
		}
		if got := recorded.Steps[3].Request.Body; strings.Contains(got, "uid") || !strings.Contains(got, `["10.1.0.3/32","10.2.0.0/16"]`) {
			t.Errorf("the Service does not fit another cluster: %s", got)
		}
	}
}

func TestAHistoryWithAGapGivesOnlyAWholeScript(t *testing.T) {
	l := newLog()
	for passed := make([]history.Passed, 1000); l.History().Forgotten == 0; {
		l.Add(history.Assertion{Passed: passed})
	}
	if got := l.fail(verdict.Case{}, answeredBy(podA), answeredBy(podA), nil, dropped); got.Obstacle != history.TooManyRequests {
		t.Errorf("a Service from before the gap has the transcript %+v", got)
	}
	if got := API(l.History(), ""); got.Obstacle != history.TooManyRequests {
		t.Errorf("the requests have the transcript %+v", got)
	}
	l.create("services", "again", `{"endpoints":["10.1.0.1"]}`, `"clusterIP":"10.96.0.9"`)
	if got := lastProbe(l.fail(verdict.Case{}, answeredBy(podA), answeredBy(podA), nil, dropped)); got != "a:8080" {
		t.Errorf("a Service from after the gap has the probe %q", got)
	}
}
