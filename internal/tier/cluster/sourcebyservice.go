package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/tier/traffic"
	"github.com/service-conformance/conformance/internal/util/insist"
)

// sourceIPsViaService returns the external client's IPs as the nodes see them, on a cluster that forbids host-network pods. It connects through
// a Service with externalTrafficPolicy Local, which preserves the source IP. If the backend sees an in-cluster IP instead, that policy is
// broken. The function then returns the local IP of the client's socket, so that the checks of the policy can run and fail.
func (c *Cluster) sourceIPsViaService(ctx context.Context, prober *traffic.Prober, port int) (sources []netip.Addr, err error) {
	node, services := c.nodes[0], c.client.CoreV1().Services(c.sharedPodNamespace())
	p := c.newListenerPod("reach-", node.Name, false, canaryTargetPort)
	p.Labels = map[string]string{"app": "reach"}
	defer p.discard(ctx)
	if err := p.start(ctx); err != nil {
		return nil, err
	}
	svc, err := insist.Create(ctx, services, &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "reach", Labels: c.objectLabels()}, Spec: corev1.ServiceSpec{
		Type: corev1.ServiceTypeNodePort, Selector: p.Labels, Ports: []corev1.ServicePort{{Port: canaryTargetPort, NodePort: int32(port)}},
		ExternalTrafficPolicy: corev1.ServiceExternalTrafficPolicyLocal, IPFamilyPolicy: new(corev1.IPFamilyPolicyPreferDualStack),
	}})
	if err != nil {
		return nil, err
	}
	defer func() { _ = services.Delete(ctx, svc.Name, metav1.DeleteOptions{}) }() // if this fails, deleting the namespace removes the object
	for _, a := range c.addressPerServiceFamily(node) {
		var o candidate.Outcome
		probe := candidate.Probe{To: netip.AddrPortFrom(a, uint16(port)), Protocol: corev1.ProtocolTCP, Timeout: directProbeTimeout}
		answered := func() bool {
			return wait.PollUntilContextTimeout(ctx, time.Second/4, 20*time.Second, true, func(ctx context.Context) (bool, error) {
				outcomes, err := c.sendFromExternalClient(ctx, prober, c.runID, probe)
				if err == nil {
					o = outcomes[0][0]
				}
				return o.Pod == p.PodName, err
			}) == nil
		}
		if !answered() && (insist.Patch(ctx, services, svc.Name, types.MergePatchType, `{"spec":{"externalTrafficPolicy":"Cluster"}}`) != nil || !answered()) {
			return nil, fmt.Errorf("connections from the client to a NodePort Service at %s are %s", probe.To, resultText(o))
		}
		source := o.Source.Addr().Unmap()
		if c.verifyOutsideCluster(ctx, []netip.Addr{source}) != nil {
			source = cmp.Or(o.Local, source)
		}
		sources = append(sources, source)
	}
	return sources, c.verifyOutsideCluster(ctx, sources)
}
