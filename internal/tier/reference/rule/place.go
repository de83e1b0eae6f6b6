package rule

import (
	"reflect"
	"slices"
	"unsafe"
)

// Place refers to one rule in a book (a struct of rules). Tests and fault.Reach use it to inspect and instrument the rule.
type Place struct {
	// Name is the rule's name.
	Name string
	// List identifies the slice of rules that contains this rule, counting from 1. It is 0 if the rule is not in a slice.
	List int

	function reflect.Value // the rule's Do field
}

// Places returns a Place for each rule in book, in field order. book is a pointer to a struct of rules.
func Places(book any) []Place {
	w := placeCollector{}
	w.visit(reflect.ValueOf(book).Elem(), 0)
	return w.places
}

type placeCollector struct {
	places    []Place
	listCount int
}

func (w *placeCollector) visit(v reflect.Value, list int) {
	switch {
	case v.Type() == declaredType:
		entries := settableAlias(v)
		w.places = slices.Grow(w.places, 2*v.Len()) // an entry may be a list of several rules
		for i := range v.Len() {
			w.visit(declaredElement(entries, i), 0)
		}
	case v.Kind() == reflect.Slice:
		w.listCount++
		in := w.listCount
		for i := range v.Len() {
			w.visit(v.Index(i), in)
		}
	case v.Kind() != reflect.Struct || v.Type() == reflect.TypeFor[Pure]():
	case isRuleType(v.Type()):
		w.places = append(w.places, Place{v.Field(nameFieldIndex).String(), list, settableAlias(v.Field(doFieldIndex))})
	default:
		for _, field := range v.Fields() {
			w.visit(field, 0)
		}
	}
}

// These are the field indexes of Rule.Name and Rule.Do. The fields are read so often that reflect's FieldByName would be too slow.
const nameFieldIndex, doFieldIndex = 0, 2

// settableAlias returns an alias of v that can be set even if v, or a field that contains it, is unexported.
func settableAlias(v reflect.Value) reflect.Value {
	if v.CanSet() {
		return v
	}
	return reflect.NewAt(v.Type(), unsafe.Pointer(v.UnsafeAddr())).Elem()
}

// Kind returns the type of the rule's function.
func (p *Place) Kind() reflect.Type { return p.function.Type() }

// Call applies the rule.
func (p *Place) Call(arguments []reflect.Value) []reflect.Value { return p.function.Call(arguments) }

// Identity returns a value that is equal for two rules only if they hold the same closure.
func (p *Place) Identity() uintptr { return *(*uintptr)(p.function.Addr().UnsafePointer()) }

// Watch routes every call to the rule through do, which receives the rule's original function (right) and the call's arguments.
func (p *Place) Watch(do func(right func([]reflect.Value) []reflect.Value, arguments []reflect.Value) []reflect.Value) {
	right := reflect.ValueOf(p.function.Interface()).Call
	p.function.Set(reflect.MakeFunc(p.Kind(), func(arguments []reflect.Value) []reflect.Value { return do(right, arguments) }))
}

// Copy returns a copy of book (a struct of rules) with its slices cloned, so that editing the copy does not change the original.
func Copy[B any](book *B) *B {
	c := *book
	cloneRuleSlices(reflect.ValueOf(&c).Elem())
	return &c
}

func cloneRuleSlices(v reflect.Value) {
	switch {
	case v.Type() == declaredType:
		entries, own := settableAlias(v), make(Declared, v.Len())
		for i := range own {
			entry := declaredElement(entries, i)
			c := reflect.New(entry.Type())
			c.Elem().Set(entry)
			cloneRuleSlices(c.Elem())
			own[i] = c.Interface()
		}
		entries.Set(reflect.ValueOf(own))
	case v.Kind() == reflect.Slice:
		list := settableAlias(v)
		own := reflect.MakeSlice(list.Type(), list.Len(), list.Len())
		reflect.Copy(own, list)
		list.Set(own)
	case v.Kind() == reflect.Struct && !isRuleType(v.Type()) && v.Type() != reflect.TypeFor[Pure]():
		for _, field := range v.Fields() {
			cloneRuleSlices(field)
		}
	}
}
