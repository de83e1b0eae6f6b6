package allocation

import (
	"context"
	"fmt"
	"math/big"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

var _ = ginkgo.Describe("bands of a range in use", func() {
	check.It(spec.AllocUpperBandFirst, "allocates cluster IPs only from the upper band while Services are repeatedly created and deleted", check.OnEachServiceCIDR("10.96.0.0/24"),
		check.Also(spec.AllocDynamicInRange, spec.AllocDynamicNotNetworkOrBroadcast, spec.AllocDynamicRandom),
		check.Aside(spec.AllocBandOffsetFormula, spec.AllocBandOffsetMinimum, spec.AllocDynamicFree, spec.AllocDynamicSkipsStatic), check.Deepens(), check.Long(), check.Timeout(ranges.FillTimeout),
		check.AloneUnless(spec.SmallServiceCIDR), // a large CIDR needs many samples, which concurrent checks would slow down
		ranges.SampleClusterIPs)

	check.It(spec.AllocNodePortUpperBandFirst, "allocates node ports only from the upper band while Services are repeatedly created and deleted", check.Also(spec.AllocNodePortRandom), check.Long(),
		check.Aside(spec.AllocNodePortBandOffset), check.Timeout(ranges.FillTimeout),
		ranges.SampleNodePorts)

	check.It(spec.AllocStaticUpperBand, "assigns a free requested clusterIP at the band edges and rejects one outside the Service CIDR", check.OnEachServiceCIDR("10.96.0.0/24"),
		check.Also(spec.AllocStaticWholeLowerBand, spec.AllocStaticExact, spec.AllocStaticOutOfRange),
		func(ctx context.Context, cp *check.ControlPlane) {
			cidr := ranges.Primary(cp)
			b := check.BandsOf(cidr)
			used := cp.AddressesInUse(ctx, cidr)
			static, dynamic := b.StaticLast, b.DynamicFirst // the band edges; the loops below move on to the nearest free addresses
			for used[static] && b.InStatic(static.Prev()) {
				static = static.Prev()
			}
			for used[dynamic] && b.InDynamic(dynamic.Next()) {
				dynamic = dynamic.Next()
			}
			for _, addr := range slices.Compact([]netip.Addr{static, dynamic, ranges.LastRequestable(b)}) {
				if !addr.IsValid() {
					continue
				}
				a, free := requestIPIfFree(ctx, cp, cidr, addr, func() check.Response {
					return cp.Create(ctx, check.Service(cp.Name("edge"), check.Unserved(), check.WithClusterIP(addr.String())))
				})
				if !free {
					continue
				}
				requirement := spec.AllocStaticUpperBand
				if b.InStatic(addr) {
					requirement = spec.AllocStaticWholeLowerBand
				}
				check.Deciding(func() { Expect(a).To(check.BeAccepted()) }, requirement)
				check.Deciding(func() { Expect(ranges.ClusterIPOf(a)).To(Equal(addr)) }, spec.AllocStaticExact)
				Expect(cp.Delete(ctx, a.Service.Name)).To(check.BeAccepted())
			}
			size := new(big.Int).Lsh(big.NewInt(1), uint(cidr.Addr().BitLen()-cidr.Bits()))
			for _, addr := range []netip.Addr{b.Network.Prev(), check.AddressPlus(b.Network, size)} {
				check.Deciding(func() { expectIPRejected(ctx, cp, addr) }, spec.AllocStaticOutOfRange)
			}
		})

	check.It(spec.AllocNodePortStaticAnyBand, "assigns a requested nodePort from either the lower or the upper band",
		func(ctx context.Context, cp *check.ControlPlane) {
			first, last := cp.NodePorts()
			if check.NodePortBand(first, last) == 0 {
				check.DoesNotBind("the node port range %d-%d is too small to be split into bands", first, last)
			}
			port, a := cp.RequestUnusedNodePort(ctx, func(port int) check.Response {
				return cp.Create(ctx, check.Service("lower", requestingNodePort(port)))
			})
			Expect(a).To(check.BeAccepted())
			Expect(ranges.NodePorts(a.Service), check.As("the node ports").Got(a)).To(Equal([]int{port}))
			createWithFreeNodePort(ctx, cp)
		})

	check.It(spec.AllocNodePortDeleteReleases, "releases a node port of the lower band for reuse when its Service is deleted",
		func(ctx context.Context, cp *check.ControlPlane) {
			port := int(cp.FreeNodePorts(ctx, 1)[0])
			Expect(cp.Create(ctx, check.Service("first", requestingNodePort(port)))).To(check.BeAccepted())
			Expect(cp.Create(ctx, check.Service("duplicate", requestingNodePort(port)))).To(check.BeRefusedNodePort())
			Expect(cp.Delete(ctx, "first")).To(check.BeAccepted())
			check.Converge(ctx, fmt.Sprintf("reuse of node port %d", port), staticReuseTimeout, func(g Gomega) {
				g.Expect(cp.Create(ctx, check.Service("again", requestingNodePort(port)))).To(check.BeAccepted())
			})
		})

	check.It(spec.AllocNodePortConcurrentStatic, "assigns a lower-band nodePort that 32 clients request concurrently to exactly one of them",
		func(ctx context.Context, cp *check.ControlPlane) {
			port := int(cp.FreeNodePorts(ctx, 1)[0])
			winner := expectOneAccepted(createConcurrently(ctx, cp, func(int) *corev1.Service { return check.Service(cp.Name("racer"), requestingNodePort(port)) }), check.BeRefusedNodePort())
			cp.Delete(ctx, winner.Name) // reuse this port in the race below, because the rejected creates may have leaked all other ports
			raceUpdatesForIPOrPort(ctx, cp, spec.APINodePortInUse, fmt.Sprintf(`{"spec":{"type":"NodePort","ports":[{"port":80,"nodePort":%d}]}}`, port))
		})
})
