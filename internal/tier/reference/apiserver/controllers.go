package apiserver

import (
	"errors"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/spec"
	controller "github.com/service-conformance/conformance/internal/tier/reference/endpoints"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// The endpoint controllers run synchronously, inside the request that changes their input. Unlike with a real control
// plane, the EndpointSlices are therefore up to date by the time that the client gets the response.

// StorePod creates or replaces a Pod, and runs the endpoint controllers. It stores the given status and deletion timestamp, as if a
// scheduler and kubelet had set them. It takes ownership of the pod. Any error is an API Status error.
func (s *Server) StorePod(pod *corev1.Pod) error { return s.createOrReplaceObject(pods, pod) }

// StoreNode creates or replaces a Node, in the same way as StorePod does for a Pod.
func (s *Server) StoreNode(node *corev1.Node) error { return s.createOrReplaceObject(nodes, node) }

// RemovePod removes a Pod at once, without a grace period. A missing Pod is not an error.
func (s *Server) RemovePod(namespace, name string) error {
	return s.removeObject(pods, namespace, name)
}

// RemoveNode removes a Node. A missing Node is not an error.
func (s *Server) RemoveNode(name string) error { return s.removeObject(nodes, "", name) }

func (s *Server) createOrReplaceObject(res *resource, obj object) error {
	s.working.RLock()
	defer s.working.RUnlock()
	obj.GetObjectKind().SetGroupVersionKind(res.gvk)
	res.strategy.defaults(s, obj)
	for {
		old := s.store.get(res, obj.GetNamespace(), obj.GetName())
		if old == nil {
			deletion, grace := obj.GetDeletionTimestamp(), obj.GetDeletionGracePeriodSeconds()
			newMetadata(obj)
			obj.SetDeletionTimestamp(deletion)
			obj.SetDeletionGracePeriodSeconds(grace)
			obj.SetGeneration(1)
			e, err := s.store.create(res, obj, s.viewer(res), nil)
			if errors.Is(err, errExists) {
				continue
			}
			if err != nil {
				return storeError(err, res, obj.GetNamespace(), obj.GetName())
			}
			s.control(res, nil, e.stored)
			return nil
		}
		obj.SetUID(old.stored.GetUID())
		obj.SetCreationTimestamp(old.stored.GetCreationTimestamp())
		obj.SetGeneration(old.stored.GetGeneration())
		e, err := s.store.update(res, old, obj, s.viewer(res), old.writes)
		if errors.Is(err, errChanged) || errors.Is(err, errNotFound) {
			continue
		}
		if err != nil {
			return storeError(err, res, obj.GetNamespace(), obj.GetName())
		}
		s.control(res, old.stored, e.stored)
		return nil
	}
}

func (s *Server) removeObject(res *resource, namespace, name string) error {
	s.working.RLock()
	defer s.working.RUnlock()
	for {
		e := s.store.get(res, namespace, name)
		if e == nil {
			return nil
		}
		if _, err := s.store.remove(res, e, nil, s.viewer(res)); err == nil {
			s.afterRemoval(res, e.stored)
			return nil
		}
	}
}

// control runs the endpoint controllers after a write. It receives the old object (nil on create) and the new object (nil on delete).
func (s *Server) control(res *resource, was, is object) {
	if !s.options.Controllers || s.controllersDown.Load() {
		return
	}
	changed := is
	if is == nil {
		changed = was
	}
	namespace := changed.GetNamespace()
	if res.namespaced && s.store.namespaceState(namespace) != nil {
		return // the namespace is terminating
	}
	switch res {
	case services:
		if is == nil {
			s.deleteServiceDependents(was.(*corev1.Service))
			return
		}
		reconcileChangedService.In(s.cluster).Do(s, is.(*corev1.Service))
	case pods:
		before, _ := was.(*corev1.Pod)
		after, _ := is.(*corev1.Pod)
		if before != nil && after != nil && !controller.Concerns(before, after) {
			return
		}
		s.reconcileServices(podSearchNamespace.In(s.cluster).Do(namespace), func(svc *corev1.Service) bool {
			return before != nil && s.endpointRules.Selects(svc, before) || after != nil && s.endpointRules.Selects(svc, after)
		})
	case nodes:
		before, _ := was.(*corev1.Node)
		after, _ := is.(*corev1.Node)
		if before == nil || after == nil || controller.ConcernsTopology(before, after) {
			s.reconcileServices("", func(*corev1.Service) bool { return true })
		}
	case endpoints:
		s.reconcileService(namespace, changed.GetName())
	case endpointSlices: // a client has changed or deleted a slice
		if slice := changed.(*discoveryv1.EndpointSlice); shouldRestoreSlice.In(s.cluster).Do(slice) {
			s.reconcileService(namespace, slice.Labels[discoveryv1.LabelServiceName])
		}
	}
}

// RunControllers starts the endpoint controllers if run is true, and otherwise stops them abruptly. On start, they reconcile every Service.
func (s *Server) RunControllers(run bool) {
	wasDown := s.controllersDown.Swap(!run)
	if wasDown && run {
		reconcileAllServicesOnStart.In(s.cluster).Do(s)
	}
}

// The controllers reconcile every Service that is created or changed, however many there are.
var reconcileChangedService = rulebook.Rule(clusterRules, "service-queued", func(s *Server, svc *corev1.Service) {
	s.reconcileService(svc.Namespace, svc.Name)
}, spec.ProxySliceCreationLatency)

// On start, the controllers catch up with the changes made while they were down.
var reconcileAllServicesOnStart = rulebook.Rule(clusterRules, "controllers-catch-up", func(s *Server) {
	s.reconcileServices("", func(*corev1.Service) bool { return true })
}, spec.ProxyEndpointsSettle)

// reconcileServices reconciles the matching Services in a namespace, or in all namespaces if it is empty.
func (s *Server) reconcileServices(namespace string, match func(*corev1.Service) bool) {
	all, _ := s.store.list(services, namespace)
	for _, e := range all {
		if svc := e.stored.(*corev1.Service); match(svc) {
			s.reconcileService(svc.Namespace, svc.Name)
		}
	}
}

// reconcileService updates the EndpointSlices and the Endpoints object of a Service. It rereads all objects under the lock,
// so that the last of several concurrent calls sees every change.
func (s *Server) reconcileService(namespace, name string) {
	s.controlling.Lock()
	defer s.controlling.Unlock()
	found := s.store.get(services, namespace, name)
	if found == nil {
		return
	}
	svc := found.stored.(*corev1.Service)
	state := controller.State{Service: svc, Existing: s.endpointSlicesOf(svc), Node: s.node, Nodes: s.nodes}
	if e := s.store.get(endpoints, namespace, name); e != nil {
		state.Endpoints = e.stored.(*corev1.Endpoints)
	}
	podEntries, _ := s.store.list(pods, podSearchNamespace.In(s.cluster).Do(namespace))
	for _, e := range podEntries {
		state.Pods = append(state.Pods, e.stored.(*corev1.Pod))
	}
	desired := s.endpointRules.Reconcile(&state)
	for _, slice := range desired.Create {
		newMetadata(slice)
		generateName(slice)
		slice.Generation = 1
		_, _ = s.store.create(endpointSlices, slice, s.viewer(endpointSlices), nil) // fails only in a terminating namespace
	}
	for _, slice := range desired.Update {
		slice.Generation++
		s.updateIgnoringConflicts(endpointSlices, slice)
	}
	for _, slice := range desired.Delete {
		s.removeIfExists(endpointSlices, slice)
	}
	switch {
	case desired.Endpoints == nil || state.Endpoints != nil && equality.Semantic.DeepEqual(desired.Endpoints, state.Endpoints):
	case state.Endpoints == nil:
		newMetadata(desired.Endpoints)
		_, _ = s.store.create(endpoints, desired.Endpoints, s.viewer(endpoints), nil) // fails only in a terminating namespace
	default:
		s.updateIgnoringConflicts(endpoints, desired.Endpoints)
	}
}

// A Service selects only pods in its own namespace, so this rule returns the Service's namespace unchanged.
var podSearchNamespace = rulebook.Rule(clusterRules, "pods-in-reach", func(namespace string) string { return namespace }, spec.ProxySelectorAllLabels)

// A change to a controller-managed EndpointSlice triggers a reconciliation, which undoes it.
var shouldRestoreSlice = rulebook.Rule(clusterRules, "slices-restored", controller.Generated, spec.ProxySlicesRestored)

func (s *Server) endpointSlicesOf(svc *corev1.Service) (slices []*discoveryv1.EndpointSlice) {
	all, _ := s.store.list(endpointSlices, svc.Namespace)
	for _, e := range all {
		if slice := e.stored.(*discoveryv1.EndpointSlice); slice.Labels[discoveryv1.LabelServiceName] == svc.Name || metav1.IsControlledBy(slice, svc) {
			slices = append(slices, slice)
		}
	}
	return slices
}

// deleteServiceDependents deletes the EndpointSlices of a deleted Service, as the garbage collector does, and its Endpoints object.
func (s *Server) deleteServiceDependents(svc *corev1.Service) {
	s.controlling.Lock()
	defer s.controlling.Unlock()
	deleteSlicesOfService.In(s.cluster).Do(s, svc)
	deleteEndpointsOfService.In(s.cluster).Do(s, svc)
}

var (
	deleteSlicesOfService = rulebook.Rule(clusterRules, "slices-collected", func(s *Server, svc *corev1.Service) {
		for _, slice := range s.endpointSlicesOf(svc) {
			if controller.Generated(slice) || metav1.IsControlledBy(slice, svc) {
				s.removeIfExists(endpointSlices, slice)
			}
		}
	}, spec.ProxySliceDeletedWithService)

	deleteEndpointsOfService = rulebook.Rule(clusterRules, "endpoints-collected", func(s *Server, svc *corev1.Service) {
		if e := s.store.get(endpoints, svc.Namespace, svc.Name); e != nil {
			s.removeIfExists(endpoints, e.stored)
		}
	}, spec.ProxySliceDeletedWithService)
)

// updateIgnoringConflicts stores a controller's update of an object regardless of conflicts, unless the object has been deleted.
func (s *Server) updateIgnoringConflicts(res *resource, obj object) {
	for {
		e := s.store.get(res, obj.GetNamespace(), obj.GetName())
		if e == nil {
			return
		}
		if _, err := s.store.update(res, e, obj, s.viewer(res), e.writes); err == nil {
			return
		}
	}
}

func (s *Server) removeIfExists(res *resource, obj object) {
	for {
		e := s.store.get(res, obj.GetNamespace(), obj.GetName())
		if e == nil {
			return
		}
		if _, err := s.store.remove(res, e, nil, s.viewer(res)); err == nil {
			return
		}
	}
}

func (s *Server) node(name string) *corev1.Node {
	if e := s.store.get(nodes, "", name); e != nil {
		return e.stored.(*corev1.Node)
	}
	return nil
}

func (s *Server) nodes() (all []*corev1.Node) {
	entries, _ := s.store.list(nodes, "")
	for _, e := range entries {
		all = append(all, e.stored.(*corev1.Node))
	}
	return all
}
