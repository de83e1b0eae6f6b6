package cluster

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// cniPlugins is the set of CNI plugins that the cluster seems to run, inferred from pods and nodes because no API lists them.
type cniPlugins map[string]bool

// addPod records the DaemonSet and the image of a pod that mounts its node's CNI configuration or binaries.
func (found cniPlugins) addPod(p *corev1.Pod) {
	owner := metav1.GetControllerOf(p)
	if owner == nil || owner.Kind != "DaemonSet" || len(p.Spec.Containers) == 0 {
		return
	}
	for _, v := range p.Spec.Volumes {
		if v.HostPath != nil && (strings.Contains(v.HostPath.Path, "/cni/net.d") || strings.Contains(v.HostPath.Path, "/cni/bin")) {
			image, _, _ := strings.Cut(p.Spec.Containers[0].Image, "@")
			found[owner.Name+" ("+path.Base(image)+")"] = true // omit the registry, which may be private
		}
	}
}

// addNode detects flannel from a node annotation, because k3s runs flannel without pods.
func (found cniPlugins) addNode(n *corev1.Node) {
	if backend := n.Annotations["flannel.alpha.coreos.com/backend-type"]; backend != "" {
		found["flannel with "+backend] = true
	}
}

func (found cniPlugins) String() string {
	return cmp.Or(strings.Join(slices.Sorted(maps.Keys(found)), ", "), "not identified")
}
