package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/cli/options"
	"github.com/service-conformance/conformance/internal/run/pipeline"
	"github.com/service-conformance/conformance/internal/tier/agent/binary"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/util/scratch"
)

// noBaseImage is the value of --base-image for a run without test pods.
const noBaseImage = "none"

// policyFlags adapt the pods, namespaces and ports that a run uses to the admission and network policies of an existing cluster.
type policyFlags struct {
	baseImage, nodeSelector                             string
	tolerations, pullSecrets, resources                 []string
	namespaceLabels, namespaceAnnotations, objectLabels []string

	nodePorts, safeNodePorts, hostPorts portRangeFlag

	// Set by parse.
	podOptions cluster.PodOptions
	metadata   candidate.Metadata
}

func (f *policyFlags) options() options.Table {
	f.baseImage = cluster.DefaultBaseImage
	return options.Table{
		{Name: "base-image", Value: &f.baseImage, Help: `BusyBox image that test pods start from when there is no --agent-image, or "none" to start no pods`},
		{Name: "node-port-range", Value: &f.nodePorts.text, Help: "node port `range` of a cluster whose API server does not report it"},
		{Name: "safe-node-ports", Value: &f.safeNodePorts.text, Help: "`range` of ports on which the nodes do not listen; a cluster in use gets no other node port (default 30000-32767)"},
		{Name: "host-ports", Value: &f.hostPorts.text, Help: "`range` of ports for test pods in the host network, which must be open between the nodes (default 20000-29999)"},
		{Name: "image-pull-secret", Value: &f.pullSecrets, Help: "pull Secret to copy to the test namespaces, as `NAMESPACE/NAME`"},
		{Name: "node-selector", Value: &f.nodeSelector, Help: "label `selector` for the nodes that test pods may use"},
		{Name: "toleration", Value: &f.tolerations, Help: "also use nodes with this taint, written as `KEY[=VALUE][:EFFECT]`"},
		{Name: "pod-resources", Value: &f.resources, Help: "change the resources of test pods, such as requests.cpu=10m,limits.memory=128Mi; an empty value removes one"},
		{Name: "namespace-label", Value: &f.namespaceLabels, Help: "label for the namespaces of the run, as `KEY=VALUE`"},
		{Name: "namespace-annotation", Value: &f.namespaceAnnotations, Traits: options.Repeated, Help: "annotation for the namespaces of the run, as `KEY=VALUE`; repeat it for more"},
		{Name: "object-label", Value: &f.objectLabels, Help: "label for the Services, Pods and other objects in those namespaces, as `KEY=VALUE`"},
	}
}

func (f *policyFlags) parse() error {
	f.podOptions = cluster.PodOptions{NodeSelector: f.nodeSelector, Resources: new(cluster.DefaultResources())}
	f.metadata = candidate.Metadata{NamespaceLabels: map[string]string{}, NamespaceAnnotations: map[string]string{}, ObjectLabels: map[string]string{}}
	if _, err := name.ParseReference(f.baseImage); err != nil {
		return fmt.Errorf("--base-image: %w; name an image, or %q", err, noBaseImage)
	}
	if err := cmp.Or(f.nodePorts.parse("node-port-range", 1), f.safeNodePorts.parse("safe-node-ports", 1), f.hostPorts.parse("host-ports", minHostPorts)); err != nil {
		return err
	}
	if _, err := labels.Parse(f.nodeSelector); err != nil {
		return fmt.Errorf("--node-selector: %w", err)
	}
	for _, flag := range []struct {
		name   string
		values []string
		add    func(string) error
	}{
		{"toleration", f.tolerations, f.addToleration},
		{"image-pull-secret", f.pullSecrets, f.addPullSecret},
		{"pod-resources", f.resources, f.setResource},
		{"namespace-label", f.namespaceLabels, keyValueParser(f.metadata.NamespaceLabels, content.IsLabelValue)},
		{"namespace-annotation", f.namespaceAnnotations, keyValueParser(f.metadata.NamespaceAnnotations, func(string) []string { return nil })},
		{"object-label", f.objectLabels, f.addObjectLabel},
	} {
		for _, value := range flag.values {
			if err := flag.add(value); err != nil {
				return fmt.Errorf("--%s %q: %w", flag.name, value, err)
			}
		}
	}
	for kind, limit := range f.podOptions.Resources.Limits {
		if request := f.podOptions.Resources.Requests[kind]; request.Cmp(limit) > 0 {
			return fmt.Errorf("--pod-resources: requests.%s (%s) is above limits.%s (%s); set both", kind, &request, kind, &limit)
		}
	}
	return nil
}

// minHostPorts is the minimum size of the --host-ports range. It leaves a few ports for each worker process.
const minHostPorts = 200

// portRangeFlag is a flag with a range of ports. The range is the zero value if the flag is not set.
type portRangeFlag struct {
	text string
	spec.PortRange
}

func (f *portRangeFlag) parse(flag string, minPorts int) (err error) {
	if f.text == "" {
		return nil
	}
	if f.PortRange, err = spec.ParsePortRange(f.text); err != nil {
		return fmt.Errorf("--%s %q: write it as FIRST-LAST, within 1-65535", flag, f.text)
	}
	if f.Size() < minPorts {
		return fmt.Errorf("--%s %s: the range needs at least %d ports", flag, f.text, minPorts)
	}
	return nil
}

// firstValidationError returns the first message from Kubernetes' validation functions as an error, or nil if there is none.
func firstValidationError(messages ...[]string) error {
	if all := slices.Concat(messages...); len(all) > 0 {
		return errors.New(all[0])
	}
	return nil
}

func keyValueParser(to map[string]string, validateValue func(string) []string) func(string) error {
	return func(text string) error {
		key, value, ok := strings.Cut(text, "=")
		if !ok {
			return errors.New("write it as KEY=VALUE")
		}
		if strings.HasPrefix(key, "service-conformance/") {
			return errors.New("the run sets the keys with this prefix itself")
		}
		to[key] = value
		return firstValidationError(content.IsLabelKey(key), validateValue(value))
	}
}

func (f *policyFlags) addObjectLabel(text string) error {
	for _, prefix := range []string{"kubernetes.io/service-name=", "service.kubernetes.io/", "endpointslice.kubernetes.io/", "endpoints.kubernetes.io/"} {
		if strings.HasPrefix(text, prefix) {
			return errors.New("this label changes how Services behave, so the checks set it themselves")
		}
	}
	return keyValueParser(f.metadata.ObjectLabels, content.IsLabelValue)(text)
}

func (f *policyFlags) addToleration(text string) error {
	rest, effect, _ := strings.Cut(text, ":")
	key, value, hasValue := strings.Cut(rest, "=")
	t := corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, Value: value, Effect: corev1.TaintEffect(effect)}
	if hasValue {
		t.Operator = corev1.TolerationOpEqual
	}
	if !slices.Contains([]corev1.TaintEffect{"", corev1.TaintEffectNoSchedule, corev1.TaintEffectPreferNoSchedule, corev1.TaintEffectNoExecute}, t.Effect) {
		return errors.New("the effect must be NoSchedule, PreferNoSchedule or NoExecute")
	}
	f.podOptions.Tolerations = append(f.podOptions.Tolerations, t)
	return firstValidationError(content.IsLabelKey(key), content.IsLabelValue(value))
}

func (f *policyFlags) addPullSecret(text string) error {
	namespace, secret, ok := strings.Cut(text, "/")
	if !ok {
		return errors.New("write it as NAMESPACE/NAME")
	}
	f.podOptions.PullSecrets = append(f.podOptions.PullSecrets, types.NamespacedName{Namespace: namespace, Name: secret})
	return firstValidationError(validation.IsDNS1123Label(namespace), validation.IsDNS1123Subdomain(secret))
}

func (f *policyFlags) setResource(text string) error {
	key, value, ok := strings.Cut(text, "=")
	side, kind, _ := strings.Cut(key, ".")
	list := map[string]corev1.ResourceList{"requests": f.podOptions.Resources.Requests, "limits": f.podOptions.Resources.Limits}[side]
	if !ok || list == nil || !slices.Contains([]string{"cpu", "memory", "ephemeral-storage"}, kind) {
		return errors.New("write it as requests.RESOURCE=QUANTITY or limits.RESOURCE=QUANTITY, for cpu, memory or ephemeral-storage")
	}
	if value == "" {
		delete(list, corev1.ResourceName(kind))
		return nil
	}
	quantity, err := resource.ParseQuantity(value)
	if err != nil || quantity.Sign() < 0 {
		return errors.New("the value must be a quantity such as 100m or 64Mi")
	}
	list[corev1.ResourceName(kind)] = quantity
	return nil
}

// apply copies the policy flags into the options of a cluster.
func (f *policyFlags) apply(o *cluster.Options, p *pipeline.Plan) {
	if o.Fenced {
		// This is a kind cluster that belongs to the run, so pods need no limits. They must tolerate the taints of its control plane and extra nodes.
		o.Pods = cluster.PodOptions{
			Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}},
			Resources:   &corev1.ResourceRequirements{},
		}
		return
	}
	o.Pods, o.Metadata = f.podOptions, f.metadata
	if !p.Traffic || f.baseImage == noBaseImage {
		return
	}
	o.Pods.BaseImage = f.baseImage
	o.Pods.AgentBinary = func(ctx context.Context, architecture string) ([]byte, error) {
		dir, err := scratch.New("agent")
		if err != nil {
			return nil, err
		}
		defer dir.Remove()
		path, err := binary.Smallest(ctx, dir.Path, architecture, p.Out)
		if err != nil {
			return nil, err
		}
		return os.ReadFile(path)
	}
}
