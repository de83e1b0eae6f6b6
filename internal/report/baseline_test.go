package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

func mustUpdateBaseline(t *testing.T, r *Report, file string) (text, notes string) {
	t.Helper()
	data, all, err := Baseline(BaselineOptions{Name: "f", Text: []byte(file)}, r)
	if err != nil {
		t.Fatalf("%v\n%s", err, file)
	}
	return string(data), strings.Join(all, "\n")
}

func TestAnEntryForOtherVersionsGetsASibling(t *testing.T) {
	run, results := Run{Candidate: candidate.Description{Version: "v1.37.1"}}, []result.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)}
	file, _ := mustUpdateBaseline(t, Build(run, results), "")
	file, notes := mustUpdateBaseline(t, Build(run, results), file+`  versions: "<1.30"`)
	run.Expectations = parseUserExpectations(t, file)
	if Build(run, results).ExitCode() != 0 || !strings.Contains(notes, "does not include") {
		t.Errorf("%s\n%s", notes, file)
	}
}

func TestNoPartOfAFileIsDroppedSilently(t *testing.T) {
	for line, want := range map[string]string{
		"failOnUnexpectedPass: true": "f:7: failOnUnexpectedPass has no effect", "  To: clusterIP": `f:7: "To" repeats "to" of line 4`,
		"  form: pod": `f:7: unknown field "form"`, "  intermittent: often": "f:7: intermittent must be true or false", "  from: {a: b}": "f:7: found",
		"  from: moon": "f:2: proxy-external-local-drops: from",
	} {
		if list, err := ParseExpectations("f", []byte(remoteAnswerYAML+line)); !strings.Contains(fmt.Sprint(list.Warnings, err), want) {
			t.Errorf("%s: %q, %v", line, list.Warnings, err)
		}
	}
}

func TestAnEntryCanNameItsCheckByID(t *testing.T) {
	file, title := remoteAnswerYAML+"  check: proxy-external-local-drops-1", checkid.Listed()[localDropsID][0]
	if exitCodeWith(t, file, resultWithFailedCases(localDropsID, title, remoteAnswerOverUDP)) != 0 || exitCodeWith(t, file, resultWithFailedCases(localDropsID, "another", remoteAnswerOverUDP)) != 1 {
		t.Error("the entry does not cover exactly that check")
	}
}

func reportOf(results ...result.Result) *Report { return Build(Run{}, results) }

func TestABaselineAcceptsOnlyWhatFailed(t *testing.T) {
	a, b, c := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "b"), resultWithFailedCases(spec.ProxyServiceRecreated, "c")
	old := reportOf(a, b, c)
	file, _ := mustUpdateBaseline(t, old, "")
	for name, now := range map[string]struct {
		results []result.Result
		isNew   bool
	}{
		"the same":                      {[]result.Result{a, b, c}, false},
		"another check":                 {[]result.Result{a, resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP), c}, true},
		"a check of something else":     {[]result.Result{a, b, resultWithFailedCases(spec.ProxyServiceRecreated, "c", remoteAnswerOverUDP)}, true},
		"other cases of the check":      {[]result.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP, remoteAnswerOverTCP), b, c}, true},
		"another result of those cases": {[]result.Result{resultWithFailedCases(localDropsID, "a", noAnswerOverUDP), b, c}, true},
	} {
		job := Build(Run{Expectations: parseUserExpectations(t, file)}, now.results)
		for _, r := range []*Report{job, reportOf(now.results...)} {
			text, _ := mustUpdateBaseline(t, r, file)
			if got := [...]bool{job.ExitCode() == 1, Regressed(Changes(old, r)), text != file}; got != [...]bool{now.isNew, now.isNew, now.isNew} {
				t.Errorf("%s: job, diff and update say %v under\n%s", name, got, file)
			}
			if exitCodeWith(t, text, now.results...) != 0 {
				t.Errorf("%s: the update does not accept its own report:\n%s", name, text)
			}
		}
	}
}

func TestABaselineHasAnEntryForEachFailureThatTheReportShows(t *testing.T) {
	results := []result.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "c", noAnswerOverUDP)}
	file, _ := mustUpdateBaseline(t, reportOf(results...), "")
	more := reportOf(append(results, resultWithFailedCases(spec.ProxyExternalIPReachable, "b", remoteAnswerOverUDP))...)
	if text, _ := mustUpdateBaseline(t, more, file); strings.Count(text, "reason:") != len(more.failureViews()) || strings.Count(text, "{check:") != 3 {
		t.Errorf("the report shows %d failures, and the file is\n%s", len(more.failureViews()), text)
	}
}

func TestAShrunkCaseIsNotListed(t *testing.T) {
	file, _ := mustUpdateBaseline(t, reportOf(shrunkFailure(remoteAnswerOverTCP, remoteAnswerOverUDP)), "")
	if exitCodeWith(t, file, generatedCheckResult(localDropsID, remoteAnswerOverUDP)) != 0 || exitCodeWith(t, file, generatedCheckResult(localDropsID, remoteAnswerOverTCP)) != 1 {
		t.Errorf("the file must list the case that a job tries:\n%s", file)
	}
}

func TestABrokenInvariantIsAcceptedInWhicheverCheckSeesIt(t *testing.T) {
	asserted := bug.Facts{Field: "spec.type", Observed: bug.Missing}
	watched := asserted
	watched.Invariant = true
	file, _ := mustUpdateBaseline(t, reportOf(resultWithFailedCases(spec.APITypeChange, "a", watched)), "")
	if exitCodeWith(t, file, resultWithFailedCases(spec.APITypeChange, "b", watched)) != 0 || exitCodeWith(t, file, resultWithFailedCases(spec.APITypeChange, "b", asserted)) != 1 {
		t.Errorf("the file must accept the invariant, and no assertion:\n%s", file)
	}
}

func TestWhatDiffersBetweenReportsIsIntermittent(t *testing.T) {
	always, atTimes := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP)
	for name, c := range map[string]struct {
		second *Report
		want   int
	}{
		"it passed":      {reportOf(always, resultWithFailedCases(localDropsID, "b")), 1},
		"it failed too":  {reportOf(always, atTimes), 0},
		"it did not run": {reportOf(always), 0},
	} {
		text, _, err := Baseline(BaselineOptions{}, reportOf(always, atTimes), c.second)
		if err != nil || strings.Count(string(text), "intermittent: true") != c.want {
			t.Errorf("%s: error %v\n%s", name, err, text)
		}
		job := Build(Run{Expectations: parseUserExpectations(t, string(text))}, []result.Result{always, resultWithFailedCases(localDropsID, "b")})
		if len(job.ExpectationNotes) != 1-c.want {
			t.Errorf("%s: a job in which it passes notes %q", name, job.ExpectationNotes)
		}
	}
}

func TestAFailureOfOnlyALaterReportIsIntermittent(t *testing.T) {
	always := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)
	first, second := reportOf(always, resultWithFailedCases(localDropsID, "b")), reportOf(always, resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP))
	if text, _, err := Baseline(BaselineOptions{}, first, second); err != nil || strings.Count(string(text), "intermittent: true") != 1 {
		t.Errorf("error %v\n%s", err, text)
	}
}

func TestPruneRemovesWhatRanAgainAndPassed(t *testing.T) {
	a, b := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP)
	other := resultWithFailedCases(spec.AllocUnique, "c", bug.Facts{Observed: bug.Accepted})
	file, _ := mustUpdateBaseline(t, reportOf(a, b, other), "")
	passedA, passedB := resultWithFailedCases(localDropsID, "a"), resultWithFailedCases(localDropsID, "b")
	for name, c := range map[string]struct {
		results        []result.Result
		entries, lines int
	}{
		"fixed":         {[]result.Result{passedA, passedB, other}, 1, 1},
		"fixed in part": {[]result.Result{passedA, b, other}, 2, 2},
		"run in part":   {[]result.Result{passedA}, 2, 2},
		"not run":       {[]result.Result{other}, 2, 3},
	} {
		text, _, err := Baseline(BaselineOptions{Name: "f", Text: []byte(file), Prune: true}, reportOf(c.results...))
		if err != nil || strings.Count(string(text), "reason:") != c.entries || strings.Count(string(text), "{check:") != c.lines {
			t.Errorf("%s: error %v\n%s", name, err, text)
		}
		if kept, notes := mustUpdateBaseline(t, reportOf(c.results...), file); kept != file || strings.Contains(notes, "--prune") != (c.lines < 3) {
			t.Errorf("%s: without the flag, the notes are %q\n%s", name, notes, kept)
		}
	}
	before, _, _ := strings.Cut(file, "- requirement: "+string(localDropsID))
	line := strings.Count(before, "\n") + 1
	job := Build(Run{Selection: &Selection{Expectations: "f"}, Expectations: parseUserExpectations(t, file)}, []result.Result{passedA, passedB, other})
	if want := fmt.Sprintf("f:%d: %s did not occur", line, localDropsID); job.ExitCode() != 0 || !strings.Contains(fmt.Sprint(job.ExpectationNotes), want) {
		t.Errorf("the job exits %d, and its notes lack %q: %q", job.ExitCode(), want, job.ExpectationNotes)
	}
}

func TestABugBlocksOnlyItsChecksAndOnlyWhileItShows(t *testing.T) {
	unknown := func(title string, reason verdict.Reason) result.Result {
		return resultWithFailedCases(spec.ProxyEveryWay, title).WithOutcomes([]result.Outcome{{Requirement: spec.ProxyEveryWay, State: verdict.Inconclusive, Reason: reason, Evidence: "why"}})
	}
	failed, blocked := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), unknown("b", verdict.Precondition)
	file, _ := mustUpdateBaseline(t, reportOf(failed, blocked), "")
	for name, c := range map[string]struct {
		results []result.Result
		want    int
	}{
		"the same":                {[]result.Result{failed, blocked}, 0},
		"the bug is not selected": {[]result.Result{blocked}, 0},
		"the bug is fixed":        {[]result.Result{resultWithFailedCases(localDropsID, "a"), blocked}, 2},
		"another check":           {[]result.Result{failed, unknown("c", verdict.Precondition)}, 2},
		"a broken environment":    {[]result.Result{failed, unknown("b", "")}, 2},
		"a panic":                 {[]result.Result{failed, unknown("b", verdict.Panicked)}, 2},
		"a bug in that check":     {[]result.Result{failed, resultWithFailedCases(spec.ProxyEveryWay, "b", noAnswerOverUDP)}, 1},
	} {
		if got := exitCodeWith(t, file, c.results...); got != c.want {
			t.Errorf("%s exits %d, want %d, under\n%s", name, got, c.want, file)
		}
	}
	if _, _, err := Baseline(BaselineOptions{}, reportOf(unknown("b", ""))); err == nil {
		t.Error("a run that decided nothing has a baseline")
	}
}

const earlierFormatsYAML = `# Our bugs.
deviations:
# Since 2.3.
- check: "proxy-external-local-drops: a" # seen in CI
  cases:
  - {step: the Service is created, client: external, destination: node port UDP, expected: no answer (dropped), observed: answered}
  reason: https://example.com/issues/123 # planned
  expires: 2999-01-31
  requirement: proxy-external-local-drops
- requirement: proxy-external-local-drops
  when: {afterFirstNode: true, localEndpoints: none}
  observed: answered-by-remote-endpoint
  reason: https://example.com/issues/123
  expires: 2999-01-31
- {requirement: proxy-hairpin, symptom: dropped, reason: not in this run}
- {requirement: proxy-every-way, symptom: dropped, reason: It failed in the baseline run.}
- {requirement: proxy-udp-forwarded, observed: no-answer, reason: written by hand} # ours
`

func TestAnOldEntryAcceptsNothingUntilItIsConverted(t *testing.T) {
	results := []result.Result{
		resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "b", remoteAnswerOverTCP),
		resultWithFailedCases(spec.ProxyUDPForwarded, "c", noAnswerOverUDP),
	}
	job := Build(Run{Expectations: parseUserExpectations(t, earlierFormatsYAML)}, results)
	if job.ExitCode() != 1 || !slices.Equal(job.EntriesToConvert, []int{4, 10, 15, 16}) {
		t.Errorf("the job exits %d, and names the lines %v", job.ExitCode(), job.EntriesToConvert)
	}
	text, _ := mustUpdateBaseline(t, job, earlierFormatsYAML)
	for _, kept := range []string{"# Our bugs.", "# Since 2.3.", "# seen in CI", "# planned", "issues/123", "2999-01-31", "not in this run", "reason: written by hand} # ours"} {
		if strings.Count(text, kept) != 1 {
			t.Errorf("want %q once in\n%s", kept, text)
		}
	}
	job = Build(Run{Expectations: parseUserExpectations(t, text)}, results)
	if again, _ := mustUpdateBaseline(t, job, text); job.ExitCode() != 0 || job.EntriesToConvert != nil || again != text || strings.Count(text, "reason:") != 3 {
		t.Errorf("the job exits %d under\n%s\nand a second update gives\n%s", job.ExitCode(), text, again)
	}
	later := append(slices.Clone(results), resultWithFailedCases(spec.ProxyHairpin, "d", bug.Facts{From: "pod", To: "clusterIP", Observed: bug.WrongPort}))
	if text, _ = mustUpdateBaseline(t, reportOf(later...), text); strings.Count(text, "reason:") != 3 || exitCodeWith(t, text, later...) != 0 {
		t.Errorf("a later failure did not get its old reason:\n%s", text)
	}
}

func TestNarrowListsWhatAWrittenEntryAccepts(t *testing.T) {
	failed := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)
	data, _, err := Baseline(BaselineOptions{Text: []byte(remoteAnswerYAML), Narrow: true}, reportOf(failed))
	if text := string(data); err != nil || !strings.Contains(text, "issues/123") || exitCodeWith(t, text, failed) != 0 ||
		exitCodeWith(t, text, resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP)) != 1 {
		t.Errorf("%v\n%s", err, text)
	}
}

func FuzzExpectationsFile(f *testing.F) {
	for _, seed := range []string{
		remoteAnswerYAML, earlierFormatsYAML, emptyBaselineYAML, "deviations:", "{\"deviations\": []}", "\ufeff# none yet\r\nextends: built-in\r\n",
		"deviations:\n- &a {requirement: proxy-hairpin, reason: r}\n- *a\n- <<: *a\n  reason: s",
		"deviations:\n- {requirement: proxy-hairpin, reason: r, failures: [{check: proxy-hairpin-1, observed: no-answer}]}",
	} {
		f.Add([]byte(seed))
	}
	r := reportOf(resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP))
	f.Fuzz(func(t *testing.T, data []byte) {
		text, _, err := Baseline(BaselineOptions{Name: "f", Text: data}, r)
		if err == nil && !slices.ContainsFunc(parseUserExpectations(t, string(text)).Deviations, func(x Expectation) bool { return r.newRetester().shows(&x) }) {
			t.Errorf("the updated file does not cover the bug:\n%s", text)
		}
	})
}
