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

// State is a JSON array of at most one Service, its twin and their EndpointSlices, before the proxy's label selectors apply.
type State string

// Case is what a proxy has at the same moment with the control of a mutation and with the mutation. The two states differ.
type Case struct{ Original, Mutated State }

// Cases yields the moments at which m alters the sample lifecycles. They are the same every time, and do not depend on any check.
// A mutation of a Node has none.
func Cases(ctx context.Context, m *Mutation) iter.Seq[Case] {
	return func(yield func(Case) bool) {
		if m.Object == node {
			return
		}
		lifecycles := samples
		if m.Kind == Ignore {
			lifecycles = richSamples
		}
		for _, sample := range lifecycles {
			original, mutated := store{}, store{}
			toOriginal, toMutated := original.feed(ctx, Scope{Apply: m, Control: true}), mutated.feed(ctx, Scope{Apply: m})
			for _, step := range sample() {
				for _, e := range step {
					toOriginal(e)
					toMutated(e)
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

// feed returns a function that passes an event to the store through a filter.
func (s store) feed(ctx context.Context, scope Scope) func(event) {
	v := newView(func(context.Context, string) (Scope, error) { return scope, nil })
	return func(e event) {
		kind, _ := e.Object["kind"].(string)
		if m := scope.Apply; m.Kind != Ignore && m.Object == kind && !scope.Control { // these modify the object in place
			e.Object = runtime.DeepCopyJSON(e.Object)
		}
		events, _ := v.translate(ctx, kind, labels.Everything(), e) // only the scopes can fail
		s.note(append(events, v.refresh(ctx, labels.Everything(), "")...)...)
	}
}

func (s store) note(events ...event) {
	for _, e := range events {
		if name := (&unstructured.Unstructured{Object: e.Object}).GetName(); e.Type == watch.Deleted {
			delete(s, name)
		} else if e.Type != watch.Bookmark {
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
