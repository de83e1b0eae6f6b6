package fault

import "github.com/service-conformance/conformance/framework/spec"

// Bugs of session affinity in traffic.
var (
	AffinityNever = New("no-affinity", "Session affinity is ignored.",
		spec.ProxyAffinityClientIP, spec.ProxyIptablesAffinityOrRandom, spec.ProxyAffinityTimeoutDefault, spec.ProxyDualStackPolicies)
	AffinityForAllClients = New("affinity-of-all-clients-together", "Session affinity pins all clients of a Service to the same Pod.",
		spec.ProxyAffinityClientsIndependent, spec.ProxyAffinityClientIP)
	AffinityForWholeService = New("affinity-for-whole-service", "Session affinity spans all ports of a Service, although it is declared to be per port.",
		spec.ProxyAffinityClientIP)
	AffinityAlways = New("affinity-always", "Session affinity applies even when it is not enabled.",
		spec.ProxyAffinityNone, spec.ProxyClusterIPSpreads)
	AffinityLostOnChange = New("affinity-lost-on-change", "Any change to the Service resets session affinity for all clients.",
		spec.ProxyAffinityClientIP)
	AffinityByEndpointCount = New("affinity-lost-with-new-endpoints", "Adding an endpoint resets session affinity for all clients.",
		spec.ProxyAffinityBackendAdded, spec.ProxyAffinityClientIP)
	AffinityToLostEndpoint = New("affinity-to-lost-endpoint", "A client stays pinned to a removed or unready endpoint.",
		spec.ProxyAffinityBackendLost)
	AffinityNeverExpires = New("affinity-never-expires", "Session affinity never expires.",
		spec.ProxyAffinityTimeout)
	AffinityTimeoutMinutes = New("affinity-timeout-in-minutes", "timeoutSeconds is interpreted as minutes.",
		spec.ProxyAffinityTimeout, spec.ProxyAffinityTimeoutDefault)
	AffinityTimeoutShort = New("affinity-timeout-in-milliseconds", "timeoutSeconds is interpreted as milliseconds.",
		spec.ProxyAffinityTimeout)
	AffinityTimeoutCapped = New("affinity-timeout-capped", "Session affinity is capped at one hour.",
		spec.ProxyAffinityTimeoutDefault, spec.ProxyAffinityTimeout)
	AffinityNotRefreshed = New("affinity-not-refreshed", "New connections do not reset the session affinity timer, although they are declared to.",
		spec.ProxyAffinityTimeout)
	AffinityTCPOnly = New("affinity-of-tcp-only", "Session affinity does not apply to UDP.",
		spec.ProxyAffinityClientIP)
	AffinityNotOnNodePorts = New("affinity-not-on-node-ports", "Session affinity does not apply to node ports.",
		spec.ProxyAffinityClientIP)
	AffinityNotUnderLocal = New("affinity-not-under-local", "Session affinity does not apply with a Local traffic policy.",
		spec.ProxyAffinityClientIP)
)
