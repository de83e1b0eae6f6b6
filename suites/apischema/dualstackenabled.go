package apischema

import (
	"context"
	"net/netip"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const (
	// initialCIDR is the Service CIDR of the single-stack cluster. Enabling dual-stack adds addedIPv6CIDR.
	initialCIDR, addedIPv6CIDR = "10.96.0.0/24", "fd00:10:96::/112"
	// newCIDRTimeout is how long a restarted server may take to allocate from its new Service CIDR.
	newCIDRTimeout = 30 * time.Second
)

var _ = ginkgo.Describe("a cluster that becomes dual-stack", func() {
	check.It(spec.APIDualStackEnabledExisting, "leaves existing Services unchanged when dual-stack is enabled on the cluster", check.Exclusive(), check.OnServiceCIDR(initialCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			before := []*corev1.Service{
				cp.Arrange(ctx, check.Service("default")),
				cp.Arrange(ctx, check.Service("prefer", check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack))),
			}
			if cp.Claims(spec.FeatureHeadlessService) {
				before = append(before, cp.Arrange(ctx, check.Service("headless", check.Headless())))
			}
			restartAsDualStack(ctx, cp)
			for _, old := range before {
				for _, a := range []check.Response{cp.Get(ctx, old.Name), cp.MergePatch(ctx, old.Name, `{"metadata":{"labels":{"changed":"true"}}}`)} {
					Expect(a).To(check.BeAccepted(), old.Name)
					Expect(check.Field(a.Service, "spec.ipFamilyPolicy")).To(Equal(old.Spec.IPFamilyPolicy), old.Name)
					Expect(check.Field(a.Service, "spec.clusterIPs")).To(Equal(old.Spec.ClusterIPs), old.Name)
					Expect(check.Field(a.Service, "spec.ipFamilies")).To(Equal(old.Spec.IPFamilies), old.Name)
				}
			}
		})

	check.It(spec.APIDualStackEnabledNew, "allocates two cluster IPs to a new PreferDualStack Service after dual-stack is enabled", check.Exclusive(), check.OnServiceCIDR(initialCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			restartAsDualStack(ctx, cp)
			check.Converge(ctx, "allocation from the secondary Service CIDR", newCIDRTimeout, func(g Gomega) {
				a := cp.Create(ctx, check.Service(cp.Name("new"), check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack)))
				g.Expect(a).To(check.BeAccepted())
				g.Expect(check.Field(a.Service, "spec.ipFamilies")).To(Equal([]corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol}))
				g.Expect(check.Field(a.Service, "spec.clusterIPs")).To(HaveLen(2))
			})
		})
})

func restartAsDualStack(ctx context.Context, cp *check.ControlPlane) {
	cp.Restart(ctx, netip.MustParsePrefix(initialCIDR), netip.MustParsePrefix(addedIPv6CIDR))
}
