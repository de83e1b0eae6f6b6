package modes

import (
	"context"
	"time"

	"github.com/onsi/ginkgo/v2"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/retry"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// earlyStartTimeout is how long a proxy that started before its Node object was complete may take to serve traffic. It allows for a proxy restart.
const earlyStartTimeout = 3 * check.ConvergenceBound

// keepProxyRunning restarts the node's proxy whenever it exits, as a kubelet does, until the callback returns.
func keepProxyRunning(ctx context.Context, net *check.Network, node string, body func()) {
	ginkgo.GinkgoHelper()
	done := make(chan struct{})
	check.Concurrently(2, func(i int) {
		if i == 0 {
			defer close(done)
			body()
			return
		}
		for {
			select {
			case <-done:
				return
			case <-ctx.Done():
				return
			case <-time.After(200 * time.Millisecond):
			}
			state, err := net.OwnNodes().ProxyState(ctx, node)
			check.Must(err)
			if !state.Running {
				check.Must(net.OwnNodes().StartProxy(ctx, node, candidate.ProxyConfiguration{}))
			}
		}
	})
}

// expectServedAfterEarlyStart calls remove to delete all or part of a new Node object, starts that node's proxy, and expects cluster IPs to work.
// It then calls restore to repair the Node, and expects node ports to work too. removedPart names what was deleted, for failure messages.
func expectServedAfterEarlyStart(ctx context.Context, net *check.Network, removedPart string, remove, restore func(object *corev1.Node)) {
	ginkgo.GinkgoHelper()
	pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
	node := net.AddNode(ctx, candidate.ProxyConfiguration{Absent: true})
	client := net.ClientPod(ctx, node.Name)
	svc := net.Expose(ctx, kit.Exposed("app", kit.OnNodePorts()))
	object, err := net.Client().CoreV1().Nodes().Get(ctx, node.Name, metav1.GetOptions{})
	check.Must(err)
	remove(object.DeepCopy())
	each := check.AnsweredByEach(pods...)
	keepProxyRunning(ctx, net, node.Name, func() {
		check.Must(net.OwnNodes().StartProxy(ctx, node.Name, candidate.ProxyConfiguration{}))
		net.ExpectWithin(ctx, "a proxy starts on a node without "+removedPart, earlyStartTimeout, kit.ToClusterIP(svc, each, client, check.Host(node.Name))...)
		restore(object)
		net.ExpectWithin(ctx, "the node gets "+removedPart, earlyStartTimeout,
			append(kit.NodePortsAt(kit.PrimaryOf(net, node), node.Name, svc, each), kit.ToClusterIP(svc, each, client)...)...)
	})
}

var _ = ginkgo.Describe("a proxy that starts early", func() {
	check.It(spec.ProxyStartBeforeNode, "serves cluster IPs when the proxy starts before its Node has an address, and node ports afterwards", check.Long(), func(ctx context.Context, net *check.Network) {
		nodes := net.Client().CoreV1().Nodes()
		setAddresses := func(name string, addresses []corev1.NodeAddress) {
			ginkgo.GinkgoHelper()
			check.Must(retry.RetryOnConflict(retry.DefaultBackoff, func() error {
				object, err := nodes.Get(ctx, name, metav1.GetOptions{})
				if err != nil {
					return err
				}
				object.Status.Addresses = addresses
				_, err = nodes.UpdateStatus(ctx, object, metav1.UpdateOptions{})
				return err
			}))
		}
		expectServedAfterEarlyStart(ctx, net, "an address",
			func(object *corev1.Node) { setAddresses(object.Name, nil) },
			func(object *corev1.Node) { setAddresses(object.Name, object.Status.Addresses) })
	})

	check.It(spec.ProxyStartBeforeNode, "serves cluster IPs when the proxy starts before its Node exists, and node ports afterwards", check.Long(), func(ctx context.Context, net *check.Network) {
		kit.DeletesNode(net)
		nodes := net.Client().CoreV1().Nodes()
		expectServedAfterEarlyStart(ctx, net, "a Node object",
			func(object *corev1.Node) {
				check.Must(insist.Delete(ctx, nodes, object.Name, metav1.DeleteOptions{}))
			},
			func(object *corev1.Node) {
				status := object.Status
				object.ResourceVersion, object.UID = "", ""
				created, err := insist.Create(ctx, nodes, object)
				check.Must(err)
				created.Status = status
				check.Must(insist.SetStatus(ctx, nodes, created))
			})
	})
})
