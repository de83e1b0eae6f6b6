package cluster

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
)

// The Pod must have the variables that a check asks for, in addition to the agent's own.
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

// Only a check's own pods get a readiness probe. The others get just a startup probe.
func TestWhatDecidesReadiness(t *testing.T) {
	for by, want := range map[readyBy]struct{ readinessProbe, startupProbe, gated bool }{
		readyByProbe: {readinessProbe: true},
		readyByGate:  {startupProbe: true, gated: true},
		readyAtStart: {startupProbe: true},
	} {
		o := (&Cluster{}).podObject(&pod{readyBy: by}, controlPort, "{}").Spec
		c := o.Containers[0]
		if got := (struct{ readinessProbe, startupProbe, gated bool }{c.ReadinessProbe != nil, c.StartupProbe != nil, len(o.ReadinessGates) == 1}); got != want {
			t.Errorf("%d: %+v, want %+v", by, got, want)
		}
	}
}
