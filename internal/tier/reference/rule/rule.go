// Package rule defines the unit that the reference implementation is built from: a named function that cites the requirements it
// implements. Start at Rule.
//
// Each package of the reference keeps its rules in a struct called a book. A fault edits the book before use: it replaces, wraps or
// disables a rule, or adds one to a list. The rules therefore read like the specification, and contain no code for faults.
package rule

import (
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Rule is one rule of the specification. F is the type of the function that applies it. Faults modify a Rule only before its
// first use. After that it is read-only, and safe for concurrent use.
type Rule[F any] struct {
	// Name says what the rule does, in kebab-case, such as "port-names-unique". It is unique among the rules of a package.
	Name string
	// Cites lists the requirements that the rule implements. It is never empty.
	Cites []spec.ID
	// Do applies the rule.
	Do F
}

// New returns a rule whose function implements the cited requirements.
func New[F any](name string, do F, cites ...spec.ID) Rule[F] {
	return Rule[F]{Name: name, Cites: cites, Do: do}
}

// Replace sets the rule's function.
func (r *Rule[F]) Replace(do F) { r.Do = do }

// Wrap replaces the rule's function with around(right), where right is the current function, usually the correct implementation.
func (r *Rule[F]) Wrap(around func(right F) F) { r.Do = around(r.Do) }

// Off makes the rule do nothing and return zero values.
func (r *Rule[F]) Off() {
	t := reflect.TypeFor[F]()
	nothing := make([]reflect.Value, t.NumOut())
	for i := range nothing {
		nothing[i] = reflect.Zero(t.Out(i))
	}
	r.Do = reflect.MakeFunc(t, func([]reflect.Value) []reflect.Value { return nothing }).Interface().(F)
}

// Before returns a copy of list with a rule inserted before the named rule. It panics if the name is not in the list.
func Before[F any](list []Rule[F], name string, other Rule[F]) []Rule[F] {
	return slices.Insert(slices.Clone(list), mustFindIndex(list, name), other)
}

// After returns a copy of list with a rule inserted after the named rule. It panics if the name is not in the list.
func After[F any](list []Rule[F], name string, other Rule[F]) []Rule[F] {
	return slices.Insert(slices.Clone(list), mustFindIndex(list, name)+1, other)
}

// Find returns the named rule for editing. It panics if there is none, because a fault that edits nothing is a programming error.
func Find[F any](list []Rule[F], name string) *Rule[F] { return &list[mustFindIndex(list, name)] }

func mustFindIndex[F any](list []Rule[F], name string) int {
	i := slices.IndexFunc(list, func(r Rule[F]) bool { return r.Name == name })
	if i < 0 {
		panic("there is no rule " + name)
	}
	return i
}

// Entry describes a rule for display.
type Entry struct {
	// Name of the rule.
	Name string
	// Cites lists the requirements that the rule implements.
	Cites []spec.ID
}
