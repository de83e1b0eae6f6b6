package scenario

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
)

// unimplementedClass is a loadBalancerClass that no controller implements, so no load balancer is provisioned.
const unimplementedClass = "service-conformance/none"

const firstDefaultPort = 1000

// nameOf returns metadata.name for Service id, based on its settings in the current state, or else in the first state that has the Service.
func (p *Applier) nameOf(id int) string {
	if p.env.ServiceName != nil {
		return p.env.ServiceName(id)
	}
	v := &Service{}
	for _, state := range slices.Concat([]State{p.state}, p.scenario.States) {
		if found := state.Service(id); found != nil {
			v = found
			break
		}
	}
	name := fmt.Sprintf("%d-service-", p.slot)
	if !v.Digit {
		name = "s" + name
	}
	if v.LongName {
		name += strings.Repeat("x", max(0, p.longNameLength(id)-len(name)-1))
	}
	if v.PrefixName && !v.LongName {
		return name + strings.Repeat("0", id+1)
	}
	return fmt.Sprint(name, id)
}

// longNameLength returns the length to which a Service with LongName is padded. The length is safe for the port names of every state.
func (p *Applier) longNameLength(id int) int {
	length := validation.DNS1035LabelMaxLength
	for _, state := range p.scenario.States {
		if v := state.Service(id); v != nil && p.env.MaxServiceName != nil {
			for _, port := range v.Ports {
				length = min(length, p.env.MaxServiceName(p.env.Namespace, port.Name))
			}
		}
	}
	return length
}

func (p *Applier) buildService(v *Service) *corev1.Service {
	svc := &corev1.Service{
		TypeMeta:   metav1.TypeMeta{APIVersion: "v1", Kind: "Service"},
		ObjectMeta: metav1.ObjectMeta{Name: p.nameOf(v.ID), Namespace: p.env.Namespace},
	}
	spec := &svc.Spec
	for i, port := range v.Ports {
		spec.Ports = append(spec.Ports, p.buildPort(v, i, port))
	}
	switch v.Kind {
	case ExternalName:
		spec.Type, spec.ExternalName = corev1.ServiceTypeExternalName, v.Target
		var id int
		if n, _ := fmt.Sscanf(v.Target, "service %d", &id); n == 1 {
			spec.ExternalName = p.DNSName(id) + ".cluster.local"
		}
		return svc
	case Headless:
		spec.Type, spec.ClusterIP = corev1.ServiceTypeClusterIP, corev1.ClusterIPNone
	default:
		spec.Type, spec.ClusterIP = cmp.Or(v.Type, corev1.ServiceTypeClusterIP), p.requestedAddress(v)
	}
	spec.IPFamilyPolicy, spec.PublishNotReadyAddresses = new(corev1.IPFamilyPolicySingleStack), v.PublishNotReady
	if len(v.Families) > 1 {
		spec.IPFamilyPolicy = new(corev1.IPFamilyPolicyRequireDualStack)
	}
	for _, f := range v.IPFamilies() {
		spec.IPFamilies = append(spec.IPFamilies, p.env.Family(f))
	}
	if v.OtherProxy {
		svc.Labels = map[string]string{"service.kubernetes.io/service-proxy-name": "conformance-none"}
	}
	if v.Labeled {
		svc.Annotations = map[string]string{"example.com/team": "web"}
		svc.Labels = labels.Merge(svc.Labels, svc.Annotations)
	}
	if v.Managed {
		added := map[string]string{"example.com/managed-by": "a-tool", "example.com/release": "stable"}
		svc.GenerateName, svc.Labels, svc.Annotations = "web-", labels.Merge(svc.Labels, added), labels.Merge(svc.Annotations, added)
	}
	spec.Selector = v.Selector.Labels()
	if v.InternalLocal {
		spec.InternalTrafficPolicy = new(corev1.ServiceInternalTrafficPolicyLocal)
	}
	if v.ExternalLocal {
		spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
	}
	if v.Affinity {
		spec.SessionAffinity = corev1.ServiceAffinityClientIP
		if v.AffinityTimeout != 0 {
			spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: new(v.AffinityTimeout)}}
		}
	}
	if v.Leftovers && !v.IsLoadBalancer() {
		spec.ExternalName, spec.LoadBalancerIP = "leftover.example.com", "203.0.113.1"
	}
	spec.TrafficDistribution = nilIfZero(v.Distribution)
	for _, number := range v.External {
		spec.ExternalIPs = append(spec.ExternalIPs, p.externalIPsOf(number, spec.IPFamilies)...)
	}
	if v.IsLoadBalancer() {
		p.addLoadBalancer(svc, v)
	}
	if v.PreferDualStack {
		spec.IPFamilyPolicy, spec.IPFamilies = new(corev1.IPFamilyPolicyPreferDualStack), spec.IPFamilies[:1]
	}
	return svc
}

func nilIfZero[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

func (p *Applier) buildPort(v *Service, index int, port Port) corev1.ServicePort {
	out := corev1.ServicePort{
		Name: port.Name, Protocol: port.Protocol, AppProtocol: nilIfZero(port.AppProtocol),
		Port:       p.env.loadBalancerPort(cmp.Or(port.Number, int32(firstDefaultPort+(p.slot%Slots*MaxServices+v.ID)*maxUnnumberedPorts+index))),
		TargetPort: intstr.FromInt32(cmp.Or(port.Target, BackendPort)),
	}
	if v.Selector.inHostNetwork() {
		out.TargetPort = intstr.FromInt32(p.env.HostPort)
		if port.Number == BackendPort {
			out.Port = p.env.HostPort
		}
	}
	if port.TargetByName {
		out.TargetPort = intstr.FromString(PortName(port.Protocol, port.Target))
	}
	if port.NodePort != 0 && p.env.FreeNodePort != nil {
		if p.nodePorts[port.NodePort] == 0 {
			p.nodePorts[port.NodePort] = p.env.FreeNodePort()
		}
		out.NodePort = p.nodePorts[port.NodePort]
		if port.SameAsNodePort {
			out.Port = out.NodePort
		}
	}
	return out
}

func (p *Applier) externalIPsOf(number int, families []corev1.IPFamily) (ips []string) {
	for _, family := range families {
		ips = append(ips, nthAddress(p.env.Externals, family, (p.slot*Externals+number)%(Externals*p.env.Capacity())).String())
	}
	return ips
}

func (p *Applier) addLoadBalancer(svc *corev1.Service, v *Service) {
	spec := &svc.Spec
	if v.NoBalancerPorts {
		spec.AllocateLoadBalancerNodePorts = new(false)
	}
	for _, source := range v.Sources {
		for _, family := range spec.IPFamilies {
			for _, r := range p.sourceRanges(source, family) {
				if !slices.Contains(spec.LoadBalancerSourceRanges, r.String()) {
					spec.LoadBalancerSourceRanges = append(spec.LoadBalancerSourceRanges, r.String())
				}
			}
		}
	}
	if v.Provisioned {
		spec.LoadBalancerClass, svc.Annotations = p.env.LoadBalancerClass, p.env.LoadBalancerAnnotations
		if v.SingleAddressPool {
			svc.Annotations = labels.Merge(svc.Annotations, p.env.SingleAddressPool)
		}
		if v.Requests != nil {
			spec.LoadBalancerIP = p.firstIngressIPs[*v.Requests]
		}
		return
	}
	spec.LoadBalancerClass = new(unimplementedClass)
	for _, in := range v.Ingress {
		for _, ip := range p.externalIPsOf(in.Address, spec.IPFamilies) {
			point := corev1.LoadBalancerIngress{IP: ip, IPMode: nilIfZero(in.Mode)}
			if in.Hostname && len(spec.Ports) > 0 {
				point.Hostname, point.Ports = "lb.example.com", []corev1.PortStatus{{Port: spec.Ports[0].Port, Protocol: spec.Ports[0].Protocol}}
			}
			svc.Status.LoadBalancer.Ingress = append(svc.Status.LoadBalancer.Ingress, point)
		}
	}
	if v.HostnameIngress {
		svc.Status.LoadBalancer.Ingress = append(svc.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{Hostname: "other-lb.example.com"})
	}
	if v.Managed && len(v.Ingress) > 0 {
		svc.Status.Conditions = []metav1.Condition{{Type: "example.com/Provisioned", Status: metav1.ConditionTrue, Reason: "Provisioned", LastTransitionTime: metav1.Unix(1e9, 0)}}
	}
}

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
