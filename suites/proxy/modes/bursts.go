package modes

import (
	"context"
	"fmt"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

// readinessFlipCount is the minimum number of readiness updates per pod and round. serviceCreateCount is how often a check (re)creates the same Service.
const readinessFlipCount, serviceCreateCount = 9, 6

// expectEndpointReadiness waits until both the EndpointSlices and the Endpoints object of svc show the given readiness for each IP.
func expectEndpointReadiness(ctx context.Context, net *check.Network, svc *corev1.Service, what string, ready map[string]bool) {
	ginkgo.GinkgoHelper()
	var want []string
	for address, yes := range ready {
		want = append(want, fmt.Sprintf("%s ready %v", address, yes))
	}
	kit.Converge(ctx, net, what, func(g Gomega) {
		var inSlices, inEndpoints []string
		for _, s := range kit.SlicesNaming(ctx, net, svc) {
			for _, e := range s.Endpoints {
				inSlices = append(inSlices, e.Addresses[0]+" ready "+kit.ConditionValue(e.Conditions.Ready, true))
			}
		}
		yes, no := kit.ObjectAddresses(kit.EndpointsObject(ctx, net, svc))
		for _, a := range yes {
			inEndpoints = append(inEndpoints, a+" ready true")
		}
		for _, a := range no {
			inEndpoints = append(inEndpoints, a+" ready false")
		}
		g.Expect(inSlices).To(ConsistOf(want), "endpoints in EndpointSlices of Service %s", svc.Name)
		g.Expect(inEndpoints).To(ConsistOf(want), "addresses in the Endpoints object of Service %s", svc.Name)
	})
}

var _ = ginkgo.Describe("the endpoints of a Service", func() {
	check.It(spec.ProxyEndpointsSettle, "converges on the ready pods as endpoints after rapid readiness changes", check.Disruptive("it provokes races in the endpoint controllers"), check.Long(),
		func(ctx context.Context, net *check.Network) {
			pods := kit.OwnBackends(ctx, net, map[string]string{"app": "app"}, net.Node(0), net.Node(1), net.Node(2), net.Node(0))
			client := net.ClientPod(ctx, net.Node(0))
			svc := net.Expose(ctx, kit.Exposed("app"))
			ready := map[string]bool{}
			for _, a := range kit.AddressesOf(net.PrimaryFamily(), pods...) {
				ready[a] = true
			}
			expectEndpointReadiness(ctx, net, svc, "the Service is created", ready)
			for round := range 3 { // the set of pods that end up ready alternates between rounds
				check.Concurrently(len(pods), func(i int) {
					for k := range readinessFlipCount + (i+round)%2 {
						net.SetReady(ctx, pods[i], k%2 != 0)
					}
				})
				var serving []candidate.Pod
				for i, p := range pods {
					yes := (readinessFlipCount+(i+round)%2)%2 == 0
					ready[kit.AddressesOf(net.PrimaryFamily(), p)[0]] = yes
					if yes {
						serving = append(serving, p)
					}
				}
				what := fmt.Sprintf("readiness of %d pods has changed %d times", len(pods), readinessFlipCount)
				expectEndpointReadiness(ctx, net, svc, what, ready)
				net.Expect(ctx, what, kit.ClusterIPCalls(svc, kit.ExactlyBy(len(pods), serving...), client)...)
			}
		})

	check.It(spec.ProxyEndpointsSettle, "converges on the selected pods after a Service is repeatedly recreated with the same name", check.Disruptive("it provokes races in the endpoint controllers"), check.Long(),
		func(ctx context.Context, net *check.Network) {
			app, other := net.Backends(ctx, "app", net.Node(0), net.Node(1)), net.Backends(ctx, "other", net.Node(2))
			client := net.ClientPod(ctx, net.Node(0))
			var svc *corev1.Service
			for i := range serviceCreateCount {
				if svc != nil {
					net.Unexpose(ctx, svc.Name)
				}
				svc = net.Expose(ctx, kit.Exposed("reborn", kit.Selecting([]string{"other", "app"}[i%2])))
			}
			ready := map[string]bool{}
			for _, a := range kit.AddressesOf(net.PrimaryFamily(), app...) {
				ready[a] = true
			}
			what := fmt.Sprintf("a Service is created %d times with the same name", serviceCreateCount)
			expectEndpointReadiness(ctx, net, svc, what, ready)
			kit.Converge(ctx, net, what+" (ownerReferences)", func(g Gomega) {
				for _, s := range kit.SlicesNaming(ctx, net, svc) {
					if len(s.Endpoints) > 0 {
						g.Expect(slices.ContainsFunc(s.OwnerReferences, func(o metav1.OwnerReference) bool { return o.UID == svc.UID })).To(BeTrue(), "EndpointSlice %s is owned by the current Service", s.Name)
					}
				}
			})
			net.Expect(ctx, what, kit.ClusterIPCalls(svc, kit.ExactlyBy(len(app)+len(other), app...), client)...)
		})

	check.It(spec.ProxyEndpointsSettle, "updates endpoints for pods and Services that changed while the controllers were stopped", check.Needs(spec.RestartControllers), check.Alone(), // runs alone because restarting the controllers resyncs all Services, which could hide bugs from other checks
		func(ctx context.Context, net *check.Network) {
			own := func(node int) candidate.Pod {
				return kit.OwnBackends(ctx, net, map[string]string{"app": "app"}, net.Node(node))[0]
			}
			unchanged, deleted, unready := own(0), own(1), own(2)
			client := net.ClientPod(ctx, net.Node(0))
			primary := func(p candidate.Pod) string { return kit.AddressesOf(net.PrimaryFamily(), p)[0] }
			svc := net.Expose(ctx, kit.Exposed("app"))
			expectEndpointReadiness(ctx, net, svc, "the Service is created", map[string]bool{primary(unchanged): true, primary(deleted): true, primary(unready): true})
			var added candidate.Pod
			var late *corev1.Service
			net.WithoutControllers(ctx, func() {
				net.Remove(ctx, deleted)
				net.SetReady(ctx, unready, false)
				added = own(1)
				late = net.Expose(ctx, kit.Exposed("late", kit.Selecting("app")))
			})
			const what = "pods were created, deleted and updated while the controllers were stopped"
			for _, s := range []*corev1.Service{svc, late} {
				expectEndpointReadiness(ctx, net, s, what, map[string]bool{primary(unchanged): true, primary(added): true, primary(unready): false})
			}
			net.Expect(ctx, what, append(kit.ClusterIPCalls(svc, kit.ExactlyBy(4, unchanged, added), client), kit.ClusterIPCalls(late, kit.ExactlyBy(4, unchanged, added), client)...)...)
		})

	check.It(spec.ProxySlicesRestored, "restores a controller-managed EndpointSlice that is manually edited or deleted", func(ctx context.Context, net *check.Network) {
		pods := net.Backends(ctx, "app", net.Node(0), net.Node(1))
		client := net.ClientPod(ctx, net.Node(2))
		svc := net.Expose(ctx, kit.Exposed("app"))
		kit.ExpectListed(ctx, net, svc, "the Service is created", pods...)
		expectRestored := func(what string) {
			ginkgo.GinkgoHelper()
			kit.ExpectListed(ctx, net, svc, what, pods...)
			net.Expect(ctx, what, kit.ClusterIPCalls(svc, check.AnsweredByEach(pods...), client)...)
		}
		edit := func(what string, change func(s *discoveryv1.EndpointSlice)) {
			ginkgo.GinkgoHelper()
			slice := kit.SlicesNaming(ctx, net, svc)[0]
			change(&slice)
			net.UpdateSlice(ctx, &slice)
			expectRestored(what)
		}
		edit("an endpoint is manually removed from a controller-managed EndpointSlice", func(s *discoveryv1.EndpointSlice) { s.Endpoints = s.Endpoints[:1] })
		edit("an endpoint in a controller-managed EndpointSlice is manually marked not ready", func(s *discoveryv1.EndpointSlice) { s.Endpoints[0].Conditions.Ready = new(false) })
		slice := kit.SlicesNaming(ctx, net, svc)[0]
		net.DeleteSlice(ctx, &slice)
		expectRestored("a controller-managed EndpointSlice is manually deleted")
	})
})
