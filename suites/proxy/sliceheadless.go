package proxy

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
		podObjects(ctx, net, "app", 1, net.Node(0))
		headless := net.Expose(ctx, check.Service("headless", selecting("app"), check.Headless()))
		plain := net.Expose(ctx, check.Service("plain", selecting("app"), check.With(func(s *corev1.Service) {
			s.Labels = map[string]string{corev1.IsHeadlessService: "", "mark": "1"}
		})))
		generated(ctx, net, headless, "a headless Service is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(addressesIn(found), check.As("endpoints in the EndpointSlices")).To(HaveLen(1))
			for _, s := range found {
				g.Expect(check.Field(s, "metadata.labels")).To(HaveKeyWithValue(corev1.IsHeadlessService, ""), "labels of the EndpointSlice")
			}
		})
		generated(ctx, net, plain, "a Service that has both a cluster IP and the headless label is created", func(g Gomega, found []discoveryv1.EndpointSlice) {
			g.Expect(addressesIn(found), check.As("endpoints in the EndpointSlices")).To(HaveLen(1))
			for _, s := range found {
				g.Expect(check.Field(s, "metadata.labels")).NotTo(HaveKey(corev1.IsHeadlessService), "labels of the EndpointSlice")
			}
		})
	})

	check.It(spec.ProxyHeadlessSliceIgnored, "ignores an EndpointSlice while it has the service.kubernetes.io/headless label", func(ctx context.Context, net *check.Network) {
		pods, clients := backendsAndClients(ctx, net, "app", net.Node(0), net.Node(1))
		svc := exposeSelectorless(ctx, net, "app")
		net.CreateSlice(ctx, net.Slice(svc, pods[0]))
		slice := net.CreateSlice(ctx, net.Slice(svc, pods[1]))
		net.Expect(ctx, "two EndpointSlices are created", clusterIPCalls(svc, check.AnsweredByEach(pods...), clients...)...)
		slice.Labels[corev1.IsHeadlessService] = ""
		slice = net.UpdateSlice(ctx, slice)
		net.Expect(ctx, "one of them gets the label", clusterIPCalls(svc, kit.OnlyBy(2, pods[0]), clients...)...)
		delete(slice.Labels, corev1.IsHeadlessService)
		net.UpdateSlice(ctx, slice)
		net.Expect(ctx, "the label is removed", clusterIPCalls(svc, check.AnsweredByEach(pods...), clients...)...)
	})
})
