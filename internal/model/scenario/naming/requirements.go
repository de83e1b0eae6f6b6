package naming

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/servicefield"
)

// Diagnosable lists the requirements under which a failed traffic probe can be reported, whichever check sent it.
var Diagnosable = slices.Sorted(slices.Values(append(servicefield.Effects(),
	spec.ProxyAddressWithdrawn, spec.ProxyAffinityBackendAdded, spec.ProxyAffinityBackendLost, spec.ProxyAffinityClientIP, spec.ProxyAffinityTimeout, spec.ProxyAppProtocolForwarded,
	spec.ProxyCapturesPort, spec.ProxyClientAddressKept, spec.ProxyClusterIPReachable, spec.ProxyConditionUnset, spec.ProxyDualStackAddresses,
	spec.ProxyEndpointAdded, spec.ProxyEndpointPortNameMatched, spec.ProxyEndpointRemoved, spec.ProxyEndpointSlicesJoined, spec.ProxyEndpointWithoutNodeRemote,
	spec.ProxyEqualPortsSeparate, spec.ProxyEveryEndpointSelected, spec.ProxyEveryWay, spec.ProxyExternalIPFromNode, spec.ProxyExternalIPFromPod, spec.ProxyExternalIPReachable,
	spec.ProxyExternalIPShared, spec.ProxyExternalLocalClientAddress, spec.ProxyExternalLocalClusterIPType, spec.ProxyExternalLocalDrops,
	spec.ProxyExternalLocalFromCluster, spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalNameStopsProxying, spec.ProxyExternalPolicyScope, spec.ProxyHairpin,
	spec.ProxyHairpinDeclared, spec.ProxyHealthCheckLocalEndpoints, spec.ProxyHealthCheckPerFamily, spec.ProxyHostAccessDeclared, spec.ProxyInternalLocalDrops, spec.ProxyInternalLocalFromCluster,
	spec.ProxyInternalLocalNodeEndpoints, spec.ProxyInternalPolicyScope, spec.ProxyLoadBalancerAddressShared, spec.ProxyLoadBalancerClassIgnored,
	spec.ProxyLoadBalancerCleanupDeletion, spec.ProxyLoadBalancerCreated, spec.ProxyLoadBalancerFromCluster, spec.ProxyLoadBalancerIPModeProxy,
	spec.ProxyLoadBalancerLocal, spec.ProxyLoadBalancerReachable, spec.ProxyLoadBalancerSourceRanges, spec.ProxyLoadBalancerSourceRangesExternalIPs,
	spec.ProxyLoadBalancerSourceRangesInCluster, spec.ProxyLoadBalancerSourceRangesZero, spec.ProxyLoadBalancerWithoutNodePorts, spec.ProxyNodePortReachable,
	spec.ProxyOtherTrafficUnaffected, spec.ProxyPortsIndependent, spec.ProxyReadyUnsetUsed, spec.ProxySelectorAllLabels,
	spec.ProxySelectorlessEndpointsMirrored, spec.ProxyServiceProxyName, spec.ProxyServiceRecreated, spec.ProxyServiceRemoved, spec.ProxySlicePortNames,
	spec.ProxySliceRelabeled, spec.ProxyTargetPortName, spec.ProxyTargetPortNumber, spec.ProxyTerminatingAvoided, spec.ProxyTerminatingClusterUsed,
	spec.ProxyTerminatingHealthCheckFails, spec.ProxyTerminatingLocalUsed, spec.ProxyTopologyHintsIncomplete, spec.ProxyTopologyHintsUsed,
	spec.ProxyUDPFlowFollowsEndpoints, spec.ProxyUDPForwarded, spec.ProxyUnreadyEndpointAvoided, spec.ProxyVIPForEveryType,
)))

// OfHistories lists the further requirements that only multi-step scenarios (package histories) can be reported under.
var OfHistories = []spec.ID{
	spec.ProxyClusterIPOnEveryNode, spec.ProxyGapFollowed, spec.ProxyNodePortEveryNode, spec.ProxyNodeZoneFollowed, spec.ProxyServicesIndependent,
}
