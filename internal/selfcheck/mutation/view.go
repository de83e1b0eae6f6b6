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
	// Control leaves out the fault of Apply, and keeps only its splitting of Services.
	Control bool
	// Reached is called once when Apply first alters an object. Without Apply, it is called once for each mutation that would.
	Reached func(*Mutation)
	// Ended reports whether the namespace is no longer in use. The proxy then gets the deletions that Apply has dropped, so that
	// those objects cannot disturb the next user of their addresses. If it is nil, the proxy never gets them.
	Ended func(context.Context) bool
}

// Scopes returns the scope of a namespace. It is called once for each, unless it fails.
type Scopes func(ctx context.Context, namespace string) (Scope, error)

// view is what one proxy is shown of the cluster. It is safe for concurrent use.
type view struct {
	scopes Scopes

	mu         sync.Mutex
	namespaces map[string]*namespace
	objects    map[types.UID]*tracked
	kept       map[objectName]object // objects whose deletion was dropped
	versions   map[string]string     // the resource version of the last event of each kind
	outdated   []outdated
	wake       chan struct{} // signals that there are outdated Services
}

func newView(scopes Scopes) *view {
	return &view{
		scopes: scopes, namespaces: map[string]*namespace{}, objects: map[types.UID]*tracked{},
		kept: map[objectName]object{}, versions: map[string]string{}, wake: make(chan struct{}, 1),
	}
}

type objectName struct{ kind, namespace, name string }

type namespace struct {
	Scope
	reached  map[*Mutation]bool
	deleted  map[objectName][]*Field // the conditions that held when the last object of each name was deleted
	services map[string]*serviceState
}

func (ns *namespace) reach(m *Mutation) {
	if !ns.reached[m] && ns.Reached != nil {
		ns.reached[m] = true
		ns.Reached(m)
	}
}

type tracked struct {
	life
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
		ns := &namespace{reached: map[*Mutation]bool{}, deleted: map[objectName][]*Field{}, services: map[string]*serviceState{}}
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

// mutate returns what the namespace's mutation makes of the object of an event, or nil if the proxy must not have it.
// Without a mutation, it notes which ones would alter the event.
func (ns *namespace) mutate(name objectName, e event, t *tracked) object {
	deleted := e.Type == watch.Deleted
	o := e.Object
	if deleted {
		o = nil
	}
	if ns.Reached == nil && ns.Apply == nil || ns.Control {
		return o
	}
	if ns.Apply == nil || ns.Apply.Field == nil {
		if t.advance(name.kind, e.Object); deleted {
			ns.deleted[name] = conditionsIn(name.kind, e.Object)
		}
	}
	for _, m := range all {
		var alters bool
		switch {
		case m.Kind == Ignore || m.Object != name.kind || m != ns.Apply && (ns.Apply != nil || ns.reached[m]):
		case m.Field == nil:
			if alters = t.drops(m, deleted); alters && m == ns.Apply {
				o = t.instead(m)
			}
		case deleted:
		case m == ns.Apply:
			alters = m.apply(o, t.first)
		default:
			alters = len(m.edits(o, t.first)) > 0
		}
		if alters {
			ns.reach(m)
		}
	}
	return o
}

// event is an event of a watch. An item of a list counts as an ADDED event.
type event struct {
	Type   watch.EventType `json:"type"`
	Object object          `json:"object"`
}

// translate returns the events that the proxy gets in place of e.
func (v *view) translate(ctx context.Context, kind string, selector labels.Selector, e event) ([]event, error) {
	if e.Type == watch.Bookmark || e.Type == watch.Error {
		return []event{e}, nil
	}
	u := &unstructured.Unstructured{Object: e.Object}
	u.SetManagedFields(nil) // often most of the object
	v.mu.Lock()
	defer v.mu.Unlock()
	ns, err := v.namespaceOf(ctx, u)
	if err != nil {
		return nil, err
	}
	var events []event
	for _, part := range v.ignore(ns, kind, e) {
		events = append(events, v.show(ctx, ns, kind, selector, part)...)
	}
	return events, nil
}

// show applies the mutations of single objects, and then the proxy's label selector, as the API server would: an object that
// starts to match is added, and one that stops matching is deleted with its last matching state.
func (v *view) show(ctx context.Context, ns *namespace, kind string, selector labels.Selector, e event) []event {
	u := &unstructured.Unstructured{Object: e.Object}
	events := v.release(ctx, kind, u)
	v.versions[kind] = u.GetResourceVersion()
	name := objectName{kind, u.GetNamespace(), u.GetName()}
	t := v.objects[u.GetUID()]
	if t == nil {
		t = &tracked{first: history{}, life: life{predecessor: ns.deleted[name]}}
		v.objects[u.GetUID()] = t
	}
	before := t.shown
	if t.shown = ns.mutate(name, e, t); !selector.Matches(labels.Set((&unstructured.Unstructured{Object: t.shown}).GetLabels())) {
		t.shown = nil
	}
	if e.Type == watch.Deleted {
		delete(v.objects, u.GetUID())
	}
	switch {
	case t.shown == nil && before == nil:
	case t.shown == nil:
		events = append(events, newEvent(watch.Deleted, before, u, u.GetResourceVersion()))
	case e.Type == watch.Deleted:
		v.kept[name] = t.shown
	default:
		if before == nil {
			e.Type = watch.Added
		}
		delete(v.kept, name) // the new object replaces it
		events = append(events, newEvent(e.Type, t.shown, u, u.GetResourceVersion()))
	}
	return events
}

// release returns the dropped deletions of the namespaces that have ended. They go before the event of next, which may reuse an address.
func (v *view) release(ctx context.Context, kind string, next *unstructured.Unstructured) (events []event) {
	ended := map[string]bool{}
	for name, o := range v.kept {
		ns := v.namespaces[name.namespace]
		if name.kind != kind || ns.Ended == nil {
			continue
		}
		if _, asked := ended[name.namespace]; !asked {
			ended[name.namespace] = ns.Ended(ctx)
		}
		if ended[name.namespace] {
			// With the version of next, a watch that broke here would resume after next.
			events = append(events, newEvent(watch.Deleted, o, next, v.versions[kind]))
			delete(v.kept, name)
		}
	}
	return events
}

// newEvent returns an event for o at a resource version. It takes the API kind from like, because the items of a list have none.
func newEvent(t watch.EventType, o object, like *unstructured.Unstructured, version string) event {
	u := &unstructured.Unstructured{Object: o}
	if u.GetResourceVersion() != version || u.GetKind() != like.GetKind() {
		u = u.DeepCopy()
		u.SetGroupVersionKind(like.GroupVersionKind())
		u.SetResourceVersion(version)
	}
	return event{t, u.Object}
}
