package endpoints

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// New returns the rules with the enabled faults applied.
func New(faults fault.Set) *Rules { return &Rules{fault.Apply(registry.NewBook(), allFaults, faults)} }

// faultEdit pairs a fault with the change that it makes to the rules.
type faultEdit fault.Edit[book]

var allFaults = slices.Concat(selectorFaults, mirrorFaults, sliceFaults, conditionFaults, hintFaults, objectChangeFaults)

var selectorFaults = []faultEdit{
	{fault.New("selector-keys-only", "Selectors match label keys and ignore their values.",
		spec.ProxySelectorAllLabels), labelMatches.Replaced(func(labels map[string]string, key, _ string) bool {
		_, ok := labels[key]
		return ok
	})},
	{fault.New("selector-any-label", "A Pod is selected if it matches any one label in the selector.", spec.ProxySelectorAllLabels), func(b *book) {
		allLabelsMatch.In(b).Replace(func(b *book, selector, labels map[string]string) bool {
			for key, value := range selector {
				if labelMatches.In(b).Do(labels, key, value) {
					return true
				}
			}
			return len(selector) == 0
		})
	}},
	{fault.New("selector-sticky", "A Pod remains an endpoint after its labels stop matching the selector.",
		spec.ProxySelectorAllLabels, spec.ProxySelectorAdded), isPodSelected.Wrapped(func(right podSelectionRule) podSelectionRule {
		return func(t *reconciler, pod *corev1.Pod) bool { return right(t, pod) || t.hasEndpointFor(pod) }
	})},
	{fault.New("selectorless-selects", "A Service without a selector selects every Pod.",
		spec.ProxySelectorlessUntouched), hasSelector.Replaced(func(*corev1.Service) bool { return true })},
	{fault.New("selectorless-emptied", "Manually managed EndpointSlices of a Service without a selector are deleted.",
		spec.ProxySelectorlessUntouched), reconcileWithoutSelector.Wrapped(func(right reconcileRule) reconcileRule {
		return func(t *reconciler, c *Changes) {
			right(t, c)
			for _, slice := range t.Existing {
				if !Generated(slice) {
					c.Delete = append(c.Delete, slice)
				}
			}
		}
	})},
	{fault.New("external-name-selects", "A Service of type ExternalName gets EndpointSlices for its selector.",
		spec.ProxyExternalNameNoEndpoints), func(b *book) { isExternalName.In(b).Off() }},
}

func (t *reconciler) hasEndpointFor(pod *corev1.Pod) bool {
	return slices.ContainsFunc(t.Existing, func(slice *discoveryv1.EndpointSlice) bool {
		return slices.ContainsFunc(slice.Endpoints, func(e discoveryv1.Endpoint) bool { return e.TargetRef != nil && e.TargetRef.UID == pod.UID })
	})
}

var mirrorFaults = []faultEdit{
	{fault.New("mirror-missing", "Endpoints objects are not mirrored.", spec.ProxySelectorlessEndpointsMirrored), func(b *book) { shouldMirror.In(b).Off() }},
	{fault.New("mirror-skip-ignored", "The endpointslice.kubernetes.io/skip-mirror label is ignored.",
		spec.ProxySelectorlessEndpointsMirrored), func(b *book) { hasSkipMirrorLabel.In(b).Off() }},
	{fault.New("mirror-after-selector-missing", "Manually managed Endpoints are not mirrored if the Service previously had a selector.",
		spec.ProxySelectorlessEndpointsMirrored,
		spec.ProxySelectorlessUntouched), mirroredEndpointGroups.Wrapped(func(right func(*reconciler) []*endpointGroup) func(*reconciler) []*endpointGroup {
		return func(t *reconciler) []*endpointGroup {
			if len(t.generatedSlices) > 0 {
				return nil
			}
			return right(t)
		}
	})},
	{fault.New("mirror-stale", "A mirrored EndpointSlice is not updated when its Endpoints object changes.",
		spec.ProxySelectorlessEndpointsMirrored), mirroredEndpointGroups.Wrapped(func(right func(*reconciler) []*endpointGroup) func(*reconciler) []*endpointGroup {
		return func(t *reconciler) (groups []*endpointGroup) {
			for _, slice := range t.mirroredSlices {
				groups = append(groups, &endpointGroup{addressType: slice.AddressType, ports: slice.Ports, endpoints: slice.Endpoints, capacity: maxMirroredEndpoints})
			}
			if len(groups) == 0 {
				return right(t)
			}
			return groups
		}
	})},
	{fault.New("mirror-unlimited", "Mirroring does not limit the number of addresses.", spec.ProxySelectorlessEndpointsMirrored), func(b *book) {
		mirroredAddressLimit.In(b).Replace(func(s *corev1.EndpointSubset) int { return len(s.Addresses) + len(s.NotReadyAddresses) })
	}},
}

// sliceFaults affect the metadata, size and ports of generated slices.
var sliceFaults = []faultEdit{
	{fault.New("slice-without-service-name", "Controller-managed EndpointSlices lack the kubernetes.io/service-name label.",
		spec.ProxySliceLabels), func(b *book) {
		commonSliceMetadataRules.Find(b, setServiceNameLabel).Replace(func(_ *reconciler, _ string, f *sliceMetadata) { delete(f.labels, discoveryv1.LabelServiceName) })
	}},
	{fault.New("slice-without-manager", "Controller-managed EndpointSlices do not identify their controller.", spec.ProxySliceLabels), func(b *book) {
		commonSliceMetadataRules.Find(b, setManagedByLabel).Replace(func(_ *reconciler, _ string, f *sliceMetadata) { delete(f.labels, discoveryv1.LabelManagedBy) })
		isManagedSlice.In(b).Wrap(func(right func(*corev1.Service, *discoveryv1.EndpointSlice) bool) func(*corev1.Service, *discoveryv1.EndpointSlice) bool {
			return func(svc *corev1.Service, slice *discoveryv1.EndpointSlice) bool {
				return right(svc, slice) || isOwnedBy(slice, svc)
			}
		})
	}},
	{fault.New("slice-without-owner", "Controller-managed EndpointSlices have no owner reference.",
		spec.ProxySliceLabels), func(b *book) { commonSliceMetadataRules.Find(b, setOwnerReference).Off() }},
	{fault.New("slice-headless-label-copied", "Controller-managed EndpointSlices copy the service.kubernetes.io/headless label from the Service.",
		spec.ProxySliceHeadlessLabel), func(b *book) { generatedSliceMetadataRules.Find(b, setHeadlessLabel).Off() }},
	{fault.New("slice-oversized", "All endpoints of a Service are placed in one EndpointSlice, with no size limit.",
		spec.ProxySliceSize), func(b *book) { sliceCapacity.In(b).Replace(func() int { return maxMirroredEndpoints }) }},
	{fault.New("slice-primary-family", "A dual-stack Service gets EndpointSlices of its primary family only.",
		spec.ProxySliceFamilies), usePrimaryFamilyOnly},
	{fault.New("slice-families-mixed", "The first EndpointSlice of a dual-stack Service lists the addresses of both families.",
		spec.ProxySliceFamilies), func(b *book) {
		usePrimaryFamilyOnly(b)
		isAddressInFamily.In(b).Wrap(func(right func(*corev1.Service, corev1.IPFamily, netip.Addr) bool) func(*corev1.Service, corev1.IPFamily, netip.Addr) bool {
			return func(svc *corev1.Service, family corev1.IPFamily, a netip.Addr) bool {
				return len(svc.Spec.IPFamilies) > 1 || right(svc, family, a)
			}
		})
	}},

	{fault.New("slice-ports-named-by-target", "Controller-managed EndpointSlices use the container port names.",
		spec.ProxySlicePortNames), func(b *book) {
		portFieldRules.InsertAfter(b, copyPortName, func(_ *corev1.Service, p *corev1.ServicePort, port *discoveryv1.EndpointPort) {
			if p.TargetPort.Type == intstr.String {
				port.Name = &p.TargetPort.StrVal
			}
		})
	}},
	{fault.New("slice-ports-unnamed", "A controller-managed EndpointSlice with a single port omits the port name.",
		spec.ProxySlicePortNames), func(b *book) {
		portFieldRules.Append(b, func(svc *corev1.Service, _ *corev1.ServicePort, port *discoveryv1.EndpointPort) {
			if len(svc.Spec.Ports) == 1 {
				port.Name = new("")
			}
		})
	}},
	{fault.New("slice-app-protocol-dropped", "appProtocol is not copied to controller-managed EndpointSlices.",
		spec.ProxySliceAppProtocol), func(b *book) { portFieldRules.Find(b, copyAppProtocol).Off() }},
	{fault.New("slice-target-port-of-first", "A named targetPort is resolved against the first Pod only.",
		spec.ProxyTargetPortName), resolveNamedTargetPort.Wrapped(func(right targetPortRule) targetPortRule {
		return func(t *reconciler, p *corev1.ServicePort, _ *corev1.Pod) int32 { return right(t, p, t.Pods[0]) }
	})},
	{fault.New("named-target-never-found", "A named targetPort is never resolved, so Pods appear in EndpointSlices without the port.",
		spec.ProxyTargetPortName, spec.ProxySlicePortNames), func(b *book) { resolveNamedTargetPort.In(b).Off() }},
	{fault.New("named-target-of-first-container", "A named targetPort resolves to the first container port with that name, regardless of protocol.",
		spec.ProxyTargetPortName), resolveNamedTargetPort.Wrapped(func(right targetPortRule) targetPortRule {
		return func(t *reconciler, p *corev1.ServicePort, pod *corev1.Pod) int32 {
			for _, c := range pod.Spec.Containers {
				if slices.ContainsFunc(c.Ports, func(port corev1.ContainerPort) bool { return port.Name == p.TargetPort.StrVal }) {
					alone := pod.DeepCopy()
					alone.Spec.Containers, alone.Spec.InitContainers = []corev1.Container{c}, nil
					return right(t, p, alone)
				}
			}
			return right(t, p, pod)
		}
	})},
	{fault.New("slice-target-port-unread", "A named targetPort resolves to the Service port number.",
		spec.ProxyTargetPortName,
		spec.ProxySlicePortNames), resolveNamedTargetPort.Replaced(func(_ *reconciler, p *corev1.ServicePort, _ *corev1.Pod) int32 { return p.Port })},
}

func isOwnedBy(slice *discoveryv1.EndpointSlice, svc *corev1.Service) bool {
	return slices.ContainsFunc(slice.OwnerReferences, func(o metav1.OwnerReference) bool { return o.UID == svc.UID })
}

func usePrimaryFamilyOnly(b *book) {
	serviceIPFamilies.In(b).Wrap(func(right func(*corev1.Service) []corev1.IPFamily) func(*corev1.Service) []corev1.IPFamily {
		return func(svc *corev1.Service) []corev1.IPFamily { return right(svc)[:1] }
	})
}

var conditionFaults = []faultEdit{
	{fault.New("slice-terminating-removed", "Terminating Pods are removed from EndpointSlices.", spec.ProxySliceConditions), omitPodEndpointsIf(isTerminating)},
	{fault.New("slice-unready-removed", "Unready Pods are removed from EndpointSlices.",
		spec.ProxySliceConditions), omitPodEndpointsIf(func(pod *corev1.Pod) bool { return !isReady(pod) })},
	{fault.New("slice-terminating-ready", "A terminating Pod's endpoint stays ready while its readiness probe succeeds.",
		spec.ProxySliceConditions), conditionRules.Replaced(setReadyCondition, func(_ *corev1.Service, pod *corev1.Pod, c *discoveryv1.EndpointConditions) {
		c.Ready = new(isReady(pod))
	})},
	{fault.New("slice-terminating-unsaid", "The terminating condition is never true.",
		spec.ProxySliceConditions), conditionRules.Replaced(setTerminatingCondition, func(_ *corev1.Service, _ *corev1.Pod, c *discoveryv1.EndpointConditions) {
		c.Terminating = new(false)
	})},
	{fault.New("slice-not-ready-unpublished", "The EndpointSlice controller ignores publishNotReadyAddresses.",
		spec.ProxyPublishNotReadySlices, spec.ProxyPublishNotReadyTraffic), func(b *book) { conditionRules.Find(b, applyPublishNotReady).Off() }},
	{fault.New("slice-serving-is-ready", "The serving condition always equals the ready condition.", spec.ProxySliceConditions), func(b *book) {
		conditionRules.Append(b, func(_ *corev1.Service, _ *corev1.Pod, c *discoveryv1.EndpointConditions) {
			c.Serving = new(*c.Ready)
		})
	}},
	{fault.New("endpoints-not-ready-unpublished", "The Endpoints controller ignores publishNotReadyAddresses.",
		spec.ProxyPublishNotReadySlices), func(b *book) { listsNotReadyAsReady.In(b).Off() }},
}

func omitPodEndpointsIf(matches func(*corev1.Pod) bool) func(*book) {
	return canPodBeEndpoint.Wrapped(func(right func(*corev1.Service, *corev1.Pod) bool) func(*corev1.Service, *corev1.Pod) bool {
		return func(svc *corev1.Service, pod *corev1.Pod) bool { return right(svc, pod) && !matches(pod) }
	})
}

var hintFaults = []faultEdit{
	{fault.New("hints-not-close", "trafficDistribution PreferClose produces no hints.",
		spec.ProxyTrafficDistributionSameZone), func(b *book) { preferCloseHints.In(b).Off() }},
	{fault.New("hints-node-alone", "trafficDistribution PreferSameNode produces only node hints.",
		spec.ProxyTrafficDistributionNodeFallsBack), func(b *book) { sameNodeHints.In(b).Replace(nodeHints) }},
	{fault.New("hints-zone-for-node", "trafficDistribution PreferSameNode produces only zone hints.",
		spec.ProxyTrafficDistributionSameNode), func(b *book) { sameNodeHints.In(b).Replace(zoneHints) }},
	{fault.New("hints-close-only", "trafficDistribution produces hints only for PreferClose.",
		spec.ProxyTrafficDistributionSameZone, spec.ProxyTrafficDistributionSameNode), func(b *book) {
		sameZoneHints.In(b).Off()
		sameNodeHints.In(b).Off()
	}},
	{fault.New("hints-of-first-zone", "trafficDistribution gives every endpoint a hint for the first endpoint's zone.",
		spec.ProxyTrafficDistributionSameZone), func(b *book) {
		zoneForHint.In(b).Wrap(func(right func(all []*discoveryv1.Endpoint, e *discoveryv1.Endpoint) *string) func([]*discoveryv1.Endpoint, *discoveryv1.Endpoint) *string {
			return func(all []*discoveryv1.Endpoint, _ *discoveryv1.Endpoint) *string { return right(all, all[0]) }
		})
	}},
	{fault.New("hints-field-first", "trafficDistribution produces hints even if the topology-mode annotation is set.",
		spec.ProxyTopologyModeFirst), isTopologyModeAuto.Wrapped(func(right servicePredicate) servicePredicate {
		return func(svc *corev1.Service) bool { return right(svc) && svc.Spec.TrafficDistribution == nil }
	})},
	{fault.New("hints-auto-missing", "Setting the topology-mode annotation to Auto produces no hints.",
		spec.ProxyTopologyModeAuto), func(b *book) { setAutoModeHints.In(b).Off() }},
	{fault.New("hints-auto-overloaded", "Setting the topology-mode annotation to Auto produces hints even if a zone has too few endpoints.",
		spec.ProxyTopologyModeAuto), hasEnoughEndpointsForHints.Replaced(func(_, _, _ int) bool { return true })},
}
