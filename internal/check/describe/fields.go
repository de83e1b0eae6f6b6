package describe

import (
	"reflect"
	"regexp"
	"strings"
)

// FieldNamed returns the field of a struct that has this name in JSON, or the zero Value.
func FieldNamed(v reflect.Value, name string) reflect.Value {
	for i := 0; v.Kind() == reflect.Struct && i < v.NumField(); i++ {
		switch f := v.Type().Field(i); {
		case jsonName(f) == name:
			return v.Field(i)
		case f.Anonymous && jsonName(f) == "":
			if inlined := FieldNamed(v.Field(i), name); inlined.IsValid() {
				return inlined
			}
		}
	}
	return reflect.Value{}
}

// jsonName is the name of a field in the API. It is empty for a struct that is inlined.
func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	if name == "" && !f.Anonymous {
		return toLowerCamelCase(f.Name)
	}
	return name
}

// leadingCapitalsPattern matches the start of each name in a path of Go names, such as "UID" or "Spec.IPMode".
var leadingCapitalsPattern = regexp.MustCompile(`\b(?:IP|UID|API|[A-Z])`)

// toLowerCamelCase spells Go names as the API does.
func toLowerCamelCase(path string) string {
	return leadingCapitalsPattern.ReplaceAllStringFunc(path, strings.ToLower)
}

// resolveGoField looks up a path of Go field names, such as "Spec.ClusterIP", in v. It returns the path in JSON names, and the field's value.
func resolveGoField(v reflect.Value, path string) (string, reflect.Value) {
	var names []string
	for name := range strings.SplitSeq(path, ".") {
		v = reflect.Indirect(v)
		if v.Kind() != reflect.Struct {
			return "", reflect.Value{}
		}
		f, ok := v.Type().FieldByName(name)
		if !ok {
			return "", reflect.Value{}
		}
		if outer := jsonName(v.Type().Field(f.Index[0])); len(f.Index) > 1 && outer != "" {
			names = append(names, outer)
		}
		if f.Tag.Get("describe") != "body" { // a field that holds a whole response body is not part of the JSON path
			names = append(names, jsonName(f))
		}
		v = v.FieldByIndex(f.Index)
	}
	return strings.Join(names, "."), v
}
