package apischema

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
)

// clusterIPsErrorPaths are the field paths allowed in a validation error about an entry of clusterIPs.
var clusterIPsErrorPaths = append(slices.Clone(clusterIPErrorPaths), "spec.clusterIPs[1]", "spec.clusterIPs[2]")

// createWithFreeIPs creates a dual-stack Service that requests a free address of each family, in the given order.
func createWithFreeIPs(ctx context.Context, cp *check.ControlPlane, name string, families ...corev1.IPFamily) (ips []string, a check.Response) {
	ginkgo.GinkgoHelper()
	const attempts = 20 // a concurrent check may take the address first
	for range attempts {
		ips = nil
		for _, family := range families {
			ips = append(ips, unusedClusterIP(ctx, cp, family))
		}
		service := check.Service(name, check.WithClusterIPs(ips...), check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack))
		a = cp.Create(ctx, service)
		if a.Accepted() {
			break
		}
	}
	return ips, a
}

// expectIPFamilies asserts that ipFamilies lists the given families, and that clusterIPs has one address per family, in the same order.
func expectIPFamilies(svc *corev1.Service, families ...corev1.IPFamily) {
	ginkgo.GinkgoHelper()
	Expect(check.Field(svc, "spec.ipFamilies")).To(Equal(families), "ipFamilies")
	Expect(check.Field(svc, "spec.clusterIPs")).To(HaveLen(len(families)), "clusterIPs")
	Expect(check.Field(svc, "spec.clusterIP")).To(Equal(svc.Spec.ClusterIPs[0]), "clusterIP must equal clusterIPs[0]")
	for i, family := range families {
		ip, err := netip.ParseAddr(svc.Spec.ClusterIPs[i])
		Expect(err).NotTo(HaveOccurred(), "spec.clusterIP must be an IP address")
		Expect(ip.Is4(), check.As("spec.clusterIPs[%d]", i).Expected("an %s address, as in spec.ipFamilies[%d]", family, i).Observed("%s", ip)).To(Equal(family == corev1.IPv4Protocol), "%s must be an %s address", ip, family)
	}
}

var _ = ginkgo.Describe("clusterIPs", func() {
	check.It(spec.APIClusterIPsAssigned, "lists the allocated cluster IP in clusterIPs", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a"))
		svc := getStoredService(ctx, cp, "a")
		expectValidClusterIP(svc.Spec.ClusterIP)
		Expect(check.Field(svc, "spec.clusterIPs")).To(Equal([]string{svc.Spec.ClusterIP}))
	})

	check.It(spec.APIClusterIPsAssigned, "lists None in clusterIPs for a headless Service", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.Headless()))
		Expect(check.Field(getStoredService(ctx, cp, "a"), "spec.clusterIPs")).To(Equal([]string{corev1.ClusterIPNone}))
	})

	check.It(spec.APIClusterIPsAssigned, "lists both cluster IPs of a dual-stack Service in clusterIPs", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
		svc := getStoredService(ctx, cp, "a")
		if len(svc.Spec.IPFamilies) != 2 {
			check.Abort("a RequireDualStack Service has ipFamilies %v, so two cluster IPs cannot be expected", svc.Spec.IPFamilies)
		}
		Expect(check.Field(svc, "spec.clusterIPs")).To(HaveLen(2))
		Expect(check.Field(svc, "spec.clusterIPs[0]")).To(Equal(svc.Spec.ClusterIP))
	})

	check.It(spec.APIClusterIPsFromClusterIP, "initializes clusterIPs from the requested clusterIP", func(ctx context.Context, cp *check.ControlPlane) {
		ip, a := createWithFreeIP(ctx, cp, cp.PrimaryFamily(), func(ip string) *corev1.Service { return check.Service("a", check.WithClusterIP(ip)) })
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.clusterIPs")).To(Equal([]string{ip}), "in the response")
		Expect(check.Field(getStoredService(ctx, cp, "a"), "spec.clusterIPs")).To(Equal([]string{ip}), "as stored")
		// The IP allocator may have filled in clusterIPs above. A headless Service gets no IP, so its clusterIPs must have been copied from clusterIP.
		if cp.Claims(spec.FeatureHeadlessService) {
			cp.Arrange(ctx, check.Service("headless", check.Headless()))
			Expect(check.Field(getStoredService(ctx, cp, "headless"), "spec.clusterIPs")).To(Equal([]string{corev1.ClusterIPNone}), "with clusterIP None")
		}
	})

	check.It(spec.APIClusterIPsFirst, "rejects clusterIPs whose first entry does not match clusterIP", func(ctx context.Context, cp *check.ControlPlane) {
		ip := unusedClusterIP(ctx, cp, cp.PrimaryFamily())
		other := check.AddressPlus(netip.MustParseAddr(ip), big.NewInt(1)).String()
		for what, set := range sortedByKey(map[string]func(*corev1.ServiceSpec){
			"different addresses in clusterIP and clusterIPs": func(s *corev1.ServiceSpec) { s.ClusterIP, s.ClusterIPs = other, []string{ip} },
			"clusterIP None with an IP in clusterIPs":         func(s *corev1.ServiceSpec) { s.ClusterIP, s.ClusterIPs = corev1.ClusterIPNone, []string{ip} },
			"an IP in clusterIP with None in clusterIPs":      func(s *corev1.ServiceSpec) { s.ClusterIP, s.ClusterIPs = ip, []string{corev1.ClusterIPNone} },
			"no clusterIP":                         func(s *corev1.ServiceSpec) { s.ClusterIPs = []string{ip} },
			"None in clusterIPs without clusterIP": func(s *corev1.ServiceSpec) { s.ClusterIPs = []string{corev1.ClusterIPNone} },
		}) {
			name, option := cp.Name("a"), func(s *corev1.Service) { set(&s.Spec) }
			if !cp.MayUse(option) {
				continue
			}
			svc := check.Service(name, option)
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid(clusterIPErrorPaths...), what)
			cp.NotStored(ctx, name)
		}
	})

	check.It(spec.APIClusterIPsValues, "rejects clusterIPs with a malformed entry or with None beside another entry", func(ctx context.Context, cp *check.ControlPlane) {
		ip := unusedClusterIP(ctx, cp, cp.PrimaryFamily())
		for _, ips := range [][]string{{"abc"}, {"10.96.0.10/24"}, {"none"}, {corev1.ClusterIPNone, ip}, {ip, corev1.ClusterIPNone}, {corev1.ClusterIPNone, corev1.ClusterIPNone}} {
			if !cp.MayUse(check.WithClusterIPs(ips...)) {
				continue
			}
			name := cp.Name("a")
			Expect(cp.Create(ctx, check.Service(name, check.WithClusterIPs(ips...)))).To(check.BeInvalid(clusterIPsErrorPaths...), "clusterIPs %q", ips)
			cp.NotStored(ctx, name)
		}
	})

	check.It(spec.APIClusterIPsEmptyEntry, "rejects an empty entry in clusterIPs or replaces it with an allocated address", func(ctx context.Context, cp *check.ControlPlane) {
		a := createFromJSON(ctx, cp, "a", `"clusterIP":"","clusterIPs":[""]`)
		if !a.Accepted() {
			Expect(a).To(check.BeInvalid(clusterIPErrorPaths...))
			cp.NotStored(ctx, "a")
			return
		}
		svc := getStoredService(ctx, cp, "a")
		expectValidClusterIP(svc.Spec.ClusterIP)
		Expect(check.Field(svc, "spec.clusterIPs")).To(Equal([]string{svc.Spec.ClusterIP}))
	})

	check.It(spec.APIClusterIPsAtMostTwo, "rejects clusterIPs with more than two entries", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		four, six := unusedClusterIP(ctx, cp, corev1.IPv4Protocol), unusedClusterIP(ctx, cp, corev1.IPv6Protocol)
		third := check.AddressPlus(netip.MustParseAddr(four), big.NewInt(1)).String()
		svc := check.Service("a", check.WithClusterIPs(four, six, third), check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack))
		Expect(cp.Create(ctx, svc)).To(check.BeInvalid(clusterIPsErrorPaths...))
		cp.NotStored(ctx, "a")
	})

	check.It(spec.APIClusterIPsOnePerFamily, "rejects clusterIPs with two addresses of the same IP family", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		for _, family := range []corev1.IPFamily{corev1.IPv4Protocol, corev1.IPv6Protocol} {
			ip := unusedClusterIP(ctx, cp, family)
			svc := check.Service("a", check.WithClusterIPs(ip, check.AddressPlus(netip.MustParseAddr(ip), big.NewInt(1)).String()),
				check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack))
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid(clusterIPsErrorPaths...), "two %s addresses", family)
			cp.NotStored(ctx, "a")
		}
	})

	check.It(spec.APIClusterIPsOnePerFamily, "accepts an IPv4 and an IPv6 address in clusterIPs in either order", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		for name, families := range sortedByKey(map[string][]corev1.IPFamily{
			"four-six": {corev1.IPv4Protocol, corev1.IPv6Protocol},
			"six-four": {corev1.IPv6Protocol, corev1.IPv4Protocol},
		}) {
			_, a := createWithFreeIPs(ctx, cp, name, families...)
			Expect(a).To(check.BeAccepted(), name)
			expectIPFamilies(a.Service, families...)
		}
	})

	check.It(spec.APIClusterIPsChosen, "assigns both addresses that the client requests in clusterIPs", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		ips, a := createWithFreeIPs(ctx, cp, "a", cp.PrimaryFamily(), cp.OtherFamily())
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.clusterIPs")).To(Equal(ips))
		for _, ip := range ips {
			expectClusterIPInUse(ctx, cp, ip)
		}
	})

	check.It(spec.APIClusterIPsChosen, "rejects clusterIPs whose second address is in use or outside the Service CIDR", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		taken := cp.Arrange(ctx, check.Service("other", check.WithFamilies(cp.OtherFamily()))).Spec.ClusterIP
		for what, second := range sortedByKey(map[string]string{"in use": taken, "out of range": outOfRangeIP(cp, cp.OtherFamily())}) {
			ips := []string{unusedClusterIP(ctx, cp, cp.PrimaryFamily()), second}
			svc := check.Service("a", check.WithClusterIPs(ips...), check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack))
			if a := cp.Create(ctx, svc); second != taken {
				Expect(a).To(check.BeInvalid(clusterIPsErrorPaths...), what)
			} else if !expectRejectedAsInUse(a, clusterIPsErrorPaths, what) {
				cp.Delete(ctx, "a")
			}
			cp.NotStored(ctx, "a")
		}
	})

	check.It(spec.APIClusterIPsMatchFamilies, "rejects clusterIPs that do not match ipFamilies", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		p, o := cp.PrimaryFamily(), cp.OtherFamily()
		first, second := unusedClusterIP(ctx, cp, p), unusedClusterIP(ctx, cp, o)
		for what, options := range sortedByKey(map[string][]check.ServiceOption{
			"one address":   {check.WithClusterIPs(first), check.WithFamilies(o)},
			"two addresses": {check.WithClusterIPs(first, second), check.WithFamilies(o, p), check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)},
		}) {
			name := cp.Name("a")
			Expect(cp.Create(ctx, check.Service(name, options...))).To(check.BeInvalid("spec.clusterIPs[0]", "spec.ipFamilies[0]"), what)
			cp.NotStored(ctx, name)
		}
	})

	check.It(spec.APIClusterIPsMatchFamilies, "infers ipFamilies from the requested cluster IPs when it is unset", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		p, o := cp.PrimaryFamily(), cp.OtherFamily()
		_, a := createWithFreeIP(ctx, cp, o, func(ip string) *corev1.Service { return check.Service("one", check.WithClusterIP(ip)) })
		Expect(a).To(check.BeAccepted())
		expectIPFamilies(a.Service, o)
		_, a = createWithFreeIPs(ctx, cp, "two", o, p)
		Expect(a).To(check.BeAccepted())
		expectIPFamilies(a.Service, o, p)
	})

	check.It(spec.APIClusterIPsPolicy, "rejects two clusterIPs when ipFamilyPolicy is SingleStack or unset", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		ips := []string{unusedClusterIP(ctx, cp, cp.PrimaryFamily()), unusedClusterIP(ctx, cp, cp.OtherFamily())}
		for what, option := range sortedByKey(map[string]check.ServiceOption{
			"no ipFamilyPolicy": func(*corev1.Service) {},
			"SingleStack":       check.WithPolicy(corev1.IPFamilyPolicySingleStack),
		}) {
			Expect(cp.Create(ctx, check.Service("a", check.WithClusterIPs(ips...), option))).To(check.BeInvalid("spec.ipFamilyPolicy"), what)
			cp.NotStored(ctx, "a")
		}
	})

	check.It(spec.APIClusterIPsSecondaryImmutable, "rejects a change of the secondary address in clusterIPs", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
		Expect(check.Field(before, "spec.clusterIPs")).To(HaveLen(2))
		ip := unusedClusterIP(ctx, cp, cp.OtherFamily())
		patch := fmt.Sprintf(`{"spec":{"clusterIPs":[%q,%q]}}`, before.Spec.ClusterIP, ip)
		Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid(clusterIPsErrorPaths...))
		expectServiceUnchanged(ctx, cp, before)
		expectClusterIPInUse(ctx, cp, before.Spec.ClusterIPs[1])
		expectClusterIPFree(ctx, cp, ip)
	})
})
