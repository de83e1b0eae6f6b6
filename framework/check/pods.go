package check

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/check/topology"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// Start starts a pod. By default it is in the check's namespace, has a generated name, and serves TCP and UDP on BackendPort.
func (n *Network) Start(ctx context.Context, pod candidate.Pod) candidate.Pod {
	ginkgo.GinkgoHelper()
	if pod.Namespace == "" {
		pod.Namespace = n.Namespace()
	}
	if pod.Name == "" {
		pod.Name, pod.AnyName = n.Name("pod"), true
	}
	if pod.Ports == nil {
		pod.Ports = contract.DefaultPorts
	}
	pod.AnyName = pod.AnyName && pod.Reusable()
	started, err := n.plane.StartPod(ctx, pod)
	endCheckOnError(err, "start pod %s", pod.PodName)
	n.notePod(transcript.Start, started)
	n.topology.AddPod(topology.Pod{Pod: started, Shared: started.Namespace != pod.Namespace, Pooled: started.PodName != pod.PodName})
	return started
}

// Backends concurrently starts one pod on each of the nodes, labeled app=<app>, and returns the pods in the order of the nodes.
func (n *Network) Backends(ctx context.Context, app string, nodes ...string) []candidate.Pod {
	ginkgo.GinkgoHelper()
	pods := make([]candidate.Pod, len(nodes))
	Concurrently(len(nodes), func(i int) {
		pods[i] = n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name(app)}, Node: nodes[i], Labels: map[string]string{"app": app}, AnyName: true})
	})
	for i := range pods {
		if pods[i].Name == "" { // the goroutine has failed the check
			Abort("a backend did not start")
		}
	}
	return pods
}

// ClientPod returns a client in a pod on the node. Other checks may use the same pod, so it must not be modified.
func (n *Network) ClientPod(ctx context.Context, node string) candidate.Client {
	ginkgo.GinkgoHelper()
	if n.topology.IsSharedNode(node) {
		return FromPod(n.borrowSharedPod(ctx, node, false))
	}
	sender := n.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: n.Name("client")}, Node: node, ClientOnly: true})
	n.topology.UpdatePod(sender.PodName, func(p *topology.Pod) { p.Client = true })
	return FromPod(sender)
}

// UnrelatedBackend returns a pod on the first node for the endpoint of a marker, control or bystander Service. A proxy may keep one entry
// for a backend of several Services, so such a Service would hide that the proxy drops a backend under test. Other checks may use the
// same pod, so it must not be modified.
func (n *Network) UnrelatedBackend(ctx context.Context) candidate.Pod {
	ginkgo.GinkgoHelper()
	n.unrelatedMu.Lock()
	defer n.unrelatedMu.Unlock()
	if pod, found := n.topology.FindPod(func(p *topology.Pod) bool { return p.Unrelated }); found {
		return pod.Pod
	}
	return n.borrowSharedPod(ctx, n.Node(0), true)
}

func (n *Network) borrowSharedPod(ctx context.Context, node string, unrelated bool) candidate.Pod {
	ginkgo.GinkgoHelper()
	lent, err := n.plane.LendPod(ctx, node, contract.DefaultPorts)
	endCheckOnError(err, "get a shared pod on %s", node)
	n.notePod(transcript.Start, lent)
	n.topology.AddPod(topology.Pod{Pod: lent, Shared: true, Unrelated: unrelated})
	return lent
}

// Watcher returns a client for observing whether a node has applied a change. That is the given client, unless it uses the host network and the proxy
// does not serve such clients or the cluster forbids them. The result is then a client pod on the same node, which the check may already be using.
func (n *Network) Watcher(ctx context.Context, client candidate.Client) candidate.Client {
	ginkgo.GinkgoHelper()
	if client.Node == "" || n.Declared(spec.HostAccess) == "served" && !harness.Admission().Restricts(environment.NoHostNetwork) && !hostAccessIsMissing() {
		return client
	}
	return n.anyClientPod(ctx, client.Node)
}

// anyClientPod is like ClientPod, but prefers a pod that the check already uses, because pods are slow to start.
func (n *Network) anyClientPod(ctx context.Context, node string) candidate.Client {
	ginkgo.GinkgoHelper()
	if pod, found := n.topology.FindPod(func(p *topology.Pod) bool { return p.Node == node && p.Shared && !p.Unrelated }); found {
		return FromPod(pod.Pod)
	}
	return n.ClientPod(ctx, node)
}

// SetReady makes the pod ready or unready. A terminating pod must have been started with an explicit name, so that it is not from the shared pool.
func (n *Network) SetReady(ctx context.Context, pod candidate.Pod, ready bool) {
	ginkgo.GinkgoHelper()
	if pod.AnyName && n.topology.Pod(pod.PodName).Terminating {
		Abort("the check sets the readiness of terminating pod %s, which may come from the shared pool; start the pod with an explicit name", pod.PodName)
	}
	n.noteChangeBegins()
	n.noteReadiness(pod, ready)
	endCheckOnError(n.plane.SetReady(ctx, pod.PodName, ready), "set the readiness of pod %s", pod.PodName)
}

// AnswerReadiness makes the pod pass or fail its readiness probe from now on. It does not wait for the kubelet to notice.
func (n *Network) AnswerReadiness(ctx context.Context, pod candidate.Pod, ready bool) {
	ginkgo.GinkgoHelper()
	n.noteReadiness(pod, ready)
	endCheckOnError(n.plane.AnswerReadiness(ctx, pod.PodName, ready), "set the readiness probe result of pod %s", pod.PodName)
}

// Environment returns the environment variables of the pod's process, by name.
func (n *Network) Environment(ctx context.Context, pod candidate.Pod) map[string]string {
	ginkgo.GinkgoHelper()
	env, err := n.plane.Environment(ctx, pod.PodName)
	endCheckOnError(err, "read the environment of pod %s", pod.PodName)
	variables := make(map[string]string, len(env))
	for _, v := range env {
		name, value, _ := strings.Cut(v, "=")
		variables[name] = value
	}
	return variables
}

// Terminate begins the graceful deletion of the pod, which keeps serving.
func (n *Network) Terminate(ctx context.Context, pod candidate.Pod) {
	ginkgo.GinkgoHelper()
	n.topology.UpdatePod(pod.PodName, func(p *topology.Pod) { p.Terminating = true })
	n.noteChangeBegins()
	n.notePod(transcript.Terminate, pod)
	endCheckOnError(n.plane.Terminate(ctx, pod.PodName), "terminate pod %s", pod.PodName)
}

// Kill stops the backend in the pod, without any change to the Pod object.
func (n *Network) Kill(ctx context.Context, pod candidate.Pod) {
	ginkgo.GinkgoHelper()
	n.topology.ForgetPod(pod.PodName)
	n.noteChangeBegins()
	n.notePod(transcript.Kill, pod)
	endCheckOnError(n.plane.Kill(ctx, pod.PodName), "kill pod %s", pod.PodName)
}

// Remove removes the pod from the network and the API.
func (n *Network) Remove(ctx context.Context, pod candidate.Pod) {
	ginkgo.GinkgoHelper()
	n.topology.ForgetPod(pod.PodName)
	n.noteChangeBegins()
	n.notePod(transcript.Remove, pod)
	endCheckOnError(n.plane.Remove(ctx, pod.PodName), "remove pod %s", pod.PodName)
}

// PodsLive makes the check inconclusive if one of its pods has stopped unexpectedly. A kubelet stops pods when it is short of
// memory or its container runtime times out, which is not the implementation's fault. Without kubelets, PodsLive does nothing.
func (n *Network) PodsLive(ctx context.Context) {
	ginkgo.GinkgoHelper()
	if n.virtual || !n.Has(spec.Kubelet) {
		return
	}
	list, err := n.Client().CoreV1().Pods(n.Namespace()).List(ctx, metav1.ListOptions{})
	Must(err)
	if p, ended := firstEndedPod(list.Items, n.topology.Pods(), n.Namespace()); ended {
		Must(fmt.Errorf("pod %s stopped unexpectedly; check the kubelet on node %s", p.Name, p.Node))
	}
}

// firstEndedPod returns the first element of started that is in the namespace but has no Running Pod in objects.
// A backend outside the cluster never has a Pod.
func firstEndedPod(objects []corev1.Pod, started []topology.Pod, namespace string) (candidate.Pod, bool) {
	for _, p := range started {
		running := slices.ContainsFunc(objects, func(o corev1.Pod) bool { return o.Name == p.Name && o.Status.Phase == corev1.PodRunning })
		if p.Namespace == namespace && !p.Outside && !running {
			return p.Pod, true
		}
	}
	return candidate.Pod{}, false
}
