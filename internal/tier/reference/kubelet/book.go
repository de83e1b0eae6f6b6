package kubelet

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

type (
	// podServicePredicate reports whether a pod gets environment variables for a Service.
	podServicePredicate = func(pod *candidate.Pod, svc *corev1.Service) bool
)

// book holds the rules for Service environment variables. It is read-only once in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

// Book returns the rules for Service environment variables with the requirements that they implement, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
