package pipeline

import (
	"io"
	"testing"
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
