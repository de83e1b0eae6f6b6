package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/result"
)

// reportWithEveryVerdict returns a report with a requirement for each stored verdict. One failed and one unknown requirement are blocked.
func reportWithEveryVerdict(t *testing.T) *Report {
	t.Helper()
	r := Build(Run{Candidate: plainCluster(), Expectations: Expectations{Deviations: []Expectation{{Requirement: spec.APIStatusConditionFields, Reason: "why"}}}}, []result.Result{
		resultOf(spec.AllocDynamicAssigned, "a", result.NonConformant), resultOf(spec.AllocUnique, "b", result.NonConformant), resultOf(spec.AllocUpperBandFirst, "c", result.Unknown),
		resultOf(spec.APITypeValues, "d", result.Conformant), resultOf(spec.APIPortNamesUnique, "e", result.Unknown), resultOf(spec.APIStatusConditionFields, "f", result.NonConformant),
		notTestedResult(spec.ProxyAffinityTimeout, "g"), notApplicableResult(spec.ProxyDNSHeadless, "h", "because"),
	})
	for i := range r.Checks { // set the blocking directly, to be independent of the catalogue
		if c := &r.Checks[i]; c.Requirements[0] == spec.AllocUnique || c.Requirements[0] == spec.AllocUpperBandFirst {
			c.BlockedBy = map[spec.ID][]spec.ID{c.Requirements[0]: {spec.AllocDynamicAssigned}}
		}
	}
	for i := range r.Requirements {
		if v := &r.Requirements[i]; v.ID == spec.AllocUnique || v.ID == spec.AllocUpperBandFirst {
			v.BlockedBy = []spec.ID{spec.AllocDynamicAssigned}
		}
	}
	return r
}

func TestABlockedRequirementIsShownAsFailedOrInconclusive(t *testing.T) {
	r := reportWithEveryVerdict(t)
	if got := r.ByID(); got[spec.AllocUnique].Verdict != result.NonConformant || got[spec.AllocUpperBandFirst].Verdict != result.Unknown {
		t.Errorf("results %+v", got)
	}
	text := renderAllFormats(t, r)["text"]
	for _, want := range []string{"(1 more failed with it)", "2 requirements, probably because of alloc-dynamic-assigned", "1 passed, 2 failed, 2 inconclusive, 1 known deviation, 1 not tested, 1 not applicable"} {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), want) {
			t.Errorf("the summary does not say %q:\n%s", want, text)
		}
	}
}

func TestAKnownDeviationIsNotListedAsPartOfAnotherFailure(t *testing.T) {
	r := reportWithEveryVerdict(t)
	r.Checks = append(r.Checks, CheckVerdict{Result: resultOf(spec.AllocUpperBandFirst, "known", result.NonConformant), KnownDeviation: &Expectation{}})
	if also := r.failureViews()[0].Also; len(also) != 1 || also[0] != spec.AllocUnique {
		t.Errorf("also failed: %v, want only %s", also, spec.AllocUnique)
	}
}

func TestPeopleSeeOnlySixResultWords(t *testing.T) {
	r := reportWithEveryVerdict(t)
	faces := renderAllFormats(t, r)
	var log strings.Builder
	for i := range r.Checks {
		(&Log{ShowKnownDeviations: true}).Write(&log, &r.Checks[i])
	}
	r.WriteReasons(&log, Palette{})
	r.WriteFailures(&log, Palette{}, nil)
	WriteChanges(&log, Palette{}, Changes(&Report{}, r))
	markup := regexp.MustCompile(`(?s)<(script|style|title)\b.*?</(script|style|title)>|<p class="notes">.*?</p>|<[^>]*>`)
	shown := map[string]string{
		"text": faces["text"], "md": faces["md"], "html": markup.ReplaceAllString(faces["html"], " "), "log": log.String(), "badge": r.Shortly(),
		"junit": strings.Join(regexp.MustCompile(`message="[^"]*"`).FindAllString(faces["junit"], -1), "\n"),
	}
	runVerdictMentions := map[string]int{"text": 1, "md": 2, "html": 1} // how often each format states the verdict of the run
	other := regexp.MustCompile(`(?i)\b(conformant|blocked|(?-i:unknown)|not met|(not |un)judged|undecided|skipped|left out|out of scope|excused)\b`)
	for name, text := range shown {
		text = strings.Replace(text, "non-conformant", "", runVerdictMentions[name])
		if found := other.FindAllString(text, -1); found != nil {
			t.Errorf("%s says %q", name, found)
		}
	}
	for _, name := range []string{"text", "md", "html"} {
		for _, word := range []string{"passed", "failed", "known deviation", "inconclusive", "not tested", "not applicable"} {
			if !strings.Contains(shown[name], word) {
				t.Errorf("%s does not say %q", name, word)
			}
		}
	}
}

func TestTheOneVerdictLineAgreesWithTheExitCode(t *testing.T) {
	pass, fail := resultOf(spec.AllocUnique, "a", result.Conformant), resultOf(spec.AllocUnique, "a", result.NonConformant)
	lost := resultOf(spec.APITypeValues, "b", result.Unknown)
	lost.Reason = strings.Repeat("a reason that goes on ", 20)
	own := Expectations{Deviations: []Expectation{{Requirement: spec.AllocUnique, Reason: "why", Own: true}}}
	for want, r := range map[string]*Report{
		"conformant, every":                        Build(Run{}, []result.Result{pass}),
		"conformant in part, no MUST":              Build(Run{}, []result.Result{pass, notTestedResult(spec.APITypeValues, "b")}),
		"non-conformant, 1 of 2":                   Build(Run{}, []result.Result{fail, lost}),
		"no new failures, 1 known":                 Build(Run{Expectations: own}, []result.Result{fail}),
		"failed, 1 known deviation did not":        Build(Run{Expectations: Expectations{Deviations: own.Deviations, FailOnUnexpectedPass: true}}, []result.Result{pass}),
		"inconclusive, 1 of 2":                     Build(Run{}, []result.Result{pass, lost}),
		"inconclusive, the run was interrupted":    Build(Run{Interrupted: true}, []result.Result{pass}),
		"inconclusive, a MUST requirement was not": Build(Run{RequireComplete: true}, []result.Result{pass, notTestedResult(spec.APITypeValues, "b")}),
		"inconclusive, no MUST":                    Build(Run{}, []result.Result{notTestedResult(spec.APITypeValues, "b")}),
	} {
		text := renderAllFormats(t, r)["text"]
		first, rest, _ := strings.Cut(text, "\n")
		if !strings.HasPrefix(first, "verdict: "+want) || !strings.HasSuffix(first, fmt.Sprintf("(exit code %d)", r.ExitCode())) || strings.Contains(rest, "conformant") {
			t.Errorf("want %q and exit code %d:\n%s", want, r.ExitCode(), text)
		}
		for line := range strings.SplitSeq(text, "\n") {
			if utf8.RuneCountInString(line) > textWidth {
				t.Errorf("too long: %s", line)
			}
		}
	}
}

func TestTheSummaryCountsOutages(t *testing.T) {
	faces := renderAllFormats(t, Build(Run{Outages: 2}, []result.Result{resultOf(spec.AllocUnique, "a", result.Conformant)}))
	for _, name := range []string{"text", "md", "html"} {
		if !strings.Contains(faces[name], "2 API server outages") {
			t.Errorf("%s does not count the outages", name)
		}
	}
}

func TestAnOldTrafficFailureKeepsWhatWasExpectedAndObserved(t *testing.T) {
	old := resultOf(spec.ProxyAffinityTimeout, "a", result.NonConformant)
	old.Failure.Cases = []result.CaseSeen{{Met: true}, {Clients: "pod a", To: []string{"10.96.0.7:80"}, Expected: "refused", Observed: "dropped"}}
	text := Build(Run{}, []result.Result{old}).Why(spec.ProxyAffinityTimeout, result.NonConformant)
	if !strings.Contains(text, "pod a to 10.96.0.7:80: expected refused, observed dropped") {
		t.Error(text)
	}
}

func TestTheTitleStatesTheVersionOnce(t *testing.T) {
	what := candidate.Description{Implementation: "kubernetes", Version: "v1.37.1", ProxyMode: "iptables"}
	what.DataPlane.Name, what.DataPlane.Version = "kube-proxy", "v1.37.1"
	if got := TitleOf(&what, &Submitter{Project: "kind", Version: "v1.37.1"}); got != "kind v1.37.1 on kubernetes with kube-proxy in iptables mode" {
		t.Error(got)
	}
	what.DataPlane.Version = "v1.36.0"
	if got := TitleOf(&what, nil); got != "kubernetes v1.37.1 with kube-proxy v1.36.0 in iptables mode" {
		t.Error(got)
	}
}

func TestRepeatedTimesAreFolded(t *testing.T) {
	got := formatConvergenceTimes([]result.Convergence{{What: "a", Seconds: 1}, {What: "b", Seconds: 2}, {What: "a", Seconds: 3}})
	if got != "a: 3.00 s at most, 2 times; b: 2.00 s" {
		t.Error(got)
	}
}

func TestOnlyAFailedCheckHasWrongDots(t *testing.T) {
	for _, c := range []struct {
		verdict result.Verdict
		offsets []int
		wrong   int
	}{{result.NonConformant, []int{3, 4, 20, 5}, 2}, {result.NonConformant, []int{20, 3}, 0}, {result.Conformant, []int{3, 20}, 0}} {
		r := resultOf(spec.AllocUpperBandFirst, "a", c.verdict)
		r.Evidence = []result.Evidence{{Addresses: &result.Addresses{ServiceCIDR: "10.96.0.0/24", Offsets: c.offsets}}}
		if p := cidrPicturesOf(&CheckVerdict{Result: r})[0]; strings.Count(p.Lower.Wrong, "M") != c.wrong || p.Upper.Wrong != "" {
			t.Errorf("%s, %v: wrong dots %q", c.verdict, c.offsets, p.Lower.Wrong)
		}
	}
}

func TestAPassOfAnEarlyRevisionMayOutweighOnlyAResultWithACause(t *testing.T) {
	r := Build(Run{}, []result.Result{resultOf(spec.AllocUnique, "a", result.Conformant), resultOf(spec.AllocUnique, "b", result.NonConformant)})
	r.Revision, r.Requirements[0].Verdict = 2, result.Conformant
	for want, cause := range map[bool][]spec.ID{true: nil, false: {spec.AllocDynamicAssigned}} {
		r.Checks[1].BlockedBy = map[spec.ID][]spec.ID{spec.AllocUnique: cause}
		if problems := fmt.Sprint(r.contradictions(spec.Default())); strings.Contains(problems, "the verdict of alloc-unique") != want {
			t.Errorf("with the cause %v: %s", cause, problems)
		}
	}
	r.Revision, r.Checks[1].BlockedBy = 3, map[spec.ID][]spec.ID{spec.AllocUnique: {spec.AllocDynamicAssigned}}
	if problems := fmt.Sprint(r.contradictions(spec.Default())); !strings.Contains(problems, "the verdict of alloc-unique") {
		t.Errorf("in revision 3: %s", problems)
	}
}

func TestAStoredRowCannotPassBesideItsFailedRequirement(t *testing.T) {
	r := reportOf(resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP))
	r.Catalogue = "sha256:0123"
	if problems := r.Problems(); len(problems) > 0 {
		t.Fatal(problems)
	}
	for i := range r.BehaviorVerdicts {
		r.BehaviorVerdicts[i].Verdict = result.Conformant
	}
	if problems := fmt.Sprint(r.Problems()); !strings.Contains(problems, "the verdict of behavior traffic-policies") {
		t.Error(problems)
	}
}

// catalogue33 returns the digest of the catalogue that reports of revision 8 have.
func catalogue33() string { return publications.Publications()[32].Digest }

func TestOnlyAnEarlierRevisionMayLackTheRowsOfTheBehaviors(t *testing.T) {
	for _, c := range []struct {
		revision  int
		catalogue string
		opens     bool
	}{{8, catalogue33(), true}, {7, catalogue33(), false}, {currentRevision, "", false}, {currentRevision, "sha256:0123", false}} {
		r := reportOf(resultWithFailedCases(spec.ProxyHairpin, "a"))
		r.Revision, r.Catalogue, r.BehaviorVerdicts = c.revision, cmp.Or(c.catalogue, r.Catalogue), nil
		if read, err := Decode(asJSON(r)); (err == nil) != c.opens || c.opens && len(read.Behaviors()) != 6 {
			t.Errorf("%+v: error %v", c, err)
		}
	}
}

func TestAQuickRunOfAnEarlierRevisionOpens(t *testing.T) {
	r := Build(Run{Selection: &Selection{Quick: true}}, []result.Result{resultWithFailedCases(spec.ProxyHairpin, "a")})
	r.Revision, r.Catalogue, r.BehaviorVerdicts = 8, catalogue33(), nil
	r.Missing = slices.DeleteFunc(r.Missing, func(id spec.ID) bool { return id == localDropsID })
	r.Selection.Unasked, r.Summary.Requirements.NotJudged = []spec.ID{localDropsID}, 0
	for _, id := range r.missingForFullPass(r.catalogue()) {
		if id != spec.ProxyHairpin {
			r.Summary.Requirements.NotJudged++
		}
	}
	if _, err := Decode(asJSON(r)); err != nil {
		t.Error(err)
	}
	r.Summary.Requirements.NotJudged += 2
	if _, err := Decode(asJSON(r)); err == nil {
		t.Error("a wrong count is accepted")
	}
}
