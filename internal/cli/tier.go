package cli

import (
	"context"

	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
)

// tier is implemented once for each value of --tier: reference, lab, kind and cluster.
type tier interface {
	// validate rejects options that contradict each other.
	validate(f *runFlags) error
	// diagnose checks the prerequisites of a run. The error is a usage error.
	diagnose(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]preflight.Finding, error)
	// provision starts or connects to the implementation.
	provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error)
}

// apiWorkerCount is the number of workers for a real API server when no check sends traffic.
const apiWorkerCount = 4

// localAPIWorkerCount returns the number of workers for API servers on this machine: two per core up to 16, but at least minWorkers. The
// limit of 16 is below the size of the largest pool of per-check API servers.
func localAPIWorkerCount(minWorkers, cores int) int { return max(minWorkers, min(2*cores, 16)) }

func (f *runFlags) selectedTier() tier {
	return map[string]tier{tierReference: &f.reference, tierLab: &f.lab, tierKind: &f.kind, tierCluster: &f.cluster}[f.Tier]
}
