package mutation

import (
	"context"
	"encoding/json"
	"iter"
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

// State is a JSON array of at most one Service and its EndpointSlices, before the proxy's label selectors apply.
type State string

// Case is what a proxy has at the same moment without and with a mutation. The two states differ.
type Case struct{ Original, Mutated State }

// Cases yields the moments at which m alters the sample lifecycles. They are the same every time, and do not depend on any check.
// A mutation of a Node has none.
func Cases(ctx context.Context, m *Mutation) iter.Seq[Case] {
	return func(yield func(Case) bool) {
		if m.Object == node {
			return
		}
		for _, sample := range samples {
			v := newView(func(context.Context, string) (Scope, error) { return Scope{Apply: m}, nil })
			original, mutated := store{}, store{}
			for _, step := range sample() {
				for _, e := range step {
					original.note(e)
					events := []event{e}
					if e.Object["kind"] == m.Object {
						e.Object = runtime.DeepCopyJSON(e.Object)
						events, _ = v.translate(ctx, m.Object, labels.Everything(), e) // only the scopes can fail
					}
					mutated.note(events...)
				}
				if !reflect.DeepEqual(original, mutated) && !yield(Case{original.state(), mutated.state()}) {
					return
				}
			}
		}
	}
}

// store is the cache of an informer, by name.
type store map[string]object

func (s store) note(events ...event) {
	for _, e := range events {
		if name := (&unstructured.Unstructured{Object: e.Object}).GetName(); e.Type == watch.Deleted {
			delete(s, name)
		} else {
			s[name] = e.Object
		}
	}
}

func (s store) state() State {
	objects := []object{}
	for _, name := range slices.Sorted(maps.Keys(s)) {
		objects = append(objects, s[name])
	}
	text, _ := json.Marshal(objects) // they were decoded from JSON
	return State(text)
}
