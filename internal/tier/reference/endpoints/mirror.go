package endpoints

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// maxMirroredEndpoints limits both the mirrored addresses per Endpoints subset and the endpoints per mirrored slice.
const maxMirroredEndpoints = 1000

// leaderAnnotation marks Endpoints objects that are used for leader election, and so list no real endpoints.
const leaderAnnotation = "control-plane.alpha.kubernetes.io/leader"

// groupMirroredEndpoints returns the endpoints to mirror from the Endpoints object of a Service without a selector.
func (t *reconciler) groupMirroredEndpoints() []*endpointGroup {
	if t.Endpoints == nil || !shouldMirror.In(t.book).Do(t.Endpoints) || hasSkipMirrorLabel.In(t.book).Do(t.Endpoints) {
		return nil
	}
	return mirroredEndpointGroups.In(t.book).Do(t)
}

var (
	// An Endpoints object is mirrored unless it is used for leader election.
	shouldMirror = rulebook.Rule(registry, "endpoints-object-mirrored", func(e *corev1.Endpoints) bool {
		_, leads := e.Annotations[leaderAnnotation]
		return !leads
	}, spec.ProxySelectorlessEndpointsMirrored)

	hasSkipMirrorLabel = rulebook.Rule(registry, "endpoints-skip-mirror-heeded", func(e *corev1.Endpoints) bool {
		return e.Labels[discoveryv1.LabelSkipMirror] == "true"
	}, spec.ProxySelectorlessEndpointsMirrored)

	mirroredEndpointGroups = rulebook.Rule(registry, "endpoints-mirrored-as-the-object-is", groupsFromSubsets, spec.ProxySelectorlessEndpointsMirrored)

	mirroredAddressLimit = rulebook.Rule(registry, "endpoints-mirrored-limit", func(*corev1.EndpointSubset) int { return maxMirroredEndpoints }, spec.ProxySelectorlessEndpointsMirrored)
)

// groupsFromSubsets converts the subsets of the Endpoints object into groups.
func groupsFromSubsets(t *reconciler) (groups []*endpointGroup) {
	for i := range t.Endpoints.Subsets {
		subset := &t.Endpoints.Subsets[i]
		ports := mirroredPorts(subset.Ports)
		room := mirroredAddressLimit.In(t.book).Do(subset)
		for _, part := range []struct {
			addresses []corev1.EndpointAddress
			ready     bool
		}{{subset.Addresses, true}, {subset.NotReadyAddresses, false}} {
			for _, a := range part.addresses {
				ip, err := netip.ParseAddr(a.IP)
				if err != nil || room == 0 {
					continue
				}
				room--
				family := discoveryv1.AddressTypeIPv4
				if ip.Is6() {
					family = discoveryv1.AddressTypeIPv6
				}
				i := slices.IndexFunc(groups, func(g *endpointGroup) bool { return g.addressType == family && haveSamePorts(g.ports, ports) })
				if i < 0 {
					i = len(groups)
					groups = append(groups, &endpointGroup{addressType: family, ports: ports, capacity: maxMirroredEndpoints})
				}
				groups[i].endpoints = append(groups[i].endpoints, mirroredEndpoint(&a, ip, part.ready))
			}
		}
	}
	return groups
}

func mirroredEndpoint(a *corev1.EndpointAddress, ip netip.Addr, ready bool) discoveryv1.Endpoint {
	e := discoveryv1.Endpoint{
		Addresses: []string{ip.String()}, Conditions: discoveryv1.EndpointConditions{Ready: &ready}, NodeName: a.NodeName, TargetRef: a.TargetRef,
	}
	if a.Hostname != "" {
		e.Hostname = &a.Hostname
	}
	return e
}

func mirroredPorts(ports []corev1.EndpointPort) (mirrored []discoveryv1.EndpointPort) {
	for i := range ports {
		p := ports[i]
		mirrored = append(mirrored, discoveryv1.EndpointPort{Name: &p.Name, Protocol: &p.Protocol, Port: &p.Port, AppProtocol: p.AppProtocol})
	}
	return mirrored
}
