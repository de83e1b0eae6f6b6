package cli

import (
	"context"

	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
)

// tier connects the options of one value of --tier to the pipeline.
type tier interface {
	// validate rejects options that contradict each other.
	validate(f *runFlags) error
	// diagnose checks the prerequisites of a run. The error is a usage error.
	diagnose(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]preflight.Finding, error)
	// provision starts or connects to the implementation.
	provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error)
}

// apiWorkers is the number of workers for a real API server when no check sends traffic.
const apiWorkers = 4

// localAPIWorkers raises a number of workers to two per core, for API servers on this machine. The limit stays below
// the size of the largest pool of per-check API servers.
func localAPIWorkers(workers, cores int) int { return max(workers, min(2*cores, 16)) }

// chosen returns the tier that --tier names, or nil.
func (f *runFlags) chosen() tier {
	return map[string]tier{onReference: &f.reference, onLab: &f.lab, onKind: &f.kind, onCluster: &f.cluster}[f.Tier]
}
