package recap

import (
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// This file derives the fine-grained settings of a probe, such as "longName": one for each detail that minimizing a failing scenario can remove.

// maxContainerPortNameLength is the maximum length of a container port's name. A Service port's name can be longer.
const maxContainerPortNameLength = 15

func serviceDetailSettings(svc *corev1.Service) (s bug.Settings) {
	spec, ingress := &svc.Spec, svc.Status.LoadBalancer.Ingress
	for key := range svc.Labels {
		s.Flag("labels", key != candidate.RunLabel)
		s.Flag("serviceProxyName", key == "service.kubernetes.io/service-proxy-name")
	}
	for key := range svc.Annotations {
		s.Flag("annotations", key != candidate.CheckAnnotation)
	}
	s.Flag("generateName", svc.GenerateName != "")
	s.Flag("longName", len(svc.Name) == validation.DNS1035LabelMaxLength)
	s.Flag("nameStartsWithDigit", strings.IndexAny(svc.Name, "0123456789") == 0)
	s.Flag("selector", len(spec.Selector) > 0)
	s.Flag("selectorLabels", len(spec.Selector) > 1)
	s.Flag("externalName", spec.ExternalName != "")
	s.Flag("loadBalancerIP", spec.LoadBalancerIP != "")
	s.Flag("sourceRanges", len(spec.LoadBalancerSourceRanges) > len(spec.IPFamilies))
	s.Flag("preferDualStack", spec.IPFamilyPolicy != nil && *spec.IPFamilyPolicy == corev1.IPFamilyPolicyPreferDualStack)
	s.Flag("preferSameNode", spec.TrafficDistribution != nil && *spec.TrafficDistribution == corev1.ServiceTrafficDistributionPreferSameNode)
	s.Flag("nodePorts", slices.ContainsFunc(spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort != 0 }))
	s.Flag("protocols", slices.ContainsFunc(spec.Ports, func(p corev1.ServicePort) bool { return p.Protocol != spec.Ports[0].Protocol }))
	s.Flag("ingress", len(ingress) > 0)
	s.Flag("ingressHostname", slices.ContainsFunc(ingress, func(in corev1.LoadBalancerIngress) bool { return in.Hostname != "" }))
	s.Flag("ingressWithoutIP", slices.ContainsFunc(ingress, func(in corev1.LoadBalancerIngress) bool { return in.IP == "" }))
	s.Flag("externalAddresses", max(len(spec.ExternalIPs), len(ingress)) > max(1, len(spec.IPFamilies)))
	s.Flag("manyPorts", len(spec.Ports) > 2)
	s.Flag("conditions", len(svc.Status.Conditions) > 0)
	if c := spec.SessionAffinityConfig; c != nil && c.ClientIP != nil && c.ClientIP.TimeoutSeconds != nil {
		s.Flag("longTimeout", *c.ClientIP.TimeoutSeconds > corev1.DefaultClientIPServiceAffinitySeconds)
	}
	return s
}

// requestedValueSettings returns settings that say whether a create request asks for a specific cluster IP or node port.
func requestedValueSettings(spec *corev1.ServiceSpec) (s bug.Settings) {
	s.Flag("requestedClusterIP", spec.ClusterIP != "" && spec.ClusterIP != corev1.ClusterIPNone)
	s.Flag("requestedNodePort", slices.ContainsFunc(spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort != 0 }))
	return s
}

func changedFieldSettings(was, now *corev1.Service) (s bug.Settings) {
	before, after := reflect.ValueOf(&was.Spec).Elem(), reflect.ValueOf(&now.Spec).Elem()
	for i := range before.NumField() {
		if !reflect.DeepEqual(before.Field(i).Interface(), after.Field(i).Interface()) {
			name, _, _ := strings.Cut(before.Type().Field(i).Tag.Get("json"), ",")
			s.Set(name+"Changed", "true")
		}
	}
	s.Flag("labelsChanged", !reflect.DeepEqual(was.Labels, now.Labels))
	s.Flag("ingressChanged", len(was.Status.LoadBalancer.Ingress) > 0 && !reflect.DeepEqual(was.Status.LoadBalancer, now.Status.LoadBalancer))
	return s
}

func endpointDetailSettings(e *discoveryv1.Endpoint) (s bug.Settings) {
	s.Flag("unsetConditions", e.Conditions.Ready == nil || e.Conditions.Serving == nil || e.Conditions.Terminating == nil)
	s.Flag("endpointHostname", e.Hostname != nil)
	s.Flag("targetRef", e.TargetRef != nil)
	s.Flag("nodeName", e.NodeName == nil)
	s.Flag("zoneHints", e.Hints != nil && len(e.Hints.ForZones) > 0)
	s.Flag("nodeHints", e.Hints != nil && len(e.Hints.ForNodes) > 0)
	return s
}

// addAddressSettings adds settings to r.When that say which port and which address of Service s the probe targets.
func (r *Route) addAddressSettings(s *trackedService, p *candidate.Probe) {
	ports, number := s.Spec.Ports, int32(p.To.Port())
	port := slices.IndexFunc(ports, func(q corev1.ServicePort) bool {
		return q.Protocol == p.Protocol && (r.To == "nodePort" && q.NodePort == number || r.To != "nodePort" && q.Port == number)
	})
	if port >= 0 {
		q := &ports[port]
		r.When.Flag("afterFirstPort", port > 0)
		r.When.Flag("afterSecondPort", port > 1)
		r.When.Flag("portName", q.Name != "")
		r.When.Flag("longPortName", len(q.Name) > maxContainerPortNameLength)
		r.When.Flag("highPort", q.Port > math.MaxInt16)
		r.When.Flag("highTargetPort", q.TargetPort.IntVal > math.MaxInt16)
		r.When.Flag("portIsNodePort", q.Port == q.NodePort)
		r.When.Flag("portIsTargetPort", q.Port == q.TargetPort.IntVal)
		r.When.Flag("sharedPortNumber", slices.ContainsFunc(ports, func(o corev1.ServicePort) bool { return o.Port == q.Port && o.Protocol != q.Protocol }))
	}
	position := 0
	switch r.To {
	case "clusterIP":
		position = indexInFamily(p.To.Addr(), s.Spec.ClusterIPs)
	case "externalIP":
		position = indexInFamily(p.To.Addr(), s.Spec.ExternalIPs)
	case "loadBalancerIP":
		var ips []string
		for _, in := range s.Status.LoadBalancer.Ingress {
			ips = append(ips, in.IP)
		}
		position = indexInFamily(p.To.Addr(), ips)
	}
	r.When.Flag("afterFirstAddress", position > 0)
	r.When.Flag("unlistedAddress", position < 0 || port < 0 && number != s.Spec.HealthCheckNodePort)
	r.When.Flag("secondaryFamily", len(s.Spec.IPFamilies) > 1 && (s.Spec.IPFamilies[1] == corev1.IPv6Protocol) == p.To.Addr().Is6())
}

// indexInFamily returns the index of a among the addresses in ips that have its IP family, or -1 if it is not there.
func indexInFamily(a netip.Addr, ips []string) (position int) {
	for _, ip := range ips {
		if other, err := netip.ParseAddr(ip); other == a {
			return position
		} else if err == nil && other.Is4() == a.Is4() {
			position++
		}
	}
	return -1
}

func (r *Route) addEndpointDetails(s *trackedService) {
	for _, list := range s.endpointLists {
		r.When.Flag("emptySlice", len(list) == 0)
	}
	serving, ready, onNode := 0, 0, 0
	for i, e := range r.endpoints {
		r.When.Add(e.detailSettings)
		for _, p := range e.ports {
			r.When.Flag("unnumberedSlicePort", p.Port == nil)
			r.When.Flag("unmatchedSlicePort", !slices.ContainsFunc(s.Spec.Ports, func(q corev1.ServicePort) bool { return q.Name == ptr.Deref(p.Name, "") }))
		}
		r.When.Flag("duplicateEndpoints", slices.ContainsFunc(r.endpoints[:i], e.hasSameAddress))
		if e.Unready {
			continue
		}
		if e.Node == r.node {
			onNode++
		}
		serving++
		if !e.terminating && (!r.isNodeLocal || e.Node == r.node) {
			ready++
		}
	}
	r.When.Flag("servingEndpoints", serving > 1)
	r.When.Flag("manyEndpoints", len(r.endpoints) > 2)
	r.When.Flag("onlyTerminating", ready == 0 && (onNode > 0 || serving > 0 && !r.isNodeLocal))
	r.When.Flag("endpointOnNode", onNode > 0)
	r.When.Flag("endpointOnOtherNode", serving > onNode)
}

func (e endpoint) hasSameAddress(other endpoint) bool {
	return slices.Equal(e.Addresses, other.Addresses)
}

func changedEndpointSettings(was, now []endpoint) (s bug.Settings) {
	for _, e := range was {
		i := slices.IndexFunc(now, e.hasSameAddress)
		s.Flag("endpointRemoved", i < 0)
		s.Flag("readinessChanged", i >= 0 && (now[i].Unready != e.Unready || now[i].terminating != e.terminating))
	}
	s.Flag("endpointAdded", slices.ContainsFunc(now, func(e endpoint) bool { return !slices.ContainsFunc(was, e.hasSameAddress) }))
	return s
}
