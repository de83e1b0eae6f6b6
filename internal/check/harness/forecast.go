package harness

import (
	"slices"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/hazard"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Forecast returns the best possible results of a run on the described implementation, without running anything: every check that could run
// passes. The results are for planning, and never go into a stored report.
func (s *Setup) Forecast(what *candidate.Description) (results []result.Result) {
	for d, cidr := range s.Each() {
		var outcomes []result.Outcome
		for _, id := range d.Requirements {
			o := s.forecastOutcome(what, d)
			o.Requirement = id
			if s.Unclaimed(id) != "" {
				o.State = verdict.Inapplicable
			}
			outcomes = append(outcomes, o)
		}
		results = append(results, result.Result{Suite: d.Suite, Check: d.Name, ServiceCIDR: cidr}.WithOutcomes(outcomes))
	}
	return results
}

// forecastOutcome returns the outcome that says why check d cannot run on the implementation. If d can run, the state is Held (passed).
func (s *Setup) forecastOutcome(what *candidate.Description, d *Declaration) result.Outcome {
	if reason, text := s.Inapplicable(what, d); reason != "" {
		return result.Outcome{State: verdict.Inapplicable, Reason: reason, Evidence: text}
	}
	if slices.ContainsFunc(d.Claiming, func(feature string) bool { return !s.claims(feature) }) {
		return result.Outcome{State: verdict.Inapplicable}
	}
	o, _ := s.MissingCapabilityOutcome(what, d)
	switch provider := what.Declarations[spec.LoadBalancers]; {
	case o.State != verdict.Held:
	case d.Disruptive+d.Hazard != "" && InUse(what):
		return BlockedAsUnsafeOutcome(d.Disruptive + d.Hazard)
	case d.LoadBalancers == 0 || provider == "none":
	case what.Careful:
		return BlockedAsUnsafeOutcome(hazard.LoadBalancer)
	case provider == "" && d.Traffic:
		return result.Outcome{State: verdict.LeftOut, Evidence: "load-balancers is not declared", TestedBy: result.ByImplementation}
	}
	return o
}
