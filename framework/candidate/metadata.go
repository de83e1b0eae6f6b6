package candidate

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Metadata holds the labels and annotations that a cluster's policies require on the objects that a run creates.
type Metadata struct {
	// NamespaceLabels and NamespaceAnnotations are set on each test namespace. They override the suite's values for the same keys.
	NamespaceLabels      map[string]string `json:"namespaceLabels,omitempty"`
	NamespaceAnnotations map[string]string `json:"namespaceAnnotations,omitempty"`
	// ObjectLabels are set on each object in those namespaces, unless a check sets the same key.
	ObjectLabels map[string]string `json:"objectLabels,omitempty"`
}

// AddTo sets NamespaceLabels and NamespaceAnnotations on ns. It leaves RunLabel alone, because cleanup depends on it.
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
