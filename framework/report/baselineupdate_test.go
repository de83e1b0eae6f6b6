package report

import (
	"fmt"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// resultWithPassedCases returns the result of a check in which the given cases passed. Each case rules out the wrong result in its Observed field.
func resultWithPassedCases(id spec.ID, title string, cases ...bug.Facts) check.Result {
	var passes []bug.Pass
	for _, f := range cases {
		passes = append(passes, bug.Pass{From: f.From, To: f.To, When: f.When, RulesOut: bug.Set(f.Observed)})
	}
	r := resultWithFailedCases(id, title)
	r.Passed = bug.PassesOf(passes...)
	return r
}

func withSetting(f bug.Facts, name string) bug.Facts {
	f.When.Flag(name, true)
	return f
}

func mustUpdateBaseline(t *testing.T, r *Report, file string) (text, notes string) {
	t.Helper()
	data, all, err := r.UpdateBaseline("f", []byte(file))
	if err != nil {
		t.Fatalf("%v\n%s", err, file)
	}
	return string(data), strings.Join(all, "\n")
}

func TestTheJobTheDiffAndTheUpdateAgree(t *testing.T) {
	corner := withSetting(remoteAnswerOverTCP, "afterSecondPort")
	a, b, c := resultWithFailedCases(localDropsID, "a", corner), resultWithPassedCases(localDropsID, "b", remoteAnswerOverTCP), resultWithFailedCases(spec.ProxyServiceRecreated, "c")
	old := Build(Run{}, []check.Result{a, b, c})
	file, _ := mustUpdateBaseline(t, old, "")
	for name, now := range map[string]struct {
		results []check.Result
		isNew   bool
	}{
		"the same":                {[]check.Result{a, b, c}, false},
		"under another name":      {[]check.Result{a, b, resultWithFailedCases(spec.ProxyServiceRecreated, "c", corner)}, false},
		"the whole feature":       {[]check.Result{a, resultWithFailedCases(localDropsID, "b", remoteAnswerOverTCP), c}, true},
		"in the check that fails": {[]check.Result{resultWithFailedCases(localDropsID, "a", corner, remoteAnswerOverTCP), b, c}, true},
	} {
		job := Build(Run{Expectations: parseUserExpectations(t, file)}, now.results)
		for _, r := range []*Report{job, Build(Run{}, now.results)} {
			changes := Changes(old, r)
			text, _ := mustUpdateBaseline(t, r, file)
			got := [...]bool{job.ExitCode() == 1, Regressed(changes), strings.HasPrefix(summarizeBugCounts(changes), "1 new bug"), text != file}
			if got != [...]bool{now.isNew, now.isNew, now.isNew, now.isNew} {
				t.Errorf("%s: job, diff, count and update say %v under\n%s", name, got, file)
			}
		}
	}
}

func TestAnEntryForOtherVersionsGetsASibling(t *testing.T) {
	run, results := Run{Candidate: candidate.Description{Version: "v1.37.1"}}, []check.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)}
	file, _ := mustUpdateBaseline(t, Build(run, results), "")
	file, notes := mustUpdateBaseline(t, Build(run, results), file+`  versions: "<1.30"`)
	run.Expectations = parseUserExpectations(t, file)
	if Build(run, results).ExitCode() != 0 || !strings.Contains(notes, "does not apply") {
		t.Errorf("%s\n%s", notes, file)
	}
}

func TestAnUpdateDoesNotCallAnIntermittentBugFixed(t *testing.T) {
	file, _ := mustUpdateBaseline(t, Build(Run{}, []check.Result{resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)}), "")
	for line, want := range map[string]bool{"": true, "  intermittent: true\n": false} {
		if _, notes := mustUpdateBaseline(t, Build(Run{}, []check.Result{resultWithPassedCases(localDropsID, "a", remoteAnswerOverUDP)}), file+line); strings.Contains(notes, "no longer fails") != want {
			t.Errorf("with %q: %q", line, notes)
		}
	}
}

func TestAWideEntryIsReportedAndNarrowed(t *testing.T) {
	passes := []bug.Facts{remoteAnswerOverUDP}
	for _, name := range bug.SettingNames[:12] {
		passes = append(passes, withSetting(remoteAnswerOverUDP, name))
	}
	results := []check.Result{resultWithFailedCases(localDropsID, "a", withSetting(remoteAnswerOverUDP, "labels")), resultWithPassedCases(localDropsID, "b", passes...)}
	for _, wide := range []string{remoteAnswerYAML, "deviations:\n- {requirement: proxy-external-local-drops, reason: issues/123}\n"} {
		r := Build(Run{Expectations: parseUserExpectations(t, wide)}, results)
		if text, notes := mustUpdateBaseline(t, r, wide); text != wide || r.ExitCode() != 0 || strings.Count(fmt.Sprint(notes, r.ExpectationNotes), "may hide new bugs") != 2 {
			t.Errorf("%s %q\n%s", notes, r.ExpectationNotes, text)
		}
		data, _, err := r.NarrowBaseline("f", []byte(wide))
		text := string(data)
		if err != nil || !strings.Contains(text, "issues/123") || exitCodeWith(t, text, results...) != 0 || exitCodeWith(t, text, resultWithFailedCases(localDropsID, "b", remoteAnswerOverUDP)) != 1 {
			t.Errorf("%v\n%s", err, text)
		}
	}
}

func TestAnUpdateLeavesOtherLinesAlone(t *testing.T) {
	r := Build(Run{}, []check.Result{resultWithFailedCases(spec.AllocUnique, "a", bug.Facts{Observed: bug.Duplicate})})
	const added = "- requirement: alloc-unique\n  observed: allocated-twice\n  reason: " + failedInBaselineReason + "\n"
	const head = "\ufeff---\ndeviations:\n\n    -   requirement:  'proxy-hairpin'   # ours\n        reason: |\n          - a\n          # b\n"
	const merges = "deviations:\n- &a {requirement: proxy-hairpin, reason: r}\n- <<: *a\n  reason: s\n"
	const tail = "\n# Keep this.\nextends:   built-in\n...\n"
	for file, want := range map[string]string{
		head + tail:                   head + "    " + strings.Replace(added, "\n", "\n    ", 2) + tail,
		merges:                        merges + added,
		"deviations: [] # none yet\n": "deviations: # none yet\n" + added,
		"deviations:\n" + tail:        "deviations:\n" + added + tail,
		"extends:  built-in\n":        "extends:  built-in\ndeviations:\n" + added,
		"{\"deviations\": []}\n":      "{\"deviations\": [\n    " + `{"observed":"allocated-twice","reason":"` + failedInBaselineReason + `","requirement":"alloc-unique"}]}` + "\n",
	} {
		for _, newline := range []string{"\n", "\r\n"} {
			if got, _ := mustUpdateBaseline(t, r, strings.ReplaceAll(file, "\n", newline)); got != strings.ReplaceAll(want, "\n", newline) {
				t.Errorf("got  %q\nwant %q", got, want)
			}
		}
	}
}

func TestNoPartOfAFileIsDroppedSilently(t *testing.T) {
	for line, want := range map[string]string{
		"failOnUnexpectedPass: true": "f:7: failOnUnexpectedPass has no effect", "  To: clusterIP": `f:7: "To" repeats "to" of line 4`,
		"  form: pod": `f:7: unknown field "form"`, "  intermittent: often": "f:7: intermittent must be true or false", "  from: {a: b}": "f:7: found",
		"  from: moon": "f:2: deviation 1",
	} {
		if list, err := parseExpectations("f", []byte(remoteAnswerYAML+line)); !strings.Contains(fmt.Sprint(list.Warnings, err), want) {
			t.Errorf("%s: %q, %v", line, list.Warnings, err)
		}
	}
}

func TestAnEntryCanNameItsCheckByID(t *testing.T) {
	file, title := remoteAnswerYAML+"  check: proxy-external-local-drops-1", spec.DefaultCheckNames()[localDropsID][0]
	if exitCodeWith(t, file, resultWithFailedCases(localDropsID, title, remoteAnswerOverUDP)) != 0 || exitCodeWith(t, file, resultWithFailedCases(localDropsID, "another", remoteAnswerOverUDP)) != 1 {
		t.Error("the entry does not cover exactly that check")
	}
}

func TestABugThatSettingsDoNotExplainGetsOneIntermittentEntry(t *testing.T) {
	var failed, passed []bug.Facts
	for _, name := range []string{"highPort", "longName", "loopback", "manyPorts", "mirrored", "prefixName"} {
		failed = append(failed, withSetting(remoteAnswerOverUDP, name))
	}
	passed = append(passed, remoteAnswerOverUDP)
	r := Build(Run{}, []check.Result{resultWithFailedCases(localDropsID, "a", failed...), resultWithPassedCases(localDropsID, "b", passed...)})
	text, notes := mustUpdateBaseline(t, r, "")
	if strings.Count(text, "requirement:") != 1 || !strings.Contains(text, "intermittent: true") || !strings.Contains(fmt.Sprint(notes), "the entry covers them all") {
		t.Errorf("%s\n%s", notes, text)
	}
	overTCP := remoteAnswerOverUDP
	overTCP.When = "externalTrafficPolicy=Local"
	if exitCodeWith(t, text, resultWithFailedCases(localDropsID, "b", passed...)) != 0 || exitCodeWith(t, text, resultWithFailedCases(localDropsID, "b", overTCP)) != 1 {
		t.Errorf("the entry must cover the same feature, and no other:\n%s", text)
	}
}

func TestOnlyABugOfTheAPIServerCanBlockAnAllocationCheck(t *testing.T) {
	blocked := check.Result{Suite: "allocation", Check: string(spec.AllocRepairKeepsUsed) + ": a", Failure: &check.Failure{Message: "rejected"}}.WithOutcomes(
		[]check.Outcome{{Requirement: spec.AllocRepairKeepsUsed, State: verdict.Inconclusive, Reason: verdict.Precondition, Evidence: "rejected"}})
	api := resultWithFailedCases(spec.APIKindImmutable, "a", bug.Facts{Request: "update", Observed: bug.Accepted})
	api.Suite = "apischema"
	for want, failed := range map[bool]check.Result{true: api, false: resultWithFailedCases(localDropsID, "a", remoteAnswerOverUDP)} {
		if text, notes := mustUpdateBaseline(t, Build(Run{}, []check.Result{failed, blocked}), ""); strings.Contains(text, "blocks:") != want {
			t.Errorf("want blocks to be %t: %s\n%s", want, notes, text)
		}
	}
}
