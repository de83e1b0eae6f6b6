package rule

import (
	"cmp"
	"reflect"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
)

// Declared is a book field that holds any number of entries. Each element points to a rule, a list of rules or a Pure.
type Declared []any

// Entries describes the rules of a book, sorted by name. A book is a struct, or a pointer to one, whose fields are rules or lists of rules.
func Entries(book any) []Entry {
	entries := entriesIn(reflect.Indirect(reflect.ValueOf(book)))
	slices.SortStableFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) })
	return entries
}

// entriesIn uses reflection, because the fields of a book are unexported.
func entriesIn(v reflect.Value) (entries []Entry) {
	switch {
	case v.Type() == declaredType:
		for i := range v.Len() {
			entries = append(entries, entriesIn(declared(v, i))...)
		}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			entries = append(entries, entriesIn(v.Index(i))...)
		}
	case v.Kind() != reflect.Struct || v.Type() == reflect.TypeFor[Pure]():
	case isRule(v.Type()):
		entry := Entry{Name: v.FieldByName("Name").String()}
		for i, cites := 0, v.FieldByName("Cites"); i < cites.Len(); i++ {
			entry.Cites = append(entry.Cites, spec.ID(cites.Index(i).String()))
		}
		return []Entry{entry}
	default:
		for _, field := range v.Fields() {
			entries = append(entries, entriesIn(field)...)
		}
	}
	return entries
}

// declaredType is checked before other slices, which are lists of rules.
var declaredType = reflect.TypeFor[Declared]()

// declared returns what element i of a value of declaredType points to.
func declared(v reflect.Value, i int) reflect.Value { return v.Index(i).Elem().Elem() }

// isRule reports whether a type is Rule[F] for some F.
func isRule(t reflect.Type) bool {
	is, known := ruleTypes.Load(t)
	if !known {
		_, do := t.FieldByName("Do")
		is = do && t.PkgPath() == reflect.TypeFor[Entry]().PkgPath()
		ruleTypes.Store(t, is)
	}
	return is.(bool)
}

// ruleTypes caches the results of isRule, because books are walked often.
var ruleTypes sync.Map
