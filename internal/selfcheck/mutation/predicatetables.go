package mutation

import corev1 "k8s.io/api/core/v1"

// These tables have what the API types do not say about their fields. Nothing in them may depend on what the checks do.

const (
	timeoutPath        = "spec.sessionAffinityConfig.clientIP.timeoutSeconds"
	internalPolicyPath = "spec.internalTrafficPolicy"
)

// ignoredPaths are the fields that Ignore mutations replace by their defaults.
var ignoredPaths = []string{"spec.sessionAffinity", timeoutPath, internalPolicyPath, "spec.externalTrafficPolicy"}

// noConditions lists the fields that no condition reads.
var noConditions = map[string][]string{
	service: {
		// The identity of the object, and the API server's bookkeeping.
		"metadata.name", "metadata.namespace", "metadata.uid", "metadata.resourceVersion", "metadata.selfLink", "metadata.generation",
		"metadata.creationTimestamp", "metadata.deletionGracePeriodSeconds", "metadata.managedFields",
		// Every Service that is proxied has the first and lacks the second.
		"spec.clusterIP", "spec.externalName",
	},
	// These repeat the Service, but for the last, which cannot be written.
	endpointSlice: {"metadata", "addressType", "ports", "endpoints.deprecatedTopology"},
}

// alwaysSet lists the fields that get no condition "is set" or "is unset", mostly because every proxied Service has them.
var alwaysSet = []string{
	"spec.type", "spec.ports", "spec.ports.port", "spec.ports.protocol", "spec.ports.targetPort", "spec.clusterIPs", "spec.ipFamilies",
	"spec.ipFamilyPolicy", "spec.sessionAffinity", internalPolicyPath, "endpoints.addresses",
	timeoutPath, // it repeats spec.sessionAffinity
	"endpoints", // countPredicates covers it
}

// onlySetOrUnset lists the structured fields whose content no condition reads.
var onlySetOrUnset = []string{
	"metadata.deletionTimestamp", "metadata.ownerReferences", "metadata.finalizers", "status.conditions", "status.loadBalancer.ingress.ports",
	"endpoints.targetRef", "endpoints.hints.forZones", "endpoints.hints.forNodes",
}

// listsOfObjects has the last step of each list whose items the conditions read.
var listsOfObjects = []string{"ports", "ingress", "endpoints"}

// longestExact returns the greatest length of a list or map that gets a condition of its own.
func longestExact(path string) int {
	switch path {
	case "endpoints": // countPredicates covers it
		return 0
	case "metadata.labels", "metadata.annotations", "spec.selector", "spec.clusterIPs", "endpoints.addresses":
		return 1
	}
	return 3
}

// enums has the values that a proxied Service can have, as they decode from JSON.
var enums = map[string][]any{
	"spec.type":                          {"ClusterIP", "NodePort", "LoadBalancer"},
	"spec.ports.protocol":                {"TCP", "UDP", "SCTP"},
	"spec.sessionAffinity":               {"None", "ClientIP"},
	"spec.externalTrafficPolicy":         {"Cluster", "Local"},
	internalPolicyPath:                   {"Cluster", "Local"},
	"spec.ipFamilies":                    {[]any{"IPv4"}, []any{"IPv6"}, []any{"IPv4", "IPv6"}, []any{"IPv6", "IPv4"}},
	"spec.ipFamilyPolicy":                {"SingleStack", "PreferDualStack", "RequireDualStack"},
	"spec.trafficDistribution":           {"PreferClose", "PreferSameZone", "PreferSameNode"},
	"status.loadBalancer.ingress.ipMode": {"VIP", "Proxy"},
}

// lastStaticNodePort is the end of the static band of the default node port range.
const lastStaticNodePort = 30085

// numbers has commonly used values of each number, and thresholds: units of time, privileged ports and the limits of integer types.
var numbers = map[string]struct{ common, thresholds []float64 }{
	timeoutPath: {
		[]float64{1, 5, 10, 30, 60, 120, 180, 300, 600, 1800, 3600, float64(corev1.DefaultClientIPServiceAffinitySeconds), 86400},
		[]float64{10, 60, 127, 3600, 65535},
	},
	"spec.ports.port":          {[]float64{53, 80, 443, 8080}, []float64{1023, 32767}},
	"spec.ports.targetPort":    {[]float64{80, 8080}, []float64{1023, 32767}},
	"spec.ports.nodePort":      {nil, []float64{lastStaticNodePort}},
	"spec.healthCheckNodePort": {nil, []float64{lastStaticNodePort}},
}

// neverUpdatedAlone lists the fields of the spec that change only together with another one.
var neverUpdatedAlone = []string{"clusterIP", "clusterIPs", "externalName", "healthCheckNodePort", "loadBalancerClass"}
