package dns

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/rulebook"
)

// The kinds of rules.
type (
	// A finding rule returns the Service of a name, and nil if the name is of none.
	finding = func(z *Zone, name, namespace string) *corev1.Service
	// A recording rule returns the records of a name, and whether the name exists.
	recording = func(z *Zone, q *query) (records []candidate.Record, exists bool)
)

// book is the rules of DNS-based service discovery. It is read only once it is in use.
type book rulebook.Book

var registry = rulebook.NewRegistry[book](rule.Pure{})

// Book returns the rules of DNS-based service discovery with the requirements that they follow, sorted by name.
func Book() []rule.Entry { return rule.Entries(registry.NewBook()) }
