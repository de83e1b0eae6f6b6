package loadbalancers

import (
	"context"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("the IP families of a provisioned load balancer", func() {
	check.It(spec.ProxyLoadBalancerCreated, "publishes only working load balancer IPs while a Service loses and regains its secondary IP family",
		check.DualStack(), check.Aside(spec.ProxyDualStackTransition), kit.Provisions(1),
		func(ctx context.Context, net *check.Network) {
			kit.NeedBalancers(net)
			pod := net.Backends(ctx, "app", net.Node(0))[0]
			client := net.ClientPod(ctx, net.Node(0))
			svc := net.Expose(ctx, loadBalancerService(net, "app", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
			kit.ThroughBalancer(kit.BalancerOf(ctx, net, svc, nil), check.Want{}) // skips the check if the load balancer has a hostname but no IP
			for _, step := range []struct {
				what, patch string
				secondary   check.Want
			}{
				{"its load balancer is provisioned", "", check.AnsweredBy(pod)},
				{"the secondary family is removed", `{"spec":{"ipFamilyPolicy":"SingleStack"}}`, kit.NotBy(pod)},
				{"the secondary family is added again", `{"spec":{"ipFamilyPolicy":"RequireDualStack"}}`, check.AnsweredBy(pod)},
			} {
				if step.patch != "" {
					now := net.Change(ctx, svc.Name, step.patch)
					if len(now.Spec.ClusterIPs) == 2 {
						svc = now
					}
				}
				// Wait for the proxies to apply the change first. Until then, a stale load balancer IP would still work.
				secondary := check.Case{From: client, To: netip.AddrPortFrom(kit.AtFamily(svc, net.OtherFamily()).Addr(), uint16(svc.Spec.Ports[0].Port)), Want: step.secondary}
				check.Deciding(func() { net.Expect(ctx, step.what, secondary) }, spec.ProxyDualStackTransition)
				check.Deciding(func() { expectIngressIPsReachPod(ctx, net, svc, step.what, pod) }, spec.ProxyLoadBalancerCreated)
			}
		})
})

// expectIngressIPsReachPod waits until svc has load balancer IPs in its status, and each IP reaches the pod. It rereads the status
// on every attempt, because the implementation chooses the IP families and may replace the IPs.
func expectIngressIPsReachPod(ctx context.Context, net *check.Network, svc *corev1.Service, what string, pod candidate.Pod) {
	ginkgo.GinkgoHelper()
	kit.EventuallyService(ctx, net, svc, what, func(g Gomega, now *corev1.Service) {
		var probes []candidate.Probe
		for _, address := range kit.AtFirstPort(now, kit.IngressIPs(now)) {
			probes = append(probes, candidate.Probe{From: check.Balanced(), To: address, Protocol: corev1.ProtocolTCP})
		}
		g.Expect(probes).NotTo(BeEmpty(), "the IP addresses in status.loadBalancer.ingress")
		for i, outcomes := range net.Send(ctx, probes...) {
			g.Expect(outcomes[0].Pod.Name).To(Equal(pod.Name), "the pod that answers an external client at %s, which is in status.loadBalancer.ingress (%s)", probes[i].To, outcomes[0].Result)
		}
	})
}
