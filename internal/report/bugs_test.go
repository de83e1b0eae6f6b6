package report

import (
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func parseUserExpectations(t *testing.T, text string) Expectations {
	t.Helper()
	list, err := ParseExpectations("known.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return list
}

// resultWithFailedCases returns the result of a check that fails a requirement with the given cases, or passes if there are none.
func resultWithFailedCases(id spec.ID, title string, cases ...bug.Facts) result.Result {
	o := result.Outcome{Requirement: id, State: verdict.Held}
	for _, f := range cases {
		o.State, o.Evidence = verdict.Violated, title
		o.Observations = append(o.Observations, verdict.Case{Step: "reworded", Facts: f})
	}
	return result.Result{Suite: "proxy", Check: string(id) + ": " + title, Failure: &result.Failure{Message: title}}.WithOutcomes([]result.Outcome{o})
}

// exitCodeWith returns the exit code of a run with an expectations file, and checks that the stored report can be read back.
func exitCodeWith(t *testing.T, file string, results ...result.Result) int {
	t.Helper()
	r, err := Decode(asJSON(Build(Run{Expectations: parseUserExpectations(t, file)}, results)))
	if err != nil {
		t.Fatal(err)
	}
	return r.ExitCode()
}

const localDropsID = spec.ProxyExternalLocalDrops

var (
	remoteAnswerOverUDP = bug.Facts{When: "externalTrafficPolicy=Local\nlocalEndpoints=none\nprotocol=UDP", From: "external", To: "nodePort", Observed: bug.RemoteEndpoint}
	remoteAnswerOverTCP = bug.Facts{When: "externalTrafficPolicy=Local\nlocalEndpoints=none", From: "external", To: "nodePort", Observed: bug.RemoteEndpoint}
	noAnswerOverUDP     = bug.Facts{When: remoteAnswerOverUDP.When, From: "external", To: "nodePort", Observed: bug.NoAnswer}
)

const remoteAnswerYAML = `deviations:
- requirement: proxy-external-local-drops
  when: {externalTrafficPolicy: Local, protocol: UDP}
  to: [nodePort]
  observed: answered-by-remote-endpoint
  reason: https://example.com/issues/123
`

func TestAWrittenEntryCoversItsBugInAnyCheckAndNoOther(t *testing.T) {
	for name, c := range map[string]struct {
		later result.Result
		want  int
	}{
		"a new check":                    {resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP), 0},
		"a check of another requirement": {resultWithFailedCases(spec.ProxyEveryWay, "b", remoteAnswerOverUDP), 0},
		"another trigger":                {resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP, remoteAnswerOverTCP), 1},
		"another result":                 {resultWithFailedCases(localDropsID, "b", noAnswerOverUDP), 1},
		"a pass":                         {resultWithFailedCases(localDropsID, "b"), 0},
	} {
		if got := exitCodeWith(t, remoteAnswerYAML, resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), c.later); got != c.want {
			t.Errorf("%s exits %d", name, got)
		}
	}
}

func TestEntriesTogetherCoverACheck(t *testing.T) {
	file := remoteAnswerYAML + "- {requirement: proxy-external-local-drops, observed: no-answer, reason: r}"
	if got := exitCodeWith(t, file, resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP, noAnswerOverUDP)); got != 0 {
		t.Errorf("exit code %d", got)
	}
}

func TestAMistakenEntryIsExplained(t *testing.T) {
	for mistake, want := range map[[2]string]string{
		{"protocol:", "protokoll:"}: `unknown setting "protokoll"`, {"UDP", "udp"}: "TCP, UDP, SCTP", {"UDP", "[TCP, UDP]"}: "exactly one value",
		{"[nodePort]", "[]"}: "omit it", {"[nodePort]", ""}: "omit it", {"observed:", "source:"}: "observed is required", {"to:", "also:"}: "unknown requirement",
	} {
		if _, err := parseExpectations("f", []byte(strings.Replace(remoteAnswerYAML, mistake[0], mistake[1], 1))); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", mistake, err)
		}
	}
}

func TestTheSummaryAndTheDiffCountBugs(t *testing.T) {
	of := func(results ...result.Result) *Report { return Build(Run{}, results) }
	a, b := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(spec.ProxyExternalIPReachable, "b", remoteAnswerOverUDP)
	none := of(resultWithFailedCases(localDropsID, "a"), resultWithFailedCases(spec.ProxyExternalIPReachable, "b"), resultWithFailedCases(localDropsID, "c"))
	one, two := of(a, b, resultWithFailedCases(localDropsID, "c")), of(a, b, resultWithFailedCases(localDropsID, "c", noAnswerOverUDP))
	if len(one.failureViews()) != 1 || len(two.failureViews()) != 2 {
		t.Errorf("one bug has %d entries, and two have %d", len(one.failureViews()), len(two.failureViews()))
	}
	duplicate := resultWithFailedCases(spec.AllocDuplicateRefused, "a", bug.Facts{Request: "create", Observed: bug.Accepted})
	mutable := resultWithFailedCases(spec.APIClusterIPImmutable, "b", bug.Facts{Request: "patch", Field: "spec.clusterIP", Observed: bug.Accepted})
	if n := len(of(duplicate, mutable).failureViews()); n != 2 {
		t.Errorf("two missing validations have %d entries", n)
	}
	for pair, want := range map[[2]*Report]string{
		{none, one}: "1 new bug, 0 fixed bugs, 0 ", {one, two}: "1 new bug, 0 fixed bugs, 0 ", {one, none}: "0 new bugs, 1 fixed bug, 0 ",
		{two, one}: "0 new bugs, 1 fixed bug, 0 ", {one, of(resultWithFailedCases(localDropsID, "c"))}: "0 new bugs, 0 fixed bugs, 2 ",
	} {
		if changes := Changes(pair[0], pair[1]); !strings.HasPrefix(summarizeBugCounts(changes), want) {
			t.Errorf("got %s, want %s: %+v", summarizeBugCounts(changes), want, changes)
		}
	}
}

func TestEachBugOfARequirementRerunsItsOwnCheck(t *testing.T) {
	views := Build(Run{}, []result.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "b", noAnswerOverUDP)}).failureViews()
	if len(views) != 2 || views[0].Rerun == views[1].Rerun {
		t.Errorf("%+v", views)
	}
}

func TestABugWithoutTheTriggerOfItsFoundationHasItsOwnEntry(t *testing.T) {
	closed := bug.Facts{When: "externalTrafficPolicy=Local\nunreadyEndpoints=some", From: "external", To: "healthCheckNodePort", Observed: bug.NoAnswer}
	miscounted := bug.Facts{When: "externalTrafficPolicy=Local", From: "external", To: "healthCheckNodePort", Observed: bug.Status(200)}
	for second, want := range map[bug.Facts]int{closed: 1, miscounted: 2} {
		r := Build(Run{}, []result.Result{
			resultWithFailedCases(spec.ProxyHealthCheckLocalEndpoints, "a"), resultWithFailedCases(spec.ProxyHealthCheckLocalEndpoints, "b", closed), resultWithFailedCases(spec.ProxyHealthCheckResponse, "c", second),
		})
		if got := len(r.failureViews()); got != want {
			t.Errorf("%d entries with %s, want %d", got, second.Observed, want)
		}
	}
}

func TestAnEntryForAClosedHealthCheckPortCoversNoWrongStatus(t *testing.T) {
	const file = "deviations: [{requirement: proxy-health-check-local-endpoints, to: healthCheckNodePort, observed: [answered-by-non-endpoint, no-answer], reason: r}]"
	for observed, want := range map[string]int{bug.NoAnswer: 0, bug.NonEndpoint: 0, bug.Status(200): 1} {
		facts := bug.Facts{From: "external", To: "healthCheckNodePort", Observed: observed}
		if got := exitCodeWith(t, file, resultWithFailedCases(spec.ProxyTerminatingHealthCheckFails, "a", facts)); got != want {
			t.Errorf("%s exits %d", observed, got)
		}
	}
}

func TestAnEntryWithoutConditionsAcceptsAnyFailureOfItsRequirement(t *testing.T) {
	const file = "deviations: [{requirement: proxy-external-local-drops, reason: r}]"
	one, other := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "b", noAnswerOverUDP)
	beside := resultWithFailedCases(spec.ProxyEveryWay, "c", noAnswerOverUDP)
	if own, foreign := exitCodeWith(t, file, one, other), exitCodeWith(t, file, one, beside); own != 0 || foreign != 1 {
		t.Errorf("its own failures exit %d, and one of another requirement %d", own, foreign)
	}
}

func TestAFileAddsToTheBuiltInListsUnlessItTurnsThemOff(t *testing.T) {
	for line, want := range map[string]bool{"": true, "extends: built-in\n": true, "extends: none\n": false} {
		list, err := parseUserExpectations(t, line+remoteAnswerYAML).WithBuiltIn(&candidate.Description{Implementation: "kubernetes"})
		if err != nil || len(list.Deviations) > 1 != want {
			t.Errorf("%q: %d entries, error %v", line, len(list.Deviations), err)
		}
	}
}

func TestAnEntryDoesNotFollowAFailureThatItsCheckBlamesOnAnotherRequirement(t *testing.T) {
	blamed := resultWithFailedCases(spec.ProxyHairpin, "a").WithOutcomes([]result.Outcome{
		{Requirement: spec.ProxyNodePortReachable, State: verdict.Violated, Evidence: "why", Incidental: true, Observations: []verdict.Case{{Facts: noAnswerOverUDP}}},
		{Requirement: spec.ProxyHairpin, State: verdict.NotReached},
	})
	blamed.Failure.Message = "why"
	for entry, want := range map[string]int{"proxy-hairpin, observed: no-answer": 1, "proxy-nodeport-reachable, observed: no-answer": 0} {
		if got := exitCodeWith(t, "deviations: [{reason: r, requirement: "+entry+"}]", blamed, resultWithFailedCases(spec.ProxyEveryWay, "b")); got != want {
			t.Errorf("%s exits %d, want %d", entry, got, want)
		}
	}
}
