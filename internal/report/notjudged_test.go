package report

import (
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func notTestedResult(id spec.ID, name string) result.Result {
	r := resultOf(id, name, result.NotJudged)
	r.JudgedBy = "--slow"
	return r
}

func TestWhatWasNotJudgedIsTold(t *testing.T) {
	met, other := spec.AllocUnique, spec.AllocExhaustedRefused // both are MUSTs of profile core
	for name, c := range map[string]struct {
		results   []result.Result
		selection *Selection
		verdict   result.Verdict
		profile   result.Verdict
		counts    Counts
		line      string
		code      int
	}{
		"a MUST": {
			[]result.Result{resultOf(met, "a", result.Conformant), notTestedResult(other, "b")}, &Selection{}, InPart, InPart, Counts{Conformant: 1, NotJudged: 1},
			"conformant in part, 1 of 2 requirements tested", ExitConformant,
		},
		"one check of a MUST": {
			[]result.Result{resultOf(met, "a", result.Conformant), notTestedResult(met, "b")}, &Selection{}, InPart, InPart, Counts{Conformant: 1},
			"conformant in part, 1 of 1 requirements tested", ExitConformant,
		},
		"a MUST that was not asked for": {
			[]result.Result{resultOf(met, "a", result.Conformant)}, &Selection{ClaimedSuites: []string{"invented"}, Focus: []string{"a"}, Unasked: []spec.ID{other}}, InPart, InPart, Counts{Conformant: 1, NotJudged: 1},
			"conformant in part, 1 of 2 requirements tested", ExitConformant,
		},
		"all": {
			[]result.Result{notTestedResult(met, "a")}, &Selection{}, result.NotJudged, result.NotJudged, Counts{NotJudged: 1},
			"nothing was tested: no applicable check can run in this environment", ExitUnknown,
		},
		"beside what is not met": {
			[]result.Result{resultOf(met, "a", result.NonConformant), notTestedResult(other, "b")}, &Selection{}, result.NonConformant, result.NonConformant, Counts{NonConformant: 1, NotJudged: 1},
			"non-conformant; 1 MUST requirement failed: " + untitledBug(spec.AllocUnique), ExitNonConformant,
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := Build(Run{Candidate: candidate.Description{Version: "v1.37.1"}, Started: time.Now(), Planned: len(c.results), Selection: c.selection}, c.results)
			if r.Verdict != c.verdict || r.VerdictLine() != c.line || r.ExitCode() != c.code || r.Summary.Requirements != c.counts {
				t.Errorf("%s, %q, exit code %d, %+v", r.Verdict, r.VerdictLine(), r.ExitCode(), r.Summary.Requirements)
			}
			if len(r.Profiles) != 1 || r.Profiles[0].Verdict != c.profile {
				t.Errorf("profiles: %+v", r.Profiles)
			}
			if problems := r.Problems(); len(problems) > 0 {
				t.Errorf("the report contradicts itself: %v", problems)
			}
		})
	}
}

// renderAllFormats returns the report in every output format, by name. "text" is the summary at the end of a run.
func renderAllFormats(t *testing.T, r *Report) map[string]string {
	t.Helper()
	var text strings.Builder
	r.WriteSummary(&text, Palette{})
	faces := map[string]string{"text": text.String()}
	for _, f := range DefaultFormats() {
		data, err := f.Render(r)
		if err != nil {
			t.Fatal(err)
		}
		faces[f.Name] = string(data)
	}
	return faces
}

func TestEveryFaceTellsWhatWouldDecide(t *testing.T) {
	r := Build(Run{Candidate: candidate.Description{Version: "v1.37.1"}, Started: time.Now(), Planned: 2}, []result.Result{resultOf(spec.AllocUnique, "a", result.Conformant), notTestedResult(spec.AllocExhaustedRefused, "b")})
	faces := renderAllFormats(t, r)
	for name, want := range map[string]string{
		"text": "not tested         needs --slow: alloc-exhausted-refused", "md": "## Not tested: 1", "junit": "not tested: because (needs --slow)",
		"yaml": "notJudgedRequirements:\n    - alloc-exhausted-refused", "html": "<code>--slow</code>",
	} {
		if !strings.Contains(faces[name], want) {
			t.Errorf("%s does not say %q:\n%s", name, want, faces[name])
		}
	}
	if !strings.Contains(string(r.Badge()), "conformant in part, 1 not tested") {
		t.Errorf("the badge says %s", r.Badge())
	}
}

func TestAReportOfSchema1SaysThatItLacksUntestedRequirements(t *testing.T) {
	r := Build(Run{Candidate: candidate.Description{Version: "v1.37.1"}, Started: time.Now(), Planned: 1}, []result.Result{resultOf(spec.AllocUnique, "a", result.Conformant)})
	r.SchemaVersion, r.Revision = 1, 0
	r.migrate()
	if r.Verdict != result.Conformant || !r.Partial() || !strings.Contains(r.Sentence(), "do not record untested") {
		t.Errorf("it is %s: %s", r.Verdict, r.Sentence())
	}
}

// A check that stops at a known deviation leaves its remaining requirements untested, not unknown. Another check may still test them.
func TestWhatAKnownDeviationHidIsNotUnknown(t *testing.T) {
	known, other := spec.AllocHistoryExplained, spec.AllocUpdateFreesWhenStored
	hidden := resultOf(known, "history", result.NonConformant)
	hidden.Requirements = []spec.ID{known, other}
	hidden.Failure = &result.Failure{Violated: []spec.ID{known}, Undecided: []spec.ID{other}, Message: "m"}
	run := Run{
		Candidate: candidate.Description{Implementation: "kubernetes", Version: "v1.37.1"}, Started: time.Date(2026, 11, 29, 0, 0, 0, 0, time.UTC), Selection: &Selection{},
		Expectations: Expectations{Deviations: []Expectation{{Requirement: known, Reason: "it is known", Intermittent: true}}},
	}
	for _, c := range []struct {
		results []result.Result
		want    result.Verdict
		why     string
	}{
		{[]result.Result{hidden, resultOf(other, "own", result.Conformant)}, result.Conformant, ""},
		{[]result.Result{hidden}, result.NotJudged, "its check stopped earlier at a known deviation: " + hidden.Check},
		{[]result.Result{hidden, resultOf(other, "own", result.Unknown)}, result.Unknown, ""},
	} {
		run.Planned = len(c.results)
		r := Build(run, c.results)
		for _, v := range r.Requirements {
			if v.ID == other && v.Verdict != c.want {
				t.Errorf("%d checks: %s is %s, want %s", len(c.results), other, v.Verdict, c.want)
			}
		}
		why := ""
		for _, u := range r.NotJudged() {
			why = u.Why
		}
		if why != c.why {
			t.Errorf("%d checks: not judged because %q, want %q", len(c.results), why, c.why)
		}
		if problems := r.Problems(); len(problems) > 0 {
			t.Errorf("the report contradicts itself: %v", problems)
		}
		for i := range r.Checks {
			if x := &r.Checks[i]; x.KnownDeviation != nil && (x.primaryRequirement() != known || x.Red()) {
				t.Errorf("%d checks: the deviation is shown under %s, and is red: %v", len(c.results), x.primaryRequirement(), x.Red())
			}
		}
	}
}

func TestAKnownDeviationIsTheReasonIfNoOtherCheckWasSelected(t *testing.T) {
	id := spec.AllocUpdateFreesWhenStored
	r := Report{
		Requirements: []RequirementVerdict{{ID: id, Verdict: result.NotJudged}},
		Checks:       []CheckVerdict{{Result: resultOf(id, "history", result.NonConformant), KnownDeviation: &Expectation{}, OutOfScope: AfterKnownDeviation}},
	}
	if got, want := r.NotJudged()[0].Why, "its check stopped earlier at a known deviation: "+r.Checks[0].Check; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnExemptCheckGivesTheReasonOnlyIfNoOtherCheckDoes(t *testing.T) {
	id := spec.AllocUpdateFreesWhenStored
	r := Report{Requirements: []RequirementVerdict{{ID: id, Verdict: result.NotJudged}}}
	for i, exemption := range []Exemption{ComponentControl, ""} {
		c := CheckVerdict{Result: resultOf(id, "history", result.NotJudged), OutOfScope: exemption}
		c.Reason, c.JudgedBy = []string{"exempt", "owed"}[i], []string{"--tier lab", "--disposable"}[i]
		r.Checks = append(r.Checks, c)
		if got := r.NotJudged()[0]; got.Why != c.Reason || got.By != c.JudgedBy {
			t.Errorf("got %+v, want %q and %q", got, c.Reason, c.JudgedBy)
		}
	}
}
