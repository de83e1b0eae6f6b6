package pipeline

import (
	"io"
	"testing"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
)

func TestWorkersAreLimitedByChecksAndCPUs(t *testing.T) {
	p := &Plan{Config: Config{Parallel: 1 << 20, Output: Output{Out: io.Discard}}, Checks: 1}
	if n := p.workers(4); n != 1 {
		t.Errorf("%d workers for one check", n)
	}
	if p.Checks = 1 << 20; p.workers(4) == p.Checks {
		t.Error("the CPU count does not limit the workers")
	}
}

func TestAFailedSetupIsNotAPassEvenIfNoMustIsLost(t *testing.T) {
	lost := check.Result{Verdict: check.Unknown, Reason: candidate.SetupFailed + "spare nodes"}
	code, err := (&Config{}).ExitCode(&report.Report{Verdict: check.Conformant, Checks: []report.CheckVerdict{{Result: lost}}})
	if code != report.ExitUnknown || err == nil {
		t.Errorf("exit code %d, error %v", code, err)
	}
}
