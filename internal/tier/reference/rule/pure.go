package rule

import "reflect"

// Pure lists the function types of the rules whose behavior depends only on their arguments. It is safe to call both the correct
// and a faulty version of such a rule, to compare them. A book (a struct of rules) declares these types in a field of type Pure.
type Pure struct {
	// Answers lists the function types of the rules that return results and modify nothing.
	Answers []reflect.Type
	// Changes lists the function types of the rules that modify the objects passed to them, and have no other side effect.
	Changes []reflect.Type
}

// Kinds returns the Pure value in book, which lists the function types of its pure rules. book is a pointer to a struct of rules.
func Kinds(book any) (kinds Pure) {
	findPureTypes(reflect.ValueOf(book).Elem(), &kinds)
	return kinds
}

func findPureTypes(v reflect.Value, kinds *Pure) {
	if v.Type() == reflect.TypeFor[Pure]() {
		*kinds = settableAlias(v).Interface().(Pure)
		return
	}
	for _, field := range v.Fields() {
		if field.Type() == declaredType {
			for _, entry := range settableAlias(field).Interface().(Declared) {
				if pure, ok := entry.(*Pure); ok {
					*kinds = *pure
				}
			}
		}
		if field.Kind() == reflect.Struct && !isRuleType(field.Type()) {
			findPureTypes(field, kinds)
		}
	}
}
