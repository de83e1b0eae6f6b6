package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of traffic policies, health checks and topology.
var (
	ClusterPrefersLocal = New("cluster-prefers-local", "The Cluster traffic policy prefers node-local endpoints.",
		spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyClusterIPSpreads)
	BalancedUnevenly = New("balanced-unevenly", "One endpoint gets most of the connections.",
		spec.ProxyInternalClusterAllEndpoints, spec.ProxyExternalClusterAllEndpoints, spec.ProxyIptablesRandom)
	LastGetsRest = New("last-endpoint-gets-the-rest", "Endpoints are tried in order with the same fixed probability, so the last one gets all remaining connections.",
		spec.ProxyInternalClusterAllEndpoints)
	InternalLocalIgnored = New("internal-local-ignored", "internalTrafficPolicy Local is ignored.",
		spec.ProxyInternalLocalNodeEndpoints, spec.ProxyInternalLocalDrops, spec.ProxyPoliciesIndependent, spec.ProxyDualStackPolicies)
	InternalLocalFallsBack = New("internal-local-falls-back", "internalTrafficPolicy Local falls back to other nodes.",
		spec.ProxyInternalLocalDrops)
	ExternalLocalIgnored = New("external-local-ignored", "externalTrafficPolicy Local is ignored.",
		spec.ProxyExternalLocalNodeEndpoints, spec.ProxyExternalLocalDrops, spec.ProxyExternalLocalClientAddress, spec.ProxyPoliciesIndependent)
	ExternalLocalFallsBack = New("external-local-falls-back", "externalTrafficPolicy Local falls back to other nodes.",
		spec.ProxyExternalLocalDrops)
	ExternalLocalRefused = New("external-local-refused", "With externalTrafficPolicy Local, a node with no local endpoints rejects external traffic instead of dropping it.",
		spec.ProxyExternalLocalSilent, spec.ProxyExternalLocalDrops)
	LocalPodsUnseen = New("local-pods-unseen", "With a Local traffic policy, a node with several local endpoints is treated as having none.",
		spec.ProxyInternalLocalNodeEndpoints, spec.ProxyExternalLocalNodeEndpoints)
	UnreadyHidesReady = New("unready-hides-ready", "With a Local traffic policy, one unready endpoint hides the ready endpoints on its node.",
		spec.ProxyPolicyReadyBackends, spec.ProxyBackendChangeTransparent, spec.ProxyTerminatingDrains)
	InternalPolicyOnExternal = New("internal-policy-on-external-traffic", "internalTrafficPolicy also applies to external traffic.",
		spec.ProxyInternalPolicyScope, spec.ProxyPoliciesIndependent)
	ExternalPolicyOnClusterIP = New("external-policy-on-cluster-ip", "externalTrafficPolicy also applies to traffic to the cluster IP.",
		spec.ProxyExternalPolicyScope, spec.ProxyPoliciesIndependent)
	PoliciesTied = New("policies-tied", "Setting either traffic policy to Local makes both Local.",
		spec.ProxyPoliciesIndependent, spec.ProxyInternalPolicyScope, spec.ProxyExternalPolicyScope)
	MasqueradeUnderLocal = New("masquerade-under-local", "The client source IP is not preserved with externalTrafficPolicy Local.",
		spec.ProxyExternalLocalClientAddress)
	LocalFromInside = New("external-local-from-inside", "externalTrafficPolicy Local also applies to traffic from inside the cluster.",
		spec.ProxyExternalLocalFromCluster)
	HealthCheckAlwaysOK = New("health-check-always-ok", "The health check node port always reports success.",
		spec.ProxyHealthCheckLocalEndpoints, spec.ProxyTerminatingHealthCheckFails)
	HealthCheckFirstPort = New("health-check-first-port", "The health check counts only the endpoints of the first port.",
		spec.ProxyHealthCheckLocalEndpoints)
	HealthCheckCountsRemote = New("health-check-counts-remote", "The health check counts endpoints on other nodes.",
		spec.ProxyHealthCheckLocalEndpoints)
	HealthCheckCountsUnready = New("health-check-counts-unready", "The health check counts endpoints that are not ready.",
		spec.ProxyHealthCheckLocalEndpoints, spec.ProxyTerminatingHealthCheckFails)
	HealthCheckCountsTerminating = New("health-check-counts-terminating", "The health check counts terminating endpoints.",
		spec.ProxyTerminatingHealthCheckFails)
	HealthCheckNoWeight = New("health-check-without-weight", "The health check response has no X-Load-Balancing-Endpoint-Weight header.",
		spec.ProxyHealthCheckResponse)
	HealthCheckWrongCount = New("health-check-miscounts", "The health check response reports one endpoint too many.",
		spec.ProxyHealthCheckResponse)
	HealthCheckPortKept = New("health-check-port-kept-by-deleted", "The health check node port of a deleted Service stays open.",
		spec.ProxyHealthCheckPortCloses)
	HealthCheckPortUnneeded = New("health-check-port-kept-unneeded", "A health check node port stays open after its Service stops needing it.",
		spec.ProxyHealthCheckPortCloses)
	HealthCheckPortGivenUp = New("health-check-port-given-up", "A health check node port is never opened if a host process was temporarily using it.",
		spec.ProxyHealthCheckLocalEndpoints)
	HealthCheckOnEveryAddress = New("health-check-on-every-address", "Health check node ports are reachable on node IPs that nodePortAddresses excludes.",
		spec.ProxyHealthCheckNodePortAddresses)
	HealthOfConnectedKept = New("health-of-connected-kept", "Open connections to a health check node port keep getting 200 after the Service is deleted.",
		spec.ProxyHealthCheckPortCloses)
	HealthCheckPortFirst = New("health-check-port-first-only", "The proxy keeps a Service's first health check node port and ignores later ones.",
		spec.ProxyHealthCheckPortFollows)
	HintsIgnored = New("hints-ignored", "Topology hints are ignored.",
		spec.ProxyTopologyHintsUsed, spec.ProxyTrafficDistributionSameZone, spec.ProxyTrafficDistributionSameNode)
	ZoneOfStartMissed = New("zone-of-start-missed", "After a restart, the proxy does not learn its node's zone.",
		spec.ProxyTopologyHintsUsed)
	DistributionBeforeLocal = New("distribution-before-local", "trafficDistribution takes precedence over a Local traffic policy.",
		spec.ProxyTrafficDistributionLocalFirst)
	DistributionInsideOnly = New("distribution-inside-only", "trafficDistribution is ignored for external traffic.",
		spec.ProxyTrafficDistributionExternal, spec.ProxyTopologyHintsUsed)
	HintsOfNodeByPlace = New("node-hints-by-place", "If endpoints have node hints, those on the client's node are preferred regardless of the hint values.",
		spec.ProxyTopologyHintsUsed)
	HintsUsedWhenIncomplete = New("incomplete-hints-used", "Topology hints are used even if an endpoint lacks them.",
		spec.ProxyTopologyHintsIncomplete)
	HintsUsedWhenNoneFits = New("unfitting-hints-used", "If no topology hint matches, the Service is treated as having no endpoints.",
		spec.ProxyTopologyHintsIncomplete)
	HintsOfUnreadyCount = New("hints-of-unready-count", "Topology hints are ignored if an unready endpoint lacks them.",
		spec.ProxyTopologyHintsUsed)
)
