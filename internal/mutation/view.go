package mutation

import (
	"context"
	"regexp"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
)

// Scope says what happens to the objects of one namespace. The zero value leaves them alone.
type Scope struct {
	// Apply is the mutation to apply, or nil.
	Apply *Mutation
	// Reached is called once when Apply first alters an object. Without Apply, it is called once for each mutation that would.
	Reached func(*Mutation)
}

// Scopes returns the scope of a namespace. It is called once for each, unless it fails.
type Scopes func(ctx context.Context, namespace string) (Scope, error)

// view is what one proxy is shown of the cluster. It is safe for concurrent use.
type view struct {
	scopes Scopes

	mu         sync.Mutex
	namespaces map[string]*namespace
	objects    map[types.UID]*tracked
}

type namespace struct {
	Scope
	reached map[*Mutation]bool
}

type tracked struct {
	first history
	shown object // nil while the proxy does not have the object
}

// ownNode matches the name of a node that a check has added, which starts with the check's namespace. Shared nodes are not mutated.
var ownNode = regexp.MustCompile(`^(.+)-node-\d+$`)

func (v *view) namespaceOf(ctx context.Context, u *unstructured.Unstructured) (*namespace, error) {
	name := u.GetNamespace()
	if match := ownNode.FindStringSubmatch(u.GetName()); name == "" && match != nil {
		name = match[1]
	}
	if v.namespaces[name] == nil {
		ns := &namespace{reached: map[*Mutation]bool{}}
		if name != "" {
			var err error
			if ns.Scope, err = v.scopes(ctx, name); err != nil {
				return nil, err
			}
		}
		v.namespaces[name] = ns
	}
	return v.namespaces[name], nil
}

// mutate applies the namespace's mutation to o, or notes which mutations would alter o.
func (ns *namespace) mutate(kind string, o object, h history) {
	if ns.Reached == nil && ns.Apply == nil {
		return
	}
	for _, m := range all {
		var alters bool
		switch {
		case m.Field.Kind != kind:
		case m == ns.Apply:
			alters = m.apply(o, h)
		case ns.Apply == nil && !ns.reached[m]:
			alters = len(m.edits(o, h)) > 0
		}
		if alters && !ns.reached[m] && ns.Reached != nil {
			ns.reached[m] = true
			ns.Reached(m)
		}
	}
}

// event is an event of a watch. An item of a list counts as an ADDED event.
type event struct {
	Type   watch.EventType `json:"type"`
	Object object          `json:"object"`
}

// translate returns the event that the proxy gets in place of e, or nil. It applies the proxy's label selector after the mutation, as
// the API server would: an object that starts to match is added, and one that stops matching is deleted with its last matching state.
func (v *view) translate(ctx context.Context, kind string, selector labels.Selector, e event) (*event, error) {
	if e.Type == watch.Bookmark || e.Type == watch.Error {
		return &e, nil
	}
	u := &unstructured.Unstructured{Object: e.Object}
	u.SetManagedFields(nil) // often most of the object
	v.mu.Lock()
	defer v.mu.Unlock()
	ns, err := v.namespaceOf(ctx, u)
	if err != nil {
		return nil, err
	}
	t := v.objects[u.GetUID()]
	if t == nil {
		t = &tracked{first: history{}}
		v.objects[u.GetUID()] = t
	}
	before := t.shown
	t.shown = nil
	if e.Type == watch.Deleted {
		delete(v.objects, u.GetUID())
	} else if ns.mutate(kind, e.Object, t.first); selector.Matches(labels.Set(u.GetLabels())) {
		t.shown = e.Object
	}
	switch {
	case t.shown == nil && before == nil:
		return nil, nil
	case t.shown == nil:
		last := (&unstructured.Unstructured{Object: before}).DeepCopy()
		last.SetGroupVersionKind(u.GroupVersionKind()) // items of a list have none
		last.SetResourceVersion(u.GetResourceVersion())
		e = event{watch.Deleted, last.Object}
	case before == nil:
		e.Type = watch.Added
	}
	return &e, nil
}
