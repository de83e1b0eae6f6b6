package allocation

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

// smallCIDR has five free addresses, as Service "kubernetes" takes the sixth. It is too small to be split into bands.
const smallCIDR = "10.96.0.0/29"

// cidrForDeletionChecks is used only by checks that delete the default ServiceCIDR. Kubernetes 1.33 leaks addresses after that deletion, which would break
// other checks that reuse an API server with the same CIDR.
const cidrForDeletionChecks = "10.96.64.0/29"

var _ = ginkgo.Describe("exhaustion", func() {
	check.It(spec.AllocExhaustedRefused, "rejects a new Service while the Service CIDR is exhausted and accepts it once an address is free", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			full := exhaustServiceCIDR(ctx, cp)
			for range 2 {
				Expect(cp.Create(ctx, check.Service("late"))).To(check.BeExhausted())
			}
			Expect(check.StatusCode(cp.Get(ctx, "late"))).To(Equal(404), "the status code of a GET for the rejected Service")
			Expect(cp.List(ctx)).To(HaveLen(len(full)), "Services after the rejected create")

			Expect(cp.Delete(ctx, full[0].Name)).To(check.BeAccepted())
			check.Converge(ctx, "reuse of the only free address", dynamicReuseTimeout, func(g Gomega) {
				a := cp.Create(ctx, check.Service("late"))
				g.Expect(a).To(check.BeAccepted())
				g.Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal(full[0].Spec.ClusterIP))
			})
		})

	check.It(spec.AllocExhaustedOthersUnaffected, "creates headless and ExternalName Services when the Service CIDR is exhausted", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustServiceCIDR(ctx, cp)
			Expect(cp.Create(ctx, check.Service("headless", check.Headless()))).To(check.BeAccepted())
			Expect(cp.Create(ctx, check.Service("alias", check.ExternalName("example.org")))).To(check.BeAccepted())
		})

	check.It(spec.AllocExhaustedOthersUnaffected, "rejects a change from ExternalName to ClusterIP when the Service CIDR is exhausted", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustServiceCIDR(ctx, cp)
			alias := cp.Arrange(ctx, check.Service("alias", check.ExternalName("example.org")))
			Expect(cp.MergePatch(ctx, "alias", `{"spec":{"type":"ClusterIP","externalName":null,"ports":[{"port":80}]}}`)).To(check.BeExhausted())
			after := cp.Get(ctx, "alias")
			Expect(after).To(check.BeAccepted())
			Expect(check.Field(after.Service, "spec.type")).To(Equal(corev1.ServiceTypeExternalName))
			Expect(check.Field(after.Service, "metadata.resourceVersion")).To(Equal(alias.ResourceVersion), "metadata.resourceVersion after the rejected update")
		})

	check.It(spec.AllocExhaustedOthersUnaffected, "updates and deletes existing Services when the Service CIDR is exhausted", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			full := exhaustServiceCIDR(ctx, cp)
			for _, body := range []string{`{"metadata":{"labels":{"a":"b"}}}`, `{"spec":{"type":"NodePort"}}`, `{"spec":{"type":"ClusterIP","externalTrafficPolicy":null}}`} {
				a := cp.MergePatch(ctx, full[0].Name, body)
				Expect(a).To(check.BeAccepted())
				Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal(full[0].Spec.ClusterIP))
			}
			Expect(cp.Delete(ctx, full[0].Name)).To(check.BeAccepted())
		})

	check.It(spec.AllocFailureNamed, "mentions IP allocation in the error when the Service CIDR is exhausted", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustServiceCIDR(ctx, cp)
			expectAllocationError(cp.Create(ctx, check.Service("late")))
		})

	check.It(spec.AllocUpperBandAgain, "returns to the upper band when one of its addresses is released after it was exhausted", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/27"),
		func(ctx context.Context, cp *check.ControlPlane) {
			b := check.BandsOf(cp.CIDR())
			for addr := b.DynamicFirst; addr.Compare(b.Last) <= 0; addr = addr.Next() {
				cp.Arrange(ctx, check.Service(cp.Name("upper"), check.Unserved(), check.WithClusterIP(addr.String())))
			}
			Expect(ranges.ClusterIPOf(cp.Create(ctx, check.Service("lower")))).To(check.BeInBand(check.Lower, cp.CIDR()), "when the upper band is full")
			Expect(cp.Delete(ctx, "upper-1")).To(check.BeAccepted())
			check.Converge(ctx, "reuse of the upper band", dynamicReuseTimeout, func(g Gomega) {
				a := cp.Create(ctx, check.Service("again"))
				g.Expect(a).To(check.BeAccepted())
				if !b.InDynamic(ranges.ClusterIP(a)) { // the server has not noticed the freed upper-band address yet, so delete the Service and retry
					g.Expect(cp.Delete(ctx, "again")).To(check.BeAccepted())
				}
				g.Expect(ranges.ClusterIPOf(a)).To(check.BeInBand(check.Upper, cp.CIDR()))
			})
		})
})

func exhaustServiceCIDR(ctx context.Context, cp *check.ControlPlane) []*corev1.Service {
	ginkgo.GinkgoHelper()
	b := check.BandsOf(cp.CIDR())
	used := cp.AddressesInUse(ctx, cp.CIDR())
	var all []*corev1.Service
	for addr := b.First; addr.Compare(b.Last) <= 0; addr = addr.Next() {
		if !used[addr] {
			all = append(all, cp.Arrange(ctx, check.Service(cp.Name("full"), check.Unserved(), check.WithClusterIP(addr.String()))))
		}
	}
	return all
}
