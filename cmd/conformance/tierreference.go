package main

import (
	"context"
	"os"
	"runtime/debug"

	"github.com/service-conformance/conformance/framework/reference"
	"github.com/service-conformance/conformance/framework/reference/absent"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/pipeline"
	"github.com/service-conformance/conformance/internal/preflight"
)

// referenceTier is the reference, in this process.
type referenceTier struct {
	faults  []string
	without []string
}

func (t *referenceTier) validate(*runFlags) error {
	if _, err := absent.Parse(t.without...); err != nil {
		return usage("--without: %w", err)
	}
	_, err := namedFaults(t.faults)
	return err
}

func (*referenceTier) diagnose(_ context.Context, _ *runFlags, p *pipeline.Plan) ([]preflight.Finding, error) {
	return []preflight.Finding{checksFinding(p, nil), finding("creates", "only reports", nil)}, nil
}

// namedFaults are those that --fault names. An empty one is wrong usage: a script whose list is empty would judge without any, or try all.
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

// features are those that a reference claims from which some were taken; nil are all.
func (t *referenceTier) features() []string {
	lacks, err := absent.Parse(t.without...)
	if err != nil || len(lacks) == 0 {
		return nil
	}
	return spec.Default().FeaturesWithout(lacks.Features()...)
}

func (t *referenceTier) provision(_ context.Context, f *runFlags, p *pipeline.Plan) (*pipeline.Target, error) {
	collectSeldom()
	faults, err := namedFaults(t.faults)
	if err != nil {
		return nil, err
	}
	lacks, err := absent.Parse(t.without...)
	if err != nil {
		return nil, usage("--without: %w", err)
	}
	c, err := reference.New(reference.Options{Faults: faults, Absent: lacks, Seed: uint64(p.Seed), Version: f.version})
	if err != nil {
		return nil, usage("start the reference: %w", err)
	}
	return &pipeline.Target{Candidate: c, ProbeAdmission: true}, nil
}

// collectSeldom lets memory grow more than Go does by itself. The reference runs in this process, for two seconds: a seventh of them would
// go into collecting.
func collectSeldom() {
	if _, set := os.LookupEnv("GOGC"); !set {
		debug.SetGCPercent(400)
	}
}
