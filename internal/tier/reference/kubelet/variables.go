package kubelet

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/tier/reference/rule"
	"github.com/service-conformance/conformance/internal/tier/reference/rulebook"
)

var serviceVariableRules = rulebook.List(registry, setHostVariable, setPortVariable, setNamedPortVariables, setDockerLinkVariables)

var (
	setHostVariable = rule.New("environment-service-host", func(r *Rules, v envVars, svc *corev1.Service, _ []corev1.ServicePort) {
		v[variableName.In(r.book).Do(svc.Name)+"_SERVICE_HOST"] = svc.Spec.ClusterIP
	}, spec.ProxyEnvironmentClusterIP)

	setPortVariable = rule.New("environment-service-port", func(r *Rules, v envVars, svc *corev1.Service, ports []corev1.ServicePort) {
		v[variableName.In(r.book).Do(svc.Name)+"_SERVICE_PORT"] = portNumberString(firstServicePort.In(r.book).Do(ports))
	}, spec.ProxyEnvironmentClusterIP)

	setNamedPortVariables = rule.New("environment-named-ports", func(r *Rules, v envVars, svc *corev1.Service, ports []corev1.ServicePort) {
		for _, p := range ports {
			if p.Name != "" {
				v[variableName.In(r.book).Do(svc.Name)+"_SERVICE_PORT_"+variableName.In(r.book).Do(p.Name)] = portNumberString(p)
			}
		}
	}, spec.ProxyEnvironmentPortNames)

	// These variables are compatible with Docker's container links.
	setDockerLinkVariables = rule.New("environment-container-links", func(r *Rules, v envVars, svc *corev1.Service, ports []corev1.ServicePort) {
		prefix, ip := variableName.In(r.book).Do(svc.Name), svc.Spec.ClusterIP
		for i, p := range ports {
			protocol := strings.ToLower(string(p.Protocol))
			url := protocol + "://" + joinHostPort.In(r.book).Do(ip, portNumberString(p))
			if i == 0 {
				v[prefix+"_PORT"] = url
			}
			port := fmt.Sprintf("%s_PORT_%s_%s", prefix, portNumberString(p), p.Protocol)
			v[port], v[port+"_PROTO"], v[port+"_PORT"], v[port+"_ADDR"] = url, protocol, portNumberString(p), ip
		}
	}, spec.ProxyEnvironmentContainerLinks)

	// The variables contain the Service's port numbers, not its target ports.
	portsForVariables = rulebook.Rule(registry, "environment-ports-of-service", func(svc *corev1.Service) []corev1.ServicePort {
		return svc.Spec.Ports
	}, spec.ProxyEnvironmentClusterIP, spec.ProxyEnvironmentContainerLinks)

	firstServicePort = rulebook.Rule(registry, "environment-first-port", func(ports []corev1.ServicePort) corev1.ServicePort {
		return ports[0]
	}, spec.ProxyEnvironmentClusterIP)

	// An IPv6 address is enclosed in brackets when a port follows it.
	joinHostPort = rulebook.Rule(registry, "environment-host-and-port", net.JoinHostPort, spec.ProxyEnvironmentContainerLinks)

	variableName = rulebook.Rule(registry, "environment-variable-name", func(name string) string {
		return strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
	}, spec.ProxyEnvironmentNames)
)

func portNumberString(p corev1.ServicePort) string { return strconv.Itoa(int(p.Port)) }
