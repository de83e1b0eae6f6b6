package plan

import (
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/service-conformance/conformance/framework/spec"
)

// Only histories send the values of this file. The fixed plan leaves them to the suite apischema, which tries each syntax on a plain Service.

// edgeTexts are at the edge of one syntax or another. Each is sent in every one of textFields.
var edgeTexts = []string{
	"a", "9", "9p-a", "1-2", "a--b", "-a", "a-", "Ab", "a_b", "a.b", "a..b", "a b", "é", "example.org/a", "example.org/A_b.c", "Example.org/a", "/a", "a/b/c",
	strings.Repeat("a", 15), strings.Repeat("a", 16), strings.Repeat("a", 63), strings.Repeat("a", 64),
}

// textField is a field whose documentation names one of the standard syntaxes of Kubernetes.
type textField struct {
	path         string
	id           spec.ID
	precondition condition
	problems     func(string) []string
	set          func(text string) edit
}

var textFields = []textField{
	{"ports.name", spec.APIPortNameSyntax, anyService, validation.IsDNS1123Label, func(text string) edit {
		return combineEdits(addPort, func(s *corev1.Service, _ *Env) { lastPort(s).Name = text })
	}},
	{"ports.targetPort", spec.APITargetPortName, hasClusterIP, validation.IsValidPortName, func(text string) edit {
		return editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].TargetPort = intstr.FromString(text) })
	}},
	{"ports.appProtocol", spec.APIAppProtocolSyntax, anyService, content.IsLabelKey, func(text string) edit {
		return editSpec(func(s *corev1.ServiceSpec) { s.Ports[0].AppProtocol = &text })
	}},
	{"selector key", spec.APISelectorSyntax, canSetSelector, content.IsLabelKey, func(text string) edit {
		return editSpec(func(s *corev1.ServiceSpec) { s.Selector = map[string]string{text: "none"} })
	}},
	{"selector value", spec.APISelectorSyntax, canSetSelector, content.IsLabelValue, func(text string) edit {
		return editSpec(func(s *corev1.ServiceSpec) { s.Selector = map[string]string{"none": text} })
	}},
	{"externalName", spec.APIExternalNameSyntax, isExternalName, validation.IsDNS1123Subdomain, func(text string) edit {
		return editSpec(func(s *corev1.ServiceSpec) { s.ExternalName = text[:min(len(text), validation.DNS1123LabelMaxLength)] }) // Kubernetes and RFC 1123 disagree on longer labels
	}},
	{"loadBalancerClass", spec.APILoadBalancerClassSyntax, allOf(not(isLoadBalancer), not(isHeadless)), content.IsLabelKey, func(text string) edit {
		return combineEdits(toLoadBalancer, setLoadBalancerClass(text))
	}},
}

// canSetSelector leaves out a headless Service without a selector, which may have two IP families even on a single-stack cluster.
func canSetSelector(s *corev1.Service) bool {
	return hasClusterIP(s) || isHeadless(s) && hasSelector(s)
}

var validTextChanges, invalidTextChanges = textChanges()

func textChanges() (valid, invalid []*Change) {
	for _, f := range textFields {
		field, _, _ := strings.Cut(f.path, " ")
		for _, text := range edgeTexts {
			what := fmt.Sprintf("%q as %s", text, f.path)
			if len(f.problems(text)) == 0 {
				valid = append(valid, newChange("set "+what, ids(f.id), f.precondition, f.set(text)))
			} else {
				invalid = append(invalid, invalidChange(field, what, f.id, f.precondition, f.set(text)))
			}
		}
	}
	return valid, invalid
}
