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
		"run: {seed: x}": "its seed must be a number",
		"  from: moon":   "f:2: proxy-external-local-drops: from",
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

const shouldID = spec.ProxyExternalLocalSilent

func resultInState(id spec.ID, title string, state verdict.State, reason verdict.Reason) result.Result {
	return resultWithFailedCases(id, title).WithOutcomes([]result.Outcome{{Requirement: id, State: state, Reason: reason, Evidence: "why"}})
}

// jobWith returns the stored report of a run with an expectations file. Like a real run, it skips what the file lists.
func jobWith(t *testing.T, file string, s Selection, results ...result.Result) *Report {
	t.Helper()
	run := Run{Seed: 1, Selection: &s, Expectations: parseUserExpectations(t, file)}
	s.Expectations, s.EveryLevel, s.BaselineSeed, s.BaselineWithout = "f", true, run.Expectations.Seed, run.Expectations.Without
	results = slices.Clone(results)
	for i, r := range results {
		if slices.ContainsFunc(run.KnownBugs(), func(k bug.Known) bool { return k.SkipReason != "" && k.Lists(r.Check) }) {
			results[i] = resultInState(r.Requirements[0], checkid.Title(r.Check), verdict.LeftOut, verdict.Listed)
		}
	}
	r, err := Decode(asJSON(Build(run, results)))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestAJobFailsOnAnythingThatItsBaselineLacks(t *testing.T) {
	known, should := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(shouldID, "b", noAnswerOverUDP)
	blocked, passed := resultInState(spec.ProxyEveryWay, "c", verdict.Inconclusive, verdict.Precondition), resultWithFailedCases(spec.ProxyHairpin, "d")
	file, _ := mustUpdateBaseline(t, reportOf(known, should, blocked, passed), "")
	for name, c := range map[string]struct {
		more result.Result
		want int
	}{
		"the same":                    {should, 0},
		"the SHOULD in another check": {resultWithFailedCases(shouldID, "e", noAnswerOverUDP), 0},
		"the SHOULD passes":           {resultWithFailedCases(shouldID, "b"), 0},
		"the MUST in another check":   {resultWithFailedCases(localDropsID, "e", remoteAnswerOverUDP), 1},
		"another SHOULD":              {resultWithFailedCases(spec.ProxyHealthCheckResponse, "e", noAnswerOverUDP), 1},
		"another inconclusive result": {resultInState(spec.ProxyEveryWay, "e", verdict.Inconclusive, verdict.Precondition), 2},
	} {
		for _, runListed := range []bool{false, true} {
			job := jobWith(t, file, Selection{RunListed: runListed}, known, blocked, passed, c.more)
			text, _ := mustUpdateBaseline(t, job, file)
			grows := c.want != 0 || name == "the SHOULD in another check" // that check is listed, so that later jobs skip it
			if job.ExitCode() != c.want || (text != file) != grows || jobWith(t, text, Selection{}, known, blocked, passed, c.more).ExitCode() != 0 {
				t.Errorf("%s, --run-listed=%t: exit code %d under\n%s\nand the update is\n%s", name, runListed, job.ExitCode(), file, text)
			}
			for _, render := range []func() ([]byte, error){job.JUnit, job.RequirementsJUnit} {
				if xml, err := render(); err != nil || strings.Contains(string(xml), "<failure") != (c.want == 1) {
					t.Errorf("%s: error %v\n%s", name, err, xml)
				}
			}
		}
	}
}

func TestAnEmptyFileIsAStrictGate(t *testing.T) {
	results := []result.Result{resultWithFailedCases(shouldID, "a", noAnswerOverUDP), resultWithFailedCases(spec.ProxyHairpin, "b")}
	job := jobWith(t, "", Selection{}, results...)
	var summary strings.Builder
	job.WriteSummary(&summary, Palette{})
	if reportOf(results...).ExitCode() != 0 || job.Verdict != NewFailure ||
		!strings.HasPrefix(summary.String(), "verdict: 1 new failure, with externalTrafficPolicy: Local, ") ||
		!strings.Contains(summary.String(), string(shouldID)+") (exit code 1)\n") {
		t.Errorf("%s\n%s", job.Verdict, &summary)
	}
}

func TestASkippedCheckNeverCountsAsPassed(t *testing.T) {
	known, hairpin := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(spec.ProxyHairpin, "b")
	file, _ := mustUpdateBaseline(t, reportOf(known), "")
	for name, c := range map[string]struct {
		others    []result.Result
		code      int
		unguarded bool
	}{
		"its only check":       {[]result.Result{hairpin}, 0, true},
		"another check passes": {[]result.Result{resultWithFailedCases(localDropsID, "c")}, 0, false},
		"nothing else runs":    {nil, 2, true},
	} {
		job := jobWith(t, file, Selection{}, append(c.others, known)...)
		var summary strings.Builder
		job.WriteSummary(&summary, Palette{})
		if text := summary.String(); job.ExitCode() != c.code || job.ByID()[localDropsID].Verdict != result.NotJudged ||
			strings.Contains(text, "unguarded") != c.unguarded || strings.Contains(text, "no new failures, 1 known") != (c.code == 0) {
			t.Errorf("%s: %+v\n%s", name, job.ByID()[localDropsID], text)
		}
		if strict := job.RequiringComplete(); strict.ExitCode() != c.code {
			t.Errorf("%s: --require-complete exits %d", name, strict.ExitCode())
		}
	}
}

func TestABrokenEnvironmentIsNeverListedOrAccepted(t *testing.T) {
	known, passed := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(spec.ProxyHairpin, "b")
	file, _ := mustUpdateBaseline(t, reportOf(known), "")
	for _, reason := range []verdict.Reason{verdict.SetupFailed, verdict.Disturbed, verdict.Panicked} {
		broken := resultInState(localDropsID, "a", verdict.Inconclusive, reason)
		text, notes := mustUpdateBaseline(t, reportOf(broken, passed), "")
		if code := jobWith(t, file, Selection{RunListed: true}, broken, passed).ExitCode(); code != 2 || strings.Contains(text, "checks:") ||
			!strings.Contains(notes, "not listed") {
			t.Errorf("%s: exit code %d, %s\n%s", reason, code, notes, text)
		}
	}
	if _, _, err := Baseline(BaselineOptions{}, reportOf(resultInState(localDropsID, "a", verdict.Inconclusive, ""))); err == nil {
		t.Error("a run that decided nothing has a baseline")
	}
}

func TestABrokenInvariantIsAcceptedInWhicheverCheckSeesIt(t *testing.T) {
	watched := bug.Facts{Field: "spec.type", Observed: bug.Missing, Invariant: true}
	file, _ := mustUpdateBaseline(t, reportOf(resultWithFailedCases(spec.APITypeChange, "a", watched)), "")
	if exitCodeWith(t, file, resultWithFailedCases(spec.APITypeChange, "b", watched)) != 0 || strings.Contains(file, "checks:") ||
		exitCodeWith(t, file, resultWithFailedCases(spec.APITypeChange, "b", bug.Facts{Observed: bug.Accepted})) != 1 {
		t.Errorf("the file must accept the invariant, and no other wrong result:\n%s", file)
	}
}

func TestWhatDiffersBetweenReportsIsIntermittent(t *testing.T) {
	always, atTimes := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP)
	passed := resultWithFailedCases(localDropsID, "b")
	for name, c := range map[string]struct {
		first, second *Report
		want          int
	}{
		"it passed later":  {reportOf(always, atTimes), reportOf(always, passed), 1},
		"it passed before": {reportOf(always, passed), reportOf(always, atTimes), 1},
		"it failed too":    {reportOf(always, atTimes), reportOf(always, atTimes), 0},
		"it did not run":   {reportOf(always, atTimes), reportOf(always), 0},
	} {
		text, _, err := Baseline(BaselineOptions{}, c.first, c.second)
		if err != nil || strings.Count(string(text), "intermittent: true") != c.want {
			t.Errorf("%s: error %v\n%s", name, err, text)
		}
		if job := jobWith(t, string(text), Selection{RunListed: true}, always, passed); len(job.ExpectationNotes) != 1-c.want || job.ExitCode() != 0 {
			t.Errorf("%s: a job in which it passes exits %d, and notes %q", name, job.ExitCode(), job.ExpectationNotes)
		}
	}
}

func TestPruneRemovesOnlyWhatRanAgainAndPassed(t *testing.T) {
	a, b := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP)
	other := resultWithFailedCases(spec.ProxyHairpin, "c")
	file, _ := mustUpdateBaseline(t, Build(Run{Seed: 1}, []result.Result{a, b}), "")
	passedA, passedB, nightly := resultWithFailedCases(localDropsID, "a"), resultWithFailedCases(localDropsID, "b"), Selection{RunListed: true}
	const confirm, prune = "to confirm a fix, run with --run-listed --seed 1", "--prune"
	for name, c := range map[string]struct {
		file      string
		selection Selection
		results   []result.Result
		left      int
		jobNote   string
	}{
		"fixed":         {file, nightly, []result.Result{passedA, passedB}, 0, prune},
		"fixed in part": {file, nightly, []result.Result{passedA, b}, 1, prune},
		"run in part":   {file, nightly, []result.Result{passedA}, 1, prune},
		"skipped":       {file, Selection{}, []result.Result{passedA, passedB, other}, 2, ""},
		"not selected":  {file, nightly, []result.Result{other}, 2, ""},
		"small samples": {file, Selection{RunListed: true, Quick: true, Smoke: true}, []result.Result{passedA, passedB}, 2, confirm},
		"another seed":  {strings.Replace(file, "seed: 1", "seed: 12", 1), nightly, []result.Result{passedA, passedB}, 2, confirm},
	} {
		job := jobWith(t, c.file, c.selection, c.results...)
		if notes := strings.Join(job.ExpectationNotes, "\n"); job.ExitCode() != 0 || !strings.Contains(notes, c.jobNote) || c.jobNote == "" && notes != "" {
			t.Errorf("%s: the job exits %d, and notes %q", name, job.ExitCode(), notes)
		}
		text, notes, err := Baseline(BaselineOptions{Name: "f", Text: []byte(c.file), Prune: true}, job)
		if err != nil || strings.Count(string(text), "\n  - ") != c.left || c.left == 2 && !strings.Contains(fmt.Sprint(notes), confirm) {
			t.Errorf("%s: error %v, notes %q\n%s", name, err, notes, text)
		}
		if kept, notes := mustUpdateBaseline(t, job, c.file); kept != c.file || strings.Contains(notes, prune) != (c.left < 2) {
			t.Errorf("%s: without the flag, the notes are %q\n%s", name, notes, kept)
		}
	}
}

const earlierFormatsYAML = `# Our bugs.
format: 2
run: {seed: 7, quick: true, suite: proxy, catalogue: 31} # from main
deviations:
# Since 2.3.
- requirement: proxy-external-local-drops
  reason: https://example.com/issues/123 # planned
  expires: 2999-01-31
  blocks: proxy-every-way-2
  failures:
  - {check: proxy-external-local-drops-1, observed: no-answer} # seen in CI
  - {check: proxy-external-local-drops-1, observed: refused, intermittent: true}
  - {check: proxy-every-way-4, requirement: proxy-udp-forwarded, observed: no-answer, intermittent: true}
  - {check: proxy-every-way-5, requirement: proxy-external-local-silent, observed: refused}
  - {check: invariants, requirement: alloc-unique, observed: allocated-twice}
- {requirement: proxy-service-removed, check: proxy-service-removed-1, symptom: answered, reason: by its text}
- {requirement: proxy-hairpin, when: {afterFirstNode: true}, observed: no-answer, reason: not in this run}
- {requirement: proxy-udp-forwarded, observed: no-answer, reason: written by hand} # ours
`

func TestAnEarlierFileIsMigratedWhenItIsRead(t *testing.T) {
	list := parseUserExpectations(t, earlierFormatsYAML)
	var got []string
	for _, x := range (&Run{Expectations: list}).deviationsInForce() {
		got = append(got, fmt.Sprint(x.Requirement, x.Checks.List(), x.Observed.List(), x.Intermittent))
	}
	want := []string{
		"proxy-external-local-drops[proxy-every-way-2 proxy-external-local-drops-1] [] false", "proxy-external-local-drops[proxy-every-way-4] [] true",
		"proxy-external-local-silent[] [] false", "alloc-unique[] [allocated-twice] false",
		"proxy-service-removed[proxy-service-removed-1] [] false", "proxy-udp-forwarded[] [no-answer] false",
	}
	if !slices.Equal(got, want) || list.Seed != 7 || list.Catalogue != 31 {
		t.Errorf("seed %d, catalogue %d, entries %q", list.Seed, list.Catalogue, got)
	}
}

func TestUpdatingAnEarlierFileLosesNothingThatDidNotRun(t *testing.T) {
	text := []byte(earlierFormatsYAML)
	for range 2 {
		var err error
		if text, _, err = Baseline(BaselineOptions{Text: text, Prune: true}, Build(Run{Seed: 7}, []result.Result{resultWithFailedCases(spec.APITypeChange, "a")})); err != nil {
			t.Fatal(err)
		}
	}
	for _, kept := range []string{
		"# Our bugs.", "# from main", "# Since 2.3.", "# seen in CI", "# planned", "by its text", "afterFirstNode: true}, observed: no-answer, reason: not in this run",
		"reason: written by hand} # ours", "format: 3", "seed: 7",
	} {
		if strings.Count(string(text), kept) != 1 {
			t.Errorf("want %q once in\n%s", kept, text)
		}
	}
	before, after := parseUserExpectations(t, earlierFormatsYAML), parseUserExpectations(t, string(text))
	if !slices.Equal(withoutLines(before.Deviations), withoutLines(after.Deviations)) || strings.Contains(string(text), "failures:") {
		t.Errorf("the entries changed:\n%s", text)
	}
	hairpin := resultWithFailedCases(spec.ProxyHairpin, "d", noAnswerOverUDP)
	filled, _ := mustUpdateBaseline(t, reportOf(hairpin), string(text))
	if exitCodeWith(t, string(text), hairpin) != 1 || exitCodeWith(t, filled, hairpin) != 0 || strings.Contains(filled, "Not triaged") {
		t.Errorf("a later failure did not get its old reason:\n%s", filled)
	}
}

func TestAListedCheckMayBeWrittenAsAnyReportPrintsIt(t *testing.T) {
	const entry = "deviations:\n- {requirement: proxy-hairpin, reason: r, checks: %s}"
	for _, written := range []string{"proxy-hairpin-1", "[proxy-hairpin]", `["proxy-hairpin-1 [10.96.0.0/16]"]`} {
		if list := parseUserExpectations(t, fmt.Sprintf(entry, written)); list.Deviations[0].Checks != "proxy-hairpin-1" || list.Warnings != nil {
			t.Errorf("%s: %+v", written, list)
		}
	}
	for _, written := range []string{"proxy-hairpin-99", "['proxy-hairpin: *']"} {
		if list := parseUserExpectations(t, fmt.Sprintf(entry, written)); !strings.Contains(fmt.Sprint(list.Warnings), "there is no check") {
			t.Errorf("%s: warnings %q", written, list.Warnings)
		}
	}
	for _, written := range []string{"[]", "proxy-hairpin-1, observed: no-answer"} {
		if _, err := ParseExpectations("f", fmt.Appendf(nil, entry, written)); err == nil {
			t.Errorf("%s is accepted", written)
		}
	}
}

func FuzzExpectationsFile(f *testing.F) {
	for _, seed := range []string{
		remoteAnswerYAML, earlierFormatsYAML, emptyBaselineYAML, "deviations:", "{\"deviations\": []}", "\ufeff# none yet\r\nextends: built-in\r\n",
		"deviations:\n- &a {requirement: proxy-hairpin, reason: r}\n- *a\n- <<: *a\n  reason: s",
		"deviations:\n- {requirement: proxy-hairpin, reason: r, checks: [proxy-hairpin-1]}",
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

func TestAListedCheckMayFailOnlyWhatItsEntryNames(t *testing.T) {
	known, another := remoteAnswerOverUDP, noAnswerOverUDP
	known.Breaks, another.Breaks = localDropsID, spec.ProxyNodePortReachable
	both := resultWithFailedCases(localDropsID, "a", known, another)
	file, _ := mustUpdateBaseline(t, reportOf(resultWithFailedCases(localDropsID, "a", known)), "")
	updated, _ := mustUpdateBaseline(t, reportOf(both), file)
	if exitCodeWith(t, file, both) != 1 || exitCodeWith(t, updated, both) != 0 || strings.Count(updated, "drops: a") != 1 {
		t.Errorf("before the update:\n%s\nand after:\n%s", file, updated)
	}
	if exitCodeWith(t, file, resultWithFailedCases(localDropsID, "explored: traffic", known)) != 1 {
		t.Error("a listed check excuses a search")
	}
}

// Shrinking can file a case under any requirement of its level.
func TestTheExitCodeDoesNotDependOnShrinking(t *testing.T) {
	for _, ids := range [][2]spec.ID{{localDropsID, spec.ProxyPortsIndependent}, {spec.ProxyTopologyHintsUsed, spec.ProxyReadyUnsetUsed}} {
		facts := remoteAnswerOverUDP
		facts.Breaks = ids[0]
		for i, named := range ids {
			for _, conditions := range []string{"", ", observed: " + facts.Observed, ", checks: ['proxy-every-way: a']"} {
				file := fmt.Sprintf("deviations: [{requirement: %s, reason: r%s}]", named, conditions)
				for _, reported := range ids {
					res := resultWithFailedCases(reported, "a", facts)
					res.Check = "proxy-every-way: a"
					if got := jobWith(t, file, Selection{RunListed: true}, res).ExitCode(); got != i {
						t.Errorf("reported as %s: exit code %d with %s", reported, got, file)
					}
				}
			}
		}
	}
}

func TestAnEntryForAShouldAcceptsOnlyItsWrongResult(t *testing.T) {
	seen := resultWithFailedCases(shouldID, "a", bug.Facts{From: "external", Observed: bug.Refused})
	seen.Outcomes[0].Observations = append(seen.Outcomes[0].Observations, verdict.Case{Met: true, Facts: bug.Facts{From: "pod"}})
	file, _ := mustUpdateBaseline(t, reportOf(seen), "")
	for facts, want := range map[bug.Facts]int{
		{From: "external", Observed: bug.Refused}: 0, {From: "node", Observed: bug.Refused}: 0,
		{From: "pod", Observed: bug.Refused}: 1, {From: "external", Observed: bug.Answered}: 1,
	} {
		if got := jobWith(t, file, Selection{}, resultWithFailedCases(shouldID, "b", facts)).ExitCode(); got != want {
			t.Errorf("%+v: exit code %d with\n%s", facts, got, file)
		}
	}
}

func TestAFindingIsAcceptedOnlyInSearchesAndWithoutItsAccidents(t *testing.T) {
	file, _ := mustUpdateBaseline(t, reportOf(resultWithFailedCases(localDropsID, "explored: traffic", remoteAnswerOverUDP)), "")
	if exitCodeWith(t, file, resultWithFailedCases(localDropsID, "explored: traffic", remoteAnswerOverTCP)) != 0 ||
		exitCodeWith(t, file, resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)) != 1 {
		t.Error(file)
	}
}

func TestANewBaselineKeepsTheEntriesOfSkippedChecks(t *testing.T) {
	known, other := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP), resultWithFailedCases(spec.ProxyHairpin, "b")
	file, _ := mustUpdateBaseline(t, Build(Run{Seed: 1}, []result.Result{known}), "")
	if again, _ := mustUpdateBaseline(t, jobWith(t, file, Selection{}, known, other), ""); again != file {
		t.Errorf("got\n%s\nwant\n%s", again, file)
	}
}

func TestAShardMayHaveOnlyListedChecks(t *testing.T) {
	known := resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)
	file, _ := mustUpdateBaseline(t, reportOf(known), "")
	if code := jobWith(t, file, Selection{Shard: &Shard{Index: 1, Checks: 2}}, known).ExitCode(); code != 0 {
		t.Errorf("exit code %d", code)
	}
}

func TestAnUpdateKeepsCommentsInTheirPlace(t *testing.T) {
	const file = `deviations:
- requirement: proxy-hairpin
  reason: "it\u0092s" # ours
  checks:
  - proxy-hairpin-1 # slow
  - proxy-hairpin-98
# Parked

# Gone
- {requirement: proxy-hairpin, reason: r, checks: proxy-hairpin-99}
`
	for text, want := range map[string][]string{
		file:                                   {"s\" # ours\n", "- proxy-hairpin-1 # slow\n", "# Parked"},
		strings.ReplaceAll(file, "\n", "\r\n"): {"- proxy-hairpin-1 # slow\r\n", "# Parked"},
		"deviations: [] # none yet\n":          {"deviations: # none yet\n"},
		"deviations: [{requirement: proxy-hairpin, reason: \"it\\u0092s\", blocks: proxy-hairpin-1}]": {`"it\x92s"`},
	} {
		got, _, err := Baseline(BaselineOptions{Text: []byte(text), Prune: true}, reportOf(resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)))
		if err != nil || strings.Contains(string(got), "hairpin-9") || strings.Contains(string(got), "# Gone") ||
			slices.ContainsFunc(want, func(s string) bool { return !strings.Contains(string(got), s) }) {
			t.Errorf("error %v, want %q in\n%s", err, want, got)
		}
	}
}
