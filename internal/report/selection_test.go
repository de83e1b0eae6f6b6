package report

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
)

func TestListingAFailedShouldDoesNotWorsenTheVerdict(t *testing.T) {
	must, should := requirement(t, spec.Must), requirement(t, spec.Should)
	results := []result.Result{resultOf(must, "a", result.Conformant), resultOf(should, "b", result.NonConformant)}
	for _, listed := range [][]Expectation{nil, {{Requirement: should, Reason: "by design", Own: true}}} {
		r := Build(Run{Candidate: candidate.Description{Version: "v1.37.1"}, Planned: 2, Expectations: Expectations{Deviations: listed}, Selection: &Selection{Claimed: 2}}, results)
		if r.Verdict != result.Conformant || r.ExitCode() != ExitConformant {
			t.Errorf("with %d known deviations: %s, exit code %d", len(listed), r.Verdict, r.ExitCode())
		}
	}
}

func TestTheVerdictSaysNoMoreThanWasJudged(t *testing.T) {
	must := requirement(t, spec.Must)
	passes, fails := resultOf(must, "a", result.Conformant), resultOf(must, "a", result.NonConformant)
	whole, part := &Selection{Claimed: 7}, &Selection{Claimed: 7, ClaimedSuites: []string{"invented"}, Focus: []string{"x"}, Unasked: []spec.ID{spec.AllocUnique, spec.AllocExhaustedRefused}}
	excused := Expectations{Deviations: []Expectation{{Requirement: must, Reason: "it does"}}}
	own := Expectations{Deviations: []Expectation{{Requirement: must, Reason: "it does", Own: true}}}
	for name, c := range map[string]struct {
		result       result.Result
		selection    *Selection
		expectations Expectations
		verdict      result.Verdict
		code         int
		line         string
	}{
		"all":    {passes, whole, Expectations{}, result.Conformant, 0, "conformant (allocation only)"},
		"a part": {passes, part, Expectations{}, InPart, 0, "conformant in part, 1 of 3 requirements tested"},
		"a part that fails": {fails, part, Expectations{}, result.NonConformant, 1,
			"non-conformant; 1 MUST requirement failed: " + untitledBug(must)},
		"a published deviation":              {fails, whole, excused, result.Conformant, 0, "conformant except for 1 known deviation (allocation only)"},
		"a deviation of the candidate's own": {fails, whole, own, AsExpected, 0, "no new failures, 1 known from mine.yaml"},
		"an expected failure that passes":    {passes, whole, Expectations{Deviations: own.Deviations, FailOnUnexpectedPass: true}, Unlisted, 1, "1 known deviation did not occur: update the list"},
	} {
		t.Run(name, func(t *testing.T) {
			s := *c.selection
			s.Expectations = "mine.yaml"
			r := Build(Run{Candidate: candidate.Description{Version: "v1.37.1"}, Started: time.Now(), Planned: 1, Expectations: c.expectations, Selection: &s}, []result.Result{c.result})
			if r.Verdict != c.verdict || r.ExitCode() != c.code || r.VerdictLine() != c.line {
				t.Errorf("%s, exit code %d, %q", r.Verdict, r.ExitCode(), r.VerdictLine())
			}
			junit, err := r.JUnit()
			if err != nil {
				t.Fatal(err)
			}
			if red := bytes.Contains(junit, []byte("<failure")); c.code == 1 && !red {
				t.Errorf("exit code 1 and no failure in\n%s", junit)
			}
		})
	}
}

func TestFailuresAreListedWithTheCommandThatRunsThemAgain(t *testing.T) {
	must := requirement(t, spec.Must)
	matrix := resultOf(must, "b", result.NonConformant)
	matrix.Failure.Message = "after this: x\nnot met within 30s\n  client  to\n  ✓  pod a  b  answered\n  ✗  pod c  d  refused   dropped\n"
	r := Build(Run{Planned: 2}, []result.Result{resultOf(must, "a", result.NonConformant), matrix, resultOf(must, "c", result.Conformant)})
	var out strings.Builder
	r.WriteFailures(&out, Palette{}, func(selection []string) string { return "run " + strings.Join(selection, " ") })
	if text := out.String(); strings.Count(text, "FAILED  ") != 1 || !strings.Contains(text, "failed in 1 more check: b\n") || !strings.Contains(text, "Rerun     run --focus "+string(must)+":?a\n") {
		t.Errorf("got\n%s", text)
	}
}

func TestTheReportsOfTheRunBeforeAreMovedAway(t *testing.T) {
	dir := t.TempDir()
	first, err := OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := OpenFolder(dir); err == nil || !strings.Contains(err.Error(), "another run is writing to "+dir) {
		t.Errorf("a second run at the same time: %v", err)
	}
	const cluster = "conformance-abc234-1"
	exported := filepath.Join(dir, LogsFolder, cluster)
	if err := errors.Join(os.MkdirAll(exported, 0o755), os.WriteFile(filepath.Join(exported, "kubelet.log"), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if _, err := first.Finish(Build(Run{Seed: 1}, nil)); err != nil {
		t.Fatal(err)
	}
	second, err := OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer second.partial.Close()
	if _, err := os.Stat(filepath.Join(dir, LogsFolder)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("logs of the run before stand where those of this run will be: %v", err)
	}
	if logs, err := os.ReadDir(filepath.Join(dir, PreviousFolder, LogsFolder)); err != nil || len(logs) != 1 || logs[0].Name() != cluster {
		t.Errorf("logs of the run before: %v, %v", logs, err)
	}
	if _, err := Open(dir); err == nil {
		t.Error("the report of the run before stands where that of this run will be")
	}
	if before, err := Open(dir + "/" + PreviousFolder); err != nil || before.Seed != 1 {
		t.Errorf("the report of the run before: %+v, %v", before, err)
	}
	// The second run has no logs, so none may remain from the first run either.
	if _, err := second.Finish(Build(Run{Seed: 2}, nil)); err != nil {
		t.Fatal(err)
	}
	third, err := OpenFolder(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer third.partial.Close()
	if _, err := os.Stat(filepath.Join(dir, PreviousFolder, LogsFolder)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("logs of the run before that one: %v", err)
	}
}
