package dataplane

import (
	"context"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/lab/network"
	"github.com/service-conformance/conformance/internal/tier/traffic"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// pod is a lab pod: a network namespace attached to its node, a backend in that namespace, and a Pod object that the
// lab updates as a kubelet would.
type pod struct {
	candidate.Pod
	node           *Node
	network        *network.Pod // nil for a host-network pod or a backend outside the cluster
	externalClient *network.Outside
	// setupDone is true between a successful pod-setup command and the teardown.
	setupDone bool

	mu      sync.Mutex
	backend *traffic.Server // nil after the backend was killed
}

func (p *pod) networkNamespace() *network.Namespace {
	switch {
	case p.network != nil:
		return p.network.Namespace
	case p.externalClient != nil:
		return p.externalClient.Namespace
	}
	return p.node.network.Namespace
}

// StartPod implements candidate.DataPlane.
func (d *dataPlane) StartPod(ctx context.Context, wanted candidate.Pod) (_ candidate.Pod, err error) {
	n, err := d.node(wanted.Node)
	if err != nil {
		return candidate.Pod{}, err
	}
	p, err := n.startPod(wanted)
	if err != nil {
		return candidate.Pod{}, err
	}
	defer func() {
		if err != nil {
			_ = p.remove(ctx) // best-effort cleanup; the caller gets the original error
		}
	}()
	if !p.Outside {
		if err := p.createObject(ctx); err != nil {
			return candidate.Pod{}, err
		}
	}
	if err := d.pods.AddOwn(p.PodName, p); err != nil {
		return candidate.Pod{}, err
	}
	return p.Pod, nil
}

// LendPod implements candidate.DataPlane. The lent pods are reused by later checks, and run until the lab stops.
func (d *dataPlane) LendPod(ctx context.Context, node string, ports []candidate.PodPort) (_ candidate.Pod, err error) {
	p, number, found := d.cluster.idleClientPods.Take(node)
	if !found {
		n, err := d.node(node)
		if err != nil {
			return candidate.Pod{}, err
		}
		name := candidate.PodName{Namespace: d.cluster.clientPodNamespace, Name: fmt.Sprintf("%s-client-%d", node, number)}
		if p, err = n.startPod(candidate.Pod{PodName: name, Node: node, Ports: ports}); err != nil {
			return candidate.Pod{}, err
		}
		if err := p.createObject(ctx); err != nil {
			_ = p.remove(ctx) // best-effort cleanup; the caller gets the original error
			return candidate.Pod{}, err
		}
	}
	if err := d.pods.AddLent(p.PodName, p); err != nil {
		d.cluster.idleClientPods.Return(node, p)
		return candidate.Pod{}, err
	}
	return p.Pod, nil
}

// startPod creates a pod's network and starts its backend. It does not create the Pod object.
func (n *Node) startPod(wanted candidate.Pod) (_ *pod, err error) {
	p := &pod{Pod: wanted, node: n}
	p.Ports = slices.Clone(wanted.Ports)
	defer func() {
		if err != nil {
			p.stop()
		}
	}()
	p.Addresses = n.network.Addresses
	switch {
	case wanted.Outside:
		if p.externalClient, err = n.cluster.externalClientVia(n); err != nil {
			return nil, err
		}
		p.Addresses = nil
		for _, own := range p.externalClient.Addresses {
			p.Addresses = append(p.Addresses, own[candidate.OutsideBackend])
		}
	case !wanted.HostNetwork:
		if p.network, err = n.network.AddPod(); err != nil {
			return nil, err
		}
		p.Addresses = p.network.Addresses
		if wanted.Narrow {
			if err := p.network.Narrow(candidate.NarrowMTU); err != nil {
				return nil, err
			}
		}
		if p.setupDone, err = n.setUpPod(p); err != nil {
			return nil, err
		}
	}
	if p.backend, err = traffic.Serve(p.PodName, p.Ports, p.networkNamespace().Do); err != nil {
		return nil, err
	}
	for i, port := range p.backend.Ports() {
		p.Ports[i].Number = port.Number // replaces 0 with the assigned port
	}
	return p, nil
}

// startedByRunAnnotation marks pods that a test run starts and removes itself. kubeletSimulator, the stand-in kubelet for users' Pods, ignores them.
const startedByRunAnnotation = "service-conformance/started"

// createObject creates the Pod object and sets its status to Running.
func (p *pod) createObject(ctx context.Context) error {
	container := corev1.Container{Name: "backend", Image: "backend"}
	for _, port := range p.Ports {
		container.Ports = append(container.Ports, corev1.ContainerPort{Name: port.Name, Protocol: port.Protocol, ContainerPort: int32(port.Number)})
	}
	object := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Name: p.Name, Namespace: p.Namespace, Labels: p.Labels, Annotations: map[string]string{startedByRunAnnotation: "true"},
		},
		Spec: corev1.PodSpec{
			NodeName: p.node.Name, Containers: []corev1.Container{container}, HostNetwork: p.HostNetwork, Hostname: p.Hostname, Subdomain: p.Subdomain,
		},
	}
	pods := p.node.cluster.Api.CoreV1().Pods(p.Namespace)
	created, err := insist.Create(ctx, pods, object)
	if err != nil {
		return fmt.Errorf("create pod %s: %w", p.PodName, err)
	}
	created.Status = p.status()
	if err := insist.SetStatus(ctx, pods, created); err != nil {
		return fmt.Errorf("set the status of pod %s: %w", p.PodName, err)
	}
	return nil
}

func (p *pod) status() corev1.PodStatus {
	now := metav1.Now()
	s := corev1.PodStatus{Phase: corev1.PodRunning, Conditions: podConditions(!p.Unready), StartTime: &now}
	s.HostIP = p.node.network.Addresses[0].String()
	for _, a := range p.node.network.Addresses {
		s.HostIPs = append(s.HostIPs, corev1.HostIP{IP: a.String()})
	}
	for _, a := range p.Addresses {
		s.PodIPs = append(s.PodIPs, corev1.PodIP{IP: a.String()})
	}
	s.PodIP = p.Addresses[0].String()
	return s
}

func podConditions(ready bool) []corev1.PodCondition {
	status := corev1.ConditionFalse
	if ready {
		status = corev1.ConditionTrue
	}
	now := metav1.Now()
	return []corev1.PodCondition{
		{Type: corev1.PodScheduled, Status: corev1.ConditionTrue, LastTransitionTime: now},
		{Type: corev1.PodInitialized, Status: corev1.ConditionTrue, LastTransitionTime: now},
		{Type: corev1.ContainersReady, Status: status, LastTransitionTime: now},
		{Type: corev1.PodReady, Status: status, LastTransitionTime: now},
	}
}

// SetReady implements candidate.DataPlane.
func (d *dataPlane) SetReady(ctx context.Context, name candidate.PodName, ready bool) error {
	if _, err := d.pods.Own(name); err != nil {
		return err
	}
	status := corev1.ConditionFalse
	if ready {
		status = corev1.ConditionTrue
	}
	patch := fmt.Sprintf(`{"status":{"conditions":[{"type":"Ready","status":%q},{"type":"ContainersReady","status":%q}]}}`, status, status)
	err := insist.Patch(ctx, d.cluster.Api.CoreV1().Pods(name.Namespace), name.Name, types.StrategicMergePatchType, patch, "status")
	if err != nil {
		return fmt.Errorf("set the readiness of pod %s: %w", name, err)
	}
	return nil
}

// gracePeriodSeconds keeps a deleted pod in the Terminating state for longer than any check runs.
const gracePeriodSeconds = 3600

// errNoKubelet is returned for operations that need a kubelet. Lab pods are only network namespaces, without containers or probes.
var errNoKubelet = candidate.Unavailable("lab pods are not run by a kubelet")

// AnswerReadiness implements candidate.DataPlane.
func (d *dataPlane) AnswerReadiness(context.Context, candidate.PodName, bool) error {
	return errNoKubelet
}

// Environment implements candidate.DataPlane.
func (d *dataPlane) Environment(context.Context, candidate.PodName) ([]string, error) {
	return nil, errNoKubelet
}

// Terminate implements candidate.DataPlane.
func (d *dataPlane) Terminate(ctx context.Context, name candidate.PodName) error {
	if _, err := d.pods.Own(name); err != nil {
		return err
	}
	grace := int64(gracePeriodSeconds)
	err := insist.Delete(ctx, d.cluster.Api.CoreV1().Pods(name.Namespace), name.Name, metav1.DeleteOptions{GracePeriodSeconds: &grace})
	if err != nil {
		return fmt.Errorf("delete pod %s: %w", name, err)
	}
	return nil
}

// Kill implements candidate.DataPlane.
func (d *dataPlane) Kill(_ context.Context, name candidate.PodName) error {
	p, err := d.pods.Own(name)
	if err != nil {
		return err
	}
	p.closeBackend()
	return nil
}

func (p *pod) closeBackend() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.backend != nil {
		p.backend.Close()
		p.backend = nil
	}
}

// Remove implements candidate.DataPlane.
func (d *dataPlane) Remove(ctx context.Context, name candidate.PodName) error {
	p, err := d.pods.Own(name)
	if err != nil {
		return err
	}
	d.pods.Forget(name)
	return p.remove(ctx)
}

func (p *pod) stop() {
	p.closeBackend()
	if p.network != nil {
		if p.setupDone {
			p.setupDone = false
			p.node.tearDownPod(p)
		}
		p.network.Remove()
	}
}

// remove stops the pod and deletes its Pod object, even if ctx is canceled.
func (p *pod) remove(ctx context.Context) error {
	p.stop()
	if p.Outside {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), insist.Timeout)
	defer cancel()
	err := insist.Delete(ctx, p.node.cluster.Api.CoreV1().Pods(p.Namespace), p.Name, *metav1.NewDeleteOptions(0))
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete pod %s: %w", p.PodName, err)
	}
	return nil
}
