//go:build kind

package environments

import (
	"context"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/contract"
	"github.com/service-conformance/conformance/internal/tier/agent/image"
	"github.com/service-conformance/conformance/internal/tier/cluster"
	"github.com/service-conformance/conformance/internal/tier/kindcluster"
)

// openSingleNodeCluster creates a single-node kind cluster, loads the agent image into it, and connects to it.
func openSingleNodeCluster(t *testing.T) *cluster.Cluster {
	g, ctx, dir, tag := gomega.NewWithT(t), t.Context(), t.TempDir(), image.Reference("test")
	program := filepath.Join(dir, "agent")
	runShell(t, `CGO_ENABLED=0 go build -o "$1" ./cmd/conformance-agent`, program)
	agent, err := image.FromExecutable(program)
	g.Expect(err).To(gomega.Succeed())
	archive, err := os.Create(filepath.Join(dir, "agent.tar"))
	g.Expect(err).To(gomega.Succeed())
	defer archive.Close()
	g.Expect(image.WriteArchive(archive, tag, []v1.Image{agent})).To(gomega.Succeed())

	k, err := kindcluster.Create(ctx, kindcluster.Options{Name: networkName, NodeImage: nodeImage, ServiceCIDRs: []netip.Prefix{netip.MustParsePrefix(ipv4ServiceCIDR)}, Isolated: true}, dir, dir)
	g.Expect(err).To(gomega.Succeed())
	t.Cleanup(func() { g.Expect(k.Delete(context.Background())).To(gomega.Succeed()) })
	g.Expect(k.LoadImageArchive(ctx, archive.Name())).To(gomega.Succeed())
	c, err := cluster.Open(ctx, cluster.Options{Kubeconfig: k.Kubeconfig, AgentImage: tag})
	g.Expect(err).To(gomega.Succeed())
	return c
}

// simulatedCheck uses a cluster as a real check does: it has a client pod, two backends and a Service named app.
type simulatedCheck struct {
	gomega.Gomega
	candidate.DataPlane
	namespace   string
	client      candidate.Pod
	backends    []candidate.PodName
	address     netip.AddrPort
	seenSources []netip.AddrPort // the source addresses and ports that the backends have seen
}

func newSimulatedCheck(t *testing.T, c *cluster.Cluster, clusterIP string, affinity corev1.ServiceAffinity) *simulatedCheck {
	n, ctx := &simulatedCheck{Gomega: gomega.NewWithT(t), address: netip.AddrPortFrom(netip.MustParseAddr(clusterIP), check.BackendPort)}, t.Context()
	var err error
	n.DataPlane, err = c.DataPlane(ctx, candidate.DataPlaneRequest{LendNamespace: true})
	n.Expect(err).To(gomega.Succeed())
	n.namespace = n.DataPlane.(contract.NamespaceLender).LentNamespace()
	node, labels, ports := n.Nodes()[0].Name, map[string]string{"app": "app"}, candidate.ReusablePorts()[:2]
	n.client, err = n.LendPod(ctx, node, ports)
	n.Expect(err).To(gomega.Succeed())
	for range 2 {
		pod, err := n.StartPod(ctx, candidate.Pod{PodName: candidate.PodName{Namespace: n.namespace}, Node: node, Labels: labels, Ports: ports, AnyName: true})
		n.Expect(err).To(gomega.Succeed())
		n.backends = append(n.backends, pod.PodName)
	}
	_, err = c.Client().CoreV1().Services(n.namespace).Create(ctx, &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "app"}, Spec: corev1.ServiceSpec{
		ClusterIP: clusterIP, Selector: labels, SessionAffinity: affinity,
		Ports: []corev1.ServicePort{{Name: "tcp", Port: check.BackendPort}, {Name: "udp", Port: check.BackendPort, Protocol: corev1.ProtocolUDP}},
	}}, metav1.CreateOptions{})
	n.Expect(err).To(gomega.Succeed())
	return n
}

// reachedPods sends enough requests to reach both backends, and returns the pods that responded. An empty name stands for no response.
func (n *simulatedCheck) reachedPods(ctx context.Context, protocol corev1.Protocol, connection string) (pods []candidate.PodName) {
	outcomes, err := n.Send(ctx, []candidate.Probe{{
		From: check.FromPod(n.client), To: n.address, Protocol: protocol, Connection: connection, Count: 1 + check.TrialsUntil(0.5), Timeout: 200 * time.Millisecond,
	}})
	n.Expect(err).To(gomega.Succeed())
	for _, o := range outcomes[0] {
		if !slices.Contains(pods, o.Pod) {
			pods = append(pods, o.Pod)
		}
		if o.Source.IsValid() {
			n.seenSources = append(n.seenSources, o.Source)
		}
	}
	return pods
}

// Three checks share a client pod. The second check runs alongside the first. The third reuses the first check's backends and cluster IP.
func TestChecksThatSharePodsShareNoTrafficState(t *testing.T) {
	g, ctx, c := gomega.NewWithT(t), t.Context(), openSingleNodeCluster(t)
	g.SetDefaultEventuallyTimeout(time.Minute)
	protocols := []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP}
	const held = "held"

	first := newSimulatedCheck(t, c, "10.96.0.20", corev1.ServiceAffinityClientIP)
	for _, protocol := range protocols {
		g.Eventually(first.reachedPods).WithArguments(ctx, protocol, "").Should(gomega.ConsistOf(gomega.BeElementOf(first.backends)))
		g.Expect(first.reachedPods(ctx, protocol, held)).To(gomega.ConsistOf(gomega.BeElementOf(first.backends)))
	}
	flow := first.seenSources[len(first.seenSources)-1]

	second := newSimulatedCheck(t, c, "10.96.0.21", corev1.ServiceAffinityNone)
	g.Expect(second.client).To(gomega.Equal(first.client))
	for _, protocol := range protocols {
		g.Eventually(second.reachedPods).WithArguments(ctx, protocol, "").Should(gomega.ConsistOf(second.backends), "the first check's affinity must not apply")
		g.Expect(second.reachedPods(ctx, protocol, held)).To(gomega.ConsistOf(gomega.BeElementOf(second.backends)), "connections of one name must stay apart")
	}
	g.Expect(c.Client().CoreV1().Services(second.namespace).Delete(ctx, "app", metav1.DeleteOptions{})).To(gomega.Succeed())
	second.Release()
	g.Expect(first.reachedPods(ctx, corev1.ProtocolUDP, held)).To(gomega.HaveLen(1))
	g.Expect(first.seenSources[len(first.seenSources)-1]).To(gomega.Equal(flow), "the end of a check must not close another one's socket")

	g.Expect(first.SetReady(ctx, first.backends[0], false)).To(gomega.Succeed())
	g.Expect(c.Client().CoreV1().Services(first.namespace).Delete(ctx, "app", metav1.DeleteOptions{})).To(gomega.Succeed())
	first.Release()

	third := newSimulatedCheck(t, c, "10.96.0.20", corev1.ServiceAffinityNone)
	defer third.Release()
	g.Expect(third.client).To(gomega.Equal(first.client))
	g.Expect(third.backends).To(gomega.ConsistOf(first.backends))
	for _, protocol := range protocols {
		g.Eventually(third.reachedPods).WithArguments(ctx, protocol, "").Should(gomega.ConsistOf(third.backends), "neither affinity nor readiness may stay")
		third.reachedPods(ctx, protocol, held)
	}
	g.Expect(third.seenSources).NotTo(gomega.ContainElement(gomega.BeElementOf(first.seenSources)), "a request must not match an earlier conntrack entry")
}
