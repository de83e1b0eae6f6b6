package report

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/testutil/effort"
)

// randomizedRun is a random run for property tests. It has a few results for related requirements, with random states and reasons.
type randomizedRun struct {
	*rand.Rand
	Run
	results []result.Result
}

var sampleOutcomes = []result.Outcome{
	{State: verdict.Violated}, {State: verdict.Violated, Reason: verdict.Crashed}, {State: verdict.Violated, Incidental: true},
	{State: verdict.Inconclusive}, {State: verdict.Inconclusive, Reason: verdict.SetupFailed}, {State: verdict.Inconclusive, Reason: verdict.Interrupted},
	{State: verdict.LeftOut}, {State: verdict.LeftOut, Reason: verdict.OtherServiceCIDR}, {State: verdict.NoCase}, {State: verdict.Bounded}, {State: verdict.Inapplicable},
}

var sampleFailureFacts = []bug.Facts{
	{Request: "create", Field: "spec.ports.port", Value: "0", Observed: bug.Accepted}, {Request: "update", Observed: bug.Status(500)},
	{When: "protocol=UDP", From: "pod", To: "nodePort", Observed: bug.NoAnswer}, {From: "node", To: "clusterIP", Observed: bug.NoAnswer},
}

func forRandomRuns(t *testing.T, law func(t *testing.T, r *randomizedRun)) {
	all := slices.DeleteFunc(slices.Clone(spec.Default().Requirements), func(q spec.Requirement) bool { return q.Level == spec.Info })
	for seed := range effort.Samples(uint64(300)) {
		r := &randomizedRun{Rand: rand.New(rand.NewPCG(seed, 0))}
		r.Candidate = candidate.Description{Implementation: "some", Version: "v1.37.1"}
		r.RequireComplete, r.Interrupted = r.IntN(3) == 0, r.IntN(20) == 0
		top := all[r.IntN(len(all))].ID
		ids := append([]spec.ID{top, all[r.IntN(len(all))].ID}, spec.Default().Foundations(top)...)
		for i := range 1 + r.IntN(6) {
			var outcomes []result.Outcome
			for _, k := range r.Perm(len(ids))[:1+r.IntN(2)] {
				o := result.Outcome{State: verdict.Held}
				if r.IntN(3) == 0 {
					o = sampleOutcomes[r.IntN(len(sampleOutcomes))]
					o.Evidence = "some message"
				}
				if o.State == verdict.Violated {
					o.Observations = []verdict.Case{{Subject: "spec.ports[0].port", Observed: verdict.Observation{Text: fmt.Sprint(i)}, Facts: sampleFailureFacts[r.IntN(len(sampleFailureFacts))]}}
				}
				o.Requirement = ids[k]
				if !slices.ContainsFunc(outcomes, func(x result.Outcome) bool { return x.Requirement == ids[k] }) {
					outcomes = append(outcomes, o)
				}
			}
			result := result.Result{Suite: "allocation", Check: fmt.Sprintf("%s: number %d", outcomes[0].Requirement, i), Failure: &result.Failure{Message: "some message"}}
			r.results = append(r.results, result.WithOutcomes(outcomes))
		}
		law(t, r)
		if t.Failed() {
			t.Fatalf("seed %d", seed)
		}
	}
}

// checkThatFailedMust returns the name of a check that has failed a MUST, or "".
func (r *randomizedRun) checkThatFailedMust() (name string) {
	for _, result := range r.results {
		for _, o := range result.Outcomes {
			if o.State == verdict.Violated && spec.Default().Get(o.Requirement).Level == spec.Must {
				name = result.Check
			}
		}
	}
	return name
}

func verdictsAsJSON(r *Report) string {
	all := []any{r.ExitCode(), r.Verdict, r.Requirements, r.Profiles, r.Objections, r.Summary, r.CutOff(), describeBlockedChecks(r)}
	return string(asJSON(all))
}

func TestReplacingEveryMessageChangesNoVerdict(t *testing.T) {
	// Earlier releases parsed some of these messages to decide a verdict.
	texts := []string{"other words", result.Interrupted, contract.SetupFailed + "x", result.ByAnotherRange, "feature X is not claimed", "a\n✗  b  c"}
	forRandomRuns(t, func(t *testing.T, r *randomizedRun) {
		if file, _, err := Baseline(BaselineOptions{}, Build(r.Run, r.results[:len(r.results)/2])); err == nil {
			r.Expectations = parseUserExpectations(t, string(file))
		}
		want := verdictsAsJSON(Build(r.Run, r.results))
		listed, _, _ := Baseline(BaselineOptions{}, Build(r.Run, r.results))
		for i, result := range r.results {
			for k := range result.Outcomes {
				if o := &result.Outcomes[k]; o.State != verdict.Held {
					o.Evidence = texts[r.IntN(len(texts))]
					o.TestedBy, o.Cases = o.Evidence, []string{o.Evidence}
					for n := range o.Observations {
						c := &o.Observations[n]
						c.Step, c.Subject, c.Client.Name, c.Expected.Text, c.Observed.Text = o.Evidence, o.Evidence, o.Evidence, o.Evidence, o.Evidence
					}
				}
			}
			r.results[i] = result.WithOutcomes(result.Outcomes)
			if result.Failure != nil {
				r.results[i].Failure.Message = texts[r.IntN(len(texts))]
			}
		}
		if got := verdictsAsJSON(Build(r.Run, r.results)); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
		reasons := regexp.MustCompile(`(?m)^  reason: .*$`) // a reason is a title for people, which quotes the step
		if got, _, _ := Baseline(BaselineOptions{}, Build(r.Run, r.results)); !bytes.Equal(reasons.ReplaceAll(got, nil), reasons.ReplaceAll(listed, nil)) {
			t.Errorf("a baseline lists\n%s\nand listed\n%s", got, listed)
		}
	})
}

func TestJUnitAndTheSummaryAgreeWithTheExitCode(t *testing.T) {
	forRandomRuns(t, func(t *testing.T, r *randomizedRun) {
		stored, _ := json.Marshal(Build(r.Run, r.results))
		report, err := Decode(stored)
		if err != nil {
			t.Fatal(err)
		}
		junit, _ := report.JUnit()
		failure, code := bytes.Contains(junit, []byte("<failure ")), report.ExitCode()
		if red := failure || bytes.Contains(junit, []byte("<error ")); red != (code != 0) || failure != (code == ExitNonConformant) {
			t.Errorf("exit code %d:\n%s", code, junit)
		}
		var summary strings.Builder
		report.WriteSummary(&summary, Palette{})
		verdicts := []string{"conformant|conformant in part|non-conformant as expected", "non-conformant|failed", "inconclusive"}
		if ok, _ := regexp.MatchString("^verdict: ("+verdicts[code]+"), ", summary.String()); !ok {
			t.Errorf("exit code %d:\n%s", code, &summary)
		}
	})
}

func TestAFailedMustIsAJUnitFailureBesideAnyOther(t *testing.T) {
	forRandomRuns(t, func(t *testing.T, r *randomizedRun) {
		for _, c := range Build(r.Run, r.results).Checks {
			if c.Check == r.checkThatFailedMust() && c.junit("").Failure == nil {
				t.Errorf("%s is %s, and no failure in JUnit", c.Check, c.Verdict)
			}
		}
	})
}

func TestAViolationSurvivesResumeMergeAndAnotherBaseline(t *testing.T) {
	forRandomRuns(t, func(t *testing.T, r *randomizedRun) {
		r.Interrupted = false
		if r.checkThatFailedMust() == "" {
			return
		}
		r.Parts, r.Selection = []Invocation{{Program: "p", Cluster: "c"}}, &Selection{}
		first, next := Build(r.Run, r.results), r.Run
		kept, err := first.Resume(&next)
		if err != nil || Build(next, kept).ExitCode() != ExitNonConformant {
			t.Errorf("a resumed run has lost the failure: %v", err)
		}

		passes := slices.Clone(r.results)
		for i, res := range passes {
			passes[i] = result.Result{Suite: res.Suite, Check: res.Check, Requirements: res.Requirements, Verdict: result.Conformant}
		}
		parts := []Part{{Report: first}, {Report: Build(r.Run, passes)}}
		r.Shuffle(2, func(i, k int) { parts[i], parts[k] = parts[k], parts[i] })
		if Merge(r.Run, parts).ExitCode() != ExitNonConformant {
			t.Error("a merge has lost the failure")
		}

		file, _, err := Baseline(BaselineOptions{}, Build(r.Run, r.results))
		if err == nil {
			r.Expectations, err = ParseExpectations("baseline", file)
		}
		if code := Build(r.Run, r.results).ExitCode(); err != nil || code == ExitNonConformant {
			t.Errorf("exit code %d under its own baseline: %v\n%s", code, err, file)
		}
		failed := r.checkThatFailedMust()
		for i := range r.results {
			if r.results[i].Check == failed {
				r.results[i].Check += " again"
			}
		}
		if Build(r.Run, r.results).ExitCode() != ExitNonConformant {
			t.Errorf("the baseline covers another check:\n%s", file)
		}
	})
}

func TestALostSetUpAndAGapUnderRequireCompleteAreNoPass(t *testing.T) {
	must, should := requirement(t, spec.Must), requirement(t, spec.Should)
	lost := resultOf(should, "b", result.Unknown).WithOutcomes([]result.Outcome{{Requirement: should, State: verdict.Inconclusive, Reason: verdict.SetupFailed, Evidence: "no nodes"}})
	for reason, r := range map[verdict.Reason]*Report{
		verdict.SetupFailed: Build(Run{}, []result.Result{resultOf(must, "a", result.Conformant), lost}),
		verdict.Incomplete:  Build(Run{}, []result.Result{resultOf(should, "a", result.Conformant), resultOf(must, "b", result.NotJudged)}).RequiringComplete(),
	} {
		if r.ExitCode() != ExitUnknown || len(r.Objections) != 1 || r.Objections[0].Reason != reason || len(r.Problems()) > 0 {
			t.Errorf("%s: exit code %d, objections %v, problems %v", reason, r.ExitCode(), r.Objections, r.Problems())
		}
	}
}
