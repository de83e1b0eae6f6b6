package cli

import (
	"context"
	"runtime"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference"
	"github.com/service-conformance/conformance/framework/reference/absent"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/tier/variant"
)

// referenceTier tests the built-in reference implementation, in this process.
type referenceTier struct {
	faults   []string
	variants []string
	without  []string
	lacks    []string
}

func (t *referenceTier) validate(*runFlags) error {
	if _, err := absent.Parse(t.without...); err != nil {
		return usage("--without: %w", err)
	}
	if err := checkLacking(t.lacks); err != nil {
		return err
	}
	if _, err := namedVariants(t.variants); err != nil {
		return err
	}
	_, err := namedFaults(t.faults)
	return err
}

func (*referenceTier) diagnose(_ context.Context, _ *runFlags, p *pipeline.Plan) ([]preflight.Finding, error) {
	return []preflight.Finding{checksFinding(p, nil), finding("creates", "only reports", nil)}, nil
}

const lackingHelp = "test as on a cluster without these capabilities: three-nodes, two-nodes, routed-client, external-client, large-service-cidr"

func checkLacking(names []string) error {
	for _, name := range names {
		if !slices.Contains(spec.DataPlaneCapabilities, spec.Capability(name)) {
			return usage("--lacking: unknown capability %q; choose from %v", name, spec.DataPlaneCapabilities)
		}
	}
	return nil
}

// namedFaults parses --fault. An empty value is a usage error, because a script with an empty list would otherwise run without any
// fault, or self-test all of them.
func namedFaults(names []string) (fault.Set, error) {
	if names != nil && len(names) == 0 {
		return fault.Set{}, usage("--fault is empty; specify a fault or omit the flag")
	}
	set, err := fault.Parse(names...)
	if err != nil {
		return fault.Set{}, usage("%w", err)
	}
	return set, nil
}

const variantHelp = "conformant alternatives to enable in the reference; see 'conformance selftest variants --list'"

// namedVariants parses --variant.
func namedVariants(names []string) (variant.Set, error) {
	set, err := variant.Parse(names...)
	if err != nil {
		return nil, usage("--variant: %w", err)
	}
	return set, nil
}

// features returns the features that the reference claims after --without, or nil for all.
func (t *referenceTier) features() []string {
	lacks, err := absent.Parse(t.without...)
	if err != nil || len(lacks) == 0 {
		return nil
	}
	return spec.Default().FeaturesWithout(lacks.Features()...)
}

// checksPerProcess is the minimum number of checks that makes a worker process worth its startup time.
const checksPerProcess = 100

func (t *referenceTier) provision(_ context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	recipe := referenceRecipe{Faults: t.faults, Variants: t.variants, Without: t.without, Lacks: t.lacks, Seed: uint64(p.Seed), Version: f.version}
	c, err := recipe.build()
	if err != nil {
		return nil, err
	}
	target := &pipeline.Target{Candidate: c, Replica: recipe, ProbeAdmission: true}
	// A fault's effects can carry over to the next check on the same server, so runs with faults use one worker to be deterministic.
	if len(t.faults) == 0 {
		target.Workers = min(runtime.GOMAXPROCS(0), p.Checks/checksPerProcess)
	}
	return target, nil
}

// referenceRecipe is what each process of a run builds its reference from.
type referenceRecipe struct {
	Faults, Variants, Without, Lacks []string
	Seed                             uint64
	Version                          string
}

func (r referenceRecipe) build() (candidate.Candidate, error) {
	keepHeapHeadroom()
	faults, err := namedFaults(r.Faults)
	if err != nil {
		return nil, err
	}
	variants, err := namedVariants(r.Variants)
	if err != nil {
		return nil, err
	}
	lacks, err := absent.Parse(r.Without...)
	if err != nil {
		return nil, usage("--without: %w", err)
	}
	c, err := reference.New(reference.Options{Faults: faults, Variants: variants, Absent: lacks, Lacks: spec.Lacking(r.Lacks), Seed: r.Seed, Version: r.Version})
	if err != nil {
		return nil, usage("start the reference: %w", err)
	}
	return c, nil
}
