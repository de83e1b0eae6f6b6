package mutation

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/watch"
)

// outdated is a Service that the proxy must get again, because an EndpointSlice has changed whether its mutation applies.
type outdated struct {
	ns *namespace
	*serviceState
	version string // of the EndpointSlice
}

// invalidate wakes the watch of Services. The caller holds the lock.
func (v *view) invalidate(o outdated) {
	v.outdated = append(v.outdated, o)
	select {
	case v.wake <- struct{}{}:
	default:
	}
}

// refresh returns the events for the outdated Services. An informer takes an update with an unchanged resource version for a resync
// and may not deliver it, so each has the version of its EndpointSlice. A bookmark then restores the version at which the watch resumes.
func (v *view) refresh(ctx context.Context, selector labels.Selector, resume string) (events []event) {
	v.mu.Lock()
	defer v.mu.Unlock()
	like := &unstructured.Unstructured{}
	like.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(service))
	for _, o := range v.outdated {
		if o.ns.Apply.alters(o.serviceState) == o.mutated {
			continue
		}
		for _, e := range o.ns.present(o.serviceState, newEvent(watch.Modified, o.current, like, o.version)) {
			events = append(events, v.show(ctx, o.ns, service, selector, e)...)
		}
	}
	if v.outdated = nil; events == nil {
		return nil
	}
	v.versions[service] = resume
	return append(events, newEvent(watch.Bookmark, like.Object, like, resume))
}
