package redact

import (
	"net/netip"
	"reflect"
	"slices"
)

// identifierFields name the fields of a report by which its results are looked up and verified. The program chooses their values.
var identifierFields = []string{"Suite", "Check", "Title", "ServiceCIDR", "Tier", "SuiteVersion", "Catalogue", "Passed"}

// Record returns a deep copy of a report, or of a part of one, with replace applied to its text, map keys and IP addresses. It leaves identifiers
// alone: values of a named string type, such as a requirement ID or a verdict, and identifierFields.
func Record[T any](record T, replace func(string) string) T {
	rewrite(reflect.ValueOf(&record).Elem(), replace)
	return record
}

// rewrite sets v to a redacted copy. It never writes to memory that v refers to.
func rewrite(v reflect.Value, replace func(string) string) {
	copyOf := func(original reflect.Value) reflect.Value {
		c := reflect.New(original.Type()).Elem()
		c.Set(original)
		rewrite(c, replace)
		return c
	}
	switch {
	case !v.CanSet() || v.IsZero():
	case v.Type() == reflect.TypeFor[string]():
		v.SetString(replace(v.String()))
	case v.Type() == reflect.TypeFor[netip.Addr]():
		old, _ := reflect.TypeAssert[netip.Addr](v)
		if a, err := netip.ParseAddr(replace(old.String())); err == nil {
			v.Set(reflect.ValueOf(a))
		}
	case v.Kind() == reflect.Pointer:
		v.Set(copyOf(v.Elem()).Addr())
	case v.Kind() == reflect.Interface:
		v.Set(copyOf(v.Elem()))
	case v.Kind() == reflect.Struct:
		for i := range v.NumField() {
			if !slices.Contains(identifierFields, v.Type().Field(i).Name) {
				rewrite(v.Field(i), replace)
			}
		}
	case v.Kind() == reflect.Slice:
		v.Set(reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, v.Len()), v))
		for i := range v.Len() {
			rewrite(v.Index(i), replace)
		}
	case v.Kind() == reflect.Map:
		m := reflect.MakeMap(v.Type())
		for key, value := range v.Seq2() {
			m.SetMapIndex(copyOf(key), copyOf(value))
		}
		v.Set(m)
	}
}
