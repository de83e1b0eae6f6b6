package report

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func TestAFailureLeadsWithTheViolatedRequirementAndMarksTheWrongCells(t *testing.T) {
	probe := func(node, kind, address string, met bool) verdict.Case {
		return verdict.Case{
			Met: met, Client: verdict.Place{Kind: verdict.FromPod, Node: node}, Destination: verdict.Place{Kind: kind, Address: address, Protocol: "TCP"},
			Expected: verdict.Observation{Text: "dropped"},
			Observed: verdict.Observation{Results: []verdict.Tally{{Result: "answered", Backend: "app-1", Node: "worker-1", Count: 15}}},
		}
	}
	passed, violated := spec.ProxyAffinityTimeout, spec.ProxyInternalLocalDrops
	r := Build(Run{}, []result.Result{resultOf(passed, "a", result.NonConformant).WithOutcomes([]result.Outcome{
		{Requirement: passed, State: verdict.Held},
		{Requirement: violated, State: verdict.Violated, Evidence: "the stored message", Observations: []verdict.Case{
			probe("worker-1", verdict.ToClusterIP, "10.96.0.40:80", true), probe("worker-2", verdict.ToClusterIP, "10.96.0.40:80", false),
			probe("worker-2", verdict.ToExternalIP, "192.0.2.1:80", true),
		}},
	})})
	var terminal, live strings.Builder
	r.WriteFailures(&terminal, Palette{}, nil)
	for _, text := range []string{terminal.String(), r.Checks[0].junitBody()} {
		const table = `
  client            cluster IP          external IP
                    10.96.0.40:80 TCP   192.0.2.1:80 TCP
  pod on worker-1   ok                  -
  pod on worker-2   wrong 1             ok
`
		if !strings.HasPrefix(strings.TrimSpace(text), "FAILED  "+string(violated)+" (MUST)\n") || !strings.Contains(text, table) || strings.Contains(text, "stored") {
			t.Errorf("got\n%s", text)
		}
	}
	(&Log{Brief: true}).Write(&live, &r.Checks[0])
	if live.String() != "failed  "+string(violated)+" (MUST)\n" {
		t.Errorf("the log has %q", &live)
	}
	if got, want := r.failureViews()[0].sentence(), "pod on worker-2 to cluster IP: expected dropped, observed app-1 on worker-1 (15 of 15)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestABugThatAnotherRequirementsCheckAlsoMeetsKeepsItsName(t *testing.T) {
	const drops, health = spec.ProxyInternalLocalDrops, spec.ProxyTerminatingHealthCheckFails
	failure := func(id spec.ID, title string, f bug.Facts) result.Result {
		r := resultOf(id, title, result.NonConformant)
		r.Suite = "proxy"
		return r.WithOutcomes([]result.Outcome{{Requirement: id, State: verdict.Violated, Evidence: title, Observations: []verdict.Case{{Facts: f}}}})
	}
	healthy := bug.Facts{From: "external", To: "healthCheckNodePort", Observed: "http-200", Breaks: health}
	views := Build(Run{}, []result.Result{
		failure(drops, "a", bug.Facts{From: "pod", To: "clusterIP", Observed: bug.RemoteEndpoint}), failure(drops, "b", healthy), failure(health, "c", healthy),
	}).failureViews()
	var got []spec.ID
	for _, v := range views {
		got = append(got, v.Requirement.ID)
	}
	if want := []spec.ID{drops, health}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestWrappingKeepsEveryWord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		text, width := rapid.StringMatching(`([aä]{1,30} {1,2}){0,20}`).Draw(t, "text"), rapid.IntRange(1, 40).Draw(t, "width")
		lines := wrap(text, width, width)
		if strings.Join(strings.Fields(strings.Join(lines, " ")), " ") != strings.Join(strings.Fields(text), " ") {
			t.Fatalf("got %q", lines)
		}
		for _, line := range lines {
			if len([]rune(line)) > width && strings.Contains(line, " ") {
				t.Fatalf("%q could be broken", line)
			}
		}
	})
}
