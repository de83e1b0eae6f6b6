package coverage

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
)

// DNSDimension is a field that affects DNS records. There are few such fields, so their updates are listed by hand instead of generated.
type DNSDimension struct {
	Name        string
	Requirement spec.ID
	// Features are the features that the dimension needs, besides the feature of its requirement.
	Features []string
	// base adjusts the initial Service, a ClusterIP Service with one port. Each entry in steps then changes the field under test.
	base  dnsStep
	steps []dnsStep
}

type dnsStep func(*scenario.Service, *scenario.Slice)

func noChange(*scenario.Service, *scenario.Slice) {}

func toExternalName(target string) dnsStep {
	return func(v *scenario.Service, _ *scenario.Slice) {
		v.Kind, v.Families, v.Target = scenario.ExternalName, "", target
	}
}

func headlessEndpointsStep(endpoints ...scenario.Endpoint) dnsStep {
	return func(v *scenario.Service, l *scenario.Slice) { v.Kind, l.Endpoints = scenario.Headless, endpoints }
}

// headlessSelectorStep returns a step that makes the Service headless, sets its selector and removes its ports, which a headless Service may omit.
func headlessSelectorStep(selector scenario.Selector, publishNotReady bool) dnsStep {
	return func(v *scenario.Service, _ *scenario.Slice) {
		v.Kind, v.Ports, v.Selector, v.PublishNotReady = scenario.Headless, nil, selector, publishNotReady
	}
}

var headlessFeatures = []string{spec.FeatureHeadlessService}

// DNSDimensions lists the fields whose effect on DNS is tested. Each scenario updates one of them.
var DNSDimensions = []DNSDimension{
	{"spec.type", spec.ProxyDNSExternalName, []string{spec.FeatureExternalName}, noChange, []dnsStep{toExternalName("a.example.com"), noChange}},
	{"spec.externalName", spec.ProxyDNSExternalName, []string{spec.FeatureExternalName}, toExternalName("a.example.com"), []dnsStep{toExternalName("b.example.com")}},
	{"spec.ipFamilies", spec.ProxyDNSDualStack, nil, noChange, []dnsStep{func(v *scenario.Service, _ *scenario.Slice) { v.Families = "46" }, noChange}},
	{"spec.ports.port", spec.ProxyDNSSrvPort, nil, noChange, []dnsStep{func(v *scenario.Service, _ *scenario.Slice) { v.Ports[0].Number = 81 }}},
	{"spec.ports.name", spec.ProxyDNSSrvPort, nil, noChange, []dnsStep{
		func(v *scenario.Service, _ *scenario.Slice) { v.Ports[0].Name = "other" }, func(v *scenario.Service, _ *scenario.Slice) { v.Ports[0].Name = "" }, noChange,
	}},
	{"spec.ports.protocol", spec.ProxyDNSSrvPort, []string{spec.FeatureUDP}, noChange, []dnsStep{
		func(v *scenario.Service, _ *scenario.Slice) { v.Ports[0].Protocol = corev1.ProtocolUDP }, noChange,
	}},
	{"spec.selector", spec.ProxyDNSHeadless, headlessFeatures, headlessSelectorStep("", false), []dnsStep{
		headlessSelectorStep(scenario.FrontHalf, false), headlessSelectorStep(scenario.BackHalf, false),
	}},
	{"spec.publishNotReadyAddresses", spec.ProxyDNSPublishNotReady, headlessFeatures, headlessSelectorStep(scenario.BackHalf, false), []dnsStep{
		headlessSelectorStep(scenario.BackHalf, true), noChange,
	}},
	{"endpoints.addresses", spec.ProxyDNSHeadless, headlessFeatures, headlessEndpointsStep(scenario.Endpoint{Pod: 0}), []dnsStep{
		headlessEndpointsStep(scenario.Endpoint{Pod: 1}), headlessEndpointsStep(scenario.Endpoint{Pod: 1}, scenario.Endpoint{Pod: 2}), noChange,
	}},
	{"endpoints.conditions.ready", spec.ProxyDNSHeadless, headlessFeatures, headlessEndpointsStep(scenario.Endpoint{Pod: 0, Ready: new(true)}), []dnsStep{
		headlessEndpointsStep(scenario.Endpoint{Pod: 0, Ready: new(false)}), headlessEndpointsStep(scenario.Endpoint{Pod: 0}),
	}},
	{"endpoints.hostname", spec.ProxyDNSHeadlessHostnames, headlessFeatures, headlessEndpointsStep(scenario.Endpoint{}), []dnsStep{
		headlessEndpointsStep(scenario.Endpoint{Hostname: "one"}), headlessEndpointsStep(scenario.Endpoint{Hostname: "two"}), noChange,
	}},
}

// dnsQuestions are the DNS queries of every state. The check skips a query until a state has a record for it, so that no empty answer is cached.
var dnsQuestions = []scenario.Question{
	{Type: candidate.A}, {Type: candidate.AAAA}, {Type: candidate.CNAME}, {Type: candidate.A, Below: "one"}, {Type: candidate.A, Below: "two"},
	{Type: candidate.SRV, Below: "_web._tcp"}, {Type: candidate.SRV, Below: "_web._udp"}, {Type: candidate.SRV, Below: "_other._tcp"},
}

// Scenario returns a first state built by d.base, then one state for each of d.steps. Each step starts again from the base state.
func (d *DNSDimension) Scenario() (s scenario.Scenario) {
	for _, change := range append([]dnsStep{noChange}, d.steps...) {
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
