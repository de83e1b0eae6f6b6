package cli

import (
	"cmp"
	"context"
	"runtime"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/tier/reference"
	"github.com/service-conformance/conformance/internal/tier/reference/absent"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
	"github.com/service-conformance/conformance/internal/tier/reference/variant"
)

// referenceTier tests the built-in reference implementation, in this process.
type referenceTier struct {
	faults              []string
	variants            []string
	disabledFeatures    []string
	lackingCapabilities []string
	seed                int64
}

func (t *referenceTier) validate(*runFlags) error {
	if _, err := absent.Parse(t.disabledFeatures...); err != nil {
		return usage("--without: %w", err)
	}
	if err := validateLackingFlag(t.lackingCapabilities); err != nil {
		return err
	}
	if _, err := parseVariants(t.variants); err != nil {
		return err
	}
	_, err := parseFaults(t.faults)
	return err
}

func (*referenceTier) diagnose(_ context.Context, _ *runFlags, p *pipeline.Plan) ([]preflight.Finding, error) {
	return []preflight.Finding{selectedChecksFinding(p, nil), newFinding("creates", "only reports", nil)}, nil
}

const lackingFlagHelp = "test as on a cluster without these capabilities: three-nodes, two-nodes, routed-client, external-client, large-service-cidr"

func validateLackingFlag(names []string) error {
	for _, name := range names {
		if !slices.Contains(spec.DataPlaneCapabilities, spec.Capability(name)) {
			return usage("--lacking: unknown capability %q; choose from %v", name, spec.DataPlaneCapabilities)
		}
	}
	return nil
}

// parseFaults parses --fault, the bugs to inject. An empty value is a usage error, because a script that passes
// an empty list would otherwise run with no fault, or self-test every fault.
func parseFaults(names []string) (fault.Set, error) {
	if names != nil && len(names) == 0 {
		return fault.Set{}, usage("--fault is empty; specify a fault or omit the flag")
	}
	set, err := fault.Parse(names...)
	if err != nil {
		return fault.Set{}, usage("%w", err)
	}
	return set, nil
}

const variantFlagHelp = "conformant alternatives to enable in the reference; see 'conformance selftest variants --list'"

func parseVariants(names []string) (variant.Set, error) {
	set, err := variant.Parse(names...)
	if err != nil {
		return nil, usage("--variant: %w", err)
	}
	return set, nil
}

// claimedFeatures returns the features that the reference implementation still claims after --without, or nil if it claims all features.
func (t *referenceTier) claimedFeatures() []string {
	lacks, err := absent.Parse(t.disabledFeatures...)
	if err != nil || len(lacks) == 0 {
		return nil
	}
	return spec.Default().FeaturesWithout(lacks.Features()...)
}

// minChecksPerProcess is the minimum number of checks that makes a worker process worth its startup time.
const minChecksPerProcess = 100

func (t *referenceTier) provision(_ context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	recipe := referenceConfig{Faults: t.faults, Variants: t.variants, Without: t.disabledFeatures, Lacks: t.lackingCapabilities, Seed: uint64(cmp.Or(t.seed, p.Seed)), Version: f.version}
	c, err := recipe.build()
	if err != nil {
		return nil, err
	}
	target := &pipeline.Target{Candidate: c, Replica: recipe, ProbeAdmission: true}
	// A fault's effects can carry over to the next check on the same server, so runs with faults use one worker to be deterministic.
	if len(t.faults) == 0 {
		target.Workers = min(runtime.GOMAXPROCS(0), p.Checks/minChecksPerProcess)
	}
	return target, nil
}

// referenceConfig holds the settings from which each process of a run builds its own copy of the reference implementation.
type referenceConfig struct {
	Faults, Variants, Without, Lacks []string
	Seed                             uint64
	Version                          string
}

func (r referenceConfig) build() (candidate.Candidate, error) {
	keepHeapHeadroom()
	faults, err := parseFaults(r.Faults)
	if err != nil {
		return nil, err
	}
	variants, err := parseVariants(r.Variants)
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
