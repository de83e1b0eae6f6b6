package endpoints

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// endpointGroup holds endpoints that can share an EndpointSlice, because they have the same address type and ports.
type endpointGroup struct {
	addressType discoveryv1.AddressType
	ports       []discoveryv1.EndpointPort
	endpoints   []discoveryv1.Endpoint
	// capacity is the maximum number of endpoints per slice.
	capacity int
	// A placeholder group has no endpoints, but still gets one empty slice.
	isPlaceholder bool
}

// maxEndpointsPerSlice is the maximum number of endpoints in a generated EndpointSlice (KEP-752).
const maxEndpointsPerSlice = 100

// groupPodEndpoints returns the endpoints for the selected pods, in groups.
func (t *reconciler) groupPodEndpoints() (groups []*endpointGroup) {
	for _, family := range serviceIPFamilies.In(t.book).Do(t.Service) {
		ofFamily := t.groupPodEndpointsOfFamily(family)
		var all []*discoveryv1.Endpoint
		for _, g := range ofFamily {
			for i := range g.endpoints {
				all = append(all, &g.endpoints[i])
			}
		}
		t.setTopologyHints(all)
		if len(all) == 0 && needsPlaceholderSlice.In(t.book).Do(t) {
			ofFamily = []*endpointGroup{{addressType: discoveryv1.AddressType(family), capacity: sliceCapacity.In(t.book).Do(), isPlaceholder: true}}
		}
		groups = append(groups, ofFamily...)
	}
	return groups
}

func (t *reconciler) groupPodEndpointsOfFamily(family corev1.IPFamily) (groups []*endpointGroup) {
	for _, pod := range t.Pods {
		if !canPodBeEndpoint.In(t.book).Do(t.Service, pod) {
			continue
		}
		endpoint := t.endpointForPod(pod)
		endpoint.Addresses = t.podAddressesInFamily(pod, family)
		if len(endpoint.Addresses) == 0 {
			continue
		}
		ports := t.resolvePorts(pod)
		i := slices.IndexFunc(groups, func(g *endpointGroup) bool { return haveSamePorts(g.ports, ports) })
		if i < 0 {
			i = len(groups)
			groups = append(groups, &endpointGroup{addressType: discoveryv1.AddressType(family), ports: ports, capacity: sliceCapacity.In(t.book).Do()})
		}
		groups[i].endpoints = append(groups[i].endpoints, endpoint)
	}
	return groups
}

// Rules for how endpoints are divided into slices.
var (
	// Each IP family of the Service has its own slices. Without ipFamilies, the Service is IPv4.
	serviceIPFamilies = rulebook.Rule(registry, "endpoints-slices-of-each-family", func(svc *corev1.Service) []corev1.IPFamily {
		if len(svc.Spec.IPFamilies) == 0 {
			return []corev1.IPFamily{corev1.IPv4Protocol}
		}
		return svc.Spec.IPFamilies
	}, spec.ProxySliceFamilies)

	isAddressInFamily = rulebook.Rule(registry, "endpoints-addresses-of-one-family", func(_ *corev1.Service, family corev1.IPFamily, a netip.Addr) bool {
		return a.Is4() == (family == corev1.IPv4Protocol)
	}, spec.ProxySliceFamilies)

	// A Service without endpoints gets an empty slice, which shows that the controller has processed it.
	needsPlaceholderSlice = rulebook.Rule(registry, "endpoints-placeholder-slice", func(*reconciler) bool { return true }, spec.ProxySliceWithoutPods)

	sliceCapacity = rulebook.Rule(registry, "endpoints-slice-capacity", func() int { return maxEndpointsPerSlice }, spec.ProxySliceSize)
)

// endpointForPod returns the endpoint for a pod, without its addresses.
func (t *reconciler) endpointForPod(pod *corev1.Pod) discoveryv1.Endpoint {
	e := discoveryv1.Endpoint{
		TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
	}
	for i := range conditionRules.In(t.book) {
		conditionRules.In(t.book)[i].Do(t.Service, pod, &e.Conditions)
	}
	if name := pod.Spec.NodeName; name != "" {
		e.NodeName = &name
		if zone := endpointZone.In(t.book).Do(t, pod); zone != "" {
			e.Zone = &zone
		}
	}
	if host := endpointHostname(t.Service, pod); host != "" {
		e.Hostname = &host
	}
	return e
}

var conditionRules = rulebook.List(registry, setServingCondition, setTerminatingCondition, setReadyCondition, applyPublishNotReady)

var (
	endpointZone = rulebook.Rule(registry, "endpoints-zone-of-node", func(t *reconciler, pod *corev1.Pod) string {
		if node := t.Node(pod.Spec.NodeName); node != nil {
			return node.Labels[corev1.LabelTopologyZone]
		}
		return ""
	}, spec.ProxySliceZoneFollowed, spec.ProxySliceZoneResynced)

	setServingCondition = rule.New("endpoints-serving-as-pod-is-ready", func(_ *corev1.Service, pod *corev1.Pod, c *discoveryv1.EndpointConditions) {
		c.Serving = new(isReady(pod))
	}, spec.ProxySliceConditions)

	setTerminatingCondition = rule.New("endpoints-terminating-as-pod-is", func(_ *corev1.Service, pod *corev1.Pod, c *discoveryv1.EndpointConditions) {
		c.Terminating = new(isTerminating(pod))
	}, spec.ProxySliceConditions)

	setReadyCondition = rule.New("endpoints-ready-unless-terminating", func(_ *corev1.Service, pod *corev1.Pod, c *discoveryv1.EndpointConditions) {
		c.Ready = new(isReady(pod) && !isTerminating(pod))
	}, spec.ProxySliceConditions)

	// With publishNotReadyAddresses, every endpoint is ready, whatever the state of its pod.
	applyPublishNotReady = rule.New("endpoints-published-not-ready", func(svc *corev1.Service, _ *corev1.Pod, c *discoveryv1.EndpointConditions) {
		if svc.Spec.PublishNotReadyAddresses {
			c.Ready = new(true)
		}
	}, spec.ProxyPublishNotReadySlices, spec.ProxyPublishNotReadyTraffic)
)

func isTerminating(pod *corev1.Pod) bool { return pod.DeletionTimestamp != nil }

func endpointHostname(svc *corev1.Service, pod *corev1.Pod) string {
	if pod.Spec.Subdomain != svc.Name {
		return ""
	}
	return pod.Spec.Hostname
}

func (t *reconciler) podAddressesInFamily(pod *corev1.Pod, family corev1.IPFamily) (addresses []string) {
	for _, text := range podAddresses(pod) {
		if a, err := netip.ParseAddr(text); err == nil && isAddressInFamily.In(t.book).Do(t.Service, family, a) {
			addresses = append(addresses, a.String())
		}
	}
	return addresses
}

func podAddresses(pod *corev1.Pod) (addresses []string) {
	for _, ip := range pod.Status.PodIPs {
		addresses = append(addresses, ip.IP)
	}
	if len(addresses) == 0 && pod.Status.PodIP != "" {
		addresses = []string{pod.Status.PodIP}
	}
	return addresses
}

func endpointKey(e *discoveryv1.Endpoint) string {
	if e.TargetRef != nil && e.TargetRef.UID != "" {
		return string(e.TargetRef.UID)
	}
	return strings.Join(e.Addresses, ",")
}
