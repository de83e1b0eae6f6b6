package engine

import (
	"net/http"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/state"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/naming"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// finding is a failed probe, with its scenario cut down to end in that one probe.
type finding struct {
	scenario scenario.Scenario
	// requirement is at first the requirement that the probe broke. diagnosis.requirementToReport may replace it with a more specific one.
	requirement  spec.ID
	message      string
	isControl    bool         // the probe went to a plain Service that only shows whether the proxies have caught up
	reportedCase verdict.Case // the probe's expected and observed result
	// scenarioObjects holds the object names, addresses and ports that the scenario ran with.
	scenarioObjects *scenario.Applier
	serviceNames    []string            // of the scenario's Services so far
	passingVariants []scenario.Scenario // the slightly smaller scenarios that passed during shrinking
	notes           []string
	unanswered      bool // no request of the probe got a response
	hurried         bool // the probe showed a known or tolerated failure, and so had only a part of the time limit
	// dependsOnPinnedBackend is set if the failure depends on which backend session affinity happened to choose.
	dependsOnPinnedBackend bool
	reduction              naming.Reduction // how far the scenario was shrunk
	// earlierFailedRequirement is the requirement of the earlier failure that this finding repeats, or "" if the failure is new.
	earlierFailedRequirement spec.ID
}

func (f *finding) addNote(text string) {
	f.message, f.notes = f.message+"\n"+text, append(slices.Clip(f.notes), text)
}

// phaseIndex returns 1 if the probe failed in an epilogue (an extra state after the main change, such as a final deletion), and otherwise 0.
func (f *finding) phaseIndex() int {
	if f.scenario.States[len(f.scenario.States)-1].Epilogue {
		return 1
	}
	return 0
}

func (st *Stage) requirementChooser() *naming.Check {
	return &naming.Check{
		History: st.runsHistories, Plan: st.usesSingleBatch, Updated: st.updatedFieldRequirement, Plain: st.plainRequirement, Subject: st.subjectRequirement,
		CanTest: func(id spec.ID) bool { return st.net.CanTest(id) && st.supports(id) },
	}
}

// requirementToReport returns the requirement to report f under.
func (d *diagnosis) requirementToReport(f *finding) spec.ID {
	facts := f.reportedCase.Facts
	return d.requirementChooser().Name(naming.Failure{
		Scenario: f.scenario, Broken: f.requirement, Reduction: f.reduction, Control: f.isControl, Repeats: f.earlierFailedRequirement,
		Unanswered: f.unanswered, Reached: facts.Observed != bug.NoAnswer && facts.Observed != bug.BrokenConnection,
	})
}

// isKnownDeviation reports whether a known deviation describes the finding as it is, so that it need not be shrunk.
func (f *finding) isKnownDeviation() bool {
	return state.DescribedBug(f.requirement, f.reportedCase.Facts)
}

// showsNoEndpoints reports whether the proxy acted as if the Service had no endpoints: nothing answered, or the health check gave 503.
func (f *finding) showsNoEndpoints() bool {
	return f.reportedCase.Facts.Observed == bug.NoAnswer || f.reportedCase.Facts.Observed == bug.Status(http.StatusServiceUnavailable)
}

// hasSymptomOf reports whether two findings have the same kind of wrong result.
func (f *finding) hasSymptomOf(other *finding) bool {
	return f.reportedCase.Facts.Observed == other.reportedCase.Facts.Observed || f.showsNoEndpoints() && other.showsNoEndpoints()
}

// isTimed reports whether f is too slow to shrink, because each attempt would wait for dozens of affinity timeouts.
func (f *finding) isTimed() bool {
	return f.requirement == spec.ProxyAffinityTimeout || f.requirement == spec.ProxyAffinityTimeoutDefault
}

func (f *finding) requirementLevel() int { return bug.Level(f.requirement) }

// mayStandFor reports whether f, the failure of a simpler scenario, may be shown in place of the original. Any MUST may stand for a MUST. Below that level
// the requirement must be the same, because another one may be a premise that was never tested.
func (f *finding) mayStandFor(original *finding) bool {
	return f.requirement == original.requirement || spec.Default().Get(f.requirement).Level == spec.Must && f.requirementLevel() == original.requirementLevel()
}

// diagnosisOrder returns a sort key. Findings with a lower key are diagnosed first, because they are more likely to show the root cause.
func (st *Stage) diagnosisOrder(f *finding) int {
	switch probe := lastProbe(f.scenario); {
	case f.isControl && probe.Family == 6: // diagnose last: a failure in the secondary IP family says nothing about the primary one
		return 4
	case f.isControl:
		return -2
	case st.runsHistories && f.requirement == st.subjectRequirement: // diagnose early: the scenario was written to test this requirement
		return -1
	case f.requirement == spec.ProxyAffinityBackendAdded: // diagnose late: the proxy may be losing sessions even when no backend is added
		return 3
	case probe.To == scenario.ToExternal:
		return 2
	case probe.To != scenario.ToClusterIP && naming.AboutLifecycle(f.requirement):
		return 1
	}
	return 0
}

func lastProbe(s scenario.Scenario) scenario.Probe { return s.States[len(s.States)-1].Probes[0] }

// featuresOf lists the optional features that a scenario uses.
func featuresOf(s scenario.Scenario) (features []string) {
	for _, state := range s.States {
		for _, p := range state.Probes {
			switch p.To {
			case scenario.ToHealth:
				features = append(features, spec.FeatureHealthCheckNodePort)
			case scenario.ToNodePort: // a LoadBalancer Service's node port needs this feature too
				features = append(features, spec.FeatureNodePort)
			default:
			}
		}
		for _, v := range state.Services {
			for feature, used := range map[string]bool{
				spec.FeatureNodePort: v.Type == corev1.ServiceTypeNodePort, spec.FeatureLoadBalancer: v.IsLoadBalancer(),
				spec.FeatureExternalIPs: len(v.External) > 0, spec.FeatureSourceRanges: len(v.Sources) > 0,
				spec.FeatureSessionAffinity: v.Affinity, spec.FeatureTrafficDistribution: v.Distribution != "",
				spec.FeatureDualStack: v.Families != "4", spec.FeatureEndpointControllers: v.Selector != "",
				spec.FeatureUDP: slices.ContainsFunc(v.Ports, func(p scenario.Port) bool { return p.Protocol == corev1.ProtocolUDP }),
			} {
				if used {
					features = append(features, feature)
				}
			}
		}
	}
	slices.Sort(features)
	return slices.Compact(features)
}
