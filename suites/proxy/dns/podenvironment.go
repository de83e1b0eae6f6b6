package dns

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// environment holds the variables that a container started with. Those that admission added to the Pod are kept separately, in injected, because
// they override Service variables of the same name and so say nothing about them.
type environment struct {
	variables, injected map[string]string
	entries             []corev1.EnvVar // the env entries that admission added to the Pod
}

func newEnvironment(pod *candidate.Pod, all map[string]string) *environment {
	env := &environment{variables: maps.Clone(all), injected: map[string]string{}, entries: pod.Injected}
	for _, entry := range pod.Injected {
		if value, found := all[entry.Name]; found {
			env.injected[entry.Name] = value
			delete(env.variables, entry.Name)
		}
	}
	return env
}

func (e *environment) isSetByAdmission(name string) bool {
	return slices.ContainsFunc(e.entries, func(entry corev1.EnvVar) bool { return entry.Name == name })
}

// injectedLiterals returns the entries that admission added whose values need no lookup or expansion.
func (e *environment) injectedLiterals() map[string]string {
	literals := map[string]string{}
	for _, entry := range e.entries {
		if entry.ValueFrom == nil && !strings.Contains(entry.Value, "$") {
			literals[entry.Name] = entry.Value
		}
	}
	return literals
}

// withPrefix returns the variables whose names have the prefix. It ignores case, and treats dashes as underscores.
func (e *environment) withPrefix(prefix string) map[string]string {
	found := maps.Clone(e.variables)
	maps.DeleteFunc(found, func(name, _ string) bool {
		return !strings.HasPrefix(strings.ToUpper(strings.ReplaceAll(name, "-", "_")), prefix+"_")
	})
	return found
}

// expect asserts the value of a variable of the Service with this prefix, unless the stored Pod overrides it.
func (e *environment) expect(g Gomega, prefix, name, value string, description ...any) {
	ginkgo.GinkgoHelper()
	if !e.isSetByAdmission(name) {
		g.Expect(e.withPrefix(prefix)).To(HaveKeyWithValue(name, value), description...)
	}
}

// expectEnvironment starts a pod and calls assert on its environment variables. A container keeps the variables that it
// started with, and a node may lag behind the API, so it starts new pods until one passes.
func expectEnvironment(ctx context.Context, net *check.Network, what string, pod candidate.Pod, assert func(g Gomega, env *environment)) {
	ginkgo.GinkgoHelper()
	if pod.Node == "" {
		pod.Node = net.Node(0)
	}
	kit.Converge(ctx, net, what+", then a pod is started", func(g Gomega) {
		started := net.Start(ctx, pod)
		if started.WithoutServiceLinks != pod.WithoutServiceLinks {
			check.Abort("admission sets enableServiceLinks of test pods to %t; exempt namespaces with the label %s from that policy",
				!started.WithoutServiceLinks, candidate.RunLabel)
		}
		variables := net.Environment(ctx, started)
		net.Remove(ctx, started)
		assert(g, newEnvironment(&started, variables))
	})
}

// expectServiceVariables asserts the _SERVICE_HOST and _SERVICE_PORT variables of a Service.
func expectServiceVariables(g Gomega, env *environment, prefix string, svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	host, port := prefix+"_SERVICE_HOST", prefix+"_SERVICE_PORT"
	if env.isSetByAdmission(host) && env.isSetByAdmission(port) {
		check.Abort("admission overrides both %s and %s in test pods; exempt namespaces with the label %s from that policy", host, port, candidate.RunLabel)
	}
	if link := fmt.Sprintf("%s_PORT_%d_%s_ADDR", prefix, svc.Spec.Ports[0].Port, svc.Spec.Ports[0].Protocol); env.isSetByAdmission(host) && env.variables[link] != "" {
		host = link // the Docker link variable also holds the cluster IP
	}
	env.expect(g, prefix, host, svc.Spec.ClusterIP, "address of Service %s", svc.Name)
	env.expect(g, prefix, port, fmt.Sprint(svc.Spec.Ports[0].Port), "first port of Service %s", svc.Name)
}

// expectLinkVariables asserts the Docker link variables for each port of a Service.
func expectLinkVariables(g Gomega, env *environment, prefix string, svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	for i, p := range svc.Spec.Ports {
		number, protocol := fmt.Sprint(p.Port), strings.ToLower(string(p.Protocol))
		url := fmt.Sprintf("%s://%s", protocol, check.ServiceAddress(svc, p.Port))
		name := fmt.Sprintf("%s_PORT_%s_%s", prefix, number, p.Protocol)
		want := map[string]string{name: url, name + "_PROTO": protocol, name + "_PORT": number, name + "_ADDR": svc.Spec.ClusterIP}
		if i == 0 {
			want[prefix+"_PORT"] = url
		}
		for name, value := range want {
			env.expect(g, prefix, name, value, "link variables for port %s/%s of Service %s", number, protocol, svc.Name)
		}
	}
}
