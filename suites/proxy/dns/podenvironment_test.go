package dns

import (
	"maps"
	"strings"
	"testing"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
)

func TestAVariableThatTheStoredPodOverridesIsNoServiceVariable(t *testing.T) {
	const host, port, link = "KUBERNETES_SERVICE_HOST", "KUBERNETES_SERVICE_PORT", "KUBERNETES_PORT_443_TCP_ADDR"
	svc := &corev1.Service{Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.1", Ports: []corev1.ServicePort{{Port: 443, Protocol: corev1.ProtocolTCP}}}}
	override := []corev1.EnvVar{{Name: host, Value: "api.example"}}
	for name, c := range map[string]struct {
		injectedValues []corev1.EnvVar
		variables      map[string]string
		failure        string
	}{
		"a plain pod":                 {nil, map[string]string{host: "10.96.0.1", port: "443"}, ""},
		"an override":                 {override, map[string]string{host: "api.example", port: "443", link: "10.96.0.1"}, ""},
		"an override, and no links":   {override, map[string]string{host: "api.example", port: "443"}, ""},
		"a name that the Pod lacks":   {nil, map[string]string{host: "api.example", port: "443", link: "10.96.0.1"}, "address of Service"},
		"nothing but the override":    {override, map[string]string{host: "api.example"}, "first port of Service"},
		"a wrong address beside it":   {override, map[string]string{host: "api.example", port: "443", link: "10.96.0.2"}, "address of Service"},
		"an override of another name": {[]corev1.EnvVar{{Name: "PROXY"}}, map[string]string{port: "443"}, "address of Service"},
	} {
		var failure string
		g := gomega.NewGomega(func(message string, _ ...int) { failure += message })
		expectServiceVariables(g, newContainerEnv(&candidate.Pod{Injected: c.injectedValues}, c.variables), "KUBERNETES", svc)
		if (failure == "") != (c.failure == "") || !strings.Contains(failure, c.failure) {
			t.Errorf("%s: got %q, want %q", name, failure, c.failure)
		}
	}
}

func TestInjectedVariablesAreKeptApart(t *testing.T) {
	env := newContainerEnv(&candidate.Pod{Injected: []corev1.EnvVar{
		{Name: "APP_TRACING", Value: "on"}, {Name: "APP_URL", Value: "$(HOST)"}, {Name: "APP_NODE", ValueFrom: &corev1.EnvVarSource{}},
	}}, map[string]string{"APP_TRACING": "off", "APP_URL": "a", "APP_NODE": "b", "APP_SERVICE_HOST": "10.96.0.9"})
	if got := env.variablesWithPrefix("APP"); !maps.Equal(got, map[string]string{"APP_SERVICE_HOST": "10.96.0.9"}) {
		t.Errorf("the Service variables are %v", got)
	}
	if got := env.injectedLiterals(); !maps.Equal(got, map[string]string{"APP_TRACING": "on"}) || env.injectedValues["APP_TRACING"] != "off" {
		t.Errorf("the Pod has %v, and the container %v", got, env.injectedValues)
	}
}
