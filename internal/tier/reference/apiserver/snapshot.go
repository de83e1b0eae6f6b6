package apiserver

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// ProxySnapshot returns the storage version (see Version), and the Services and EndpointSlices of all namespaces. The
// caller must not modify the objects.
func (s *Server) ProxySnapshot() (version uint64, svcs []*corev1.Service, slices []*discoveryv1.EndpointSlice) {
	version = s.store.current() // read before listing, so that a concurrent write makes the snapshot look outdated, not current
	all, _ := s.store.list(services, "")
	for _, e := range all {
		svcs = append(svcs, e.stored.(*corev1.Service))
	}
	all, _ = s.store.list(endpointSlices, "")
	for _, e := range all {
		slices = append(slices, e.stored.(*discoveryv1.EndpointSlice))
	}
	return version, svcs, slices
}

// ServiceRanges returns the CIDRs of all ServiceCIDR objects or, if there are none, the CIDRs that the server was started with.
func (s *Server) ServiceRanges() (ranges []netip.Prefix) {
	all, _ := s.store.list(serviceCIDRs, "")
	for _, e := range all {
		for _, text := range e.stored.(*networkingv1.ServiceCIDR).Spec.CIDRs {
			if r, err := netip.ParsePrefix(text); err == nil {
				ranges = append(ranges, r)
			}
		}
	}
	if len(all) == 0 {
		return s.ServiceCIDRs()
	}
	return ranges
}

// Version returns a number that increases with every write to any object.
func (s *Server) Version() uint64 { return s.store.current() }

// Node returns the named Node, or nil. The caller must not modify it.
func (s *Server) Node(name string) *corev1.Node { return s.node(name) }

// HasEndpointsObject reports whether there is an Endpoints object with the name of a Service.
func (s *Server) HasEndpointsObject(svc *corev1.Service) bool {
	return s.store.get(endpoints, svc.Namespace, svc.Name) != nil
}

// Pod returns the named Pod, or nil. The caller must not modify it.
func (s *Server) Pod(namespace, name string) *corev1.Pod {
	if e := s.store.get(pods, namespace, name); e != nil {
		return e.stored.(*corev1.Pod)
	}
	return nil
}
