package kubelet

import (
	"maps"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// New returns the rules with the enabled faults applied.
func New(faults fault.Set) *Rules { return &Rules{fault.Apply(registry.NewBook(), allFaults, faults)} }

// faultEdit pairs a fault with the change that it makes to the rules.
type faultEdit fault.Edit[book]

var allFaults = []faultEdit{
	{fault.New("environment-remembered", "Environment variables are still set for deleted Services.",
		spec.ProxyEnvironmentCurrent), func(b *book) { servicesAtPodStart.In(b).Replace(newStaleServiceLister()) }},
	{fault.New("environment-without-api-server", "Pods in other namespaces get no environment variables for the \"kubernetes\" Service.",
		spec.ProxyEnvironmentNamespace, spec.ProxyEnvironmentAPIServerAlways), func(b *book) { isAlwaysLinkedService.In(b).Off() }},
	{fault.New("environment-links-off-for-all", "Setting enableServiceLinks to false also removes the variables for the \"kubernetes\" Service.",
		spec.ProxyEnvironmentAPIServerAlways), isAlwaysLinkedService.Wrapped(func(right podServicePredicate) podServicePredicate {
		return func(pod *candidate.Pod, svc *corev1.Service) bool { return !pod.WithoutServiceLinks && right(pod, svc) }
	})},
	{fault.New("environment-links-forced", "A Pod gets Service environment variables even if enableServiceLinks is false.",
		spec.ProxyEnvironmentDisabled), serviceLinksEnabled.Replaced(func(*candidate.Pod) bool { return true })},
	{fault.New("environment-all-namespaces", "Pods get environment variables for Services in all namespaces.",
		spec.ProxyEnvironmentNamespace), isInPodNamespace.Wrapped(func(right podServicePredicate) podServicePredicate {
		return func(pod *candidate.Pod, svc *corev1.Service) bool { return right(pod, svc) || !isAPIServerService(svc) }
	})},

	{fault.New("environment-headless", "A headless Service gets environment variables, with None as its address.",
		spec.ProxyEnvironmentHeadless), func(b *book) { serviceHasVariables.In(b).Replace(hasPortsAndClusterIP) }},
	{fault.New("environment-digit-hidden", "A Service whose name begins with a digit has no environment variables.",
		spec.ProxyEnvironmentNameLeadingDigit), hideServicesIf(func(svc *corev1.Service) bool { return svc.Name[0] <= '9' })},
	{fault.New("environment-ipv6-missing", "A Service with an IPv6 cluster IP has no environment variables.",
		spec.ProxyEnvironmentClusterIP, spec.ProxyEnvironmentContainerLinks),
		hideServicesIf(func(svc *corev1.Service) bool { return strings.Contains(svc.Spec.ClusterIP, ":") })},

	{fault.New("environment-target-port", "Service environment variables contain targetPort instead of port.",
		spec.ProxyEnvironmentClusterIP, spec.ProxyEnvironmentContainerLinks), portsForVariables.Replaced(func(svc *corev1.Service) []corev1.ServicePort {
		ports := slices.Clone(svc.Spec.Ports)
		for i := range ports {
			ports[i].Port = ports[i].TargetPort.IntVal
		}
		return ports
	})},
	{fault.New("environment-last-port", "The port environment variable of a multi-port Service contains the last port.",
		spec.ProxyEnvironmentClusterIP), firstServicePort.Replaced(func(ports []corev1.ServicePort) corev1.ServicePort { return ports[len(ports)-1] })},
	{fault.New("environment-port-names-missing", "Named ports of a Service have no environment variables.",
		spec.ProxyEnvironmentPortNames), func(b *book) { serviceVariableRules.Find(b, setNamedPortVariables).Off() }},
	{fault.New("environment-container-links-missing", "Environment variables in the format of Docker links are not set.",
		spec.ProxyEnvironmentContainerLinks), func(b *book) { serviceVariableRules.Find(b, setDockerLinkVariables).Off() }},
	{fault.New("environment-unbracketed", "In environment variables, an IPv6 address followed by a port is not enclosed in brackets.",
		spec.ProxyEnvironmentContainerLinks), joinHostPort.Replaced(func(ip, port string) string { return ip + ":" + port })},
	{fault.New("environment-names-dashed", "Environment variable names keep the hyphens of the Service name.",
		spec.ProxyEnvironmentNames), func(b *book) { variableName.In(b).Replace(strings.ToUpper) }},
	{fault.New("environment-names-as-they-are", "Environment variable names keep the lowercase letters and hyphens of the Service name.",
		spec.ProxyEnvironmentNames, spec.ProxyEnvironmentClusterIP), func(b *book) { variableName.In(b).Replace(func(name string) string { return name }) }},

	{fault.New("environment-services-win", "Service environment variables override those that a container defines.",
		spec.ProxyEnvironmentOwnFirst), setPodVariable.Replaced(func(v envVars, name, value string) {
		if _, taken := v[name]; !taken {
			v[name] = value
		}
	})},
	{fault.New("environment-references-kept", "References to Service environment variables are not expanded.",
		spec.ProxyEnvironmentReferences), expandVariableReferences.Replaced(func(_ *Rules, value string, _ map[string]string, _ envVars) string { return value })},
	{fault.New("environment-escapes-replaced", "Escaped environment variable references are also expanded.",
		spec.ProxyEnvironmentReferences), func(b *book) { cutEscapedDollar.In(b).Off() }},
}

// newStaleServiceLister returns a function that remembers every Service passed to it, and returns the first version of each.
func newStaleServiceLister() func([]*corev1.Service) []*corev1.Service {
	var mu sync.Mutex
	seen := map[string]*corev1.Service{}
	return func(services []*corev1.Service) []*corev1.Service {
		mu.Lock()
		defer mu.Unlock()
		for _, svc := range services {
			if key := svc.Namespace + "/" + svc.Name; seen[key] == nil {
				seen[key] = svc
			}
		}
		return slices.Collect(maps.Values(seen))
	}
}

// hideServicesIf returns an edit that omits the variables of matching Services.
func hideServicesIf(matches func(*corev1.Service) bool) func(*book) {
	return serviceHasVariables.Wrapped(func(right func(*corev1.Service) bool) func(*corev1.Service) bool {
		return func(svc *corev1.Service) bool { return right(svc) && !matches(svc) }
	})
}
