package kubelet

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// The kinds of rules.
type (
	// A telling rule says whether a pod is told of a Service.
	telling = func(pod *candidate.Pod, svc *corev1.Service) bool
)

// book is the rules of environment variables. It is read only once it is in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

// Book returns the rules of environment variables with the requirements that they follow, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
