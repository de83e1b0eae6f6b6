package cli

import (
	"context"

	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
)

// tier is an environment in which the implementation runs. Each value of --tier (reference, lab, kind and cluster) has its own type.
type tier interface {
	// validate rejects options that contradict each other.
	validate(f *runFlags) error
	// diagnose checks the prerequisites of a run. It returns an error only for invalid usage.
	diagnose(ctx context.Context, f *runFlags, p *pipeline.Plan) ([]preflight.Finding, error)
	// provision starts the implementation under test, or connects to it.
	provision(ctx context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error)
}

// apiWorkerCount is the number of workers for a real API server when no check sends traffic.
const apiWorkerCount = 4

// localAPIWorkerCount returns how many workers test the API servers on this machine: two per core up to 16, but at least
// minWorkers. The cap of 16 keeps the number of workers below the maximum size of the pool of API servers that they draw from.
func localAPIWorkerCount(minWorkers, cores int) int { return max(minWorkers, min(2*cores, 16)) }

func (f *runFlags) selectedTier() tier {
	return map[string]tier{tierReference: &f.reference, tierLab: &f.lab, tierKind: &f.kind, tierCluster: &f.cluster}[f.Tier]
}
