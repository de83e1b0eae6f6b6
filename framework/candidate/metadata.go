package candidate

import (
	"context"
	"errors"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/internal/util/insist"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// Metadata holds the labels and annotations that a cluster's policies require on the objects that a run creates.
type Metadata struct {
	// NamespaceLabels and NamespaceAnnotations are set on each test namespace. They override the suite's values for the same keys.
	NamespaceLabels      map[string]string `json:"namespaceLabels,omitempty"`
	NamespaceAnnotations map[string]string `json:"namespaceAnnotations,omitempty"`
	// ObjectLabels are set on each object in those namespaces, unless a check sets the same key.
	ObjectLabels map[string]string `json:"objectLabels,omitempty"`
	// NoPodSecurityLabel is true if the cluster has rejected the default PodSecurityLabel, so that CreateNamespace omits it.
	NoPodSecurityLabel bool `json:"noPodSecurityLabel,omitempty"`
}

// AddTo sets NamespaceLabels and NamespaceAnnotations on ns. It leaves RunLabel alone, because cleanup depends on it.
func (m Metadata) AddTo(ns *corev1.Namespace) {
	for key, value := range m.NamespaceLabels {
		if key != testobjects.RunLabel {
			metav1.SetMetaDataLabel(&ns.ObjectMeta, key, value)
		}
	}
	for key, value := range m.NamespaceAnnotations {
		metav1.SetMetaDataAnnotation(&ns.ObjectMeta, key, value)
	}
}

// CreateNamespace creates ns. After a rejection, it retries without PodSecurityLabel, unless NamespaceLabels sets that label: only
// host-network pods may need the label, and many clusters admit those anyway. withoutLabel reports that the label was dropped.
func (m Metadata) CreateNamespace(ctx context.Context, client insist.Creator[*corev1.Namespace], ns *corev1.Namespace) (withoutLabel bool, err error) {
	optional := ns.Labels[testobjects.PodSecurityLabel] != "" && m.NamespaceLabels[testobjects.PodSecurityLabel] == ""
	if !optional || !m.NoPodSecurityLabel {
		if _, err = insist.Create(ctx, client, ns); !optional || !mayBeAdmissionDenial(err) {
			return false, err
		}
	}
	ns = ns.DeepCopy()
	delete(ns.Labels, testobjects.PodSecurityLabel)
	_, err = insist.Create(ctx, client, ns)
	return err == nil, err
}

// mayBeAdmissionDenial reports whether admission may have denied a request. A webhook chooses its own status code and reason.
func mayBeAdmissionDenial(err error) bool {
	status, ok := errors.AsType[*apierrors.StatusError](err)
	return ok && status.Status().Code/100 == 4 && !apierrors.IsAlreadyExists(err) && !apierrors.IsTooManyRequests(err) && !insist.GaveUp(err)
}
