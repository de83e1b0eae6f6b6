package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/watch"
	watchtools "k8s.io/client-go/tools/watch"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/tier/agent"
	"github.com/service-conformance/conformance/internal/tier/agent/delivery"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// controlPort is the port of the agent's control server, in a pod that is not in the host network.
const controlPort = 9599

const agentContainer = "agent"

// longGracePeriodSeconds keeps a terminating pod running for longer than any check lasts.
const longGracePeriodSeconds = 3600

// defaultGracePeriodSeconds is short because the agent ignores SIGTERM: a longer period would delay the deletion of a killed run's pods.
const defaultGracePeriodSeconds = 1

// pod is a test pod, which runs the agent.
type pod struct {
	candidate.Pod
	cluster       *Cluster
	agent         *agent.Client
	tunnel        *tunnel
	readinessMode readinessMode
	// A pooled pod is reused by later checks, unless it failed to start, or was terminated or killed. readinessChanged means that it may be unready.
	pooled                        bool
	notReusable, readinessChanged atomic.Bool
	// outsideLeaseID is set only for a backend outside the cluster, which has no Pod object. It is the ID under which the agent tracks the backend's check.
	outsideLeaseID string
	// servedAgentBinary is the agent binary that this pod offers for download, if any. source is the pod from which this pod downloads it, if any.
	servedAgentBinary *delivery.Payload
	source            *pod
	// terminating is set once the pod has been deleted with longGracePeriodSeconds.
	terminating atomic.Bool
}

// StartPod implements candidate.DataPlane.
func (d *dataPlane) StartPod(ctx context.Context, want candidate.Pod) (_ candidate.Pod, err error) {
	if want.ClientOnly {
		return d.LendPod(ctx, want.Node, want.Ports)
	}
	if want.AnyName && want.Reusable() && want.Namespace == d.namespace && d.namespace != "" {
		return d.lendBackend(ctx, want)
	}
	p := &pod{Pod: want, cluster: d.cluster}
	if err := d.pods.AddOwn(p.PodName, p); err != nil { // register it before it starts, so that Release finds it
		return candidate.Pod{}, err
	}
	start := p.start
	if want.Outside {
		start = func(ctx context.Context) error { return d.startOutside(ctx, p) }
	}
	if err := start(ctx); err != nil {
		return candidate.Pod{}, err
	}
	if want.Narrow {
		if err := d.lowerLinkMTU(ctx, p); err != nil {
			return candidate.Pod{}, err
		}
	}
	return p.Pod, nil
}

// create creates the pod, and waits until its agent responds and its Ready condition is as requested.
func (p *pod) create(ctx context.Context) error {
	port := controlPort
	if p.HostNetwork {
		if err := p.cluster.hostNetworkError; candidate.IsUnavailable(err) {
			return err
		} else if err != nil {
			return &contract.SetupError{Err: err}
		}
		port = p.cluster.nextHostPort()
	}
	config, err := json.Marshal(agent.Config{TokenDigest: agent.TokenDigest(p.cluster.token), Pod: p.PodName, Ports: p.Ports, Control: port, Unready: p.Unready})
	if err != nil {
		return err
	}
	p.agent = p.cluster.newAgentClient(p, port)
	if err := p.cluster.copyPullSecrets(ctx, p.Namespace); err != nil {
		return err
	}
	stored, err := p.cluster.createAdaptedPod(ctx, p.cluster.podObject(p, port, string(config)), port)
	switch {
	case isForbiddenWithText(err, "exceeded quota"):
		return fmt.Errorf("%w: %w", errOverQuota, err)
	case err != nil:
		return fmt.Errorf("create pod %s: %w", p.PodName, err)
	}
	if err := p.syncFromStoredPod(stored); err != nil {
		return err
	}
	if p.readinessMode == readyByGate { // set the readiness gate now; the startup probe keeps the pod unready until its agent responds
		if err := p.setReadinessGate(ctx, true); err != nil {
			return err
		}
	}
	started, err := p.awaitStart(ctx)
	if err != nil {
		return err
	}
	if p.Unready { // poll the agent directly, because an unready pod's status does not show whether the agent is up
		if err := p.awaitAgent(ctx); err != nil {
			return err
		}
	}
	p.Addresses = nil
	for _, ip := range started.Status.PodIPs {
		a, err := netip.ParseAddr(ip.IP)
		if err != nil {
			return fmt.Errorf("pod %s has an invalid IP %q: %w", p.PodName, ip.IP, err)
		}
		p.Addresses = append(p.Addresses, a)
	}
	return nil
}

func (p *pod) awaitAgent(ctx context.Context) error {
	if p.agent.Ready(ctx, false) == nil {
		return nil
	}
	running, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop(nil)
	watching.Go(func() {
		_, err := p.wait(running, "answer", func(o *corev1.Pod) (bool, error) { return false, startError(o) })
		stop(err)
	})
	for {
		err := p.agent.Ready(ctx, false)
		if err == nil {
			return nil
		}
		select {
		case <-running.Done():
			return fmt.Errorf("wait for the agent of pod %s: %w", p.PodName, errors.Join(err, context.Cause(running)))
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// wait waits until the Pod object satisfies condition. The parameter what names the awaited state in the error message.
func (p *pod) wait(ctx context.Context, what string, condition func(*corev1.Pod) (bool, error)) (*corev1.Pod, error) {
	pods := p.cluster.client.CoreV1().Pods(p.Namespace)
	selector := fields.OneTermEqualSelector(metav1.ObjectNameField, p.Name).String()
	list := listWatch(pods, func(o *metav1.ListOptions) { o.FieldSelector = selector })
	var last *corev1.Pod
	event, err := watchtools.UntilWithSync(ctx, list, &corev1.Pod{}, nil, func(e watch.Event) (bool, error) {
		o, ok := e.Object.(*corev1.Pod)
		if !ok {
			return false, nil
		}
		if e.Type == watch.Deleted {
			return false, errors.New("it was deleted unexpectedly")
		}
		last = o
		return condition(o)
	})
	if err != nil {
		state := "the API server has not reported its status"
		if last != nil {
			state = fmt.Sprintf("it is %s, ready %t", last.Status.Phase, isReady(last))
		}
		return nil, fmt.Errorf("wait for pod %s to %s: %w (%s)", p.PodName, what, errors.Join(err, context.Cause(ctx)), state)
	}
	return event.Object.(*corev1.Pod), nil
}

// podObject returns the Pod for an agent. It meets the restricted Pod Security Standard, unless it needs the host network.
func (c *Cluster) podObject(want *pod, port int, config string) *corev1.Pod {
	yes, no, grace := true, false, int64(defaultGracePeriodSeconds)
	container := corev1.Container{
		Name: agentContainer, Image: c.image(), Resources: c.options.Pods.resources(), Args: []string{"agent"}, Command: []string{"/conformance"}, ImagePullPolicy: corev1.PullIfNotPresent,
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		Env:                      []corev1.EnvVar{{Name: agent.ConfigVariable, Value: config}},
		SecurityContext: &corev1.SecurityContext{
			AllowPrivilegeEscalation: &no, ReadOnlyRootFilesystem: &yes, Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
		},
	}
	gates := want.readinessMode.addProbe(&container, port)
	if c.adapted.addsAllProbes.Load() {
		addRequiredProbes(&container, port)
	}
	declared := want.Ports
	if want.pooled {
		declared = candidate.ReusablePorts()
	}
	for _, p := range declared {
		container.Ports = append(container.Ports, corev1.ContainerPort{Name: p.Name, Protocol: p.Protocol, ContainerPort: int32(p.Number)})
	}
	for _, name := range slices.Sorted(maps.Keys(want.Variables)) {
		container.Env = append(container.Env, corev1.EnvVar{Name: name, Value: want.Variables[name]})
	}
	links := !want.WithoutServiceLinks
	labels := c.objectLabels()
	if want.pooled {
		labels[pooledPodLabel] = "true"
	}
	maps.Copy(labels, want.Labels)
	object := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: want.Name, Namespace: want.Namespace, Labels: labels},
		Spec: corev1.PodSpec{
			NodeName: want.Node, Containers: []corev1.Container{container}, ReadinessGates: gates, HostNetwork: want.HostNetwork, Hostname: want.Hostname, Subdomain: want.Subdomain,
			EnableServiceLinks: &links, AutomountServiceAccountToken: &no, TerminationGracePeriodSeconds: &grace, RestartPolicy: corev1.RestartPolicyNever,
			Tolerations:     c.options.Pods.Tolerations,
			SecurityContext: &corev1.PodSecurityContext{RunAsNonRoot: &yes, SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault}},
		},
	}
	if want.HostNetwork {
		object.Spec.DNSPolicy = corev1.DNSClusterFirstWithHostNet
	}
	for _, s := range c.pullSecrets {
		object.Spec.ImagePullSecrets = append(object.Spec.ImagePullSecrets, corev1.LocalObjectReference{Name: s.Name})
	}
	want.addAgentDelivery(&object.Spec)
	return object
}

// proxiedAgentClient returns the client of an agent that goes through the API server's proxy.
func (c *Cluster) proxiedAgentClient(name candidate.PodName, port int) *agent.Client {
	return &agent.Client{Do: func(ctx context.Context, method, path string, query url.Values, body []byte) ([]byte, error) {
		request := c.client.CoreV1().RESTClient().Verb(method).Namespace(name.Namespace).Resource("pods").
			Name(utilnet.JoinSchemeNamePort("http", name.Name, fmt.Sprint(port))).SubResource("proxy").Suffix(path).SetHeader(agent.TokenHeader, c.token)
		for key, values := range query {
			for _, v := range values {
				request.Param(key, v)
			}
		}
		response, err := request.Body(body).DoRaw(ctx)
		if err != nil {
			return nil, fmt.Errorf("agent of pod %s: %w (%.200s)", name, err, response)
		}
		return response, nil
	}}
}

// Environment implements candidate.DataPlane. The agent reports its own environment.
func (d *dataPlane) Environment(ctx context.Context, name candidate.PodName) ([]string, error) {
	p, err := d.pods.Own(name)
	if err != nil {
		return nil, err
	}
	return p.agent.Environment(ctx)
}

// Terminate implements candidate.DataPlane.
func (d *dataPlane) Terminate(ctx context.Context, name candidate.PodName) error {
	p, err := d.pods.Own(name)
	if err != nil {
		return err
	}
	p.notReusable.Store(true)
	p.terminating.Store(true)
	grace := int64(longGracePeriodSeconds)
	err = insist.Delete(ctx, d.cluster.client.CoreV1().Pods(name.Namespace), name.Name, metav1.DeleteOptions{GracePeriodSeconds: &grace})
	if err != nil {
		return fmt.Errorf("delete pod %s: %w", name, err)
	}
	return nil
}

// Kill implements candidate.DataPlane.
func (d *dataPlane) Kill(ctx context.Context, name candidate.PodName) error {
	p, err := d.pods.Own(name)
	if err != nil {
		return err
	}
	p.notReusable.Store(true)
	return p.kill(ctx)
}

func (p *pod) kill(ctx context.Context) error {
	if p.outsideLeaseID != "" {
		return p.agent.KillHosted(ctx, p.outsideLeaseID, p.PodName)
	}
	return p.agent.Kill(ctx)
}

// Remove implements candidate.DataPlane.
func (d *dataPlane) Remove(ctx context.Context, name candidate.PodName) error {
	p, err := d.pods.Own(name)
	if err != nil {
		return err
	}
	d.pods.Forget(name)
	_ = p.kill(ctx) // stop the backend first, because the kubelet can be slow to stop the container
	return p.remove(ctx)
}

// remove deletes the Pod object, even after an interrupt. The kubelet then stops its container.
func (p *pod) remove(ctx context.Context) error {
	if p.outsideLeaseID != "" { // a backend outside the cluster has no Pod object, and is stopped when its check ends
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), insist.Timeout)
	defer cancel()
	if p.terminating.Load() { // tell the agent to exit, or the kubelet waits out the long grace period of the first deletion
		asking, cancel := context.WithTimeout(ctx, agentResponseTimeout)
		defer cancel()
		_ = p.agent.Exit(asking) // if this fails, the container stops at the end of that grace period
	}
	p.tunnel.close()
	err := insist.Delete(ctx, p.cluster.client.CoreV1().Pods(p.Namespace), p.Name, *metav1.NewDeleteOptions(0))
	if err != nil && !apierrors.IsNotFound(err) {
		return fmt.Errorf("delete pod %s: %w", p.PodName, err)
	}
	return nil
}
