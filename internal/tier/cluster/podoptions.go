package cluster

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
)

// PodOptions say where and how test pods run.
type PodOptions struct {
	// BaseImage is an image with BusyBox, such as DefaultBaseImage. Without Options.AgentImage, test pods start from it
	// and receive the agent from AgentBinary. If BaseImage or AgentBinary is then unset, the run sends no traffic.
	BaseImage string
	// AgentBinary returns a static Linux binary of the agent for an architecture, given as a GOARCH value.
	AgentBinary func(ctx context.Context, architecture string) ([]byte, error) `json:"-"`
	// NodeSelector is a label selector for the nodes that test pods may use. Empty selects all.
	NodeSelector string
	// Tolerations are set on test pods. A node with a NoSchedule or NoExecute taint that they do not tolerate is not used.
	Tolerations []corev1.Toleration
	// PullSecrets are image pull Secrets, which are copied to each namespace that has test pods.
	PullSecrets []types.NamespacedName
	// Resources are set on each test pod. nil selects DefaultResources.
	Resources *corev1.ResourceRequirements
}

// DefaultResources returns the resources of a test pod. The requests are small because pods are bound to nodes that may
// be nearly full. The limits leave room for the largest batch of probes.
func DefaultResources() corev1.ResourceRequirements {
	return corev1.ResourceRequirements{
		Requests: corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("5m"), corev1.ResourceMemory: resource.MustParse("16Mi")},
		Limits:   corev1.ResourceList{corev1.ResourceCPU: resource.MustParse("500m"), corev1.ResourceMemory: resource.MustParse("256Mi")},
	}
}

func (o *PodOptions) resources() corev1.ResourceRequirements {
	if o.Resources == nil {
		return DefaultResources()
	}
	return *o.Resources
}
