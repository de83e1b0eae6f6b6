package coverage

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// dimensionOfField maps an API field to the dimension that covers it, where the dimension's name is not the field's path.
var dimensionOfField = map[string]string{
	"Service.metadata.labels":                     "metadata.labels.service-proxy-name",
	"Service.spec.ipFamilyPolicy":                 "spec.ipFamilies",
	"Service.spec.clusterIPs":                     "spec.ipFamilies",
	"Service.spec.ports.protocol":                 "spec.ports",
	"EndpointSlice.metadata.labels":               "EndpointSlice.metadata.labels.service-name",
	"EndpointSlice.addressType":                   "spec.ipFamilies",
	"EndpointSlice.ports.protocol":                "spec.ports",
	"EndpointSlice.endpoints.hints.forZones.name": "endpoints.hints",
	"EndpointSlice.endpoints.hints.forNodes.name": "endpoints.hints",
	"EndpointSlice.endpoints.conditions.ready":    "endpoints.conditions.ready",
	"EndpointSlice.endpoints.conditions.serving":  "endpoints.conditions.serving",
}

// handWrittenCheckFields maps fields that are not among Dimensions to the requirement whose dedicated checks cover them.
var handWrittenCheckFields = map[string]spec.ID{
	"Service.metadata.namespace":                                 spec.ProxyClusterIPAcrossNamespaces,
	"Service.metadata.deletionTimestamp":                         spec.ProxyFinalizerKeepsTraffic,
	"Service.metadata.finalizers":                                spec.ProxyFinalizerKeepsTraffic,
	"Service.metadata.annotations":                               spec.ProxyTopologyModeAuto,
	"Service.spec.clusterIP":                                     spec.ProxyHeadlessNotProxied,
	"Service.spec.healthCheckNodePort":                           spec.ProxyHealthCheckPortFollows,
	"Service.spec.loadBalancerClass":                             spec.ProxyLoadBalancerClassIgnored,
	"Service.spec.sessionAffinityConfig.clientIP.timeoutSeconds": spec.ProxyAffinityTimeout,
	"Node.metadata.labels":                                       spec.ProxyNodeZoneFollowed,
	"Node.metadata.deletionTimestamp":                            spec.ProxyNodeDrainHealth,
	"Node.spec.taints":                                           spec.ProxyNodeDrainHealth,
	"Node.status.addresses":                                      spec.ProxyStartBeforeNode,
	"Node.status.allocatable":                                    spec.ProxyTopologyModeAuto,
}

// excludedFields lists the fields that need not be among Dimensions, grouped by reason. A leading * matches every kind of object.
var excludedFields = map[string][]string{
	"it identifies the object, or the API server maintains it": {
		"*.kind", "*.apiVersion", "*.metadata.generateName", "*.metadata.selfLink", "*.metadata.uid", "*.metadata.resourceVersion", "*.metadata.generation",
		"*.metadata.creationTimestamp", "*.metadata.deletionGracePeriodSeconds", "*.metadata.managedFields",
		"EndpointSlice.metadata.name", "EndpointSlice.metadata.namespace", "Node.metadata.name", "Node.metadata.namespace",
	},
	"no documented effect on traffic or DNS": {
		"*.metadata.ownerReferences", "Service.status.conditions", "Service.status.loadBalancer.ingress.ports",
		"EndpointSlice.metadata.annotations", "EndpointSlice.metadata.deletionTimestamp", "EndpointSlice.metadata.finalizers",
		"EndpointSlice.endpoints.targetRef", "EndpointSlice.endpoints.zone", "EndpointSlice.endpoints.deprecatedTopology", "EndpointSlice.ports.appProtocol",
		"Node.metadata.annotations", "Node.metadata.finalizers", "Node.spec.unschedulable", "Node.spec.configSource", "Node.spec.externalID", "Node.spec.podPreemptionPolicy",
		"Node.status.capacity", "Node.status.phase", "Node.status.daemonEndpoints", "Node.status.nodeInfo", "Node.status.images", "Node.status.volumesInUse",
		"Node.status.volumesAttached", "Node.status.config", "Node.status.runtimeHandlers", "Node.status.features", "Node.status.declaredFeatures",
	},
	"its effect depends on the cloud provider": {
		"Service.spec.loadBalancerIP", "Service.status.loadBalancer.ingress.hostname", "Node.spec.providerID", "Node.status.conditions",
	},
	"it is immutable, and matters only in one kube-proxy configuration": {"Node.spec.podCIDR", "Node.spec.podCIDRs"},
}

func TestEveryAPIFieldIsCoveredOrExcluded(t *testing.T) {
	unused := map[string]bool{}
	for path := range dimensionOfField {
		unused[path] = true
	}
	for path := range handWrittenCheckFields {
		unused[path] = true
	}
	for _, paths := range excludedFields {
		for _, path := range paths {
			unused[path] = true
		}
	}
	isDimension := func(name string) bool {
		return dimensionIndex(name) >= 0 || slices.ContainsFunc(DNSDimensions, func(d DNSDimension) bool { return d.Name == name })
	}
	var walk func(path string, of reflect.Type)
	walk = func(path string, of reflect.Type) {
		_, inKind, _ := strings.Cut(path, ".")
		for _, listed := range []string{path, "*." + inKind} {
			if _, ok := unused[listed]; ok {
				unused[listed] = false
				if dimensionOfField[listed] != "" && !isDimension(dimensionOfField[listed]) {
					t.Errorf("%s: there is no dimension %s", path, dimensionOfField[listed])
				}
				return
			}
		}
		for of.Kind() == reflect.Pointer || of.Kind() == reflect.Slice {
			of = of.Elem()
		}
		if of.Kind() != reflect.Struct || strings.HasSuffix(of.PkgPath(), "intstr") {
			if !isDimension(path) && (strings.HasPrefix(path, "Node.") || !isDimension(inKind)) {
				t.Errorf("%s is neither a dimension nor listed in this file", path)
			}
			return
		}
		for field := range of.Fields() {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			walk(strings.TrimSuffix(path+"."+name, "."), field.Type)
		}
	}
	for _, of := range []reflect.Type{reflect.TypeFor[corev1.Service](), reflect.TypeFor[discoveryv1.EndpointSlice](), reflect.TypeFor[corev1.Node]()} {
		walk(of.Name(), of)
	}
	for path, stale := range unused {
		if stale {
			t.Errorf("%s is listed, but no such field exists", path)
		}
	}
}
