package pipeline

import (
	"io"
	"testing"
	"time"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/run/runner"
)

func TestWorkersAreLimitedByChecksAndCPUs(t *testing.T) {
	p := &Plan{Config: Config{Parallel: 1 << 20, Output: Output{Out: io.Discard}}, Checks: 1}
	if n := p.workerCount(4); n != 1 {
		t.Errorf("%d workers for one check", n)
	}
	p.Checks = 1 << 20
	if p.workerCount(4) == p.Checks {
		t.Error("the CPU count does not limit the workers")
	}
}

func TestNoSearchWaitsForAnotherOnARealCluster(t *testing.T) {
	run := &report.Run{Candidate: candidate.Description{Capabilities: []spec.Capability{spec.DataPlane, spec.DualStack}}}
	s := newRunSchedule(runner.Selection{Explore: time.Hour}, run)
	if first := s.checkKeysToFinishFirst(); len(s.items) != 4 || len(first) > 0 {
		t.Errorf("of %d searches, these must end before the others start: %q", len(s.items), first)
	}
}
