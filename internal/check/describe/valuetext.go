package describe

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/onsi/gomega/matchers"
	"github.com/onsi/gomega/types"
)

const notSetText = "not set"

// A failure message shows at most this many entries of a list or map, and this many differing fields of two structs.
const (
	maxListedEntries     = 24
	maxListedDifferences = 6
)

// Value formats a value as one line of flow-style YAML, with the API's field names and without unset fields.
func Value(v any) string { return reflectValueText(reflect.ValueOf(v)) }

func reflectValueText(v reflect.Value) string {
	switch text := flowYAMLText(v); {
	case text == "null", text == `""` && v.Kind() == reflect.String:
		return notSetText
	case text == "[]", text == "{}" && v.Kind() == reflect.Map:
		return "none"
	case v.Kind() == reflect.String && v.String() == strings.Join(strings.Fields(v.String()), " "):
		return v.String()
	default:
		return text
	}
}

// textFromOwnFormatter formats a value whose type has its own text form, such as an IP address or an IntOrString. It returns false for other values.
func textFromOwnFormatter(v reflect.Value) (string, bool) {
	if !v.IsValid() || !v.CanInterface() || v.Kind() == reflect.Pointer && v.IsNil() {
		return "", false
	}
	switch own := v.Interface().(type) {
	case *matchers.AndMatcher, *matchers.HaveFieldMatcher:
		return "{" + describeMatcher(own.(types.GomegaMatcher), true, nil) + "}", true
	case types.GomegaMatcher:
		return describeMatcher(own, true, nil), true
	case error:
		return own.Error(), true
	case []byte:
		return string(own), true
	case json.Marshaler:
		data, err := own.MarshalJSON()
		return strings.Trim(string(data), `"`), err == nil
	case fmt.Stringer:
		return own.String(), v.Kind() != reflect.Pointer && v.Kind() != reflect.Slice // the String methods of API types print Go syntax, so skip those
	}
	return "", false
}

func flowYAMLText(v reflect.Value) string { return textAtDepth(v, 0) }

// maxValueDepth limits the recursion, because a value may refer to itself.
const maxValueDepth = 12

func textAtDepth(v reflect.Value, depth int) string {
	depth++
	if depth > maxValueDepth {
		return "..."
	}
	if text, ok := textFromOwnFormatter(v); ok {
		return text
	}
	var parts []string
	switch v.Kind() {
	case reflect.Invalid:
		return "null"
	case reflect.Pointer, reflect.Interface:
		return textAtDepth(v.Elem(), depth)
	case reflect.String:
		if s := v.String(); s == "" || strings.ContainsAny(s, " ,") || strconv.Quote(s) != `"`+s+`"` {
			return strconv.Quote(s)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, textAtDepth(v.Index(i), depth))
		}
		return "[" + truncatedListText(parts, maxListedEntries) + "]"
	case reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, textAtDepth(key, depth)+": "+textAtDepth(value, depth))
		}
		slices.Sort(parts)
		return "{" + truncatedListText(parts, maxListedEntries) + "}"
	case reflect.Struct:
		for i := range v.NumField() {
			if name := jsonName(v.Type().Field(i)); !v.Field(i).IsZero() && name != "managedFields" {
				parts = append(parts, strings.TrimPrefix(name+": "+textAtDepth(v.Field(i), depth), ": "))
			}
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(v)
}

func truncatedListText(parts []string, limit int) string {
	if len(parts) > limit {
		parts = append(parts[:limit], fmt.Sprintf("and %d more", len(parts)-limit))
	}
	return strings.Join(parts, ", ")
}
