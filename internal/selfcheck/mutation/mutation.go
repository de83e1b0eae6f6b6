// Package mutation injects mechanical faults into kube-proxy by altering what the API server sends to it. The faults are
// enumerated from the API types, so that nobody chooses them. hack/mutations measures how many the proxy suite catches.
package mutation

import (
	"fmt"
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// Kind is a kind of mutation. The name of a mutation starts with it.
type Kind string

// The kinds of mutation.
const (
	// Freeze keeps Field at the value that the object, or the list item, had when it was first seen.
	Freeze Kind = "freeze"
	// Hide replaces Field by its default wherever When is set.
	Hide Kind = "hide"
	// Cut leaves only the first N items in the list Field.
	Cut Kind = "cut"
	// DropDeletion keeps an object that is deleted while When is set.
	DropDeletion Kind = "drop deletion"
	// DropRecreation ignores an object that takes the name of one that was deleted while When was set.
	DropRecreation Kind = "drop recreation"
	// DropChange ignores the Nth change of an object, until the next one. Only changes count before or after which When is set.
	DropChange Kind = "drop change"
	// Ignore replaces the affinity, its timeout or a traffic policy by its default, under a condition or on one item of a list.
	Ignore Kind = "ignore"
)

// Kinds returns the kinds in the order of All.
func Kinds() []Kind {
	return []Kind{Freeze, Hide, Cut, DropDeletion, DropRecreation, DropChange, Ignore}
}

// Mutation is one fault. Its kind says which of the other fields it has.
type Mutation struct {
	Name string
	Kind Kind
	// Object is the API kind that it alters.
	Object string
	// Field is nil if it drops an event.
	Field *Field
	// When is the field that must have a value other than its default, or nil.
	When *Field
	N    int

	// An Ignore mutation has one of these.
	condition *predicate
	position  *position
}

var all = append(enumerate(), ignoreMutations()...)

// All returns every mutation, in a stable order.
func All() []*Mutation { return slices.Clone(all) }

// Named returns the mutation with that name, or nil.
func Named(name string) *Mutation {
	if i := slices.IndexFunc(all, func(m *Mutation) bool { return m.Name == name }); i >= 0 {
		return all[i]
	}
	return nil
}

func enumerate() (found []*Mutation) {
	add := func(m Mutation, name string) {
		if m.Name = string(m.Kind) + " " + name; m.When != nil {
			m.Name += " when " + m.When.Path
		}
		found = append(found, &m)
	}
	for _, f := range fields {
		if f.role != immutable {
			add(Mutation{Kind: Freeze, Object: f.Kind, Field: f}, f.String())
		}
		for _, when := range conditions[f.Kind] {
			if f.role == optional && when != nil && when != f {
				add(Mutation{Kind: Hide, Object: f.Kind, Field: f, When: when}, f.String())
			}
		}
		for _, n := range cutLengths {
			if f.isList && (n == 1 || !slices.Contains(onePerFamily, f.String())) {
				add(Mutation{Kind: Cut, Object: f.Kind, Field: f, N: n}, fmt.Sprintf("%s after %d", f, n))
			}
		}
	}
	for _, kind := range []string{service, endpointSlice} { // kube-proxy watches only its own Node, and exits when that is deleted
		for _, when := range conditions[kind] {
			add(Mutation{Kind: DropDeletion, Object: kind, When: when}, "of "+kind)
			add(Mutation{Kind: DropRecreation, Object: kind, When: when}, "of "+kind)
			for _, n := range droppedChanges {
				add(Mutation{Kind: DropChange, Object: kind, When: when, N: n}, fmt.Sprintf("%d of %s", n, kind))
			}
		}
	}
	slices.SortStableFunc(found, func(a, b *Mutation) int { return slices.Index(Kinds(), a.Kind) - slices.Index(Kinds(), b.Kind) })
	return found
}

// conditions holds the values of When for each API kind, starting with nil.
var conditions = func() map[string][]*Field {
	byKind := map[string][]*Field{service: {nil}, endpointSlice: {nil}, node: {nil}}
	for _, f := range fields {
		if f.role != essential {
			byKind[f.Kind] = append(byKind[f.Kind], f)
		}
	}
	return byKind
}()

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

// edits returns what a mutation of a field would change in o, and adds the values that it sees for the first time to h.
func (m *Mutation) edits(o object, h history) (edits []edit) {
	holders := m.Field.holders(o)
	switch m.Kind {
	case Freeze:
		for i, id := range m.Field.identities(holders) {
			value, at := m.Field.get(holders[i]), slot{m.Field, id}
			if first, seen := h[at]; !seen {
				h[at] = value
			} else if !reflect.DeepEqual(first, value) {
				edits = append(edits, edit{holders[i], first})
			}
		}
	case Hide:
		if !isSet(m.When, o) {
			return nil
		}
		sameItem := slices.Equal(m.Field.list, m.When.list)
		for _, holder := range holders {
			if m.Field.get(holder) != nil && (!sameItem || m.When.get(holder) != nil) {
				edits = append(edits, edit{holder: holder})
			}
		}
	case Cut:
		for _, holder := range holders {
			if list, _ := m.Field.get(holder).([]any); len(list) > m.N {
				edits = append(edits, edit{holder, list[:m.N]})
			}
		}
	}
	return edits
}

// apply mutates a field of o, and reports whether that changed it.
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
