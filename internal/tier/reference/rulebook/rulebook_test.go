package rulebook

import (
	"reflect"
	"testing"

	"github.com/service-conformance/conformance/internal/tier/reference/rule"
)

func TestEditsStayInOneBook(t *testing.T) {
	type book Book
	returning := func(s string) func() string { return func() string { return s } }
	pure := rule.Pure{Answers: []reflect.Type{reflect.TypeOf(returning(""))}}
	registry := NewRegistry[book](pure)
	a, b, c := Rule(registry, "a", returning("a")), rule.New("b", returning("b")), rule.New("c", returning("c"))
	list := List(registry, b, c)
	run := func(in *book) string {
		out := a.In(in).Do()
		for _, r := range list.In(in) {
			out += r.Do()
		}
		return out
	}

	original := registry.NewBook()
	for _, edited := range []*book{registry.NewBook(), rule.Copy(original)} {
		a.In(edited).Replace(returning("A"))
		list.Find(edited, b).Replace(returning("B"))
		list.InsertBefore(edited, b, returning("<"))
		list.InsertAfter(edited, b, returning(">"))
		list.Append(edited, returning("."))
		if got := run(edited) + " " + run(original) + " " + run(registry.NewBook()); got != "A<B>c. abc abc" {
			t.Errorf("edited, original and new book: %s", got)
		}
	}
	if p := rule.Places(original); len(p) != 3 || p[0].List != 0 || p[1].List != 1 || p[2].List != 1 {
		t.Errorf("places: %v", p)
	}
	if got := rule.Kinds(original); !reflect.DeepEqual(got, pure) {
		t.Errorf("pure kinds: %v", got)
	}
}
