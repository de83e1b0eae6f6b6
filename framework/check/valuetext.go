package check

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

const notSet = "not set"

// How many entries of a list or map a failure shows, and how many fields in which two values differ.
const (
	listedEntries     = 24
	listedDifferences = 6
)

// valueText formats a value as one line of flow-style YAML, with the API's field names and without unset fields.
func valueText(v any) string { return reflectedText(reflect.ValueOf(v)) }

func reflectedText(v reflect.Value) string {
	switch text := nestedText(v); {
	case text == "null", text == `""` && v.Kind() == reflect.String:
		return notSet
	case text == "[]", text == "{}" && v.Kind() == reflect.Map:
		return "none"
	case v.Kind() == reflect.String && v.String() == strings.Join(strings.Fields(v.String()), " "):
		return v.String()
	default:
		return text
	}
}

// ownText returns the text of a value that has one of its own, such as an address or an IntOrString.
func ownText(v reflect.Value) (string, bool) {
	if !v.IsValid() || !v.CanInterface() || v.Kind() == reflect.Pointer && v.IsNil() {
		return "", false
	}
	switch own := v.Interface().(type) {
	case *matchers.AndMatcher, *matchers.HaveFieldMatcher:
		return "{" + expectation(own.(types.GomegaMatcher), true, nil) + "}", true
	case types.GomegaMatcher:
		return expectation(own, true, nil), true
	case error:
		return own.Error(), true
	case []byte:
		return string(own), true
	case json.Marshaler:
		data, err := own.MarshalJSON()
		return strings.Trim(string(data), `"`), err == nil
	case fmt.Stringer:
		return own.String(), v.Kind() != reflect.Pointer && v.Kind() != reflect.Slice // API types print Go syntax
	}
	return "", false
}

func nestedText(v reflect.Value) string { return textAt(v, 0) }

// maxDepth ends the recursion into a value that refers to itself.
const maxDepth = 12

func textAt(v reflect.Value, depth int) string {
	depth++
	if depth > maxDepth {
		return "..."
	}
	if text, ok := ownText(v); ok {
		return text
	}
	var parts []string
	switch v.Kind() {
	case reflect.Invalid:
		return "null"
	case reflect.Pointer, reflect.Interface:
		return textAt(v.Elem(), depth)
	case reflect.String:
		if s := v.String(); s == "" || strings.ContainsAny(s, " ,") || strconv.Quote(s) != `"`+s+`"` {
			return strconv.Quote(s)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			parts = append(parts, textAt(v.Index(i), depth))
		}
		return "[" + listText(parts, listedEntries) + "]"
	case reflect.Map:
		for key, value := range v.Seq2() {
			parts = append(parts, textAt(key, depth)+": "+textAt(value, depth))
		}
		slices.Sort(parts)
		return "{" + listText(parts, listedEntries) + "}"
	case reflect.Struct:
		for i := range v.NumField() {
			if name := jsonName(v.Type().Field(i)); !v.Field(i).IsZero() && name != "managedFields" {
				parts = append(parts, strings.TrimPrefix(name+": "+textAt(v.Field(i), depth), ": "))
			}
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(v)
}

func listText(parts []string, limit int) string {
	if len(parts) > limit {
		parts = append(parts[:limit], fmt.Sprintf("and %d more", len(parts)-limit))
	}
	return strings.Join(parts, ", ")
}
