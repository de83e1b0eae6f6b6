package endpoints

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// sliceMetadata is the metadata that a controller sets on all its EndpointSlices for one Service.
type sliceMetadata struct {
	namespace, namePrefix string
	labels                map[string]string
	annotations           map[string]string
	owners                []metav1.OwnerReference
}

// sliceMetadataFor returns the metadata for the slices of the named controller.
func (t *reconciler) sliceMetadataFor(manager string) *sliceMetadata {
	f := &sliceMetadata{namespace: t.Service.Namespace, namePrefix: sliceNamePrefix(t.Service.Name), labels: map[string]string{}}
	rules := generatedSliceMetadataRules.In(t.book)
	if manager == MirrorManager {
		rules = mirroredSliceMetadataRules.In(t.book)
	}
	for _, list := range [][]rule.Rule[metadataRule]{rules, commonSliceMetadataRules.In(t.book)} {
		for i := range list {
			list[i].Do(t, manager, f)
		}
	}
	return f
}

var generatedSliceMetadataRules = rulebook.List(registry, copyServiceLabels, setHeadlessLabel)

var mirroredSliceMetadataRules = rulebook.List(registry, copyEndpointsMetadata)

// commonSliceMetadataRules applies both to slices generated from pods and to slices mirrored from an Endpoints object.
var commonSliceMetadataRules = rulebook.List(registry, setOwnerReference, setServiceNameLabel, setManagedByLabel)

var (
	copyServiceLabels = rule.New("endpoints-slice-has-labels-of-service", func(t *reconciler, _ string, f *sliceMetadata) {
		maps.Copy(f.labels, t.Service.Labels)
	}, spec.ProxySliceLabels)

	// The headless label is set if clusterIP is None. It is never copied from the Service's labels.
	setHeadlessLabel = rule.New("endpoints-slice-headless-label", func(t *reconciler, _ string, f *sliceMetadata) {
		delete(f.labels, corev1.IsHeadlessService)
		if t.Service.Spec.ClusterIP == corev1.ClusterIPNone {
			f.labels[corev1.IsHeadlessService] = ""
		}
	}, spec.ProxySliceHeadlessLabel)

	// Mirrored slices inherit the labels and annotations of the Endpoints object, except the last-applied and trigger-time annotations.
	copyEndpointsMetadata = rule.New("endpoints-slice-has-metadata-of-object", func(t *reconciler, _ string, f *sliceMetadata) {
		if e := t.Endpoints; e != nil {
			maps.Copy(f.labels, e.Labels)
			f.annotations = maps.Clone(e.Annotations)
			delete(f.annotations, corev1.LastAppliedConfigAnnotation)
			delete(f.annotations, corev1.EndpointsLastChangeTriggerTime)
		}
	}, spec.ProxySelectorlessEndpointsMirrored)

	// A generated slice is owned by the Service, and a mirrored slice by the Endpoints object.
	setOwnerReference = rule.New("endpoints-slice-owned", func(t *reconciler, manager string, f *sliceMetadata) {
		switch {
		case manager == Manager:
			f.owners = []metav1.OwnerReference{*metav1.NewControllerRef(t.Service, corev1.SchemeGroupVersion.WithKind("Service"))}
		case t.Endpoints != nil:
			f.owners = []metav1.OwnerReference{*metav1.NewControllerRef(t.Endpoints, corev1.SchemeGroupVersion.WithKind("Endpoints"))}
		}
	}, spec.ProxySliceLabels)

	setServiceNameLabel = rule.New("endpoints-slice-names-service", func(t *reconciler, _ string, f *sliceMetadata) {
		f.labels[discoveryv1.LabelServiceName] = t.Service.Name
	}, spec.ProxySliceLabels)

	setManagedByLabel = rule.New("endpoints-slice-names-controller", func(_ *reconciler, manager string, f *sliceMetadata) {
		f.labels[discoveryv1.LabelManagedBy] = manager
	}, spec.ProxySliceLabels)
)

func (f *sliceMetadata) applyTo(slice *discoveryv1.EndpointSlice) {
	slice.TypeMeta = metav1.TypeMeta{APIVersion: discoveryv1.SchemeGroupVersion.String(), Kind: "EndpointSlice"}
	slice.Namespace = f.namespace
	if slice.Name == "" {
		slice.GenerateName = f.namePrefix
	}
	slice.Labels, slice.Annotations, slice.OwnerReferences = maps.Clone(f.labels), maps.Clone(f.annotations), slices.Clone(f.owners)
}

// sliceNamePrefix returns the generateName for the slices of a Service.
func sliceNamePrefix(service string) string { return strings.TrimRight(service, "-.") + "-" }
