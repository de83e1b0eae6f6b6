package kindconfig

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/util/version"
	"sigs.k8s.io/kind/pkg/apis/config/defaults"
	"sigs.k8s.io/kind/pkg/apis/config/v1alpha4"
	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// Kinds of the documents that kubeadm patches apply to.
const (
	ClusterConfiguration   = "ClusterConfiguration"
	InitConfiguration      = "InitConfiguration"
	JoinConfiguration      = "JoinConfiguration"
	KubeProxyConfiguration = "KubeProxyConfiguration"
)

// Patches are the kubeadm merge patches of one node.
type Patches struct {
	// Registration is InitConfiguration for the first control plane node, and JoinConfiguration for all other nodes.
	Registration string
	// Ignored describes what kind skips silently: patches that name another version of kubeadm's API, and extraArgs that are maps in a v1beta4 patch.
	Ignored []string

	appliedPatches []map[string]any // in the order of application
}

// PatchesOf returns the kubeadm patches that apply to node n. n must point to an element of c.Nodes.
func PatchesOf(c *v1alpha4.Cluster, n *v1alpha4.Node) (Patches, error) {
	p := Patches{Registration: JoinConfiguration}
	if i := slices.IndexFunc(c.Nodes, func(n v1alpha4.Node) bool { return n.Role == v1alpha4.ControlPlaneRole }); i >= 0 && n == &c.Nodes[i] {
		p.Registration = InitConfiguration
	}
	const group = "kubeadm.k8s.io/"
	current := group + "v1beta4"
	if Version(n.Image).LessThan(version.MajorMinor(1, 36)) {
		current = group + "v1beta3"
	}
	for _, stream := range slices.Concat(c.KubeadmConfigPatches, n.KubeadmConfigPatches) {
		for i, text := range strings.Split(stream, "\n---") { // kind splits YAML documents the same way
			if i > 0 {
				_, text, _ = strings.Cut(text, "\n")
			}
			patch, err := parsePatch(text)
			if err != nil {
				return p, fmt.Errorf("kubeadmConfigPatches: a patch is not a YAML mapping: %w", err)
			}
			if api, _ := patch["apiVersion"].(string); strings.HasPrefix(api, group) && api != current {
				p.Ignored = append(p.Ignored, fmt.Sprintf("the %v patch for %s, because the node uses %s", patch["kind"], api, current))
			} else if api == group+"v1beta4" {
				p.appliedPatches = append(p.appliedPatches, dropMapStyleExtraArgs(patch, func(key string) {
					p.Ignored = append(p.Ignored, fmt.Sprintf("%s in the %v patch, because %s takes a list of names and values", key, patch["kind"], api))
				}))
			} else {
				p.appliedPatches = append(p.appliedPatches, patch)
			}
		}
	}
	return p, nil
}

// parsedPatchCache caches parsed patches by their text, because the cluster-wide patches apply to every node. Do not modify the values.
var parsedPatchCache sync.Map

func parsePatch(text string) (patch map[string]any, err error) {
	if known, ok := parsedPatchCache.Load(text); ok {
		return known.(map[string]any), nil
	}
	if _, err := yamlfile.Parse("patch", []byte(text)); errors.Is(err, yamlfile.ErrLimit) { // ignore other errors, because kind accepts duplicate keys in a patch
		return nil, err
	}
	if err = yaml.Unmarshal([]byte(text), &patch); err == nil {
		parsedPatchCache.Store(text, patch)
	}
	return patch, err
}

// dropMapStyleExtraArgs copies a v1beta4 patch without the extraArgs that are maps instead of lists. kind also drops such maps (mergeExtraArgs).
func dropMapStyleExtraArgs(patch map[string]any, dropped func(key string)) map[string]any {
	patch = maps.Clone(patch)
	for _, key := range slices.Sorted(maps.Keys(patch)) {
		if inner, ok := patch[key].(map[string]any); ok && (key == "extraArgs" || key == "kubeletExtraArgs") {
			delete(patch, key)
			dropped(key)
		} else if ok {
			patch[key] = dropMapStyleExtraArgs(inner, dropped)
		}
	}
	return patch
}

// Version returns the Kubernetes version in the tag of a node image. If the tag contains no version, it returns the version of kind's default image.
func Version(image string) *version.Version {
	name, _, _ := strings.Cut(image, "@")
	if v, err := version.ParseGeneric(name[strings.LastIndex(name, ":")+1:]); err == nil && v.Major() == 1 {
		return v
	}
	return Version(defaults.Image)
}

// Value returns the value at path in the last patch of the given kind that sets it, or nil. The path may lead through
// extraArgs in either form: a map, or a list of names and values.
func (p Patches) Value(kind string, path ...string) any {
	for _, patch := range slices.Backward(p.appliedPatches) {
		if patch["kind"] != kind {
			continue
		}
		var value any = patch
		for _, key := range path {
			value = lookUpKey(value, key)
		}
		if value != nil {
			return value
		}
	}
	return nil
}

func lookUpKey(parent any, key string) any {
	switch parent := parent.(type) {
	case map[string]any:
		return parent[key]
	case []any:
		for _, item := range parent {
			if argument, ok := item.(map[string]any); ok && argument["name"] == key {
				return argument["value"]
			}
		}
	}
	return nil
}

// Text is like Value, but returns a string, which is empty if the value is missing or has another type.
func (p Patches) Text(kind string, path ...string) string {
	text, _ := p.Value(kind, path...).(string)
	return text
}

// NodeLabels returns the kubelet's --node-labels flag if a patch sets it. That flag overrides the labels field of the kind node.
func (p Patches) NodeLabels() string {
	return p.Text(p.Registration, "nodeRegistration", "kubeletExtraArgs", "node-labels")
}

// Tainted reports whether a patch registers the node with a NoExecute taint.
func (p Patches) Tainted() bool {
	taints, _ := p.Value(p.Registration, "nodeRegistration", "taints").([]any)
	flag := p.Text(p.Registration, "nodeRegistration", "kubeletExtraArgs", "register-with-taints")
	return strings.Contains(flag, ":NoExecute") || slices.ContainsFunc(taints, func(t any) bool { return lookUpKey(t, "effect") == "NoExecute" })
}
