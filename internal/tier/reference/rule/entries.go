package rule

import (
	"cmp"
	"reflect"
	"slices"
	"sync"

	"github.com/service-conformance/conformance/framework/spec"
)

// Declared holds a package's registered rules in a single struct field. Each element is a *Rule, a *[]Rule or a *Pure.
type Declared []any

// Entries describes the rules of a book, sorted by name. A book is a struct, or a pointer to one, whose fields are rules or lists of rules.
func Entries(book any) []Entry {
	entries := collectEntries(reflect.Indirect(reflect.ValueOf(book)))
	slices.SortStableFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Name, b.Name) })
	return entries
}

// collectEntries returns an Entry for each rule in v. It uses reflection, because each package keeps its rules in unexported struct fields.
func collectEntries(v reflect.Value) (entries []Entry) {
	switch {
	case v.Type() == declaredType:
		for i := range v.Len() {
			entries = append(entries, collectEntries(declaredElement(v, i))...)
		}
	case v.Kind() == reflect.Slice:
		for i := range v.Len() {
			entries = append(entries, collectEntries(v.Index(i))...)
		}
	case v.Kind() != reflect.Struct || v.Type() == reflect.TypeFor[Pure]():
	case isRuleType(v.Type()):
		entry := Entry{Name: v.FieldByName("Name").String()}
		for i, cites := 0, v.FieldByName("Cites"); i < cites.Len(); i++ {
			entry.Cites = append(entry.Cites, spec.ID(cites.Index(i).String()))
		}
		return []Entry{entry}
	default:
		for _, field := range v.Fields() {
			entries = append(entries, collectEntries(field)...)
		}
	}
	return entries
}

// declaredType is the reflect.Type of Declared. Test for it before testing for reflect.Slice, because Declared is a slice but not a list of rules.
var declaredType = reflect.TypeFor[Declared]()

// declaredElement returns the value that v[i] points to. v must be of type Declared.
func declaredElement(v reflect.Value, i int) reflect.Value { return v.Index(i).Elem().Elem() }

// isRuleType reports whether a type is Rule[F] for some F.
func isRuleType(t reflect.Type) bool {
	is, known := isRuleTypeCache.Load(t)
	if !known {
		_, do := t.FieldByName("Do")
		is = do && t.PkgPath() == reflect.TypeFor[Entry]().PkgPath()
		isRuleTypeCache.Store(t, is)
	}
	return is.(bool)
}

// isRuleTypeCache maps a reflect.Type to the result of isRuleType, which is called often.
var isRuleTypeCache sync.Map
