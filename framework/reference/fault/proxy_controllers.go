package fault

import "github.com/service-conformance/conformance/framework/spec"

// Which pods the endpoints of a Service are.
var (
	SelectorAnyLabel = New("selector-any-label", "A Pod is selected if it matches any one label in the selector.", spec.ProxySelectorAllLabels)
	SelectorKeysOnly = New("selector-keys-only", "Selectors match label keys and ignore their values.",
		spec.ProxySelectorAllLabels)
	SelectorAllNamespaces = New("selector-all-namespaces", "Pods in other namespaces are selected.", spec.ProxySelectorAllLabels)
	SelectorSticky        = New("selector-sticky", "A Pod remains an endpoint after its labels stop matching the selector.", spec.ProxySelectorAllLabels, spec.ProxySelectorAdded)
	SelectorlessSelects   = New("selectorless-selects", "A Service without a selector selects every Pod.", spec.ProxySelectorlessUntouched)
	SelectorlessEmptied   = New("selectorless-emptied", "Manually managed EndpointSlices of a Service without a selector are deleted.",
		spec.ProxySelectorlessUntouched)
	ExternalNameSelects = New("external-name-selects", "A Service of type ExternalName gets EndpointSlices for its selector.",
		spec.ProxyExternalNameNoEndpoints)
)

// Mirroring of Endpoints.
var (
	MirrorMissing   = New("mirror-missing", "Endpoints objects are not mirrored.", spec.ProxySelectorlessEndpointsMirrored)
	MirrorStale     = New("mirror-stale", "A mirrored EndpointSlice is not updated when its Endpoints object changes.", spec.ProxySelectorlessEndpointsMirrored)
	MirrorUnlimited = New("mirror-unlimited", "Mirroring does not limit the number of addresses.",
		spec.ProxySelectorlessEndpointsMirrored)
	MirrorSkipIgnored = New("mirror-skip-ignored", "The endpointslice.kubernetes.io/skip-mirror label is ignored.", spec.ProxySelectorlessEndpointsMirrored)
)

// Generated EndpointSlices.
var (
	SliceWithoutServiceName = New("slice-without-service-name", "Controller-managed EndpointSlices lack the kubernetes.io/service-name label.",
		spec.ProxySliceLabels)
	SliceHeadlessCopied = New("slice-headless-label-copied", "Controller-managed EndpointSlices copy the service.kubernetes.io/headless label from the Service.",
		spec.ProxySliceHeadlessLabel)
	SliceWithoutManager = New("slice-without-manager", "Controller-managed EndpointSlices do not identify their controller.", spec.ProxySliceLabels)
	SliceWithoutOwner   = New("slice-without-owner", "Controller-managed EndpointSlices have no owner reference.", spec.ProxySliceLabels)
	SliceOversized      = New("slice-oversized", "All endpoints of a Service are placed in one EndpointSlice, with no size limit.", spec.ProxySliceSize)
	SliceFamiliesMixed  = New("slice-families-mixed", "The first EndpointSlice of a dual-stack Service lists the addresses of both families.",
		spec.ProxySliceFamilies)
	SlicePrimaryFamily      = New("slice-primary-family", "A dual-stack Service gets EndpointSlices of its primary family only.", spec.ProxySliceFamilies)
	SlicePortsUnnamed       = New("slice-ports-unnamed", "A controller-managed EndpointSlice with a single port omits the port name.", spec.ProxySlicePortNames)
	SlicePortsNamedByTarget = New("slice-ports-named-by-target", "Controller-managed EndpointSlices use the container port names.",
		spec.ProxySlicePortNames)
	SliceAppProtocolDropped = New("slice-app-protocol-dropped", "appProtocol is not copied to controller-managed EndpointSlices.", spec.ProxySliceAppProtocol)
	SliceTargetPortOfFirst  = New("slice-target-port-of-first", "A named targetPort is resolved against the first Pod only.",
		spec.ProxyTargetPortName)
	SliceTargetPortUnread = New("slice-target-port-unread", "A named targetPort resolves to the Service port number.", spec.ProxyTargetPortName, spec.ProxySlicePortNames)
)

// Conditions of generated endpoints.
var (
	SliceTerminatingReady = New("slice-terminating-ready", "A terminating Pod's endpoint stays ready while its readiness probe succeeds.",
		spec.ProxySliceConditions)
	SliceTerminatingUnsaid   = New("slice-terminating-unsaid", "The terminating condition is never true.", spec.ProxySliceConditions)
	SliceTerminatingRemoved  = New("slice-terminating-removed", "Terminating Pods are removed from EndpointSlices.", spec.ProxySliceConditions)
	SliceServingIsReady      = New("slice-serving-is-ready", "The serving condition always equals the ready condition.", spec.ProxySliceConditions)
	SliceUnreadyRemoved      = New("slice-unready-removed", "Unready Pods are removed from EndpointSlices.", spec.ProxySliceConditions)
	SliceNotReadyUnpublished = New("slice-not-ready-unpublished", "The EndpointSlice controller ignores publishNotReadyAddresses.",
		spec.ProxyPublishNotReadySlices, spec.ProxyPublishNotReadyTraffic)
	EndpointsNotReadyUnpublished = New("endpoints-not-ready-unpublished", "The Endpoints controller ignores publishNotReadyAddresses.",
		spec.ProxyPublishNotReadySlices)
)

// Hints of generated endpoints.
var (
	HintsCloseOnly = New("hints-close-only", "trafficDistribution produces hints only for PreferClose.",
		spec.ProxyTrafficDistributionSameZone, spec.ProxyTrafficDistributionSameNode)
	HintsNotClose    = New("hints-not-close", "trafficDistribution PreferClose produces no hints.", spec.ProxyTrafficDistributionSameZone)
	HintsOfFirstZone = New("hints-of-first-zone", "trafficDistribution gives every endpoint a hint for the first endpoint's zone.",
		spec.ProxyTrafficDistributionSameZone)
	HintsZoneForNode = New("hints-zone-for-node", "trafficDistribution PreferSameNode produces only zone hints.",
		spec.ProxyTrafficDistributionSameNode)
	HintsNodeAlone = New("hints-node-alone", "trafficDistribution PreferSameNode produces only node hints.",
		spec.ProxyTrafficDistributionNodeFallsBack)
	HintsFieldFirst = New("hints-field-first", "trafficDistribution produces hints even if the topology-mode annotation is set.",
		spec.ProxyTopologyModeFirst)
	HintsAutoMissing    = New("hints-auto-missing", "Setting the topology-mode annotation to Auto produces no hints.", spec.ProxyTopologyModeAuto)
	HintsAutoOverloaded = New("hints-auto-overloaded", "Setting the topology-mode annotation to Auto produces hints even if a zone has too few endpoints.",
		spec.ProxyTopologyModeAuto)
)

// What comes and goes.
var (
	EndedPodEndpoint  = New("ended-pod-endpoint", "A Failed or Succeeded Pod remains an endpoint, with readiness taken from its Ready condition.", spec.ProxyEndedPodNoEndpoint)
	EndedPodPublished = New("ended-pod-published", "A Failed or Succeeded Pod remains an endpoint if publishNotReadyAddresses is set.", spec.ProxyEndedPodNoEndpoint)
	AddresslessBlocks = New("addressless-pod-blocks", "A Service's endpoints are not updated while one of its Pods has no IP address.", spec.ProxyOddPodHarmless)
	NodelessPodBlocks = New("nodeless-pod-blocks", "A Service's endpoints are not updated while one of its Pods is on a deleted Node.", spec.ProxyOddPodHarmless)
	AddressTwinWins   = New("address-twin-wins", "If two Pods have the same IP address, the unready one becomes the endpoint.", spec.ProxyOddPodHarmless)

	SelectorKeepsMirrored = New("selector-keeps-mirrored", "Mirrored EndpointSlices remain after a selector is added to their Service.", spec.ProxySelectorAdded)
	MirrorNotReadyReady   = New("mirror-not-ready-ready", "The notReadyAddresses of an Endpoints object are mirrored as ready.", spec.ProxySelectorlessEndpointsMirrored)
	MirrorEarlyIgnored    = New("mirror-early-ignored", "An Endpoints object created before its Service is not mirrored.", spec.ProxySelectorlessEndpointsMirrored)
	MirrorFirstSubset     = New("mirror-first-subset", "An address listed in two subsets of an Endpoints object is mirrored only from the first.", spec.ProxySelectorlessEndpointsMirrored)

	ManyPortsIgnored           = New("many-ports-ignored", "EndpointSlices are not created or updated for a Service with more than 100 ports.", spec.ProxyManyPorts)
	TargetPortNameLent         = New("target-port-name-lent", "A Pod that lacks a named port is given the port number from another Pod.", spec.ProxyTargetPortNameLacking)
	EndpointsObjectLags        = New("endpoints-object-lags", "An Endpoints object is not updated when a Pod becomes ready again.", spec.ProxyEndpointsSettle)
	ControllersForgetGap       = New("controllers-forget-gap", "After a restart, controllers do not reconcile an object until it changes.", spec.ProxyEndpointsSettle)
	ControllersAddAfterGap     = New("controllers-only-add-after-gap", "After a restart, controllers reconcile only Services that have no EndpointSlices.", spec.ProxyEndpointsSettle)
	SliceEditsKept             = New("slice-edits-kept", "A modified or deleted controller-managed EndpointSlice is not restored until a Pod or the Service changes.", spec.ProxySlicesRestored)
	NamedTargetNeverFound      = New("named-target-never-found", "A named targetPort is never resolved, so Pods appear in EndpointSlices without the port.", spec.ProxyTargetPortName, spec.ProxySlicePortNames)
	NamedTargetOfFirst         = New("named-target-of-first-container", "A named targetPort resolves to the first container port with that name, regardless of protocol.", spec.ProxyTargetPortName)
	MirrorAfterSelectorMissing = New("mirror-after-selector-missing", "Manually managed Endpoints are not mirrored if the Service previously had a selector.", spec.ProxySelectorlessEndpointsMirrored, spec.ProxySelectorlessUntouched)
	QuickReadinessLost         = New("quick-readiness-lost", "If a Pod's readiness flaps several times within a second, its endpoint stays unready until the next transition.", spec.ProxyEndpointsSettle)
	HintsOfLateZoneMissing     = New("hints-of-late-zone-missing", "Hints removed because a Node had no zone are not restored until the Service or its Pods change.", spec.ProxyTopologyModeAuto)
	SliceZoneOfFirst           = New("slice-zone-of-first", "An endpoint keeps the zone that its Node had when the Pod became an endpoint.", spec.ProxySliceZoneFollowed)
	EndpointsTruncatedSilently = NewSlow("endpoints-truncated-silently", "An Endpoints object with more than 1000 addresses is truncated without being annotated.", spec.ProxyEndpointsObjectTruncated)
)
