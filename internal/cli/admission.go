package cli

import (
	"context"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/run/preflight"
	"github.com/service-conformance/conformance/internal/run/probe"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// admissionFindings reports what admission control does to Services, and which claimed features cannot be tested as a result.
func admissionFindings(ctx context.Context, c candidate.Candidate, p *pipeline.Plan) (findings []preflight.Finding) {
	found, _, err := probe.Admission(ctx, c, false)
	if err != nil {
		return []preflight.Finding{{Name: "Services", Severity: preflight.Warning, Detail: "cannot determine how admission control treats them: " + err.Error()}}
	}
	if found == nil {
		return nil
	}
	for _, line := range found.Lines() {
		findings = append(findings, newFinding("Services", line, nil))
	}
	for _, feature := range slices.Sorted(maps.Keys(found.Refused)) {
		if slices.Contains(p.Features, feature) || slices.Contains(spec.ExpandProfiles(p.Profiles), spec.Profile(feature)) {
			findings = append(findings, preflight.Finding{
				Name: preflight.Claim, Severity: preflight.Warning, Detail: feature + " cannot be certified, because admission control rejects it: " + found.Refused[feature],
				Fix: "exempt the namespaces with the label " + testobjects.RunLabel + ", or do not claim it",
			})
		}
	}
	return findings
}
