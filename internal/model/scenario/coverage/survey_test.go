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

func anything([]spec.ID) bool { return true }

func when(is bool, value string) string {
	if is {
		return value
	}
	return ""
}

// asSurveyed describes a Service of a scenario in the terms of the survey.
func asSurveyed(state *scenario.State, v *scenario.Service) surveyed {
	alias := v.Kind == scenario.ExternalName
	s := surveyed{
		Type: cmp.Or(corev1.ServiceType(when(alias, "ExternalName")), v.Type, corev1.ServiceTypeClusterIP), Ports: len(v.Ports),
		ClusterIP: when(v.Kind == scenario.Headless, "None") + when(v.Inherits != nil, "static"), Selector: when(v.Selector == "", "none") + when(v.Selector == scenario.OnePod, "pod"),
		Endpoints: cmp.Or(when(v.Mirrored, "Endpoints"), when(v.Selector == "" && !alias, "EndpointSlice")), IPFamilyPolicy: when(v.PreferDualStack, "PreferDualStack"),
		SessionAffinity: when(v.Affinity, "ClientIP"), InternalTrafficPolicy: when(v.InternalLocal, "Local"), ExternalTrafficPolicy: when(v.ExternalLocal, "Local"),
		TrafficDistribution: v.Distribution, HostNetwork: state.InHostNetwork(v), PublishNotReadyAddresses: v.PublishNotReady,
	}
	for i, p := range v.Ports {
		s.Protocols = slices.Compact(slices.Sorted(slices.Values(append(s.Protocols, p.Protocol))))
		s.TargetPorts = append(s.TargetPorts, cmp.Or(when(p.TargetByName, "name"), when(p.Number == cmp.Or(p.Target, scenario.BackendPort), "same"), "number"))
		s.NodePorts, s.UnnamedPort, s.AppProtocol = cmp.Or(s.NodePorts, when(p.NodePort != 0, "static")), p.Name == "", p.AppProtocol != ""
		s.SharedPortNumber = s.SharedPortNumber || i > 0 && p.Number == v.Ports[0].Number
	}
	return s
}

// uncoveredPairs counts a Service only in a state in which a probe or query must get an answer from it.
func uncoveredPairs(scenarios []scenario.Scenario) (open map[[2]string]bool, total int) {
	open = map[[2]string]bool{}
	for _, s := range survey() {
		for _, pair := range s.pairs() {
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
				for _, pair := range new(asSurveyed(&state, state.Service(id))).pairs() {
					delete(open, pair)
				}
			}
		}
	}
	return open, total
}

var unrestricted = Lifecycle{Cluster: &plannedCluster, Inherit: true, CanSend: func(scenario.Probe, *oracle.Outcome) bool { return true }}

func TestEveryPairOfTheSurveyGetsTraffic(t *testing.T) {
	scenarios := slices.Concat(unrestricted.Surveyed(anything, ""), unrestricted.Surveyed(anything, spec.FeatureHeadlessService), unrestricted.Surveyed(anything, spec.FeatureExternalName))
	open, total := uncoveredPairs(scenarios)
	if len(open) > 0 {
		t.Errorf("no scenario has %v", slices.Collect(maps.Keys(open)))
	}
	page, err := os.ReadFile("../../../../docs/contributing/generated-checks.md")
	if row := fmt.Sprintf("| %d classes and pairs | %d |", total, len(scenarios)); err != nil || !strings.Contains(string(page), row) {
		t.Errorf("docs/contributing/generated-checks.md lacks %q (%v)", row, err)
	}
}
