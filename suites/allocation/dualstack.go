package allocation

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

// To provoke a race, each of raceClientCount clients makes raceRounds attempts. A bug that shows in half of the attempts is then
// missed with a probability of 2^-24.
const (
	raceClientCount = 4
	raceRounds      = 6
)

// expectUpdateReservesIP asserts that no other Service can get a cluster IP that an update has allocated. It requests the IP
// right after the update, while a controller may still be acting on the old version of the Service, and again a little later.
func expectUpdateReservesIP(ctx context.Context, cp *check.ControlPlane, family corev1.IPFamily, update func(ctx context.Context, request string) check.Response, gained func(check.Response) string) {
	ginkgo.GinkgoHelper()
	cp.RaceRepairLoop(ctx, family, raceClientCount*raceRounds, func(ctx context.Context, requests []string) {
		ips := make([][]string, raceClientCount)
		check.Concurrently(raceClientCount, func(client int) {
			for i := client; i < len(requests); i += raceClientCount {
				a := update(ctx, requests[i])
				if requests[i] != "" && !a.Accepted() { // ignore the rejection of an explicitly requested IP, which a separate check tests
					continue
				}
				Expect(a).To(check.BeAccepted())
				ip := gained(a)
				for range 3 {
					expectIPInUseRejected(ctx, cp, ip, check.WithFamilies(family))
				}
				ips[client] = append(ips[client], ip)
			}
		})
		for _, ip := range slices.Concat(ips...) {
			expectIPInUseRejected(ctx, cp, ip, check.WithFamilies(family))
		}
	})
}

var _ = ginkgo.Describe("dual-stack allocation", func() {
	check.It(spec.AllocDualStackEachFamily, "allocates a dual-stack Service one cluster IP from the upper band of each Service CIDR", check.PreferExclusive(), check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			if !cp.Has(spec.ExhaustibleRange) {
				for _, cidr := range cp.CIDRs() {
					if check.BandsOf(cidr).Offset > 0 {
						ranges.RoomIn(ctx, cp, cidr).Need()
					}
				}
			}
			for range 8 {
				a := cp.Create(ctx, check.Service(cp.Name("dual"), check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
				Expect(a).To(check.BeAccepted())
				Expect(check.Field(a.Service, "spec.clusterIPs")).To(HaveLen(2))
				for i, ip := range a.Service.Spec.ClusterIPs {
					Expect(ip, check.As("spec.clusterIPs[%d]", i)).To(check.BeInBand(check.Upper, cp.CIDRs()[i]))
				}
			}
		})

	check.It(spec.AllocDualStackEachFamily, "rejects dual-stack Services but accepts IPv6 ones when the IPv4 Service CIDR is exhausted", check.Exclusive(), check.Needs(spec.DualStack), check.OnServiceCIDR("10.96.0.0/29,fd00:10:96::/124"),
		func(ctx context.Context, cp *check.ControlPlane) {
			dual := check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)
			for range 5 { // the primary CIDR has five free addresses; Service "kubernetes" has the sixth
				cp.Arrange(ctx, check.Service(cp.Name("dual"), dual))
			}
			Expect(cp.Create(ctx, check.Service("late", dual))).To(check.BeExhausted())
			Expect(cp.Create(ctx, check.Service("other", check.WithFamilies(corev1.IPv6Protocol)))).To(check.BeAccepted())
		})

	check.It(spec.AllocUnique, "rejects a clusterIP that another Service uses as its secondary cluster IP", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			dual := cp.Arrange(ctx, check.Service("dual", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
			Expect(check.Field(dual, "spec.clusterIPs")).To(HaveLen(2))
			expectIPInUseRejected(ctx, cp, dual.Spec.ClusterIPs[1], check.WithFamilies(cp.OtherFamily()))
		})

	check.It(spec.AllocRefusedDualStackCreateLeaksNothing, "leaves the primary cluster IP free when a create fails because the secondary is in use", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			taken := cp.Arrange(ctx, check.Service("taken", check.WithFamilies(cp.OtherFamily()))).Spec.ClusterIP
			expectNoLeakFromRejectedCreate(ctx, cp, cp.PrimaryFamily(), func(free string) []string { return []string{free, taken} })
		})

	check.It(spec.AllocRefusedDualStackCreateLeaksNothing, "leaves the secondary cluster IP free when a create fails because the primary is in use", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			taken := cp.Arrange(ctx, check.Service("taken")).Spec.ClusterIP
			expectNoLeakFromRejectedCreate(ctx, cp, cp.OtherFamily(), func(free string) []string { return []string{taken, free} })
		})

	check.It(spec.AllocRefusedDualStackCreateLeaksNothing, "leaves both cluster IPs free when a dual-stack create is rejected for its nodePort", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			ips := []string{freeClusterIP(ctx, cp), cp.FreeClusterIPs(ctx, cp.OtherFamily(), 1)[0].String()}
			both := []check.ServiceOption{check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack), check.WithClusterIPs(ips...)}
			Expect(cp.Create(ctx, check.Service("refused", append(both, requestingNodePort(80))...))).To(check.BeRefusedNodePort())
			Expect(cp.Create(ctx, check.Service("next", both...))).To(check.BeAccepted())
		})

	check.It(spec.AllocUpgradeSecondaryUnique, "rejects requests for the secondary cluster IP of a Service just upgraded to dual-stack", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			expectUpdateReservesIP(ctx, cp, cp.OtherFamily(), func(ctx context.Context, ip string) check.Response {
				svc, fields := cp.Arrange(ctx, check.Service(cp.Name("upgraded"))), `"ipFamilyPolicy":"RequireDualStack"`
				if ip != "" {
					fields += fmt.Sprintf(`,"clusterIPs":[%q,%q]`, svc.Spec.ClusterIP, ip)
				}
				return cp.MergePatch(ctx, svc.Name, specPatch(fields))
			}, func(a check.Response) string {
				Expect(check.Field(a.Service, "spec.clusterIPs")).To(HaveLen(2))
				return a.Service.Spec.ClusterIPs[1]
			})
		})
})

// rejectedCreateAttempts is how many dual-stack creates with one free and one used IP are sent. The free IP can leak only if the server allocates it first. A
// server that picks the order at random is assumed to do so at least one time in eight, so it almost surely does so in one of these creates.
var rejectedCreateAttempts = check.TrialsUntil(1. / 8)

// expectNoLeakFromRejectedCreate sends dual-stack creates that request a free and a used IP, and asserts that the free IP stays free. It first
// picks free IPs at random. An unrelated bug may have leaked such an IP, so after a failure it retests with IPs that it has just released itself.
func expectNoLeakFromRejectedCreate(ctx context.Context, cp *check.ControlPlane, family corev1.IPFamily, with func(free string) []string) {
	ginkgo.GinkgoHelper()
	cidr := cp.CIDROf(family)
	confirming := false
	for left := rejectedCreateAttempts; left > 0; left-- {
		free := cp.RandomClusterIP(family).String()
		if confirming {
			svc := cp.Arrange(ctx, check.Service(cp.Name("probe"), check.WithFamilies(family)))
			Expect(cp.Delete(ctx, svc.Name)).To(check.BeAccepted())
			free = svc.Spec.ClusterIP
		}
		a := cp.Create(ctx, check.Service(cp.Name("refused"), check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack), check.WithClusterIPs(with(free)...)))
		Expect(a).To(check.BeRefused())
		next := cp.Create(ctx, check.Service(cp.Name("next"), check.WithFamilies(family), check.WithClusterIP(free)))
		if !next.Accepted() && cp.AddressesInUse(ctx, cidr)[netip.MustParseAddr(free)] {
			continue // another Service happens to have the address
		}
		if !next.Accepted() && !confirming {
			confirming, left = true, rejectedCreateAttempts+1
			continue
		}
		Expect(next).To(check.BeAccepted(), "%s must be free: the create that requested it was rejected because of its other cluster IP", free)
	}
}

func familyOf(ip string) corev1.IPFamily {
	if addr, err := netip.ParseAddr(ip); err == nil && addr.Is6() {
		return corev1.IPv6Protocol
	}
	return corev1.IPv4Protocol
}
