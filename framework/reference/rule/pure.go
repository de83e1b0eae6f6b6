package rule

import "reflect"

// Pure lists the function types of rules whose behavior depends only on their arguments. Such a rule can be called next to
// a faulty version of it, to see whether the two differ. A book declares its pure rules in a field of this type.
type Pure struct {
	// Answers are the types of rules that only return results.
	Answers []reflect.Type
	// Changes are the types of rules that modify the objects passed to them, and have no other side effect.
	Changes []reflect.Type
}

// Kinds returns the function types that the book declares as pure. book is a pointer to a struct.
func Kinds(book any) (kinds Pure) {
	kindsIn(reflect.ValueOf(book).Elem(), &kinds)
	return kinds
}

func kindsIn(v reflect.Value, kinds *Pure) {
	if v.Type() == reflect.TypeFor[Pure]() {
		*kinds = settable(v).Interface().(Pure)
		return
	}
	for _, field := range v.Fields() {
		if field.Type() == declaredType {
			for _, entry := range settable(field).Interface().(Declared) {
				if pure, ok := entry.(*Pure); ok {
					*kinds = *pure
				}
			}
		}
		if field.Kind() == reflect.Struct && !isRule(field.Type()) {
			kindsIn(field, kinds)
		}
	}
}
