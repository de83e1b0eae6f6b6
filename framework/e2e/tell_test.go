package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/e2e-framework/pkg/envconf"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

type recordingT struct {
	text            strings.Builder
	failed, skipped bool
}

func (*recordingT) Helper()                           {}
func (o *recordingT) Logf(f string, a ...any)         { fmt.Fprintf(&o.text, f+"\n", a...) }
func (o *recordingT) Errorf(f string, a ...any)       { o.Logf(f, a...); o.failed = true }
func (o *recordingT) Skipf(f string, a ...any)        { o.Logf(f, a...); o.skipped = true }
func (o *recordingT) hasState(failed, skip bool) bool { return o.failed == failed && o.skipped == skip }

func TestAssessmentsTellEveryVerdict(t *testing.T) {
	const must, should, name = spec.APIPortNamesUnique, spec.AllocNodePortRandom, "the check"
	unmet := &result.Failure{Message: "expected 1, observed 2", Location: "a.go:1"}
	deviation := report.Expectations{Deviations: []report.Expectation{{Requirement: must, Reason: "it never did", Own: true}}}
	withFile := report.Run{Selection: &report.Selection{EveryLevel: true}}
	strict := report.Expectations{Deviations: deviation.Deviations, FailOnUnexpectedPass: true}
	for about, c := range map[string]struct {
		id              spec.ID
		result          result.Result
		run             report.Run
		failed, skipped bool
		want            string
	}{
		"met":                  {id: must, result: result.Result{Verdict: result.Conformant}},
		"a MUST is not met":    {id: must, result: result.Result{Verdict: result.NonConformant, Failure: unmet}, failed: true, want: "expected 1, observed 2"},
		"a SHOULD is not met":  {id: should, result: result.Result{Verdict: result.NonConformant, Failure: unmet}, want: "failed (SHOULD)"},
		"a SHOULD with a file": {id: should, result: result.Result{Verdict: result.NonConformant, Failure: unmet}, run: withFile, failed: true, want: "failed (SHOULD)"},
		"known deviation":      {id: must, result: result.Result{Verdict: result.NonConformant, Failure: unmet}, run: report.Run{Expectations: deviation}, want: "known deviation: the check: it never did"},
		"it has gone":          {id: must, result: result.Result{Verdict: result.Conformant}, run: report.Run{Expectations: strict}, failed: true, want: "update the list: it never did"},
		"not judged":           {id: must, result: result.Result{Verdict: result.NotJudged, Reason: "it takes long", JudgedBy: "--slow"}, skipped: true, want: "not tested: it takes long (needs --slow)"},
		"not applicable":       {id: must, result: result.Result{Verdict: result.NotApplicable, Reason: "not claimed"}, skipped: true, want: "not applicable: not claimed"},
		"unknown":              {id: must, result: result.Result{Verdict: result.Unknown, Reason: "connection refused"}, failed: true, want: "there is a problem in the test environment: connection refused"},
		"interrupted":          {id: must, result: result.Result{Verdict: result.Unknown, Outcomes: []result.Outcome{{Requirement: must, State: verdict.Inconclusive, Reason: verdict.Interrupted}}}, failed: true, want: "the run was interrupted"},
		"undecided":            {id: must, result: result.Result{Verdict: result.NonConformant, Requirements: []spec.ID{should}, Failure: &result.Failure{Message: "no", Violated: []spec.ID{should}, Undecided: []spec.ID{must}}}, failed: true, want: "the check stopped at an earlier failed assertion: no"},
		"it did not run":       {id: must, result: result.Result{Check: "another", Verdict: result.Conformant}, failed: true, want: "the run has no result"},
		"it no longer ran":     {id: must, result: result.Result{Check: "another", Verdict: result.Conformant}, run: report.Run{Interrupted: true}, failed: true, want: "interrupted before this check"},
	} {
		t.Run(about, func(t *testing.T) {
			if c.result.Check == "" {
				c.result.Check = name
			}
			c.result.Requirements = append(c.result.Requirements, c.id)
			var o recordingT
			reportAssessment(&o, report.Build(c.run, []result.Result{c.result}), c.id, name)
			if !o.hasState(c.failed, c.skipped) || !strings.Contains(o.text.String(), c.want) || c.want == "" && o.text.Len() > 0 {
				t.Errorf("failed %v, skipped %v, want %v, %v and %q:\n%s", o.failed, o.skipped, c.failed, c.skipped, c.want, &o.text)
			}
		})
	}
}

func TestAnAssessmentTellsWhatBlocksIt(t *testing.T) {
	id := spec.APIPortNamesUnique
	roots := spec.Default().Foundations(id)
	if len(roots) == 0 {
		t.Fatal("it builds on nothing")
	}
	unmet := &result.Failure{Message: "no", Location: "a.go:1"}
	r := report.Build(report.Run{}, []result.Result{
		{Check: "root", Requirements: []spec.ID{roots[0]}, Verdict: result.NonConformant, Failure: unmet},
		{Check: "above", Requirements: []spec.ID{id}, Verdict: result.NonConformant, Failure: unmet},
	})
	var o recordingT
	reportAssessment(&o, r, id, "above")
	if !o.hasState(true, false) || !strings.Contains(o.text.String(), "probably because of "+string(roots[0])) {
		t.Errorf("failed %v, skipped %v:\n%s", o.failed, o.skipped, &o.text)
	}
}

// A check that passes on one Service CIDR and is not tested on another must pass, and log the latter.
func TestARangeThatIsNotJudgedIsToldBesideOneThatIs(t *testing.T) {
	ids := []spec.ID{spec.APIPortNamesUnique}
	r := report.Build(report.Run{}, []result.Result{
		{Check: "c", ServiceCIDR: "10.96.0.0/24", Requirements: ids, Verdict: result.Conformant},
		{Check: "c", ServiceCIDR: "10.97.0.0/28", Requirements: ids, Verdict: result.NotJudged, Reason: "it is another one"},
	})
	var o recordingT
	reportAssessment(&o, r, ids[0], "c")
	if !o.hasState(false, false) || !strings.Contains(o.text.String(), "it is another one") {
		t.Errorf("failed %v, skipped %v:\n%s", o.failed, o.skipped, &o.text)
	}
}

func TestTheContextOfTheEnvironmentIsTaken(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "two")
	text := `{"apiVersion":"v1","kind":"Config","clusters":[{"name":"c","cluster":{"server":"https://127.0.0.1:1","certificate-authority":"ca.crt"}}],"contexts":[{"name":"one","context":{"cluster":"c"}},{"name":"two","context":{"cluster":"c"}}],"current-context":"one"}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	config := envconf.NewWithKubeConfig(file)
	if got, err := kubeconfigOf(config, dir); err != nil || got != file {
		t.Errorf("%s, error %v", got, err)
	}
	got, err := kubeconfigOf(config.WithKubeContext("two"), dir)
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := clientcmd.LoadFromFile(got)
	if err != nil || loaded.CurrentContext != "two" || loaded.Clusters["c"].CertificateAuthority != filepath.Join(dir, "ca.crt") {
		t.Errorf("%+v, error %v", loaded, err)
	}
	if _, err := kubeconfigOf(config.WithKubeContext("three"), dir); err == nil || !strings.Contains(err.Error(), `has no context "three"`) {
		t.Errorf("got %v", err)
	}
}
