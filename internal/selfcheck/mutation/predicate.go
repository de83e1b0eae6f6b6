package mutation

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// predicate is a condition under which a field of a Service is ignored.
type predicate struct {
	name string
	// path is the field that it reads, if it reads the value of one.
	path  string
	holds func(s *serviceState, ignored *Field) bool
}

var predicates = slices.Concat(
	apiPath{kind: service}.predicates(reflect.TypeFor[corev1.Service]()),
	apiPath{kind: endpointSlice}.predicates(reflect.TypeFor[discoveryv1.EndpointSlice]()),
	countPredicates(),
	historyPredicates(),
)

// apiPath is a JSON path without list indexes.
type apiPath struct{ kind, path string }

func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

// predicates enumerates the conditions on the field at p, whose type is t, and on the fields below it.
func (p apiPath) predicates(t reflect.Type) (found []*predicate) {
	if slices.Contains(noConditions[p.kind], p.path) {
		return nil
	}
	values := enums[p.path]
	switch t {
	case reflect.TypeFor[bool](): // false is omitted
		values = []any{true}
	case reflect.TypeFor[*bool]():
		values = []any{true, false}
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	opaque := slices.Contains(onlySetOrUnset, p.path)
	if t.Kind() == reflect.Struct && t != reflect.TypeFor[intstr.IntOrString]() && !opaque {
		for member := range t.Fields() {
			if name := jsonName(member); name != "" { // else it is the TypeMeta
				found = append(found, apiPath{p.kind, strings.TrimPrefix(p.path+"."+name, ".")}.predicates(member.Type)...)
			}
		}
		return found
	}
	add := func(test func(any) bool, format string, args ...any) {
		found = append(found, p.predicate(fmt.Sprintf(format, args...), test))
	}
	if !slices.Contains(alwaysSet, p.path) {
		add(isEmpty, "is unset")
		if values == nil {
			add(func(v any) bool { return !isEmpty(v) }, "is set")
		}
	}
	for _, value := range values {
		add(func(v any) bool { return reflect.DeepEqual(v, value) }, "is %v", value)
	}
	for _, n := range numbers[p.path].common {
		add(func(v any) bool { return v == n }, "is %v", n)
	}
	for _, n := range numbers[p.path].thresholds {
		add(func(v any) bool { x, ok := v.(float64); return ok && x <= n }, "is at most %v", n)
		add(func(v any) bool { x, ok := v.(float64); return ok && x > n }, "is above %v", n)
	}
	switch {
	case opaque || values != nil:
	case t == reflect.TypeFor[intstr.IntOrString]():
		add(func(v any) bool { _, ok := v.(string); return ok }, "is a name")
		add(func(v any) bool { _, ok := v.(float64); return ok }, "is a number")
	case t.Kind() == reflect.Slice || t.Kind() == reflect.Map:
		for _, c := range countsUpTo(longestExact(p.path)) {
			add(func(v any) bool { return c.test(length(v)) }, "has length %s", c.name)
		}
		if t.Elem().Kind() == reflect.Struct {
			found = append(found, p.predicates(t.Elem())...)
		}
	}
	return found
}

// predicate returns the condition that a value at p passes the test, in any list item of any object.
func (p apiPath) predicate(text string, test func(any) bool) *predicate {
	steps := strings.Split(p.path, ".")
	return &predicate{name: p.path + " " + text, path: p.path, holds: func(s *serviceState, _ *Field) bool {
		if p.kind == service {
			return anyValue(s.current, steps, test)
		}
		for _, slice := range s.slices {
			if anyValue(slice, steps, test) {
				return true
			}
		}
		return false
	}}
}

// anyValue reports whether a value at steps below v passes the test. An absent field is nil, but an absent list has no items.
func anyValue(v any, steps []string, test func(any) bool) bool {
	if len(steps) == 0 {
		return test(v)
	}
	o, _ := v.(object)
	if len(steps) > 1 && slices.Contains(listsOfObjects, steps[0]) {
		items, _ := o[steps[0]].([]any)
		return slices.ContainsFunc(items, func(item any) bool { return anyValue(item, steps[1:], test) })
	}
	return anyValue(o[steps[0]], steps[1:], test)
}

// length returns the number of items of a list or a map, and -1 for other values.
func length(v any) int {
	switch v := v.(type) {
	case []any:
		return len(v)
	case object:
		return len(v)
	}
	return -1
}

func isEmpty(v any) bool { return v == nil || v == "" || length(v) == 0 }

type count struct {
	name string
	test func(int) bool
}

// countsUpTo returns a test for each number from 1 to last, and one for all greater numbers. It returns none for 0.
func countsUpTo(last int) (counts []count) {
	if last == 0 {
		return nil
	}
	for n := 1; n <= last; n++ {
		counts = append(counts, count{fmt.Sprint(n), func(x int) bool { return x == n }})
	}
	return append(counts, count{fmt.Sprint(last+1, " or more"), func(x int) bool { return x > last }})
}

// oneEndpoint is the name of the condition under which kube-proxy has no choice of endpoint.
const oneEndpoint = "the number of endpoints is 1"

// census counts the EndpointSlices of one address type, and their endpoints.
type census struct {
	slices, endpoints int
	byNode            map[any]int
}

// countPredicates returns the conditions on totals over the EndpointSlices. Each takes the address type with the highest total.
func countPredicates() (found []*predicate) {
	for _, total := range []struct {
		name string
		last int
		of   func(census) int
	}{
		{"EndpointSlices", 1, func(c census) int { return c.slices }},
		{"endpoints", 4, func(c census) int { return c.endpoints }},
		{"nodes with endpoints", 2, func(c census) int { return len(c.byNode) }},
		{"endpoints on the fullest node", 2, func(c census) int { return slices.Max(slices.AppendSeq([]int{0}, maps.Values(c.byNode))) }},
	} {
		for _, c := range append(countsUpTo(total.last), count{"0", func(x int) bool { return x == 0 }}) {
			found = append(found, &predicate{name: "the number of " + total.name + " is " + c.name, holds: func(s *serviceState, _ *Field) bool {
				return c.test(max(total.of(s.census(discoveryv1.AddressTypeIPv4)), total.of(s.census(discoveryv1.AddressTypeIPv6))))
			}})
		}
	}
	return found
}

func (s *serviceState) census(addressType discoveryv1.AddressType) census {
	c := census{byNode: map[any]int{}}
	for _, slice := range s.slices {
		if slice["addressType"] != string(addressType) {
			continue
		}
		c.slices++
		for _, endpoint := range objectsIn(slice["endpoints"]) {
			if c.endpoints++; endpoint["nodeName"] != nil {
				c.byNode[endpoint["nodeName"]]++
			}
		}
	}
	return c
}
