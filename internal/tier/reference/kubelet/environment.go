// Package kubelet computes the Service environment variables that the reference gives to a starting container. Start at
// Rules.Environment. The source is pkg/kubelet/envvars/envvars.go and pkg/kubelet/kubelet_pods.go of Kubernetes v1.37.1.
package kubelet

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

// apiServerServiceName is the name of the Service in the default namespace that every pod gets variables for.
const apiServerServiceName = "kubernetes"

type envVars map[string]string

// Rules computes the Service environment variables of pods. It is safe for concurrent use.
type Rules struct{ *book }

// Environment returns the sorted "NAME=value" variables that a pod starts with, given the current Services of all
// namespaces. It does not modify its arguments.
func (r *Rules) Environment(pod *candidate.Pod, services []*corev1.Service) []string {
	services = servicesAtPodStart.In(r.book).Do(services)
	serviceVars := envVars{}
	for _, svc := range services {
		if isAlwaysLinkedService.In(r.book).Do(pod, svc) { // added first, so that a Service of the same name in the pod's namespace overrides it
			r.addServiceVariables(serviceVars, svc)
		}
	}
	for _, svc := range services {
		if serviceLinksEnabled.In(r.book).Do(pod) && isInPodNamespace.In(r.book).Do(pod, svc) {
			r.addServiceVariables(serviceVars, svc)
		}
	}
	all := maps.Clone(serviceVars)
	for name, value := range pod.Variables {
		setPodVariable.In(r.book).Do(all, name, expandVariableReferences.In(r.book).Do(r, value, pod.Variables, serviceVars))
	}
	environment := []string{}
	for name, value := range all {
		environment = append(environment, name+"="+value)
	}
	slices.Sort(environment)
	return environment
}

func (r *Rules) addServiceVariables(v envVars, svc *corev1.Service) {
	if !serviceHasVariables.In(r.book).Do(svc) {
		return
	}
	ports := portsForVariables.In(r.book).Do(svc)
	for i := range serviceVariableRules.In(r.book) {
		serviceVariableRules.In(r.book)[i].Do(r, v, svc, ports)
	}
}

var (
	// A container gets variables for the Services that exist when it starts.
	servicesAtPodStart = rulebook.Rule(registry, "environment-of-current-services", func(services []*corev1.Service) []*corev1.Service {
		return services
	}, spec.ProxyEnvironmentCurrent)

	// Every pod gets variables for the API server, regardless of enableServiceLinks.
	isAlwaysLinkedService = rulebook.Rule(registry, "environment-of-api-server", func(_ *candidate.Pod, svc *corev1.Service) bool {
		return isAPIServerService(svc)
	}, spec.ProxyEnvironmentNamespace, spec.ProxyEnvironmentAPIServerAlways)

	serviceLinksEnabled = rulebook.Rule(registry, "environment-with-service-links", func(pod *candidate.Pod) bool {
		return !pod.WithoutServiceLinks
	}, spec.ProxyEnvironmentDisabled)

	isInPodNamespace = rulebook.Rule(registry, "environment-of-own-namespace", func(pod *candidate.Pod, svc *corev1.Service) bool {
		return svc.Namespace == pod.Namespace
	}, spec.ProxyEnvironmentNamespace)

	// A Service has variables if it has a cluster IP, even if its name starts with a digit.
	serviceHasVariables = rulebook.Rule(registry, "environment-needs-virtual-ip", func(svc *corev1.Service) bool {
		return hasPortsAndClusterIP(svc) && svc.Spec.ClusterIP != corev1.ClusterIPNone
	}, spec.ProxyEnvironmentHeadless, spec.ProxyEnvironmentClusterIP, spec.ProxyEnvironmentNameLeadingDigit)
)

func isAPIServerService(svc *corev1.Service) bool {
	return svc.Name == apiServerServiceName && svc.Namespace == corev1.NamespaceDefault
}

// hasPortsAndClusterIP reports whether a Service has ports and a clusterIP, which may be None.
func hasPortsAndClusterIP(svc *corev1.Service) bool {
	return len(svc.Spec.Ports) > 0 && svc.Spec.ClusterIP != ""
}

var (
	setPodVariable = rulebook.Rule(registry, "environment-own-variable-wins", func(v envVars, name, value string) {
		v[name] = value
	}, spec.ProxyEnvironmentOwnFirst)

	expandVariableReferences = rulebook.Rule(registry, "environment-references-replaced", expandServiceVariableReferences, spec.ProxyEnvironmentReferences)
)
