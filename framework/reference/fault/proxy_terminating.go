package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of endpoints that terminate.
var (
	TerminatingUnusedUnderLocal = New("terminating-unused-under-local", "With a Local traffic policy, terminating endpoints receive no traffic even if there are no others.",
		spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingDrains)
	TerminatingUnusedUnderCluster = New("terminating-unused-under-cluster", "With the Cluster traffic policy, terminating endpoints receive no traffic even if there are no others.",
		spec.ProxyTerminatingClusterUsed)
	TerminatingMixed = New("terminating-mixed-with-ready", "Terminating endpoints receive connections even if ready endpoints exist.",
		spec.ProxyTerminatingAvoided)
	FinishedUsed = New("finished-endpoint-used", "Endpoints that are no longer serving are also used as a fallback.",
		spec.ProxyTerminatingLocalUsed, spec.ProxyTerminatingClusterUsed, spec.ProxyPolicyReadyBackends)
	ServingUnsetIsNot = New("serving-unset-is-not", "An unset serving condition is treated as false unless the endpoint is ready.",
		spec.ProxyConditionUnset)
	ReadyUnsetIsNot = New("ready-unset-is-not", "An unset ready condition is treated as false.",
		spec.ProxyReadyUnsetUsed)
	RolloutNodePortLost = New("rollout-node-port-lost", "Some new node port connections are dropped while an endpoint is terminating.",
		spec.ProxyTerminatingAvoided, spec.ProxyTerminatingDrains, spec.ProxyBackendChangeTransparent)
	TerminatingCut = New("terminating-connections-cut", "Connections to a Pod are broken as soon as it starts terminating.",
		spec.ProxyTerminatingConnectionsKept)
	DrainFailsHealthCheck = New("drain-fails-health-check-port", "Health check node ports report failure on a node that is being drained.",
		spec.ProxyNodeDrainHealthCheckPort)
	NodeDeletionIgnored = New("node-deletion-ignored", "The proxy health check still passes on a node that is being deleted.",
		spec.ProxyNodeDrainHealth)
	DrainIgnored = New("drain-ignored", "The proxy health check still passes on a node that is being drained.",
		spec.ProxyNodeDrainHealth)
)
