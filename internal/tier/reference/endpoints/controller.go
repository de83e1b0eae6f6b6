// Package endpoints implements the reference's endpoint controllers as stateless functions. Start at Rules.Reconcile, which
// computes the EndpointSlices and the Endpoints object that a Service should have, given its pods and the existing objects.
//
// The package is an independent reading of KEP-752 (EndpointSlices), KEP-1672 (terminating endpoints), KEP-4444 and
// KEP-3015 (traffic distribution), KEP-2433 (topology hints) and the documentation of Services.
package endpoints

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// The values of the label endpointslice.kubernetes.io/managed-by of generated EndpointSlices.
const (
	Manager       = "endpointslice-controller.k8s.io"
	MirrorManager = "endpointslicemirroring-controller.k8s.io"
)

// Rules implements the endpoint controllers. It is safe for concurrent use.
type Rules struct{ *book }

// State is the input of Reconcile, which does not modify it.
type State struct {
	Service *corev1.Service
	// Pods lists all pods in the Service's namespace, selected or not, in a stable order.
	Pods []*corev1.Pod
	// Endpoints is the Endpoints object with the name of the Service; nil if there is none.
	Endpoints *corev1.Endpoints
	// Existing lists the EndpointSlices that are labeled with the Service's name or owned by it, whoever manages them.
	Existing []*discoveryv1.EndpointSlice
	// Node returns the named Node, or nil. Nodes returns all Nodes.
	Node  func(name string) *corev1.Node
	Nodes func() []*corev1.Node
}

// reconciler holds the state for reconciling one Service. Its State.Pods contains only the pods that the Service selects.
type reconciler struct {
	*book
	State
	generatedSlices, mirroredSlices []*discoveryv1.EndpointSlice // the existing slices of the EndpointSlice controller and of the mirroring controller
}

// Changes are the writes that a reconciliation needs. New slices have a generateName instead of a name, and updated ones are copies.
type Changes struct {
	Create, Update, Delete []*discoveryv1.EndpointSlice
	// Endpoints is the desired state of the Endpoints object; nil leaves it as it is.
	Endpoints *corev1.Endpoints
}

// Reconcile returns the changes that bring a Service's EndpointSlices and Endpoints object up to date. Slices that are
// already correct are left alone.
func (r *Rules) Reconcile(state *State) *Changes {
	t := &reconciler{book: r.book, State: *state}
	t.Pods = t.selectedPods()
	for _, slice := range t.Existing {
		switch {
		case slice.Labels[discoveryv1.LabelManagedBy] == MirrorManager:
			t.mirroredSlices = append(t.mirroredSlices, slice)
		case isManagedSlice.In(t.book).Do(t.Service, slice):
			t.generatedSlices = append(t.generatedSlices, slice)
		}
	}
	c := &Changes{}
	switch {
	case isExternalName.In(t.book).Do(t.Service):
		c.Delete = slices.Concat(t.generatedSlices, t.mirroredSlices)
	case hasSelector.In(t.book).Do(t.Service):
		reconcileWithSelector.In(t.book).Do(t, c)
	default:
		reconcileWithoutSelector.In(t.book).Do(t, c)
	}
	return c
}

var (
	isExternalName = rulebook.Rule(registry, "endpoints-none-for-external-name", func(svc *corev1.Service) bool {
		return svc.Spec.Type == corev1.ServiceTypeExternalName
	}, spec.ProxyExternalNameNoEndpoints)

	// A Service with a selector has EndpointSlices and an Endpoints object of the pods that it selects.
	reconcileWithSelector = rulebook.Rule(registry, "endpoints-of-selected-pods", func(t *reconciler, c *Changes) {
		c.planSlices(t.generatedSlices, t.groupPodEndpoints(), t.sliceMetadataFor(Manager))
		c.Delete = append(c.Delete, t.mirroredSlices...)
		c.Endpoints = t.desiredEndpointsObject()
	}, spec.ProxySelectorAllLabels, spec.ProxySliceLabels, spec.ProxySelectorAdded, spec.ProxyOddPodHarmless, spec.ProxyManyPorts, spec.ProxyEndpointsSettle, spec.ProxySlicesRestored)

	// Without a selector, only slices mirrored from the Endpoints object are updated. Slices left from a removed selector stay, as the user may want them.
	reconcileWithoutSelector = rulebook.Rule(registry, "endpoints-without-selector", func(t *reconciler, c *Changes) {
		c.planSlices(t.mirroredSlices, t.groupMirroredEndpoints(), t.sliceMetadataFor(MirrorManager))
	}, spec.ProxySelectorlessUntouched, spec.ProxySelectorlessEndpointsMirrored)

	// The managed-by label determines which controller manages a slice.
	isManagedSlice = rulebook.Rule(registry, "endpoints-slice-of-controller", func(_ *corev1.Service, slice *discoveryv1.EndpointSlice) bool {
		return slice.Labels[discoveryv1.LabelManagedBy] == Manager
	}, spec.ProxySliceLabels, spec.ProxySelectorlessUntouched)
)

// Generated reports whether the EndpointSlice controller or the mirroring controller manages the slice.
func Generated(slice *discoveryv1.EndpointSlice) bool {
	switch slice.Labels[discoveryv1.LabelManagedBy] {
	case Manager, MirrorManager:
		return true
	}
	return false
}
