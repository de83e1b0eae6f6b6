package dns

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

type (
	// findServiceRule returns the Service with the given name and namespace, or nil.
	findServiceRule = func(z *Zone, name, namespace string) *corev1.Service
	// recordsRule returns the records of a name, and whether the name exists.
	recordsRule = func(z *Zone, q *query) (records []candidate.Record, exists bool)
)

// book holds the rules of DNS-based service discovery. It is read-only once in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

// Book returns the rules of DNS-based service discovery with the requirements that they implement, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
