package mutation

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

const (
	service       = "Service"
	endpointSlice = "EndpointSlice"
	node          = "Node"
	anyKind       = "*"
)

// object is an API object, or a part of one, as it decodes from JSON.
type object = map[string]any

// Field is a field of an API type that kube-proxy reads.
type Field struct {
	Kind string
	// Path is the JSON path without list indexes, such as spec.ports.nodePort or metadata.labels[key].
	Path string

	list    []string // the path of the enclosing list, if there is one
	listKey string
	steps   []string // the path from an item of that list, or else from the object
	unset   any      // the default value
	role    role
	isList  bool
}

var fields = slices.Concat(
	fieldsOf(reflect.TypeFor[corev1.Service]()),
	fieldsOf(reflect.TypeFor[discoveryv1.EndpointSlice]()),
	fieldsOf(reflect.TypeFor[corev1.Node]()),
)

// fieldsOf enumerates the fields of an API type that are not excluded.
func fieldsOf(t reflect.Type) []*Field { return Field{Kind: t.Name()}.walk(t) }

func (f Field) String() string { return f.Kind + " " + f.Path }

// Name returns the last step of the path.
func (f Field) Name() string { return f.steps[len(f.steps)-1] }

// walk enumerates the fields at and below f, whose type is t.
func (f Field) walk(t reflect.Type) (found []*Field) {
	if isExcluded(f.Kind, f.Path) {
		return nil
	}
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	f.isList = t.Kind() == reflect.Slice
	listKey, itemized := listKeys[f.String()]
	switch keys := mapKeys[f.String()]; {
	case t.Kind() == reflect.Struct && !reflect.PointerTo(t).Implements(reflect.TypeFor[json.Marshaler]()):
		for member := range t.Fields() {
			child := f
			if name := jsonName(member); name != "" { // else it is inlined
				child = f.child(strings.TrimPrefix(f.Path+"."+name, "."), name)
			}
			found = append(found, child.walk(member.Type)...)
		}
	case keys != nil:
		for _, key := range keys {
			found = append(found, f.child(f.Path+"["+key+"]", key).walk(t.Elem())...)
		}
	case itemized:
		item := Field{Kind: f.Kind, Path: f.Path, list: f.steps, listKey: listKey}
		f.role = essential
		found = append(item.walk(t.Elem()), &f)
	default:
		f.unset, f.role = defaults[f.String()], roles[f.String()]
		found = []*Field{&f}
	}
	return found
}

func (f Field) child(path, step string) Field {
	f.Path, f.steps = path, append(slices.Clone(f.steps), step)
	return f
}

func isExcluded(kind, path string) bool {
	for _, byKind := range excluded {
		if slices.Contains(byKind[kind], path) || slices.Contains(byKind[anyKind], path) {
			return true
		}
	}
	return false
}

// holders returns the parts of o that can have the field: the items of its list, or o itself.
func (f Field) holders(o object) []object {
	if f.list == nil {
		return []object{o}
	}
	value, _, _ := unstructured.NestedFieldNoCopy(o, f.list...)
	return objectsIn(value)
}

func objectsIn(list any) []object {
	items, _ := list.([]any)
	objects := make([]object, 0, len(items))
	for _, item := range items {
		if o, ok := item.(object); ok {
			objects = append(objects, o)
		}
	}
	return objects
}

// identities returns a name for each holder that stays the same across updates of the object.
func (f Field) identities(holders []object) []string {
	names, seen := make([]string, len(holders)), map[string]int{}
	for i, h := range holders {
		key := ""
		if f.listKey != "" && f.listKey != f.steps[0] { // a key cannot identify an item whose key has changed
			key = fmt.Sprint(h[f.listKey])
		}
		names[i] = key + "#" + strconv.Itoa(seen[key])
		seen[key]++
	}
	return names
}

// get returns the value of the field, or nil if it is absent, an empty list or the default.
func (f Field) get(holder object) any {
	value, _, _ := unstructured.NestedFieldNoCopy(holder, f.steps...)
	if list, ok := value.([]any); ok && len(list) == 0 || reflect.DeepEqual(value, f.unset) {
		return nil
	}
	return value
}

// isSet reports whether f has a value other than its default in o, or in any item of its list. It is true if f is nil.
func isSet(f *Field, o object) bool {
	return f == nil || slices.ContainsFunc(f.holders(o), func(holder object) bool { return f.get(holder) != nil })
}

// set is the inverse of get. For nil it writes the default, because kube-proxy dereferences some defaulted fields.
// It removes a list instead: the default ipFamilies could contradict clusterIPs.
func (f Field) set(holder object, value any) {
	if _, isList := f.unset.([]any); value == nil && !isList {
		value = f.unset
	}
	if value == nil {
		unstructured.RemoveNestedField(holder, f.steps...)
		return
	}
	_ = unstructured.SetNestedField(holder, value, f.steps...) // it fails only if a parent is not an object, which the schema rules out
}
