package kit

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// TCPAndUDP returns a container port of each protocol for each number.
func TCPAndUDP(numbers ...int) (ports []candidate.PodPort) {
	for _, n := range numbers {
		ports = append(ports, candidate.PodPort{Protocol: corev1.ProtocolTCP, Number: n}, candidate.PodPort{Protocol: corev1.ProtocolUDP, Number: n})
	}
	return ports
}

// HostBackend starts a backend in the host network of a node, and returns it and its port number.
func HostBackend(ctx context.Context, net *check.Network, app, node string) (candidate.Pod, int) {
	ginkgo.GinkgoHelper()
	number := net.HostPort()
	return net.Start(ctx, candidate.Pod{
		PodName: candidate.PodName{Name: net.Name(app)}, Node: node, Labels: map[string]string{"app": app}, HostNetwork: true,
		Ports: []candidate.PodPort{{Name: "tcp", Protocol: corev1.ProtocolTCP, Number: number}, {Name: "udp", Protocol: corev1.ProtocolUDP, Number: number}},
	}), number
}

// Lopsided starts two backends on the first node and one on the second, none on the third.
func Lopsided(ctx context.Context, net *check.Network, app string) (first, second, all []candidate.Pod) {
	ginkgo.GinkgoHelper()
	all = net.Backends(ctx, app, net.Node(0), net.Node(0), net.Node(1))
	return all[:2], all[2:], all
}

// ClientPods returns a client pod on each of the first three nodes.
func ClientPods(ctx context.Context, net *check.Network) []candidate.Client {
	ginkgo.GinkgoHelper()
	clients := make([]candidate.Client, 3)
	check.Concurrently(len(clients), func(i int) { clients[i] = net.ClientPod(ctx, net.Node(i)) })
	return clients
}

// Listening starts a pod on each of the nodes that answers TCP and UDP on each of the port numbers.
func Listening(ctx context.Context, net *check.Network, app string, numbers []int, nodes ...string) []candidate.Pod {
	ginkgo.GinkgoHelper()
	return ListeningOn(ctx, net, candidate.Pod{Labels: map[string]string{"app": app}}, numbers, nodes...)
}

// ListeningOn is like Listening, but copies the pods from a template pod. The pods are named after the template's app label.
func ListeningOn(ctx context.Context, net *check.Network, like candidate.Pod, numbers []int, nodes ...string) []candidate.Pod {
	ginkgo.GinkgoHelper()
	ports := TCPAndUDP(numbers...)
	pods := make([]candidate.Pod, len(nodes))
	check.Concurrently(len(nodes), func(i int) {
		pod := like
		pod.PodName, pod.Node, pod.Ports, pod.AnyName = candidate.PodName{Name: net.Name(like.Labels["app"])}, nodes[i], ports, true
		pods[i] = net.Start(ctx, pod)
	})
	return pods
}

// OwnBackends starts one backend on each of the nodes. The backends are not shared with other checks.
func OwnBackends(ctx context.Context, net *check.Network, labels map[string]string, nodes ...string) []candidate.Pod {
	ginkgo.GinkgoHelper()
	pods := make([]candidate.Pod, len(nodes))
	check.Concurrently(len(nodes), func(i int) {
		pods[i] = net.Start(ctx, candidate.Pod{PodName: candidate.PodName{Name: net.Name("pod")}, Node: nodes[i], Labels: labels})
	})
	for _, p := range pods {
		if len(p.Addresses) == 0 { // the goroutine that started the pod has already failed the check
			check.Abort("a backend did not start")
		}
	}
	return pods
}

// ReadyPodObject returns a Pod whose status is running and ready, with a node and an IP. It has no real container.
func ReadyPodObject(name string, labels map[string]string, node, address string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: labels},
		Spec:       corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "nothing", Image: "nothing"}}},
		Status: corev1.PodStatus{
			Phase: corev1.PodRunning, PodIP: address, PodIPs: []corev1.PodIP{{IP: address}},
			Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}},
		},
	}
}

// CreatePodObject creates a Pod object with its status.
func CreatePodObject(ctx context.Context, net *check.Network, object *corev1.Pod) {
	ginkgo.GinkgoHelper()
	pods, status := net.Client().CoreV1().Pods(net.Namespace()), object.Status
	created, err := insist.Create(ctx, pods, object)
	check.Must(err)
	created.Status = status
	check.Must(insist.SetStatus(ctx, pods, created))
}

// RemovePodObject deletes a Pod object with no grace period. A missing Pod is not an error.
func RemovePodObject(ctx context.Context, net *check.Network, name string) {
	ginkgo.GinkgoHelper()
	err := insist.Delete(ctx, net.Client().CoreV1().Pods(net.Namespace()), name, metav1.DeleteOptions{GracePeriodSeconds: new(int64(0))})
	if !apierrors.IsNotFound(err) {
		check.Must(err)
	}
}

// PodObjects creates n ready Pods, spread over the nodes, with unused IPs of the primary family and no real containers.
// It is for checks of controllers that need many pods. If the nodes have kubelets, it starts real pods instead, and
// ends the check as not tested if that would be too many.
func PodObjects(ctx context.Context, net *check.Network, app string, n int, nodes ...string) []candidate.Pod {
	ginkgo.GinkgoHelper()
	made := make([]candidate.Pod, n)
	address := FirstAddress(net.PrimaryFamily())
	for i := range made {
		made[i] = candidate.Pod{
			PodName: candidate.PodName{Namespace: net.Namespace(), Name: net.Name(app)}, Node: nodes[i%len(nodes)],
			Labels: map[string]string{"app": app}, Addresses: []netip.Addr{address}, AnyName: true,
		}
		address = address.Next()
	}
	if net.Has(spec.Kubelet) {
		if n > maxPodsOnSharedNodes && !net.Has(spec.VirtualClock) {
			check.LeaveUnjudged(check.ByLab, "the check needs %d pods at once, which could affect other workloads on real nodes", n)
		}
		check.Concurrently(n, func(i int) { made[i] = net.Start(ctx, made[i]) })
		return made
	}
	ginkgo.DeferCleanup(func(ctx context.Context) {
		ByWriters(n, func(i int) { RemovePodObject(ctx, net, made[i].Name) }) // a single deletecollection would exceed a slow server's one-minute timeout
	})
	ByWriters(n, func(i int) {
		p := &made[i]
		CreatePodObject(ctx, net, ReadyPodObject(p.Name, p.Labels, p.Node, p.Addresses[0].String()))
	})
	return made
}

// maxPodsOnSharedNodes limits the real pods that a check starts at once, to protect other workloads.
const maxPodsOnSharedNodes = 30

// FirstAddress returns the first of a run of unused addresses, in the benchmarking (RFC 2544) or documentation (RFC 3849) range.
func FirstAddress(family corev1.IPFamily) netip.Addr {
	if family == corev1.IPv6Protocol {
		return netip.MustParseAddr("2001:db8::1")
	}
	return netip.MustParseAddr("198.18.0.1")
}
