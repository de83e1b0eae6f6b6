package coverage

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

func supportsEverything([]spec.ID) bool { return true }

func valueIf(is bool, value string) string {
	if is {
		return value
	}
	return ""
}

// asSurveyed converts a scenario's Service to the format of fixtures/survey.yaml.
func asSurveyed(state *scenario.State, v *scenario.Service) surveyedService {
	alias := v.Kind == scenario.ExternalName
	s := surveyedService{
		Type: cmp.Or(corev1.ServiceType(valueIf(alias, "ExternalName")), v.Type, corev1.ServiceTypeClusterIP), Ports: len(v.Ports),
		ClusterIP: valueIf(v.Kind == scenario.Headless, "None") + valueIf(v.Inherits != nil, "static"), Selector: valueIf(v.Selector == "", "none") + valueIf(v.Selector == scenario.OnePod, "pod"),
		Endpoints: cmp.Or(valueIf(v.Mirrored, "Endpoints"), valueIf(v.Selector == "" && !alias, "EndpointSlice")), IPFamilyPolicy: valueIf(v.PreferDualStack, "PreferDualStack"),
		SessionAffinity: valueIf(v.Affinity, "ClientIP"), InternalTrafficPolicy: valueIf(v.InternalLocal, "Local"), ExternalTrafficPolicy: valueIf(v.ExternalLocal, "Local"),
		TrafficDistribution: v.Distribution, HostNetwork: state.InHostNetwork(v), PublishNotReadyAddresses: v.PublishNotReady,
	}
	for i, p := range v.Ports {
		s.Protocols = slices.Compact(slices.Sorted(slices.Values(append(s.Protocols, p.Protocol))))
		s.TargetPorts = append(s.TargetPorts, cmp.Or(valueIf(p.TargetByName, "name"), valueIf(p.Number == cmp.Or(p.Target, scenario.BackendPort), "same"), "number"))
		s.NodePorts, s.UnnamedPort, s.AppProtocol = cmp.Or(s.NodePorts, valueIf(p.NodePort != 0, "static")), p.Name == "", p.AppProtocol != ""
		s.SharedPortNumber = s.SharedPortNumber || i > 0 && p.Number == v.Ports[0].Number
	}
	return s
}

// uncoveredPairs returns the survey's property pairs that scenarios miss. A Service counts only if a probe or DNS query expects a response from it.
func uncoveredPairs(scenarios []scenario.Scenario) (open map[[2]string]bool, total int) {
	open = map[[2]string]bool{}
	for _, s := range loadSurvey() {
		for _, pair := range s.propertyPairs() {
			open[pair] = true
		}
	}
	total = len(open)
	for _, s := range scenarios {
		for i, state := range s.States {
			var answering []int
			for _, p := range state.Probes {
				if out, ok := plannedCluster.Expect(s, i, p); ok && out.Backends != 0 {
					answering = append(answering, p.Service)
				}
			}
			for q := range oracle.Answers(s.States[i : i+1]) {
				answering = append(answering, q.Service)
			}
			for _, id := range answering {
				for _, pair := range new(asSurveyed(&state, state.Service(id))).propertyPairs() {
					delete(open, pair)
				}
			}
		}
	}
	return open, total
}

var unrestrictedLifecycle = Lifecycle{Cluster: &plannedCluster, Inherit: true, CanSend: func(scenario.Probe, *oracle.Outcome) bool { return true }}

func TestEveryPairOfTheSurveyGetsTraffic(t *testing.T) {
	scenarios := slices.Concat(unrestrictedLifecycle.Surveyed(supportsEverything, ""), unrestrictedLifecycle.Surveyed(supportsEverything, spec.FeatureHeadlessService), unrestrictedLifecycle.Surveyed(supportsEverything, spec.FeatureExternalName))
	open, total := uncoveredPairs(scenarios)
	if len(open) > 0 {
		t.Errorf("no scenario has %v", slices.Collect(maps.Keys(open)))
	}
	page, err := os.ReadFile("../../../../docs/contributing/generated-checks.md")
	if row := fmt.Sprintf("| %d classes and pairs | %d |", total, len(scenarios)); err != nil || !strings.Contains(string(page), row) {
		t.Errorf("docs/contributing/generated-checks.md lacks %q (%v)", row, err)
	}
}
