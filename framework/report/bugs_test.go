package report

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func parseUserExpectations(t *testing.T, text string) Expectations {
	t.Helper()
	list, err := parseExpectations("known.yaml", []byte(text))
	if err = errors.Join(err, list.MarkOwn(&candidate.Description{})); err != nil {
		t.Fatal(err)
	}
	return list
}

// resultWithFailedCases returns the result of a check that fails a requirement with the given cases, or passes if there are none.
func resultWithFailedCases(id spec.ID, title string, cases ...bug.Facts) check.Result {
	o := check.Outcome{Requirement: id, State: verdict.Held}
	for _, f := range cases {
		o.State, o.Evidence, o.Cases = verdict.Violated, title, []string{"reworded"}
		o.Observations = append(o.Observations, verdict.Case{Step: "reworded", Facts: f})
	}
	return check.Result{Suite: "proxy", Check: string(id) + ": " + title, Failure: &check.Failure{Message: title}}.WithOutcomes([]check.Outcome{o})
}

// exitCodeWith returns the exit code of a run with an expectations file, and checks that the stored report can be read back.
func exitCodeWith(t *testing.T, file string, results ...check.Result) int {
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

const textBasedYAML = `# Our bugs.
deviations:
# Since 2.3.
- check: "proxy-external-local-drops: a" # seen in CI
  cases:
  - {step: the Service is created, client: external, destination: node port UDP, expected: no answer (dropped), observed: answered}
  intermittent: true
  reason: https://example.com/issues/123 # planned
  requirement: proxy-external-local-drops
`

func TestAnEntryCoversItsBugInAnyCheckAndNoOther(t *testing.T) {
	withSymptom := `deviations: [{requirement: proxy-external-local-drops, check: "*: a", symptom: "^after: the Service is created", reason: r}]`
	for _, file := range []string{remoteAnswerYAML, textBasedYAML, withSymptom} {
		for name, c := range map[string]struct {
			later check.Result
			want  int
		}{
			"a new check":                    {resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP), 0},
			"a check of another requirement": {resultWithFailedCases(spec.ProxyEveryWay, "b", remoteAnswerOverUDP), 0},
			"another trigger":                {resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP, remoteAnswerOverTCP), 1},
			"another result":                 {resultWithFailedCases(localDropsID, "b", noAnswerOverUDP), 1},
		} {
			if got := exitCodeWith(t, file, resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), c.later); got != c.want {
				t.Errorf("%s exits %d under\n%s", name, got, file)
			}
		}
		if got := exitCodeWith(t, file, resultWithFailedCases(localDropsID, "a", remoteAnswerOverTCP)); got != 1 && file != withSymptom {
			t.Errorf("another bug in the same check exits %d under\n%s", got, file)
		}
	}
	if got := exitCodeWith(t, remoteAnswerYAML, resultWithFailedCases(localDropsID, "a")); got != 0 {
		t.Errorf("a selection without the bug exits %d", got)
	}
}

func TestAnEntryInWordsCoversANewerGeneratedCheckOfItsRequirement(t *testing.T) {
	generated := func(id spec.ID, f bug.Facts) check.Result {
		r := resultWithFailedCases(id, "generated: newer", f)
		r.Outcomes[0].Incidental, r.Failure.Diagnosed = true, true
		return r
	}
	failed, wider := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), generated(localDropsID, remoteAnswerOverTCP)
	for name, c := range map[string]struct{ got, want int }{
		"a wider trigger":       {exitCodeWith(t, textBasedYAML, failed, wider), 0},
		"another requirement":   {exitCodeWith(t, textBasedYAML, failed, generated(spec.ProxyNodePortReachable, noAnswerOverUDP)), 1},
		"the old bug is fixed":  {exitCodeWith(t, textBasedYAML, resultWithFailedCases(localDropsID, "a"), wider), 1},
		"the file is converted": {exitCodeWith(t, remoteAnswerYAML, failed, wider), 1},
	} {
		if c.got != c.want {
			t.Errorf("%s: exit code %d, want %d", name, c.got, c.want)
		}
	}
}

func TestAnEntryInWordsCoversTheSameBreakageUnderAnotherName(t *testing.T) {
	const file = `deviations: [{requirement: proxy-external-local-node-endpoints, check: "*: a", symptom: reworded, reason: r}]`
	missesOne := bug.Facts{When: "updated=true", From: "external", To: "loadBalancerIP", Observed: bug.Unbalanced, Breaks: spec.ProxyEveryEndpointSelected}
	elsewhere, silent := missesOne, missesOne
	elsewhere.To, silent.Observed = "nodePort", bug.NoAnswer
	for f, want := range map[bug.Facts]int{missesOne: 0, elsewhere: 1, silent: 1} {
		newer := resultWithFailedCases(spec.ProxyLoadBalancerReachable, "generated: newer", f)
		newer.Outcomes[0].Incidental, newer.Failure.Diagnosed = true, true
		if got := exitCodeWith(t, file, resultWithFailedCases(spec.ProxyExternalLocalNodeEndpoints, "a", missesOne), newer); got != want {
			t.Errorf("%s to %s exits %d, want %d", f.Observed, f.To, got, want)
		}
	}
}

func TestOnlyAnEntryInWordsLeavesAFailureProvisional(t *testing.T) {
	for file, want := range map[string]bool{remoteAnswerYAML: false, textBasedYAML: true} {
		live := NewLive(Run{Expectations: parseUserExpectations(t, file)})
		if got := live.Provisional(live.Judge(resultWithFailedCases(localDropsID, "b", remoteAnswerOverTCP))); got != want {
			t.Errorf("provisional is %t under\n%s", got, file)
		}
	}
}

func TestACopyOfAReleasedEntryGetsThePublishedFields(t *testing.T) {
	what := candidate.Description{Implementation: "kubernetes", Version: "v1.37.1"}
	published, _ := PublishedExpectations(&what)
	x := published.Deviations[slices.IndexFunc(published.Deviations, func(x Expectation) bool { return x.Requirement == spec.APIStatusNotCreated })]
	copied := x
	copied.Pattern, copied.Symptom = bug.Pattern{}, `observed PUT \S+ 201`
	list := Expectations{Deviations: []Expectation{copied}}
	if err := list.MarkOwn(&what); err != nil || list.Deviations[0] != x {
		t.Errorf("%+v: %v", list.Deviations[0], err)
	}
}

func TestEntriesTogetherCoverACheck(t *testing.T) {
	file := remoteAnswerYAML + "- {requirement: proxy-external-local-drops, observed: no-answer, reason: r}"
	if got := exitCodeWith(t, file, resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP, noAnswerOverUDP)); got != 0 {
		t.Errorf("exit code %d", got)
	}
}

func TestABugBlocksAControlButNoBrokenEnvironment(t *testing.T) {
	unknown := func(reason verdict.Reason) check.Result {
		return resultWithFailedCases(spec.ProxyEveryWay, "b").WithOutcomes([]check.Outcome{{Requirement: spec.ProxyEveryWay, State: verdict.Inconclusive, Reason: reason, Evidence: "why"}})
	}
	failed := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)
	file, _ := Build(Run{}, []check.Result{failed, unknown(verdict.Precondition)}).Baseline()
	got := [...]int{
		exitCodeWith(t, string(file), failed, unknown(verdict.Precondition)), exitCodeWith(t, string(file), failed, unknown("")),
		exitCodeWith(t, string(file), resultWithFailedCases(localDropsID, "a"), unknown(verdict.Precondition)),
	}
	if got != [...]int{0, 2, 2} {
		t.Errorf("exit codes %v under\n%s", got, file)
	}
	if _, err := Build(Run{}, []check.Result{unknown("")}).Baseline(); err == nil {
		t.Error("a run that decided nothing has a baseline")
	}
}

func TestOnlyARejectedWriteBlocksAnotherSuite(t *testing.T) {
	blocked := resultWithFailedCases(localDropsID, "b").WithOutcomes([]check.Outcome{{Requirement: localDropsID, State: verdict.Inconclusive, Reason: verdict.Precondition, Evidence: "why"}})
	for observed, want := range map[string]int{"http-422": ExitConformant, "accepted": ExitUnknown} {
		failed := resultWithFailedCases(spec.APITypeChange, "a", bug.Facts{Request: "patch", Field: "spec.type", Observed: observed})
		failed.Suite = string(spec.APISchema)
		file, _ := Build(Run{}, []check.Result{failed, blocked}).Baseline()
		if got := exitCodeWith(t, string(file), failed, blocked); got != want {
			t.Errorf("exit code %d, want %d, under\n%s", got, want, file)
		}
		if got := exitCodeWith(t, string(file), failed, resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP)); got != ExitNonConformant {
			t.Errorf("a bug in the blocked requirement exits %d under\n%s", got, file)
		}
	}
}

func TestARejectedWriteIsALikelierCauseThanAnyBugOfTheSameSuite(t *testing.T) {
	blocked := resultWithFailedCases(localDropsID, "b").WithOutcomes([]check.Outcome{{Requirement: localDropsID, State: verdict.Inconclusive, Reason: verdict.Precondition, Evidence: "why"}})
	rejected := resultWithFailedCases(spec.APITypeChange, "a", bug.Facts{Request: "patch", Field: "spec.type", Observed: "http-422"})
	rejected.Suite = string(spec.APISchema)
	_, notes, err := Build(Run{}, []check.Result{resultWithFailedCases(spec.ProxyHairpin, "c", noAnswerOverUDP), rejected, blocked}).UpdateBaseline("", nil)
	if want := "check that api-type-change is the reason"; err != nil || !strings.Contains(strings.Join(notes, "\n"), want) {
		t.Errorf("the notes lack %q: %q, %v", want, notes, err)
	}
}

func TestAnUpdateKeepsWhatTheUserWrote(t *testing.T) {
	r := Build(Run{}, []check.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(spec.ProxyHairpin, "b"), resultWithFailedCases(spec.ProxyUDPForwarded, "c", noAnswerOverUDP)})
	const fixed = "- {requirement: proxy-hairpin, observed: no-answer, reason: old} # ours\n"
	text, notes, err := r.UpdateBaseline("known.yaml", []byte(textBasedYAML+fixed))
	want := `# Our bugs.
deviations:
# Since 2.3.
# seen in CI
- requirement: proxy-external-local-drops
  when: {externalTrafficPolicy: Local, protocol: UDP}
  observed: answered-by-remote-endpoint
  reason: https://example.com/issues/123 # planned
` + fixed + "- requirement: proxy-udp-forwarded\n"
	if err != nil || !strings.HasPrefix(string(text), want) || !strings.Contains(fmt.Sprint(notes), "no longer fails: proxy-hairpin") {
		t.Fatalf("%v %q\n%s", err, notes, text)
	}
	if again, _, _ := r.UpdateBaseline("known.yaml", text); !bytes.Equal(again, text) {
		t.Errorf("a second update gives\n%s", again)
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
	of := func(results ...check.Result) *Report { return Build(Run{}, results) }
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
	views := Build(Run{}, []check.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "b", noAnswerOverUDP)}).failureViews()
	if len(views) != 2 || views[0].Rerun == views[1].Rerun {
		t.Errorf("%+v", views)
	}
}

func TestABugWithoutTheTriggerOfItsFoundationHasItsOwnEntry(t *testing.T) {
	closed := bug.Facts{When: "externalTrafficPolicy=Local\nunreadyEndpoints=some", From: "external", To: "healthCheckNodePort", Observed: bug.NoAnswer}
	miscounted := bug.Facts{When: "externalTrafficPolicy=Local", From: "external", To: "healthCheckNodePort", Observed: bug.Status(200)}
	for second, want := range map[bug.Facts]int{closed: 1, miscounted: 2} {
		r := Build(Run{}, []check.Result{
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

func TestABugThatACheckCameAcrossKeepsItsTrigger(t *testing.T) {
	afterUpdate := bug.Facts{When: "deleted=true\nupdated=true", From: "pod", To: "nodePort", Observed: bug.NonEndpoint}
	always := bug.Facts{When: "deleted=true", From: "pod", To: "clusterIP", Observed: bug.NonEndpoint}
	found := resultWithFailedCases(spec.ProxyServiceRemoved, "a", afterUpdate)
	found.Outcomes[0].Incidental, found.Failure.Diagnosed = true, true
	file, _ := Build(Run{}, []check.Result{found}).Baseline()
	if exitCodeWith(t, string(file), found) != 0 || exitCodeWith(t, string(file), found, resultWithFailedCases(spec.ProxyServiceRemoved, "b", always)) != 1 {
		t.Errorf("the baseline does not tell the two bugs apart:\n%s", file)
	}
}

func FuzzExpectationsFile(f *testing.F) {
	for _, seed := range []string{remoteAnswerYAML, textBasedYAML, emptyBaselineYAML, "deviations:", "deviations:\n- &a {requirement: proxy-hairpin, reason: r}\n- *a"} {
		f.Add([]byte(seed))
	}
	r := Build(Run{}, []check.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)})
	f.Fuzz(func(t *testing.T, data []byte) {
		text, _, err := r.UpdateBaseline("f", data)
		if err == nil && !slices.ContainsFunc(parseUserExpectations(t, string(text)).Deviations, func(x Expectation) bool { return len(r.newMatcher().outcomesCoveredBy(&x)) > 0 }) {
			t.Errorf("the updated file does not cover the bug:\n%s", text)
		}
	})
}
