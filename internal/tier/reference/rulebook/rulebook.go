// Package rulebook declares the rules and faults (deliberate bugs) of the reference implementation.
//
// Declaring a rule adds it to a Registry and returns a typed handle. Reference implementations with different faults share a process, so each
// has its own copy of the rules, a Book, and the handle finds the rule in that Book:
//
//	var aliasFollowed = rulebook.Rule(registry, "dns-alias-followed", func() bool { return true }, spec.ProxyDNSExternalNameFollowed)
//
//	aliasFollowed.In(b).Do()  // apply it
//	aliasFollowed.In(b).Off() // edit it, in a fault
//
// The order of declarations has no effect. Rules that run in sequence are made with rule.New and ordered by a List.
// A rule that refers to its own handle causes an initialization cycle, so pass a recursive rule its next step as an argument.
package rulebook

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

// Book is one reference implementation's copy of the rules in a Registry. Faults (deliberate bugs) edit the copy, and it is read-only afterwards. Each Registry
// has its own type defined from Book, so using a handle with the wrong book does not compile.
type Book = struct{ entries rule.Declared }

// Registry holds the rule declarations that each Book of type B copies. Declare rules only in the initializers of package variables.
type Registry[B ~Book] struct {
	entryCopiers []func() any
}

// NewRegistry returns an empty Registry. The parameter pure lists the types of the rule functions that depend only on their arguments.
func NewRegistry[B ~Book](pure rule.Pure) *Registry[B] {
	return &Registry[B]{[]func() any{func() any { return &pure }}}
}

// NewBook returns a copy of the declared rules. Do not call it while package variables are being initialized.
func (r *Registry[B]) NewBook() *B {
	entries := make(rule.Declared, len(r.entryCopiers))
	for i, copier := range r.entryCopiers {
		entries[i] = copier()
	}
	return &B{entries}
}

func (r *Registry[B]) add(copier func() any) (index int) {
	r.entryCopiers = append(r.entryCopiers, copier)
	return len(r.entryCopiers) - 1
}

// Handle identifies a rule whose function has type F.
type Handle[B ~Book, F any] struct{ index int }

// Rule declares a rule that implements the cited requirements.
func Rule[B ~Book, F any](r *Registry[B], name string, do F, cites ...spec.ID) Handle[B, F] {
	return Handle[B, F]{r.add(func() any { return new(rule.New(name, do, cites...)) })}
}

// In returns the book's copy of the rule.
func (h Handle[B, F]) In(book *B) *rule.Rule[F] { return Book(*book).entries[h.index].(*rule.Rule[F]) }

// Replaced returns the edit of a fault that replaces the rule's function. All books share do, so it must keep no state.
func (h Handle[B, F]) Replaced(do F) func(*B) { return func(book *B) { h.In(book).Replace(do) } }

// Wrapped returns the edit of a fault that wraps the rule's function. around is called once for each book, so it may declare state.
func (h Handle[B, F]) Wrapped(around func(right F) F) func(*B) {
	return func(book *B) { h.In(book).Wrap(around) }
}

// ListHandle identifies a list of rules whose functions have type F.
type ListHandle[B ~Book, F any] struct{ index int }

// List declares rules that run in the given order.
func List[B ~Book, F any](r *Registry[B], rules ...rule.Rule[F]) ListHandle[B, F] {
	return ListHandle[B, F]{r.add(func() any { return new(slices.Clone(rules)) })}
}

// In returns the book's copy of the list.
func (h ListHandle[B, F]) In(book *B) []rule.Rule[F] { return *h.list(book) }

func (h ListHandle[B, F]) list(book *B) *[]rule.Rule[F] {
	return Book(*book).entries[h.index].(*[]rule.Rule[F])
}

// Find returns the book's copy of a member of the list. It panics if the rule is not a member.
func (h ListHandle[B, F]) Find(book *B, member rule.Rule[F]) *rule.Rule[F] {
	return rule.Find(h.In(book), member.Name)
}

// Replaced is Handle.Replaced for a member of the list.
func (h ListHandle[B, F]) Replaced(member rule.Rule[F], do F) func(*B) {
	return func(book *B) { h.Find(book, member).Replace(do) }
}

// Wrapped is Handle.Wrapped for a member of the list.
func (h ListHandle[B, F]) Wrapped(member rule.Rule[F], around func(right F) F) func(*B) {
	return func(book *B) { h.Find(book, member).Wrap(around) }
}

// InsertBefore inserts the function do before member, in the copy of the list that book holds. Use it to inject a deliberate bug.
func (h ListHandle[B, F]) InsertBefore(book *B, member rule.Rule[F], do F) {
	*h.list(book) = rule.Before(h.In(book), member.Name, newFaultyRule(do))
}

// InsertAfter inserts the function do after member, in the copy of the list that book holds. Use it to inject a deliberate bug.
func (h ListHandle[B, F]) InsertAfter(book *B, member rule.Rule[F], do F) {
	*h.list(book) = rule.After(h.In(book), member.Name, newFaultyRule(do))
}

// Append adds the function do at the end of the copy of the list that book holds. Use it to inject a deliberate bug.
func (h ListHandle[B, F]) Append(book *B, do F) {
	*h.list(book) = append(h.In(book), newFaultyRule(do))
}

// newFaultyRule wraps a function that injects a deliberate bug in a rule. The rule implements no requirement.
func newFaultyRule[F any](do F) rule.Rule[F] { return rule.New("a bug", do) }
