// Package mutation injects mechanical faults into kube-proxy by altering what the API server sends to it. The faults are
// enumerated from the API types, so that nobody chooses them. hack/mutations measures how many the proxy suite catches.
package mutation

import (
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Mutation is one fault. Without When it freezes Field: the proxy keeps seeing the value that the object, or the list item,
// had when it was first seen. With When it hides Field wherever When is set to a value other than its default.
type Mutation struct {
	// Name is "freeze KIND FIELD" or "hide KIND FIELD when FIELD".
	Name        string
	Field, When *Field
}

var all = enumerate()

// All returns every mutation, in a stable order.
func All() []*Mutation { return slices.Clone(all) }

// Named returns the mutation with that name, or nil.
func Named(name string) *Mutation {
	if i := slices.IndexFunc(all, func(m *Mutation) bool { return m.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

func enumerate() []*Mutation {
	var frozen, hidden []*Mutation
	for _, f := range fields {
		if f.role != immutable {
			frozen = append(frozen, &Mutation{Name: "freeze " + f.String(), Field: f})
		}
		for _, when := range fields {
			if f.role == optional && when.role != essential && when.Kind == f.Kind && when != f {
				hidden = append(hidden, &Mutation{Name: "hide " + f.String() + " when " + when.Path, Field: f, When: when})
			}
		}
	}
	return append(frozen, hidden...)
}

// history holds the first value of each field of one object, by the identity of its holder.
type history map[slot]any

type slot struct {
	field  *Field
	holder string
}

// edit is a new value for the mutated field in one holder.
type edit struct {
	holder object
	value  any
}

// edits returns what the mutation would change in o, and adds the values that it sees for the first time to h.
func (m *Mutation) edits(o object, h history) (edits []edit) {
	holders := m.Field.holders(o)
	if m.When == nil {
		for i, id := range m.Field.identities(holders) {
			value, at := m.Field.get(holders[i]), slot{m.Field, id}
			if first, seen := h[at]; !seen {
				h[at] = value
			} else if !reflect.DeepEqual(first, value) {
				edits = append(edits, edit{holders[i], first})
			}
		}
		return edits
	}
	isSet := func(holder object) bool { return m.When.get(holder) != nil }
	if !slices.ContainsFunc(m.When.holders(o), isSet) {
		return nil
	}
	sameItem := slices.Equal(m.Field.list, m.When.list)
	for _, holder := range holders {
		if m.Field.get(holder) != nil && (!sameItem || isSet(holder)) {
			edits = append(edits, edit{holder: holder})
		}
	}
	return edits
}

// apply mutates o, and reports whether that changed it.
func (m *Mutation) apply(o object, h history) bool {
	edits := m.edits(o, h)
	for _, e := range edits {
		m.Field.set(e.holder, e.value)
	}
	// The API server guarantees a timeout with ClientIP affinity, and kube-proxy panics without one.
	if affinity, _, _ := unstructured.NestedString(o, "spec", "sessionAffinity"); affinity == string(corev1.ServiceAffinityClientIP) {
		timeout := []string{"spec", "sessionAffinityConfig", "clientIP", "timeoutSeconds"}
		if _, found, _ := unstructured.NestedFieldNoCopy(o, timeout...); !found {
			_ = unstructured.SetNestedField(o, float64(corev1.DefaultClientIPServiceAffinitySeconds), timeout...) // as in Field.set
		}
	}
	return len(edits) > 0
}
