package endpoints

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/kit"
)

var _ = ginkgo.Describe("the label for headless Services", func() {
	check.It(spec.ProxySliceHeadlessLabel, "sets the service.kubernetes.io/headless label only on the EndpointSlices of headless Services", func(ctx context.Context, net *check.Network) {
		kit.PodObjects(ctx, net, "app", 1, net.Node(0))
		headless := net.Expose(ctx, check.Service("headless", kit.Selecting("app"), check.Headless()))
		plain := net.Expose(ctx, check.Service("plain", kit.Selecting("app"), check.With(func(s *corev1.Service) {
			s.Labels = map[string]string{corev1.IsHeadlessService: "", "mark": "1"}
		})))
		kit.ExpectSlices(ctx, net, headless, "a headless Service is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(kit.AddressesIn(found), check.As("endpoints in the EndpointSlices")).To(HaveLen(1))
			for _, s := range found {
				g.Expect(check.Field(s, "metadata.labels")).To(HaveKeyWithValue(corev1.IsHeadlessService, ""), "labels of the EndpointSlice")
			}
		})
		kit.ExpectSlices(ctx, net, plain, "a Service that has both a cluster IP and the headless label is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(kit.AddressesIn(found), check.As("endpoints in the EndpointSlices")).To(HaveLen(1))
			for _, s := range found {
				g.Expect(check.Field(s, "metadata.labels")).NotTo(HaveKey(corev1.IsHeadlessService), "labels of the EndpointSlice")
			}
		})
	})

	check.It(spec.ProxyHeadlessSliceIgnored, "ignores an EndpointSlice while it has the service.kubernetes.io/headless label", func(ctx context.Context, net *check.Network) {
		pods, clients := kit.BackendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
		svc := kit.ExposeSelectorless(ctx, net, "app")
		net.CreateSlice(ctx, net.Slice(svc, pods[0]))
		slice := net.CreateSlice(ctx, net.Slice(svc, pods[1]))
		net.Expect(ctx, "two EndpointSlices are created", kit.ClusterIPCalls(svc, check.AnsweredByEach(pods...), clients...)...)
		slice.Labels[corev1.IsHeadlessService] = ""
		slice = net.UpdateSlice(ctx, slice)
		net.Expect(ctx, "one of them gets the label", kit.ClusterIPCalls(svc, kit.OnlyBy(2, pods[0]), clients...)...)
		delete(slice.Labels, corev1.IsHeadlessService)
		net.UpdateSlice(ctx, slice)
		net.Expect(ctx, "the label is removed", kit.ClusterIPCalls(svc, check.AnsweredByEach(pods...), clients...)...)
	})
})
