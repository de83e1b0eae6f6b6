package endpoints

import (
	"slices"
	"strconv"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// objectChangeFaults appear when pods, selectors or Endpoints objects are added, changed or removed.
var objectChangeFaults = []faultEdit{
	{fault.New("ended-pod-endpoint", "A Failed or Succeeded Pod remains an endpoint, with readiness taken from its Ready condition.",
		spec.ProxyEndedPodNoEndpoint), func(b *book) { canPodBeEndpoint.In(b).Replace(func(*corev1.Service, *corev1.Pod) bool { return true }) }},
	{fault.New("ended-pod-published", "A Failed or Succeeded Pod remains an endpoint if publishNotReadyAddresses is set.",
		spec.ProxyEndedPodNoEndpoint), canPodBeEndpoint.Wrapped(func(right func(*corev1.Service, *corev1.Pod) bool) func(*corev1.Service, *corev1.Pod) bool {
		return func(svc *corev1.Service, pod *corev1.Pod) bool {
			return right(svc, pod) || svc.Spec.PublishNotReadyAddresses
		}
	})},
	{fault.New("no-slice-without-pods", "A Service whose selector matches no Pods has no EndpointSlice.",
		spec.ProxySliceWithoutPods), needsPlaceholderSlice.Replaced(func(t *reconciler) bool { return len(t.Pods) > 0 })},
	{fault.New("addressless-pod-blocks", "A Service's endpoints are not updated while one of its Pods has no IP address.",
		spec.ProxyOddPodHarmless), skipReconcileIf(func(t *reconciler) bool {
		return slices.ContainsFunc(t.Pods, func(pod *corev1.Pod) bool { return len(podAddresses(pod)) == 0 })
	})},
	{fault.New("nodeless-pod-blocks", "A Service's endpoints are not updated while one of its Pods is on a deleted Node.",
		spec.ProxyOddPodHarmless), skipReconcileIf(func(t *reconciler) bool {
		return slices.ContainsFunc(t.Pods, func(pod *corev1.Pod) bool { return pod.Spec.NodeName != "" && t.Node(pod.Spec.NodeName) == nil })
	})},
	{fault.New("many-ports-ignored", "EndpointSlices are not created or updated for a Service with more than 100 ports.",
		spec.ProxyManyPorts), skipReconcileIf(func(t *reconciler) bool { return len(t.Service.Spec.Ports) > 100 })},
	{fault.New("address-twin-wins", "If two Pods have the same IP address, the unready one becomes the endpoint.",
		spec.ProxyOddPodHarmless), func(b *book) {
		isPodSelected.In(b).Wrap(func(right podSelectionRule) podSelectionRule {
			return func(t *reconciler, pod *corev1.Pod) bool {
				return right(t, pod) && !slices.ContainsFunc(t.State.Pods, func(other *corev1.Pod) bool {
					return other.UID != pod.UID && right(t, other) && !isReady(other) && slices.ContainsFunc(podAddresses(pod), func(a string) bool { return slices.Contains(podAddresses(other), a) })
				})
			}
		})
	}},
	{fault.New("selector-keeps-mirrored", "Mirrored EndpointSlices remain after a selector is added to their Service.",
		spec.ProxySelectorAdded), reconcileWithSelector.Wrapped(func(right reconcileRule) reconcileRule {
		return func(t *reconciler, c *Changes) {
			right(t, c)
			c.Delete = slices.DeleteFunc(c.Delete, func(slice *discoveryv1.EndpointSlice) bool { return slices.Contains(t.mirroredSlices, slice) })
		}
	})},
	{fault.New("mirror-not-ready-ready", "The notReadyAddresses of an Endpoints object are mirrored as ready.",
		spec.ProxySelectorlessEndpointsMirrored), changeMirroredEndpoints(func(_ *reconciler, groups []*endpointGroup) []*endpointGroup {
		for _, g := range groups {
			for i := range g.endpoints {
				g.endpoints[i].Conditions.Ready = new(true)
			}
		}
		return groups
	})},
	{fault.New("mirror-early-ignored", "An Endpoints object created before its Service is not mirrored.",
		spec.ProxySelectorlessEndpointsMirrored), changeMirroredEndpoints(func(t *reconciler, groups []*endpointGroup) []*endpointGroup {
		if resourceVersionNumber(t.Endpoints) < resourceVersionNumber(t.Service) {
			return nil
		}
		return groups
	})},
	{fault.New("mirror-first-subset", "An address listed in two subsets of an Endpoints object is mirrored only from the first.",
		spec.ProxySelectorlessEndpointsMirrored), changeMirroredEndpoints(func(_ *reconciler, groups []*endpointGroup) []*endpointGroup {
		seen := map[string]bool{}
		for _, g := range groups {
			g.endpoints = slices.DeleteFunc(g.endpoints, func(e discoveryv1.Endpoint) bool {
				again := seen[e.Addresses[0]]
				seen[e.Addresses[0]] = true
				return again
			})
		}
		return groups
	})},
	{fault.New("target-port-name-lent", "A Pod that lacks a named port is given the port number from another Pod.",
		spec.ProxyTargetPortNameLacking), resolveNamedTargetPort.Wrapped(func(right targetPortRule) targetPortRule {
		return func(t *reconciler, p *corev1.ServicePort, pod *corev1.Pod) int32 {
			number := right(t, p, pod)
			for i := 0; number == 0 && i < len(t.Pods); i++ {
				number = right(t, p, t.Pods[i])
			}
			return number
		}
	})},
	{fault.New("endpoints-object-lags", "An Endpoints object is not updated when a Pod becomes ready again.",
		spec.ProxyEndpointsSettle), reconcileWithSelector.Wrapped(func(right reconcileRule) reconcileRule {
		return func(t *reconciler, c *Changes) {
			right(t, c)
			if c.Endpoints == nil || t.Endpoints == nil || t.Service.Spec.PublishNotReadyAddresses {
				return
			}
			for i := range c.Endpoints.Subsets {
				subset := &c.Endpoints.Subsets[i]
				subset.Addresses = slices.DeleteFunc(slices.Clone(subset.Addresses), func(a corev1.EndpointAddress) bool {
					lags := isListedAsNotReady(t.Endpoints, a.IP)
					if lags {
						subset.NotReadyAddresses = append(subset.NotReadyAddresses, a)
					}
					return lags
				})
			}
		}
	})},
	{fault.New("quick-readiness-lost", "If a Pod's readiness flaps several times within a second, its endpoint stays unready until the next transition.",
		spec.ProxyEndpointsSettle), func(b *book) {
		type history struct {
			version     string
			ready       bool
			transitions []time.Time
			lost        bool
		}
		var mu sync.Mutex // several API servers may share the rules
		pods := map[types.UID]*history{}
		conditionRules.Find(b, setReadyCondition).Wrap(func(right conditionRule) conditionRule {
			return func(svc *corev1.Service, pod *corev1.Pod, c *discoveryv1.EndpointConditions) {
				right(svc, pod, c)
				mu.Lock()
				defer mu.Unlock()
				h := pods[pod.UID]
				if h == nil {
					h = &history{ready: *c.Ready}
					pods[pod.UID] = h
				}
				if h.version != pod.ResourceVersion && h.ready != *c.Ready {
					h.transitions = append(h.transitions, time.Now())
					h.lost = *c.Ready && len(h.transitions) > readinessFlapThreshold && time.Since(h.transitions[len(h.transitions)-readinessFlapThreshold]) < time.Second
				}
				h.version, h.ready = pod.ResourceVersion, *c.Ready
				if h.lost {
					c.Ready = new(false)
				}
			}
		})
	}},
	{fault.New("hints-of-late-zone-missing", "Hints removed because a Node had no zone are not restored until the Service or its Pods change.",
		spec.ProxyTopologyModeAuto), func(b *book) {
		lost := map[types.UID]string{} // maps a Service's UID to its state (resourceVersion and addresses) when its hints were removed
		setAutoModeHints.In(b).Wrap(func(right func(*reconciler, []*discoveryv1.Endpoint)) func(*reconciler, []*discoveryv1.Endpoint) {
			return func(t *reconciler, all []*discoveryv1.Endpoint) {
				state := t.Service.ResourceVersion
				for _, e := range all {
					state += " " + e.Addresses[0]
				}
				if len(t.cpuShareByZone()) < 2 {
					lost[t.Service.UID] = state
				}
				if lost[t.Service.UID] != state {
					right(t, all)
				}
			}
		})
	}},
	{fault.New("slice-zone-of-first", "An endpoint keeps the zone that its Node had when the Pod became an endpoint.",
		spec.ProxySliceZoneFollowed,
		spec.ProxySliceZoneResynced), endpointZone.Wrapped(func(right func(*reconciler, *corev1.Pod) string) func(*reconciler, *corev1.Pod) string {
		return func(t *reconciler, pod *corev1.Pod) string {
			for _, slice := range t.Existing {
				for _, e := range slice.Endpoints {
					if e.TargetRef != nil && e.TargetRef.UID == pod.UID {
						return ptr.Deref(e.Zone, "")
					}
				}
			}
			return right(t, pod)
		}
	})},
	{fault.NewSlow("endpoints-truncated-silently", "An Endpoints object with more than 1000 addresses is truncated without being annotated.",
		spec.ProxyEndpointsObjectTruncated), func(b *book) { setOverCapacityAnnotation.In(b).Off() }},
}

// readinessFlapThreshold is how many readiness changes within one second make the fault "quick-readiness-lost" leave an endpoint unready.
const readinessFlapThreshold = 4

func skipReconcileIf(blocked func(*reconciler) bool) func(*book) {
	return reconcileWithSelector.Wrapped(func(right reconcileRule) reconcileRule {
		return func(t *reconciler, c *Changes) {
			if !blocked(t) {
				right(t, c)
			}
		}
	})
}

func changeMirroredEndpoints(change func(*reconciler, []*endpointGroup) []*endpointGroup) func(*book) {
	return mirroredEndpointGroups.Wrapped(func(right func(*reconciler) []*endpointGroup) func(*reconciler) []*endpointGroup {
		return func(t *reconciler) []*endpointGroup { return change(t, right(t)) }
	})
}

func resourceVersionNumber(o metav1.Object) (n uint64) {
	n, _ = strconv.ParseUint(o.GetResourceVersion(), 10, 64) // the reference's store always writes a number
	return n
}

func isListedAsNotReady(e *corev1.Endpoints, ip string) bool {
	return slices.ContainsFunc(e.Subsets, func(s corev1.EndpointSubset) bool {
		return slices.ContainsFunc(s.NotReadyAddresses, func(a corev1.EndpointAddress) bool { return a.IP == ip })
	})
}
