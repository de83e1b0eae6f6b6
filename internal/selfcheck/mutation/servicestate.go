package mutation

import (
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// serviceState is what the conditions can know about the Service with one name. Its objects are never modified.
type serviceState struct {
	current     object              // nil while there is no such Service
	predecessor object              // the last version of the deleted Service that had this name
	slices      map[string]object   // by name
	updates     map[*Field]int      // how often each ignored field has changed
	since       map[*Field][]string // the updatablePaths that have changed since it got its value
	mutated     bool                // whether the proxy was last sent a mutated version
}

// updatablePaths are the parts of a Service whose update is a condition.
var updatablePaths = func() []string {
	paths := []string{"metadata.labels", "metadata.annotations", "status", "spec"}
	for member := range reflect.TypeFor[corev1.ServiceSpec]().Fields() {
		if name := jsonName(member); !slices.Contains(neverUpdatedAlone, name) {
			paths = append(paths, "spec."+name)
		}
	}
	return paths
}()

func valueAt(o object, path string) any {
	value, _, _ := unstructured.NestedFieldNoCopy(o, strings.Split(path, ".")...)
	return value
}

// advance takes note of the next version of the Service, which is nil after a deletion.
func (s *serviceState) advance(next object) {
	before := s.current
	s.current = next
	if valueAt(before, "metadata.uid") != valueAt(next, "metadata.uid") {
		s.updates, s.since = map[*Field]int{}, map[*Field][]string{}
		if before != nil {
			s.predecessor = before
		}
		return
	}
	updated := slices.DeleteFunc(slices.Clone(updatablePaths), func(path string) bool {
		return reflect.DeepEqual(valueAt(before, path), valueAt(next, path))
	})
	for _, f := range ignoredFields {
		if f.get(before) != f.get(next) {
			s.updates[f]++
			delete(s.since, f)
		} else if len(updated) > 0 {
			s.since[f] = append(s.since[f], updated...)
		}
	}
}

// historyPredicates returns the conditions on how the ignored field got its value, and on what has happened since.
func historyPredicates() []*predicate {
	found := []*predicate{
		{name: "it was set at creation", holds: func(s *serviceState, f *Field) bool { return s.updates[f] == 0 }},
		{name: "it was set by an update", holds: func(s *serviceState, f *Field) bool { return s.updates[f] > 0 }},
		{name: "it was updated more than once", holds: func(s *serviceState, f *Field) bool { return s.updates[f] > 1 }},
		{name: "the Service was recreated", holds: func(s *serviceState, _ *Field) bool { return s.predecessor != nil }},
		{name: "the Service was recreated with the same value", holds: func(s *serviceState, f *Field) bool {
			return s.predecessor != nil && s.updates[f] == 0 && f.get(s.predecessor) == f.get(s.current)
		}},
		{name: "the Service was recreated with another value", holds: func(s *serviceState, f *Field) bool {
			return s.predecessor != nil && s.updates[f] == 0 && f.get(s.predecessor) != f.get(s.current)
		}},
	}
	for _, path := range updatablePaths {
		found = append(found, &predicate{name: path + " was updated later", holds: func(s *serviceState, f *Field) bool {
			return slices.Contains(s.since[f], path)
		}})
	}
	return found
}
