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
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// containerEnv holds the environment variables that a container started with. Those that an admission controller injected into the Pod
// are in injectedValues, not in variables, because they override any Service variable of the same name.
type containerEnv struct {
	variables, injectedValues map[string]string
	injectedEntries           []corev1.EnvVar // the env entries that admission added to the Pod
}

func newContainerEnv(pod *candidate.Pod, all map[string]string) *containerEnv {
	env := &containerEnv{variables: maps.Clone(all), injectedValues: map[string]string{}, injectedEntries: pod.Injected}
	for _, entry := range pod.Injected {
		if value, found := all[entry.Name]; found {
			env.injectedValues[entry.Name] = value
			delete(env.variables, entry.Name)
		}
	}
	return env
}

func (e *containerEnv) isSetByAdmission(name string) bool {
	return slices.ContainsFunc(e.injectedEntries, func(entry corev1.EnvVar) bool { return entry.Name == name })
}

// injectedLiterals returns the env entries added by admission that have a literal value (no valueFrom and no "$"), keyed by name.
func (e *containerEnv) injectedLiterals() map[string]string {
	literals := map[string]string{}
	for _, entry := range e.injectedEntries {
		if entry.ValueFrom == nil && !strings.Contains(entry.Value, "$") {
			literals[entry.Name] = entry.Value
		}
	}
	return literals
}

// variablesWithPrefix returns the variables whose names have the prefix. It ignores case, and treats dashes as underscores.
func (e *containerEnv) variablesWithPrefix(prefix string) map[string]string {
	found := maps.Clone(e.variables)
	maps.DeleteFunc(found, func(name, _ string) bool {
		return !strings.HasPrefix(strings.ToUpper(strings.ReplaceAll(name, "-", "_")), prefix+"_")
	})
	return found
}

// expectEnvironment starts a pod and passes its environment variables to the callback. A container keeps the variables that it
// started with, and a node may lag behind the API, so new pods are started until the assertions pass.
func expectEnvironment(ctx context.Context, net *check.Network, what string, pod candidate.Pod, assert func(g Gomega, env *containerEnv)) {
	ginkgo.GinkgoHelper()
	if pod.Node == "" {
		pod.Node = net.Node(0)
	}
	kit.Converge(ctx, net, what+", then a pod is started", func(g Gomega) {
		started := net.Start(ctx, pod)
		if started.WithoutServiceLinks != pod.WithoutServiceLinks {
			check.Abort("admission sets enableServiceLinks of test pods to %t; exempt namespaces with the label %s from that policy",
				!started.WithoutServiceLinks, testobjects.RunLabel)
		}
		variables := net.Environment(ctx, started)
		net.Remove(ctx, started)
		assert(g, newContainerEnv(&started, variables))
	})
}

// expectServiceVariables asserts the _SERVICE_HOST and _SERVICE_PORT variables of a Service.
func expectServiceVariables(g Gomega, env *containerEnv, prefix string, svc *corev1.Service) {
	ginkgo.GinkgoHelper()
	host, port := prefix+"_SERVICE_HOST", prefix+"_SERVICE_PORT"
	if env.isSetByAdmission(host) && env.isSetByAdmission(port) {
		check.Abort("admission overrides both %s and %s in test pods; exempt namespaces with the label %s from that policy", host, port, testobjects.RunLabel)
	}
	if link := fmt.Sprintf("%s_PORT_%d_%s_ADDR", prefix, svc.Spec.Ports[0].Port, svc.Spec.Ports[0].Protocol); env.isSetByAdmission(host) && env.variables[link] != "" {
		host = link // admission has overridden _SERVICE_HOST, so read the cluster IP from the Docker link variable
	}
	if !env.isSetByAdmission(host) {
		g.Expect(env.variablesWithPrefix(prefix)).To(HaveKeyWithValue(host, svc.Spec.ClusterIP), "address of Service %s", svc.Name)
	}
	if !env.isSetByAdmission(port) {
		g.Expect(env.variablesWithPrefix(prefix)).To(HaveKeyWithValue(port, fmt.Sprint(svc.Spec.Ports[0].Port)), "first port of Service %s", svc.Name)
	}
}

// expectLinkVariables asserts the Docker link variables for each port of a Service.
func expectLinkVariables(g Gomega, env *containerEnv, prefix string, svc *corev1.Service) {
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
			if !env.isSetByAdmission(name) {
				g.Expect(env.variablesWithPrefix(prefix)).To(HaveKeyWithValue(name, value), "link variables for port %s/%s of Service %s", number, protocol, svc.Name)
			}
		}
	}
}
