package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
)

// The Pod must have the variables that a check asks for, in addition to the agent's configuration variable.
func TestEnvironmentOfAPodIsAskedFor(t *testing.T) {
	c := &Cluster{runID: "run"}
	name := candidate.PodName{Namespace: "ns", Name: "p"}
	plain := c.podObject(&pod{Pod: candidate.Pod{PodName: name}}, controlPort, "{}").Spec
	if !*plain.EnableServiceLinks || len(plain.Containers[0].Env) != 1 {
		t.Errorf("service links %t, variables %v", *plain.EnableServiceLinks, plain.Containers[0].Env)
	}
	special := c.podObject(&pod{Pod: candidate.Pod{
		PodName: name, WithoutServiceLinks: true, Variables: map[string]string{"B": "$(A_SERVICE_HOST)", "A": ""},
	}}, controlPort, "{}").Spec
	want := []corev1.EnvVar{{Name: agent.ConfigVariable, Value: "{}"}, {Name: "A"}, {Name: "B", Value: "$(A_SERVICE_HOST)"}}
	if *special.EnableServiceLinks || !slices.Equal(special.Containers[0].Env, want) {
		t.Errorf("service links %t, variables %v, want %v", *special.EnableServiceLinks, special.Containers[0].Env, want)
	}
}

// Each readinessMode must give the Pod the right combination of readiness probe, startup probe and readiness gate.
func TestWhatDecidesReadiness(t *testing.T) {
	for by, want := range map[readinessMode]struct{ readinessProbe, startupProbe, gated bool }{
		readyByProbe: {readinessProbe: true},
		readyByGate:  {startupProbe: true, gated: true},
		readyAtStart: {startupProbe: true},
	} {
		o := (&Cluster{}).podObject(&pod{readinessMode: by}, controlPort, "{}").Spec
		c := o.Containers[0]
		if got := (struct{ readinessProbe, startupProbe, gated bool }{c.ReadinessProbe != nil, c.StartupProbe != nil, len(o.ReadinessGates) == 1}); got != want {
			t.Errorf("%d: %+v, want %+v", by, got, want)
		}
	}
}

func TestAPodIsWhatTheServerStored(t *testing.T) {
	override := corev1.EnvVar{Name: "KUBERNETES_SERVICE_HOST", Value: "api.example"}
	addEnv := func(v corev1.EnvVar) func(*corev1.Pod) {
		return func(o *corev1.Pod) { o.Spec.Containers[0].Env = append(o.Spec.Containers[0].Env, v) }
	}
	for name, c := range map[string]struct {
		mutate   func(*corev1.Pod)
		injected []corev1.EnvVar
		noLinks  bool
		failure  string
	}{
		"unchanged":  {mutate: func(*corev1.Pod) {}},
		"a variable": {mutate: addEnv(override), injected: []corev1.EnvVar{override}},
		"a sidecar": {mutate: func(o *corev1.Pod) {
			o.Labels["mesh"], o.Spec.Containers = "on", slices.Insert(o.Spec.Containers, 0, corev1.Container{Name: "mesh", Env: []corev1.EnvVar{override}})
		}},
		"no service links":     {mutate: func(o *corev1.Pod) { o.Spec.EnableServiceLinks = new(false) }, noLinks: true},
		"the check's variable": {mutate: addEnv(corev1.EnvVar{Name: "OWN", Value: "theirs"}), failure: "admission changed the variable OWN of pod"},
		"the check's label":    {mutate: func(o *corev1.Pod) { o.Labels["app"] = "theirs" }, failure: "admission changed the label app of pod"},
		"the host network":     {mutate: func(o *corev1.Pod) { o.Spec.HostNetwork = false }, failure: "admission changed spec.hostNetwork of pod"},
	} {
		p := &pod{Pod: candidate.Pod{Node: "a", HostNetwork: true, Labels: map[string]string{"app": "web"}, Variables: map[string]string{"OWN": "mine"}}}
		stored := (&Cluster{}).podObject(p, controlPort, "{}")
		c.mutate(stored)
		err := p.syncFromStoredPod(stored)
		if (err == nil) != (c.failure == "") || !strings.Contains(fmt.Sprint(err), c.failure) || !slices.Equal(p.Injected, c.injected) || p.WithoutServiceLinks != c.noLinks {
			t.Errorf("%s: injected %v, without links %t, error %v", name, p.Injected, p.WithoutServiceLinks, err)
		}
	}
}

func TestRequiredProbesLeaveReadinessAlone(t *testing.T) {
	adapted := &Cluster{}
	adapted.adapted.addsAllProbes.Store(true)
	for _, by := range []readinessMode{readyByProbe, readyByGate, readyAtStart} {
		c := adapted.podObject(&pod{readinessMode: by}, controlPort, "{}").Spec.Containers[0]
		// Liveness must be a TCP probe, which an unready pod passes. Only with readyByProbe may one failed probe make the pod unready.
		if c.LivenessProbe.TCPSocket == nil || (c.ReadinessProbe.FailureThreshold == 1) != (by == readyByProbe) {
			t.Errorf("%d: liveness %v, readiness %v", by, c.LivenessProbe, c.ReadinessProbe)
		}
	}
}
