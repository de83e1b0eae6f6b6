package cli

import (
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/api/validate/content"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"

	"github.com/service-conformance/conformance/framework/candidate"
)

func readLoadBalancer(n *yaml.Node) (settings candidate.LoadBalancerSettings, err error) {
	err = forEachField(n, "loadBalancer", func(key, value *yaml.Node) (err error) {
		switch key.Value {
		case "class":
			settings.Class, err = readLoadBalancerClass(value)
		case "annotations":
			settings.Annotations, err = readAnnotations(value, key.Value)
		case "singleAddressPool":
			settings.SingleAddressPool, err = readAnnotations(value, key.Value)
		default:
			err = errorAt(key, "unknown field %q of loadBalancer; valid fields are class, annotations and singleAddressPool", key.Value)
		}
		return err
	})
	return settings, err
}

// isString reports whether n is a non-null scalar. Unquoted numbers and booleans count as strings, and keep their spelling.
func isString(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.ShortTag() != "!!null" }

func readLoadBalancerClass(n *yaml.Node) (string, error) {
	if !isString(n) || n.Value == "" {
		return "", errorAt(n, "class must be a name such as example.com/my-balancer; omit it for the default implementation")
	}
	if problems := content.IsLabelKey(n.Value); len(problems) > 0 {
		return "", errorAt(n, "invalid class %q: %s", n.Value, problems[0])
	}
	if strings.HasPrefix(n.Value, "service-conformance/") {
		return "", errorAt(n, "class %q is reserved for Services that must not get a load balancer; use another prefix", n.Value)
	}
	return n.Value, nil
}

func readAnnotations(n *yaml.Node, field string) (map[string]string, error) {
	annotations := map[string]string{}
	err := forEachField(n, field, func(key, value *yaml.Node) error {
		if problems := content.IsLabelKey(strings.ToLower(key.Value)); len(problems) > 0 {
			return errorAt(key, "invalid annotation key %q: %s", key.Value, problems[0])
		}
		if !isString(value) {
			return errorAt(key, "annotation %s must be a string; put its value in quotes", key.Value)
		}
		annotations[key.Value] = value.Value
		if err := apivalidation.ValidateAnnotationsSize(annotations); err != nil {
			return errorAt(key, "%v", err)
		}
		return nil
	})
	return annotations, err
}
