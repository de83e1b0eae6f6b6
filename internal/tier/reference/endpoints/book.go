package endpoints

import (
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

type (
	servicePredicate = func(svc *corev1.Service) bool
	// reconcileRule computes the changes to a Service's EndpointSlices and Endpoints object.
	reconcileRule = func(t *reconciler, c *Changes)
	// podSelectionRule reports whether the Service selects a pod.
	podSelectionRule = func(t *reconciler, pod *corev1.Pod) bool
	// conditionRule sets one condition of a pod's endpoint.
	conditionRule = func(svc *corev1.Service, pod *corev1.Pod, c *discoveryv1.EndpointConditions)
	// targetPortRule resolves the targetPort of a Service port on a pod. It returns 0 if the pod lacks the port.
	targetPortRule = func(t *reconciler, p *corev1.ServicePort, pod *corev1.Pod) int32
	// hintRule returns the topology hints for the ready endpoint e. There is one such rule for each value of trafficDistribution.
	hintRule = func(t *reconciler, all []*discoveryv1.Endpoint, e *discoveryv1.Endpoint) discoveryv1.EndpointHints
	// metadataRule fills in part of the metadata for a controller's EndpointSlices. manager is the controller's managed-by label value.
	metadataRule = func(t *reconciler, manager string, f *sliceMetadata)
)

// book holds the rules of the endpoint controllers. It is read-only once in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

// Book returns the rules of the endpoint controllers with the requirements that they implement, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
