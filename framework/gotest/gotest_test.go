package gotest

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/run/runner"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	_ "github.com/service-conformance/conformance/suites/allocation"
)

// recordingTB stands in for the testing.TB of a user's test.
type recordingTB struct {
	testing.TB
	output              strings.Builder
	failed, calledFatal bool
}

func (*recordingTB) Helper()        {}
func (r *recordingTB) Fail()        { r.failed = true }
func (r *recordingTB) Log(a ...any) { fmt.Fprintln(&r.output, a...) }
func (r *recordingTB) Fatalf(format string, a ...any) {
	fmt.Fprintf(&r.output, format+"\n", a...)
	r.failed, r.calledFatal = true, true
	runtime.Goexit()
}

// runRecorded runs a user's test with a recordingTB. It uses a separate goroutine, because Fatalf exits the goroutine.
func runRecorded(t *testing.T, test func(testing.TB)) *recordingTB {
	r := &recordingTB{TB: t}
	done := make(chan bool)
	go func() {
		defer close(done)
		test(r)
	}()
	<-done
	return r
}

// All cases share one test, because a process can run the checks only once.
func TestRunTellsFailuresAsTheProgramDoes(t *testing.T) {
	faults, err := fault.Parse("lower-band-first")
	if err != nil {
		t.Fatal(err)
	}
	candidate, err := reference.New(reference.Options{Faults: faults})
	if err != nil {
		t.Fatal(err)
	}
	defer candidate.Close(t.Context())
	dir := t.TempDir()
	selection := runner.Selection{Focus: []string{"alloc-upper-band-first", "alloc-duplicate-refused"}, ServiceCIDRs: []string{"10.96.0.0/27"}}

	for _, c := range []struct {
		options Options
		want    string
	}{
		{Options{Selection: runner.Selection{Focus: []string{"alloc-uper-band-first"}}}, "did you mean"},
		{Options{Selection: runner.Selection{Suites: []string{"proxy"}}}, `unknown suite "proxy"`},
		{Options{Selection: selection, Expectations: filepath.Join(dir, "none.yaml")}, "none.yaml"},
	} {
		if r := runRecorded(t, func(tb testing.TB) { Run(tb, candidate, c.options) }); !r.calledFatal || !strings.Contains(r.output.String(), c.want) {
			t.Errorf("want the end of the test and %q, got %v\n%s", c.want, r.calledFatal, &r.output)
		}
	}

	r := runRecorded(t, func(tb testing.TB) {
		got := Run(tb, candidate, Options{Selection: selection, ReportDir: dir, Seed: 7})
		if got.Summary.Requirements.NonConformant != 1 || got.Seed != 7 {
			t.Errorf("got %+v with seed %d", got.Summary, got.Seed)
		}
	})
	text := r.output.String()
	if !r.failed || r.calledFatal {
		t.Errorf("failed %v, ended %v", r.failed, r.calledFatal)
	}
	for _, want := range []string{
		"FAILED  alloc-upper-band-first (MUST)", "upper band 10.96.0.17-10.96.0.30", "cluster IP 10.96.0.",
		"(allocation/", "create Service ", "verdict: non-conformant", "seed 7",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the log does not say %q:\n%s", want, text)
		}
	}
	if strings.Contains(text, "\x1b[") || strings.Contains(text, "[FAILED]") {
		t.Errorf("the log holds colours, or what Ginkgo says:\n%s", text)
	}
	for _, name := range []string{"junit_01.xml", "report.json"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Error(err)
		}
	}

	again := runRecorded(t, func(tb testing.TB) { Run(tb, candidate, Options{Selection: selection}) })
	if !again.calledFatal || !strings.Contains(again.output.String(), harness.ErrRunTwice.Error()) {
		t.Errorf("a second run says %q", &again.output)
	}
	if second := runRecorded(t, func(tb testing.TB) { harness.Run(tb.(*recordingTB), harness.Setup{Candidate: candidate}) }); !second.failed {
		t.Error("a second check.Run does not fail")
	}
}
