package endpoints

import (
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// The kinds of rules.
type (
	// An asking rule is a question about a Service.
	asking = func(svc *corev1.Service) bool
	// A settling rule says what becomes of the EndpointSlices and the Endpoints object of a Service.
	settling = func(t *task, c *Changes)
	// A selecting rule says whether a pod is one of the Service.
	selecting = func(t *task, pod *corev1.Pod) bool
	// A conditioning rule sets a condition of the endpoint that a pod is.
	conditioning = func(svc *corev1.Service, pod *corev1.Pod, c *discoveryv1.EndpointConditions)
	// A numbering rule returns the number of a Service port at a pod, 0 if the pod does not have the port.
	numbering = func(t *task, p *corev1.ServicePort, pod *corev1.Pod) int32
	// A distributing rule returns the hints of one of the ready endpoints for a value of trafficDistribution.
	distributing = func(t *task, all []*discoveryv1.Endpoint, e *discoveryv1.Endpoint) discoveryv1.EndpointHints
	// A forming rule adds to what all slices of one controller have in common.
	forming = func(t *task, manager string, f *form)
)

// book is the rules of endpoints. It is read only once it is in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

// Book returns the rules of endpoints with the requirements that they follow, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
