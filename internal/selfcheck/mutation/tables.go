package mutation

import (
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
)

// Each table names a field by its kind and its JSON path.

// excluded lists the fields that are not mutated, by reason. The reasons describe kube-proxy v1.37.
var excluded = map[string]map[string][]string{
	"identifies the object or its version, which the client library needs": {
		anyKind: {"apiVersion", "kind", "metadata.name", "metadata.namespace", "metadata.uid", "metadata.resourceVersion"},
	},
	"API bookkeeping that kube-proxy does not act on": {
		anyKind: {
			"metadata.generateName", "metadata.selfLink", "metadata.generation", "metadata.creationTimestamp",
			"metadata.deletionGracePeriodSeconds", "metadata.ownerReferences", "metadata.finalizers", "metadata.managedFields",
		},
		service:       {"metadata.deletionTimestamp"},
		endpointSlice: {"metadata.deletionTimestamp"},
	},
	"reaches kube-proxy only through the EndpointSlices that the controller derives from it": {
		service: {"metadata.annotations", "spec.selector", "spec.ports.targetPort", "spec.publishNotReadyAddresses", "spec.trafficDistribution"},
	},
	"reaches kube-proxy only through the addresses and ports that the API server allocates": {
		service: {"spec.ipFamilyPolicy", "spec.allocateLoadBalancerNodePorts"},
	},
	"for load balancers, DNS or other clients; kube-proxy does not route by it": {
		service: {
			"spec.ports.appProtocol", "spec.loadBalancerIP", "spec.loadBalancerClass", "spec.externalName",
			"status.conditions", "status.loadBalancer.ingress.hostname", "status.loadBalancer.ingress.ports",
		},
		endpointSlice: {"endpoints.hostname", "endpoints.targetRef", "endpoints.deprecatedTopology", "endpoints.zone", "ports.appProtocol"},
	},
	"for the kubelet, the scheduler or controllers; kube-proxy does not read it": {
		node: {
			"metadata.annotations", "spec.podCIDR", "spec.providerID", "spec.unschedulable", "spec.configSource", "spec.externalID", "spec.podPreemptionPolicy",
			"status.capacity", "status.allocatable", "status.phase", "status.conditions", "status.daemonEndpoints", "status.nodeInfo", "status.images",
			"status.volumesInUse", "status.volumesAttached", "status.config", "status.runtimeHandlers", "status.features", "status.declaredFeatures",
		},
	},
}

// mapKeys lists the labels and annotations that kube-proxy reads. Each is a field of its own.
var mapKeys = map[string][]string{
	"Service metadata.labels":            {"service.kubernetes.io/service-proxy-name"},
	"EndpointSlice metadata.labels":      {discoveryv1.LabelServiceName, corev1.IsHeadlessService},
	"EndpointSlice metadata.annotations": {corev1.EndpointsLastChangeTriggerTime},
	"Node metadata.labels":               {corev1.LabelTopologyZone},
}

// listKeys lists the lists whose items are mutated field by field, with the field that identifies an item across updates.
// Without one, its position does. Any other list is a single value.
var listKeys = map[string]string{
	"Service spec.ports":                  "name",
	"Service status.loadBalancer.ingress": "",
	"EndpointSlice endpoints":             "addresses",
	"EndpointSlice ports":                 "name",
}

// cutLengths are the lengths to which lists are cut.
var cutLengths = []int{1, 2, 4}

// onePerFamily lists the lists that the API limits to two items. They are only cut to one.
var onePerFamily = []string{"Service spec.clusterIPs", "Service spec.ipFamilies", "Node spec.podCIDRs"}

// droppedChanges says which changes of an object are dropped. Freezing a field covers the first.
var droppedChanges = []int{2, 3, 4}

// defaults holds the values that count as not set, as they decode from JSON.
var defaults = map[string]any{
	"Service spec.type":                                          "ClusterIP",
	"Service spec.ports.protocol":                                "TCP",
	"Service spec.sessionAffinity":                               "None",
	"Service spec.sessionAffinityConfig.clientIP.timeoutSeconds": float64(corev1.DefaultClientIPServiceAffinitySeconds),
	"Service spec.externalTrafficPolicy":                         "Cluster",
	"Service spec.internalTrafficPolicy":                         "Cluster",
	"Service spec.ipFamilies":                                    []any{"IPv4"},
	"Service status.loadBalancer.ingress.ipMode":                 "VIP",
	"EndpointSlice addressType":                                  "IPv4",
	"EndpointSlice ports.protocol":                               "TCP",
	"EndpointSlice endpoints.conditions.ready":                   true,
	"EndpointSlice endpoints.conditions.serving":                 true,
	"EndpointSlice endpoints.conditions.terminating":             false,
}

// role limits the mutations of a field.
type role int

const (
	// optional fields are frozen, hidden, and the condition for other mutations.
	optional role = iota
	// essential fields are set on every ordinary object, and are only frozen or cut. Any check would catch hiding one, which would inflate the score.
	essential
	// immutable fields are only the condition for other mutations.
	immutable
)

// roles lists the fields that are not optional. The lists in listKeys are essential too.
var roles = map[string]role{
	"Service spec.clusterIP":  essential,
	"Service spec.clusterIPs": essential,
	"Service spec.ports.name": essential,
	"Service spec.ports.port": essential,
	"EndpointSlice metadata.labels[" + discoveryv1.LabelServiceName + "]":               essential,
	"EndpointSlice metadata.annotations[" + corev1.EndpointsLastChangeTriggerTime + "]": essential,
	"EndpointSlice addressType":         immutable,
	"EndpointSlice endpoints.addresses": essential,
	"EndpointSlice ports.name":          essential,
	"EndpointSlice ports.port":          essential,
	"Node spec.podCIDRs":                essential,
	"Node status.addresses":             essential,
}
