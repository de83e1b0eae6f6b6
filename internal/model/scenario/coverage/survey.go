package coverage

import (
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/fixtures"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// surveyedService is an entry of fixtures/survey.yaml, a survey of the Services in public Helm charts and manifests.
type surveyedService struct {
	Name, Variant, Workload                                                           string // these only identify the entry, and affect no scenario
	Type                                                                              corev1.ServiceType
	Ports                                                                             int
	Protocols                                                                         []corev1.Protocol
	TargetPorts                                                                       []string
	ClusterIP, NodePorts, Selector, Endpoints, IPFamilyPolicy                         string
	SessionAffinity, InternalTrafficPolicy, ExternalTrafficPolicy                     string
	TrafficDistribution                                                               string
	SharedPortNumber, UnnamedPort, AppProtocol, HostNetwork, PublishNotReadyAddresses bool
}

var loadSurvey = sync.OnceValue(func() (all []surveyedService) {
	var file struct {
		Projects []struct {
			Name, Category, Repository, Commit, Path string
			Options                                  []string
			Services                                 []surveyedService
		}
	}
	if err := yaml.UnmarshalStrict(fixtures.Read("survey.yaml"), &file); err != nil {
		panic(fmt.Sprintf("embedded survey.yaml: %v", err))
	}
	for _, p := range file.Projects {
		all = append(all, p.Services...)
	}
	return all
})

// propertyPairs returns all pairs of the Service's properties, such as {"ports=2", "type=NodePort"}, and each paired with itself. "ports=3" means 3 or more.
func (s *surveyedService) propertyPairs() (all [][2]string) {
	classes := []string{"type=" + string(s.Type), fmt.Sprint("ports=", min(s.Ports, 3)), fmt.Sprint("protocols=", s.Protocols), "selector=" + s.Selector}
	for _, kind := range s.TargetPorts {
		classes = append(classes, "targetPort="+kind)
	}
	for name, value := range map[string]any{
		"clusterIP": s.ClusterIP, "nodePorts": s.NodePorts, "endpoints": s.Endpoints, "ipFamilyPolicy": s.IPFamilyPolicy, "sessionAffinity": s.SessionAffinity,
		"internalTrafficPolicy": s.InternalTrafficPolicy, "externalTrafficPolicy": s.ExternalTrafficPolicy, "trafficDistribution": s.TrafficDistribution,
		"sharedPortNumber": s.SharedPortNumber, "unnamedPort": s.UnnamedPort, "appProtocol": s.AppProtocol, "hostNetwork": s.HostNetwork, "publishNotReadyAddresses": s.PublishNotReadyAddresses,
	} {
		if !slices.Contains([]any{"", false, "Cluster", "SingleStack"}, value) { // omit properties that have their default value
			classes = append(classes, fmt.Sprint(name, "=", value))
		}
	}
	slices.Sort(classes)
	for i, a := range classes {
		for _, b := range classes[i:] {
			all = append(all, [2]string{a, b})
		}
	}
	return all
}

// chooseRepresentatives greedily picks a few Services that together have every pair of properties that occurs in the given list.
func chooseRepresentatives(all []surveyedService) (chosen []surveyedService) {
	open := make([][][2]string, len(all))
	for i := range all {
		open[i] = all[i].propertyPairs()
	}
	for {
		best := 0
		for i := range open {
			if len(open[i]) > len(open[best]) {
				best = i
			}
		}
		if len(open) == 0 || len(open[best]) == 0 {
			return chosen
		}
		covered := slices.Clone(open[best])
		for i := range open {
			open[i] = slices.DeleteFunc(open[i], func(p [2]string) bool { return slices.Contains(covered, p) })
		}
		chosen = append(chosen, all[best])
	}
}

// Surveyed returns scenarios that cover every pair of Service properties in fixtures/survey.yaml, a survey of public manifests. The parameter unproxied
// selects the Services: spec.FeatureHeadlessService, spec.FeatureExternalName, or "" for Services that have a cluster IP.
func (l *Lifecycle) Surveyed(supported func(needs []spec.ID) bool, unproxied string) (scenarios []scenario.Scenario) {
	for i, s := range chooseRepresentatives(slices.DeleteFunc(slices.Clone(loadSurvey()), func(s surveyedService) bool {
		switch {
		case s.Type == corev1.ServiceTypeExternalName:
			return unproxied != spec.FeatureExternalName
		case s.ClusterIP == corev1.ClusterIPNone:
			return unproxied != spec.FeatureHeadlessService
		}
		return unproxied != ""
	})) {
		d := s.draft(supported)
		state := d.buildState(d.IPFamilies())
		var steps []Step
		state.Questions = dnsQuestions[:3]
		if unproxied == "" {
			state.Questions, state.Probes = nil, l.probePerAddressKind(&state, 0, i)
			for k := range state.Probes {
				state.Probes[k].Brief = false
			}
			for port := range d.Ports {
				addProbes(&state, scenario.Probe{From: scenario.FromPod, To: scenario.ToClusterIP, Port: port, Family: 4, Brief: true})
			}
		}
		if s.ClusterIP == "static" {
			steps = []Step{ReplaceInPlace}
		}
		scenarios = append(scenarios, l.Extend(scenario.Scenario{States: []scenario.State{state}}, i, steps...))
	}
	return scenarios
}

// draft converts the surveyed Service to a draft, leaving out the settings that the implementation does not support.
func (s *surveyedService) draft(supported func(needs []spec.ID) bool) *draft {
	var a chosenValues
	for text, has := range map[string]bool{
		"spec.type=" + string(s.Type): true, "status.loadBalancer.ingress.ip=one": true, "spec.selector=all": s.Selector != "none",
		"spec.ipFamilies=both": s.IPFamilyPolicy == "PreferDualStack", "spec.ports.nodePort=one": s.NodePorts != "", "spec.ports.targetPort=name": true,
		"spec.internalTrafficPolicy=" + s.InternalTrafficPolicy: true, "spec.externalTrafficPolicy=" + s.ExternalTrafficPolicy: true,
		"spec.sessionAffinity=" + s.SessionAffinity: true, "spec.trafficDistribution=" + s.TrafficDistribution: true,
		"spec.publishNotReadyAddresses=true": s.PublishNotReadyAddresses, "backends=host-network": s.HostNetwork, "slices=mirrored": s.Endpoints == "Endpoints",
	} {
		if has {
			_ = a.parse(text) // parse rejects the name of a default value, so that dimension simply keeps its default
		}
	}
	d, _ := a.draft(func(v *dimensionValue) bool { return supported(v.needs) })
	d.PreferDualStack = s.IPFamilyPolicy == "PreferDualStack"
	if s.Selector == "pod" && hasSelector(d) {
		d.Selector = scenario.OnePod
	}
	if s.ClusterIP == corev1.ClusterIPNone {
		d.Kind = scenario.Headless
	} else if s.Type == corev1.ServiceTypeExternalName {
		toExternalName("a.example.com")(&d.Service, nil)
	}
	s.setPorts(d)
	return d
}

func (s *surveyedService) setPorts(d *draft) {
	first := d.Ports[0]
	d.Ports, d.slicePorts = nil, nil
	for i := range min(s.Ports, 3) {
		target := s.TargetPorts[min(i, len(s.TargetPorts)-1)]
		p := scenario.Port{Protocol: s.Protocols[i%len(s.Protocols)], Number: int32(80 + i), TargetByName: first.TargetByName && target == "name"}
		switch {
		case i == 0 && target == "same":
			p.Number = scenario.BackendPort
		case i == 1 && s.SharedPortNumber:
			p.Number = d.Ports[0].Number
		}
		if i == 0 {
			p.NodePort = first.NodePort
		}
		if !s.UnnamedPort {
			p.Name = fmt.Sprint("port-", i)
		}
		if s.AppProtocol {
			p.AppProtocol = "http"
		}
		d.Ports, d.slicePorts = append(d.Ports, p), append(d.slicePorts, scenario.SlicePort{Name: new(p.Name), Protocol: p.Protocol, Number: scenario.BackendPort})
	}
}
