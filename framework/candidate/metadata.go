package candidate

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Metadata is what the policies of a cluster require on the objects of a run.
type Metadata struct {
	// NamespaceLabels and NamespaceAnnotations are set on each namespace, in place of the run's own value for the same key.
	NamespaceLabels      map[string]string `json:"namespaceLabels,omitempty"`
	NamespaceAnnotations map[string]string `json:"namespaceAnnotations,omitempty"`
	// ObjectLabels are set on each object in those namespaces, unless a check sets the same key.
	ObjectLabels map[string]string `json:"objectLabels,omitempty"`
}

// AddTo sets the labels and annotations for namespaces. It leaves RunLabel alone, because cleanup depends on it.
func (m Metadata) AddTo(ns *corev1.Namespace) {
	for key, value := range m.NamespaceLabels {
		if key != RunLabel {
			metav1.SetMetaDataLabel(&ns.ObjectMeta, key, value)
		}
	}
	for key, value := range m.NamespaceAnnotations {
		metav1.SetMetaDataAnnotation(&ns.ObjectMeta, key, value)
	}
}
