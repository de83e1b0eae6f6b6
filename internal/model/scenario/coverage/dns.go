package coverage

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// DNSDimension is a field that affects DNS records. There are too few of them to need a search.
type DNSDimension struct {
	Name        string
	Requirement spec.ID
	// Features are the features that the dimension needs, besides the feature of its requirement.
	Features []string
	// base prepares a ClusterIP Service with one port. Each step then changes the field.
	base  step
	steps []step
}

type step func(*scenario.Service, *scenario.Slice)

func nothing(*scenario.Service, *scenario.Slice) {}

func externalName(target string) step {
	return func(v *scenario.Service, _ *scenario.Slice) {
		v.Kind, v.Families, v.Target = scenario.ExternalName, "", target
	}
}

func headlessWith(endpoints ...scenario.Endpoint) step {
	return func(v *scenario.Service, l *scenario.Slice) { v.Kind, l.Endpoints = scenario.Headless, endpoints }
}

// headlessSelecting has no ports, which is valid for a headless Service.
func headlessSelecting(selector scenario.Selector, publishNotReady bool) step {
	return func(v *scenario.Service, _ *scenario.Slice) {
		v.Kind, v.Ports, v.Selector, v.PublishNotReady = scenario.Headless, nil, selector, publishNotReady
	}
}

var headlessFeatures = []string{spec.FeatureHeadlessService}

// DNSDimensions are updated one at a time.
var DNSDimensions = []DNSDimension{
	{"spec.type", spec.ProxyDNSExternalName, []string{spec.FeatureExternalName}, nothing, []step{externalName("a.example.com"), nothing}},
	{"spec.externalName", spec.ProxyDNSExternalName, []string{spec.FeatureExternalName}, externalName("a.example.com"), []step{externalName("b.example.com")}},
	{"spec.ipFamilies", spec.ProxyDNSDualStack, nil, nothing, []step{func(v *scenario.Service, _ *scenario.Slice) { v.Families = "46" }, nothing}},
	{"spec.ports.port", spec.ProxyDNSSrvPort, nil, nothing, []step{func(v *scenario.Service, _ *scenario.Slice) { v.Ports[0].Number = 81 }}},
	{"spec.ports.name", spec.ProxyDNSSrvPort, nil, nothing, []step{
		func(v *scenario.Service, _ *scenario.Slice) { v.Ports[0].Name = "other" }, func(v *scenario.Service, _ *scenario.Slice) { v.Ports[0].Name = "" }, nothing,
	}},
	{"spec.ports.protocol", spec.ProxyDNSSrvPort, []string{spec.FeatureUDP}, nothing, []step{
		func(v *scenario.Service, _ *scenario.Slice) { v.Ports[0].Protocol = corev1.ProtocolUDP }, nothing,
	}},
	{"spec.selector", spec.ProxyDNSHeadless, headlessFeatures, headlessSelecting("", false), []step{
		headlessSelecting(scenario.FrontHalf, false), headlessSelecting(scenario.BackHalf, false),
	}},
	{"spec.publishNotReadyAddresses", spec.ProxyDNSPublishNotReady, headlessFeatures, headlessSelecting(scenario.BackHalf, false), []step{
		headlessSelecting(scenario.BackHalf, true), nothing,
	}},
	{"endpoints.addresses", spec.ProxyDNSHeadless, headlessFeatures, headlessWith(scenario.Endpoint{Pod: 0}), []step{
		headlessWith(scenario.Endpoint{Pod: 1}), headlessWith(scenario.Endpoint{Pod: 1}, scenario.Endpoint{Pod: 2}), nothing,
	}},
	{"endpoints.conditions.ready", spec.ProxyDNSHeadless, headlessFeatures, headlessWith(scenario.Endpoint{Pod: 0, Ready: new(true)}), []step{
		headlessWith(scenario.Endpoint{Pod: 0, Ready: new(false)}), headlessWith(scenario.Endpoint{Pod: 0}),
	}},
	{"endpoints.hostname", spec.ProxyDNSHeadlessHostnames, headlessFeatures, headlessWith(scenario.Endpoint{}), []step{
		headlessWith(scenario.Endpoint{Hostname: "one"}), headlessWith(scenario.Endpoint{Hostname: "two"}), nothing,
	}},
}

// dnsQuestions are asked in every state. The check omits those that have no record in any state.
var dnsQuestions = []scenario.Question{
	{Type: candidate.A}, {Type: candidate.AAAA}, {Type: candidate.CNAME}, {Type: candidate.A, Below: "one"}, {Type: candidate.A, Below: "two"},
	{Type: candidate.SRV, Below: "_web._tcp"}, {Type: candidate.SRV, Below: "_web._udp"}, {Type: candidate.SRV, Below: "_other._tcp"},
}

// Scenario starts with the base, and applies each step to a fresh copy of it.
func (d *DNSDimension) Scenario() (s scenario.Scenario) {
	for _, change := range append([]step{nothing}, d.steps...) {
		v := scenario.Service{Families: "4", Ports: []scenario.Port{{Name: "web", Protocol: corev1.ProtocolTCP, Number: 80}}}
		l := scenario.Slice{Family: 4, Ports: []scenario.SlicePort{{Name: new("web"), Protocol: corev1.ProtocolTCP, Number: 80}}}
		d.base(&v, &l)
		change(&v, &l)
		state := scenario.State{Services: []scenario.Service{v}, Questions: dnsQuestions}
		if l.Endpoints != nil {
			state.Slices = []scenario.Slice{l}
		}
		s.States = append(s.States, state)
	}
	return s
}
