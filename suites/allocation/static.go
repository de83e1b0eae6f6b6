package allocation

import (
	"context"
	"fmt"
	"math/big"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

var _ = ginkgo.Describe("static assignment", func() {
	check.It(spec.AllocStaticExact, "assigns the requested clusterIP to a Service of type ClusterIP",
		func(ctx context.Context, cp *check.ControlPlane) {
			expectRequestedIPAssigned(ctx, cp, corev1.ServiceTypeClusterIP)
		})

	for _, t := range []corev1.ServiceType{corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer} {
		check.It(spec.AllocStaticExact, fmt.Sprintf("assigns the requested clusterIP to a Service of type %s", t),
			func(ctx context.Context, cp *check.ControlPlane) {
				a := cp.Create(ctx, check.Service("unnamed", withUnprovisionedType(t)))
				if !a.Accepted() { // abort instead of failing, because another check tests that the type is accepted
					check.Abort("a Service of type %s was rejected even without an explicit cluster IP: %s", t, a)
				}
				expectRequestedIPAssigned(ctx, cp, t)
			})
	}

	check.It(spec.AllocStaticNetworkOrBroadcast, "rejects the network or broadcast address of the Service CIDR as a clusterIP",
		func(ctx context.Context, cp *check.ControlPlane) {
			b := check.BandsOf(ranges.Primary(cp))
			for _, addr := range []netip.Addr{b.Network, b.Broadcast} {
				if addr.IsValid() {
					expectIPRejected(ctx, cp, addr)
				}
			}
		})

	check.It(spec.AllocStaticOutOfRange, "rejects a clusterIP far outside the Service CIDR",
		func(ctx context.Context, cp *check.ControlPlane) {
			far := []string{"192.0.2.1", "198.51.100.7"}
			if ranges.Primary(cp).Addr().Is6() {
				far = []string{"2001:db8::1", "fe80::1"}
			}
			for _, ip := range far {
				expectIPRejected(ctx, cp, netip.MustParseAddr(ip))
			}
		})

	check.It(spec.AllocNoRangeNoAddress, "rejects a Service of an IP family that has no Service CIDR", check.SingleStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Create(ctx, check.Service("other", check.WithFamilies(cp.OtherFamily())))
			Expect(a).To(check.BeRefused())
			cp.NotStored(ctx, "other")
		})

	check.It(spec.AllocStaticWholeLowerBand, "assigns every free address of the lower band on request", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/27"),
		func(ctx context.Context, cp *check.ControlPlane) {
			b := check.BandsOf(cp.CIDR())
			used := cp.AddressesInUse(ctx, cp.CIDR())
			for addr := b.First; addr.Compare(b.StaticLast) <= 0; addr = addr.Next() {
				if !used[addr] {
					Expect(cp.Create(ctx, check.Service(cp.Name("lower"), check.WithClusterIP(addr.String())))).To(check.BeAccepted())
				}
			}
		})

	check.It(spec.AllocStaticUpperBand, "assigns every address of the upper band on request", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/27"),
		func(ctx context.Context, cp *check.ControlPlane) {
			b := check.BandsOf(cp.CIDR())
			for addr := b.DynamicFirst; addr.Compare(b.Last) <= 0; addr = addr.Next() {
				Expect(cp.Create(ctx, check.Service(cp.Name("upper"), check.WithClusterIP(addr.String())))).To(check.BeAccepted())
			}
		})
})

func expectRequestedIPAssigned(ctx context.Context, cp *check.ControlPlane, t corev1.ServiceType) {
	ginkgo.GinkgoHelper()
	cidr := ranges.Primary(cp)
	svc := createWithStaticIP(ctx, cp, cidr, withUnprovisionedType(t), check.With(func(s *corev1.Service) {
		s.Annotations = map[string]string{"named": s.Spec.ClusterIP}
	}))
	Expect(check.Field(svc, "spec.clusterIP")).To(Equal(svc.Annotations["named"]), "type %s in %s", t, cidr)
}

func expectIPRejected(ctx context.Context, cp *check.ControlPlane, addr netip.Addr) {
	ginkgo.GinkgoHelper()
	Expect(cp.Create(ctx, check.Service(cp.Name("refused"), check.WithClusterIP(addr.String())))).To(check.BeRefused())
}

// declareBandEdgeCheck declares the check of static assignment at the band edges. It needs a separate API server for each Service CIDR.
func declareBandEdgeCheck() {
	check.It(spec.AllocStaticExact, "assigns a requested clusterIP at the band edges and rejects those just beyond the usable addresses", check.Exclusive(), check.OnEachServiceCIDR(check.ServiceCIDRMatrix(check.Sample)...),
		check.Also(spec.AllocStaticWholeLowerBand, spec.AllocStaticUpperBand, spec.AllocStaticNetworkOrBroadcast, spec.AllocStaticOutOfRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			b := check.BandsOf(cp.CIDR())
			edges := []netip.Addr{b.StaticLast, b.DynamicFirst}
			if b.Usable.Cmp(big.NewInt(ranges.LargestFill)) < 0 { // for larger CIDRs, a separate check requests the last address
				edges = append(edges, b.Last)
			}
			used := cp.AddressesInUse(ctx, cp.CIDR())
			for _, addr := range edges {
				if !addr.IsValid() || used[addr] { // the CIDR has no bands, or Service "kubernetes" has the address
					continue
				}
				a := cp.Create(ctx, check.Service(cp.Name("edge"), check.WithClusterIP(addr.String())))
				requirement := spec.AllocStaticUpperBand
				if addr == b.StaticLast {
					requirement = spec.AllocStaticWholeLowerBand
				}
				check.Deciding(func() { Expect(a).To(check.BeAccepted()) }, requirement)
				check.Deciding(func() { Expect(ranges.ClusterIPOf(a)).To(Equal(addr)) }, spec.AllocStaticExact)
			}
			size := new(big.Int).Lsh(big.NewInt(1), uint(cp.CIDR().Addr().BitLen()-cp.CIDR().Bits()))
			for _, addr := range []netip.Addr{b.Network.Prev(), check.AddressPlus(b.Network, size)} {
				check.Deciding(func() { expectIPRejected(ctx, cp, addr) }, spec.AllocStaticOutOfRange)
			}
			for _, addr := range []netip.Addr{b.Network, b.Broadcast} {
				if addr.IsValid() { // IPv6 has no broadcast address
					check.Deciding(func() { expectIPRejected(ctx, cp, addr) }, spec.AllocStaticNetworkOrBroadcast)
				}
			}
		})
}
