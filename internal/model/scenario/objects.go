package scenario

import (
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
)

func (p *Applier) sourceRanges(source Source, family corev1.IPFamily) (ranges []netip.Prefix) {
	add := func(a netip.Addr) { ranges = append(ranges, netip.PrefixFrom(a, a.BitLen())) }
	unused := netip.MustParsePrefix("203.0.113.0/24")
	if family == corev1.IPv6Protocol {
		unused = netip.MustParsePrefix("2001:db8:1::/64")
	}
	switch source {
	case Everybody:
		return []netip.Prefix{netip.PrefixFrom(unused.Addr(), 0).Masked()}
	case FirstPod:
		add(p.env.AddressOf(p.env.Client(FromPod, 0), family))
	case FirstNode:
		add(nthAddress(p.env.Nodes[0].Addresses, family, 0))
	case FirstExternal:
		for node := range Nodes {
			add(p.env.AddressOf(p.env.Client(FromOutside, node), family))
		}
	default:
		var number uint8
		if n, _ := fmt.Sscanf(string(source), unusedSourceFormat, &number); n == 0 {
			return []netip.Prefix{unused}
		}
		bytes := unused.Addr().AsSlice()
		bytes[len(bytes)-1] = number
		a, _ := netip.AddrFromSlice(bytes)
		add(a)
	}
	return ranges
}

func (p *Applier) buildSlice(l *Slice) *discoveryv1.EndpointSlice {
	family := p.env.Family(l.Family)
	slice := &discoveryv1.EndpointSlice{
		TypeMeta: metav1.TypeMeta{APIVersion: discoveryv1.SchemeGroupVersion.String(), Kind: "EndpointSlice"},
		ObjectMeta: metav1.ObjectMeta{
			Name: fmt.Sprintf("s%d-slice-%d", p.slot, l.ID), Namespace: p.env.Namespace,
			Labels: map[string]string{discoveryv1.LabelServiceName: p.nameOf(l.Service), discoveryv1.LabelManagedBy: "service-conformance"},
		},
		AddressType: discoveryv1.AddressType(family),
		Endpoints:   []discoveryv1.Endpoint{},
	}
	if p.env.SliceName != nil {
		slice.Name = p.env.SliceName(l.ID)
	}
	for _, port := range l.Ports {
		if l.inHostNetwork() {
			port.Number = p.env.HostPort
		}
		slice.Ports = append(slice.Ports, discoveryv1.EndpointPort{Name: port.Name, Protocol: nilIfZero(port.Protocol), Port: nilIfZero(port.Number)})
	}
	for _, e := range l.Endpoints {
		node := p.env.Nodes[e.Pod%Nodes]
		nodeNames := map[NodeName]string{OwnNode: node.Name, OtherNode: p.env.Nodes[(e.Pod+1)%Nodes].Name, UnknownNode: "no-such-node"}
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{
			Addresses:  []string{nthAddress(p.Backend(l.Service, e.Pod).Addresses, family, 0).String()},
			Conditions: discoveryv1.EndpointConditions{Ready: e.Ready, Serving: e.Serving, Terminating: e.Terminating},
			Hostname:   nilIfZero(e.Hostname), NodeName: nilIfZero(nodeNames[e.Node]), Zone: nilIfZero(node.Zone), Hints: p.buildHints(&e),
		})
		if l.TargetRefs {
			pod := p.Backend(l.Service, e.Pod)
			slice.Endpoints[len(slice.Endpoints)-1].TargetRef = &corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name}
		}
	}
	return slice
}

// buildEndpoints returns the Endpoints object of the Mirrored Service id, with one subset for each of its non-empty slices.
func (p *Applier) buildEndpoints(id int) *corev1.Endpoints {
	object := &corev1.Endpoints{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Endpoints"}, ObjectMeta: metav1.ObjectMeta{Name: p.nameOf(id), Namespace: p.env.Namespace}}
	for _, l := range p.state.Slices {
		if l.Service != id || len(l.Endpoints) == 0 {
			continue
		}
		slice, subset := p.buildSlice(&l), corev1.EndpointSubset{}
		for _, port := range slice.Ports {
			subset.Ports = append(subset.Ports, corev1.EndpointPort{Name: ptr.Deref(port.Name, ""), Protocol: ptr.Deref(port.Protocol, ""), Port: ptr.Deref(port.Port, 0)})
		}
		for _, e := range slice.Endpoints {
			subset.Addresses = append(subset.Addresses, corev1.EndpointAddress{IP: e.Addresses[0], NodeName: e.NodeName})
		}
		object.Subsets = append(object.Subsets, subset)
	}
	return object
}

func (p *Applier) buildHints(e *Endpoint) *discoveryv1.EndpointHints {
	if len(e.Zones)+len(e.Nodes) == 0 {
		return nil
	}
	hints, nodes := &discoveryv1.EndpointHints{}, append(p.env.Nodes[:], candidate.Node{Name: "elsewhere", Zone: "elsewhere"})
	for _, n := range e.Zones {
		if zone := (discoveryv1.ForZone{Name: nodes[n].Zone}); !slices.Contains(hints.ForZones, zone) {
			hints.ForZones = append(hints.ForZones, zone)
		}
	}
	for _, n := range e.Nodes {
		hints.ForNodes = append(hints.ForNodes, discoveryv1.ForNode{Name: nodes[n].Name})
	}
	return hints
}
