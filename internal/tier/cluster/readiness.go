package cluster

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// readinessMode is the mechanism that decides whether a pod is ready.
type readinessMode int

const (
	// readyByProbe uses a readiness probe that runs once a second. Pods that are started for a single check use it, because it
	// can switch readiness while a pod terminates, and lets the check test the probe.
	readyByProbe readinessMode = iota
	// readyByGate uses a readiness gate that this package sets. Pooled pods use it, because a hundred probes a second would load a small machine.
	readyByGate
	// readyAtStart uses only a startup probe. It is for pods whose readiness never changes, such as clients.
	readyAtStart
)

// readinessGateCondition is the readiness gate of pooled pods (KEP-580).
const readinessGateCondition corev1.PodConditionType = "service-conformance/ready"

// startupFailureThreshold is the failure threshold of the startup probe, which runs once a second. It is so high that a check times out first.
const startupFailureThreshold = 600

// addProbe adds the probe for this mechanism to a container, and returns the readiness gates that the pod needs.
func (r readinessMode) addProbe(container *corev1.Container, port int) []corev1.PodReadinessGate {
	probe := &corev1.Probe{
		ProbeHandler:  corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: agent.PathReadyz, Port: intstr.FromInt32(int32(port))}},
		PeriodSeconds: 1, FailureThreshold: 1, SuccessThreshold: 1, TimeoutSeconds: 5,
	}
	if r == readyByProbe {
		container.ReadinessProbe = probe
		return nil
	}
	probe.FailureThreshold = startupFailureThreshold
	container.StartupProbe = probe
	if r == readyByGate {
		return []corev1.PodReadinessGate{{ConditionType: readinessGateCondition}}
	}
	return nil
}

// addRequiredProbes gives a container a liveness and a readiness probe, for a policy that requires both. They change nothing:
// neither fails within a run, and the kubelet runs a readiness probe as soon as the startup probe has passed
// (UpdatePodStatus in pkg/kubelet/prober/prober_manager.go, v1.37.1).
func addRequiredProbes(container *corev1.Container, port int) {
	const periodSeconds = 10
	container.LivenessProbe = &corev1.Probe{
		ProbeHandler:  corev1.ProbeHandler{TCPSocket: &corev1.TCPSocketAction{Port: intstr.FromInt32(int32(port))}},
		PeriodSeconds: periodSeconds, FailureThreshold: startupFailureThreshold, SuccessThreshold: 1, TimeoutSeconds: 5,
	}
	if container.ReadinessProbe == nil {
		container.ReadinessProbe = container.StartupProbe.DeepCopy()
		container.ReadinessProbe.PeriodSeconds = periodSeconds
	}
}

func isReady(o *corev1.Pod) bool {
	return slices.ContainsFunc(o.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue })
}

func (p *pod) setReadinessGate(ctx context.Context, ready bool) error {
	status := corev1.ConditionFalse
	if ready {
		status = corev1.ConditionTrue
	}
	patch := fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":%q}]}}`, readinessGateCondition, status)
	if err := insist.Patch(ctx, p.cluster.client.CoreV1().Pods(p.Namespace), p.Name, types.StrategicMergePatchType, patch, "status"); err != nil {
		return fmt.Errorf("set the readiness gate of pod %s: %w", p.PodName, err)
	}
	return nil
}

// setReady makes the pod ready or unready, and waits until the kubelet has noticed.
func (p *pod) setReady(ctx context.Context, ready bool) error {
	p.readinessChanged.Store(true)
	change := p.agent.Ready
	if p.readinessMode == readyByGate {
		change = p.setReadinessGate
	}
	if err := change(ctx, ready); err != nil {
		return err
	}
	_, err := p.wait(ctx, fmt.Sprintf("be ready: %t", ready), func(o *corev1.Pod) (bool, error) { return isReady(o) == ready, nil })
	return err
}

// SetReady implements candidate.DataPlane.
func (d *dataPlane) SetReady(ctx context.Context, name candidate.PodName, ready bool) error {
	p, err := d.pods.Own(name)
	if err != nil {
		return err
	}
	return p.setReady(ctx, ready)
}

// AnswerReadiness implements candidate.DataPlane. It sets the result of the pod's readiness probe. It fails for a pooled pod, which has no such probe.
func (d *dataPlane) AnswerReadiness(ctx context.Context, name candidate.PodName, ready bool) error {
	p, err := d.pods.Own(name)
	if err != nil {
		return err
	}
	if p.readinessMode != readyByProbe {
		return fmt.Errorf("pod %s comes from the shared pool and has no readiness probe", name)
	}
	return p.agent.Ready(ctx, ready)
}

func (p *pod) restoreReadiness(ctx context.Context) error {
	if !p.readinessChanged.Load() {
		return nil
	}
	err := p.setReady(ctx, true)
	p.readinessChanged.Store(err != nil)
	return err
}
