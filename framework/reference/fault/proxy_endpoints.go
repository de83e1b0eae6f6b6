package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of how a proxy follows EndpointSlices.
var (
	DeletedServiceServed = New("deleted-service-served", "A deleted Service keeps receiving traffic.",
		spec.ProxyServiceRemoved)
	AddedEndpointIgnored = New("added-endpoint-ignored", "An endpoint added to a Service that already has endpoints receives no connections.",
		spec.ProxyEndpointAdded, spec.ProxyBackendChangeTransparent, spec.ProxyIPVSWatches)
	RemovedEndpointKept = New("removed-endpoint-kept", "A removed endpoint keeps receiving new connections.",
		spec.ProxyEndpointRemoved, spec.ProxyBackendChangeTransparent, spec.ProxyAffinityBackendLost, spec.ProxyClusterIPOutlivesBackends, spec.ProxyEndpointSlicesJoined, spec.ProxyIPVSWatches)
	OneSliceOnly = New("one-slice-only", "Only one EndpointSlice of a Service is used.",
		spec.ProxyEndpointSlicesJoined)
	ReadinessLatched = New("readiness-latched", "An endpoint keeps its initial readiness.",
		spec.ProxyUnreadyEndpointAvoided, spec.ProxyPolicyReadyBackends)
	UnreadyUsed = New("unready-endpoint-used", "Unready endpoints receive connections.",
		spec.ProxyUnreadyEndpointAvoided, spec.ProxyPolicyReadyBackends, spec.ProxyAffinityBackendLost)
	PortNameIgnored = New("endpoint-port-name-ignored", "Endpoint ports match every Service port, regardless of name.",
		spec.ProxyEndpointPortNameMatched, spec.ProxyPortsIndependent)
	DuplicateEndpointsCount = New("duplicate-endpoints-count", "An endpoint listed in two EndpointSlices receives twice its share of traffic.",
		spec.ProxyEndpointDuplicate)
	TerminatingTwinWins = New("terminating-twin-wins", "If two endpoints have the same address, the terminating one takes precedence.",
		spec.ProxyEndpointAddressReused)
	NodelessIsLocal = New("nodeless-endpoint-local-everywhere", "An endpoint without a nodeName is treated as local to every node.",
		spec.ProxyEndpointWithoutNodeRemote)
	UnusableEndpointBreaks = New("unusable-endpoint-breaks-service", "One unusable EndpointSlice causes all slices of the Service to be ignored.",
		spec.ProxyEndpointUnusableIgnored)
	SelectorlessNotServed = New("selectorless-not-served", "Services without a selector are not proxied.",
		spec.ProxySelectorlessSlicesUsed)
	ReturnedEndpointUnused = New("returned-endpoint-unused", "A terminating endpoint that becomes ready again receives no traffic.",
		spec.ProxyEndpointComesBack)
	UnreadyTwinWins = New("unready-twin-wins", "If two endpoints have the same address, the unready one takes precedence.",
		spec.ProxyEndpointReadyInOneSlice)
)
