package servicefield

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
)

// All lists the fields that have a default, need an optional feature, or can trigger a bug.
// Users' files contain the names and values of the settings, so never rename or remove one.
var All = []Field{{
	Path:    "spec.allocateLoadBalancerNodePorts",
	Get:     func(s *corev1.Service) []string { return optional(s.Spec.AllocateLoadBalancerNodePorts) },
	Default: "true",
	Setting: Setting{Name: "allocateLoadBalancerNodePorts", Values: []string{"true", "false"}},
}, {
	Path:           "spec.clusterIP",
	Get:            func(s *corev1.Service) []string { return value(s.Spec.ClusterIP) },
	FeatureByValue: map[string]string{"None": spec.FeatureHeadlessService},
	Setting:        Setting{Name: "clusterIP", Values: []string{"set", "None"}},
}, {
	Path:    "spec.externalIPs",
	Get:     func(s *corev1.Service) []string { return s.Spec.ExternalIPs },
	Feature: spec.FeatureExternalIPs,
	Setting: Setting{Name: "externalIPs", Values: []string{"unset", "set"}, When: isSet, Incidental: true},
}, {
	Path:    "spec.externalTrafficPolicy",
	Get:     func(s *corev1.Service) []string { return value(s.Spec.ExternalTrafficPolicy) },
	Default: "Cluster",
	Setting: Setting{Name: "externalTrafficPolicy", Values: []string{"Cluster", "Local"}},
}, {
	Path:    "spec.healthCheckNodePort",
	Get:     func(s *corev1.Service) []string { return value(s.Spec.HealthCheckNodePort) },
	Feature: spec.FeatureHealthCheckNodePort,
}, {
	Path:    "spec.internalTrafficPolicy",
	Get:     func(s *corev1.Service) []string { return optional(s.Spec.InternalTrafficPolicy) },
	Default: "Cluster",
	Setting: Setting{Name: "internalTrafficPolicy", Values: []string{"Cluster", "Local"}},
}, {
	Path:    "spec.ipFamilies",
	Get:     func(s *corev1.Service) []string { return each(s.Spec.IPFamilies, value) },
	Default: "[IPv4]",
	Setting: Setting{Name: "dualStack", Values: []string{"false", "true"}, When: hasSeveral, Incidental: true},
}, {
	Path:    "spec.ipFamilyPolicy",
	Get:     func(s *corev1.Service) []string { return optional(s.Spec.IPFamilyPolicy) },
	Default: "SingleStack",
}, {
	Path:    "spec.loadBalancerSourceRanges",
	Get:     func(s *corev1.Service) []string { return s.Spec.LoadBalancerSourceRanges },
	Feature: spec.FeatureSourceRanges,
	Setting: Setting{Name: "loadBalancerSourceRanges", Values: []string{"unset", "set"}, When: isSet},
}, {
	Path:    "spec.ports.appProtocol",
	Get:     ofPorts(func(p corev1.ServicePort) []string { return optional(p.AppProtocol) }),
	Setting: Setting{Name: "appProtocol", Values: []string{"unset", "set"}, When: isSet},
}, {
	Path:    "spec.ports.nodePort",
	Get:     ofPorts(func(p corev1.ServicePort) []string { return value(p.NodePort) }),
	Feature: spec.FeatureNodePort,
}, {
	Path:    "spec.ports.port",
	Get:     ofPorts(func(p corev1.ServicePort) []string { return optional(&p.Port) }), // port 0 counts too
	Setting: Setting{Name: "ports", Values: []string{"one", "several"}, When: hasSeveral, Incidental: true},
}, {
	// The setting "protocol" belongs to a request, because a Service can have several protocols.
	Path:           "spec.ports.protocol",
	Get:            ofPorts(func(p corev1.ServicePort) []string { return value(p.Protocol) }),
	Default:        "TCP",
	FeatureByValue: map[string]string{"SCTP": spec.FeatureSCTP},
}, {
	Path:    "spec.ports.targetPort",
	Get:     ofPorts(func(p corev1.ServicePort) []string { return value(p.TargetPort.StrVal) }), // only names
	Setting: Setting{Name: "targetPort", Values: []string{"number", "name"}, When: isSet},
}, {
	Path:    "spec.publishNotReadyAddresses",
	Get:     func(s *corev1.Service) []string { return value(s.Spec.PublishNotReadyAddresses) },
	Setting: Setting{Name: "publishNotReadyAddresses", Values: []string{"false", "true"}},
	Effects: []spec.ID{spec.ProxyPublishNotReadyTraffic},
	Plain: &Plain{
		Set:   func(s *corev1.Service, v string) { s.Spec.PublishNotReadyAddresses = v == "true" },
		Valid: Example{"true", spec.APIPublishNotReadyAddresses},
		Unset: spec.APIPublishNotReadyAddresses,
	},
}, {
	Path:           "spec.sessionAffinity",
	Get:            func(s *corev1.Service) []string { return value(s.Spec.SessionAffinity) },
	Default:        "None",
	FeatureByValue: map[string]string{"ClientIP": spec.FeatureSessionAffinity},
	Setting:        Setting{Name: "sessionAffinity", Values: []string{"None", "ClientIP"}},
}, {
	Path:    "spec.sessionAffinityConfig.clientIP.timeoutSeconds",
	Get:     affinityTimeout,
	Default: "10800",
	Setting: Setting{Name: "timeoutSeconds", Values: []string{"default", "set"}, When: isNotDefault, Incidental: true},
}, {
	Path:    "spec.trafficDistribution",
	Get:     func(s *corev1.Service) []string { return optional(s.Spec.TrafficDistribution) },
	Feature: spec.FeatureTrafficDistribution,
	Setting: Setting{Name: "trafficDistribution", Values: []string{"unset", "set"}, When: isSet},
	Effects: []spec.ID{
		spec.ProxyTrafficDistributionLocalFirst, spec.ProxyTrafficDistributionNodeFallsBack,
		spec.ProxyTrafficDistributionSameNode, spec.ProxyTrafficDistributionSameZone,
	},
	Plain: &Plain{
		Set:            func(s *corev1.Service, v string) { s.Spec.TrafficDistribution = nilIfEmpty(v) },
		NeedsClusterIP: true,
		Valid:          Example{"PreferClose", spec.APITrafficDistributionPreferClose},
		Invalid:        Example{"Nearest", spec.APITrafficDistributionUnknown},
		Unset:          spec.APITrafficDistributionOptional,
	},
}, {
	Path:    "spec.type",
	Get:     func(s *corev1.Service) []string { return value(s.Spec.Type) },
	Default: "ClusterIP",
	FeatureByValue: map[string]string{
		"NodePort": spec.FeatureNodePort, "LoadBalancer": spec.FeatureLoadBalancer, "ExternalName": spec.FeatureExternalName,
	},
	Setting: Setting{Name: "type", Values: []string{"ClusterIP", "NodePort", "LoadBalancer", "ExternalName"}, Incidental: true},
}, {
	Path:    "status.loadBalancer.ingress.ipMode",
	Get:     ipModes,
	Default: "VIP",
	Setting: Setting{Name: "ipMode", Values: []string{"VIP", "Proxy"}},
}, {
	Path:           "status.loadBalancer.ingress.ports.protocol",
	Get:            ingressProtocols,
	FeatureByValue: map[string]string{"SCTP": spec.FeatureSCTP},
}}

func affinityTimeout(s *corev1.Service) []string {
	if c := s.Spec.SessionAffinityConfig; c != nil && c.ClientIP != nil {
		return optional(c.ClientIP.TimeoutSeconds)
	}
	return nil
}

func ipModes(s *corev1.Service) []string {
	return each(s.Status.LoadBalancer.Ingress, func(in corev1.LoadBalancerIngress) []string { return optional(in.IPMode) })
}

func ingressProtocols(s *corev1.Service) []string {
	return each(s.Status.LoadBalancer.Ingress, func(in corev1.LoadBalancerIngress) []string {
		return each(in.Ports, func(p corev1.PortStatus) []string { return value(p.Protocol) })
	})
}
