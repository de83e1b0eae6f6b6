package apischema

import (
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// ipFamiliesErrorPaths are the field paths allowed in a validation error about an IP family.
var ipFamiliesErrorPaths = []string{"spec.ipFamilies", "spec.ipFamilies[0]", "spec.ipFamilies[1]", "spec.ipFamilies[2]"}

// dualStackCluster is a kind of dual-stack cluster that a check runs on.
type dualStackCluster struct {
	titleSuffix string // describes the cluster in the check's title
	option      check.Option
}

// dualStackClusters are the default dual-stack cluster, which is usually IPv4-primary, and an IPv6-primary one.
// Behavior that depends on the order of the Service CIDRs is checked on both.
var dualStackClusters = []dualStackCluster{
	{"on a dual-stack cluster", check.DualStack()},
	{"on an IPv6-primary dual-stack cluster", func(d *check.Declaration) {
		check.DualStack()(d)
		check.OnServiceCIDR("fd00:10:96::/112,10.96.0.0/16")(d)
	}},
}

func ipFamiliesPatch(families ...corev1.IPFamily) string {
	return fmt.Sprintf(`{"spec":{"ipFamilies":%s}}`, ipFamiliesJSON(families...))
}

func ipFamiliesJSON(families ...corev1.IPFamily) string {
	list := "["
	for i, f := range families {
		if i > 0 {
			list += ","
		}
		list += fmt.Sprintf("%q", f)
	}
	return list + "]"
}

var _ = ginkgo.Describe("ipFamilies", func() {
	check.It(spec.APIIPFamiliesDefault, "defaults ipFamilies to the IP family of a single-stack cluster", check.SingleStack(), func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a"))
		expectIPFamilies(getStoredService(ctx, cp, "a"), cp.PrimaryFamily())
	})

	for _, c := range dualStackClusters {
		check.It(spec.APIIPFamiliesDefault, "defaults ipFamilies to the primary IP family "+c.titleSuffix, c.option, func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("a"))
			expectIPFamilies(getStoredService(ctx, cp, "a"), cp.PrimaryFamily())
		})

		check.It(spec.APIIPFamiliesDefault, "lists the primary IP family first in ipFamilies by default "+c.titleSuffix, c.option, check.Claiming(spec.FeatureDualStack), func(ctx context.Context, cp *check.ControlPlane) {
			for _, policy := range []corev1.IPFamilyPolicy{corev1.IPFamilyPolicyPreferDualStack, corev1.IPFamilyPolicyRequireDualStack} {
				svc := cp.Arrange(ctx, check.Service(cp.Name("a"), check.WithPolicy(policy)))
				expectIPFamilies(svc, cp.PrimaryFamily(), cp.OtherFamily())
			}
		})

		check.It(spec.APIIPFamiliesChosen, "allocates a cluster IP of the family in ipFamilies "+c.titleSuffix, c.option, func(ctx context.Context, cp *check.ControlPlane) {
			for _, family := range []corev1.IPFamily{cp.PrimaryFamily(), cp.OtherFamily()} {
				a := cp.Create(ctx, check.Service(cp.Name("a"), check.WithFamilies(family)))
				Expect(a).To(check.BeAccepted(), "ipFamilies [%s]", family)
				expectIPFamilies(a.Service, family)
			}
		})

		check.It(spec.APIIPFamiliesChosen, "allocates clusterIPs in the order of ipFamilies "+c.titleSuffix, c.option, func(ctx context.Context, cp *check.ControlPlane) {
			p, o := cp.PrimaryFamily(), cp.OtherFamily()
			for _, families := range [][]corev1.IPFamily{{p, o}, {o, p}} {
				for _, policy := range []corev1.IPFamilyPolicy{corev1.IPFamilyPolicyPreferDualStack, corev1.IPFamilyPolicyRequireDualStack} {
					a := cp.Create(ctx, check.Service(cp.Name("a"), check.WithFamilies(families...), check.WithPolicy(policy)))
					Expect(a).To(check.BeAccepted(), "ipFamilies %v, ipFamilyPolicy %s", families, policy)
					expectIPFamilies(a.Service, families...)
				}
			}
		})
	}

	check.It(spec.APIIPFamiliesNotConfigured, "rejects ipFamilies with an IP family that the cluster does not have", check.SingleStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			p, o := cp.PrimaryFamily(), cp.OtherFamily()
			prefer := check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack)
			for what, options := range sortedByKey(map[string][]check.ServiceOption{
				"one family":                                 {check.WithFamilies(o)},
				"headless, with a selector":                  {check.WithFamilies(o), check.Headless()},
				"both families, PreferDualStack":             {check.WithFamilies(p, o), prefer},
				"unconfigured family first, PreferDualStack": {check.WithFamilies(o, p), prefer},
			}) {
				if !cp.MayUse(options...) {
					continue
				}
				name := cp.Name("a")
				Expect(cp.Create(ctx, check.Service(name, options...))).To(check.BeInvalid(ipFamiliesErrorPaths...), what)
				cp.NotStored(ctx, name)
			}
		})

	check.It(spec.APIIPFamiliesPolicy, "rejects two ipFamilies when ipFamilyPolicy is SingleStack or unset", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		for what, option := range sortedByKey(map[string]check.ServiceOption{
			"no ipFamilyPolicy": func(*corev1.Service) {},
			"SingleStack":       check.WithPolicy(corev1.IPFamilyPolicySingleStack),
		}) {
			svc := check.Service("a", check.WithFamilies(cp.PrimaryFamily(), cp.OtherFamily()), option)
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid("spec.ipFamilyPolicy"), what)
			cp.NotStored(ctx, "a")
		}
	})

	check.It(spec.APIIPFamiliesValues, "rejects ipFamilies with a value other than IPv4 or IPv6", func(ctx context.Context, cp *check.ControlPlane) {
		for _, family := range []corev1.IPFamily{"IPv5", "ipv4", "IPV6", "inet", ""} {
			name := cp.Name("a")
			Expect(cp.Create(ctx, check.Service(name, check.WithFamilies(family)))).To(check.BeInvalid(ipFamiliesErrorPaths...), "ipFamilies [%q]", family)
			cp.NotStored(ctx, name)
		}
	})

	check.It(spec.APIIPFamiliesAtMostTwo, "rejects ipFamilies that list the same IP family twice", func(ctx context.Context, cp *check.ControlPlane) {
		svc := check.Service("a", check.WithFamilies(cp.PrimaryFamily(), cp.PrimaryFamily()), check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack))
		Expect(cp.Create(ctx, svc)).To(check.BeInvalid(ipFamiliesErrorPaths...))
		cp.NotStored(ctx, "a")
	})

	check.It(spec.APIIPFamiliesAtMostTwo, "rejects ipFamilies with three entries", check.DualStack(), check.Claiming(spec.FeatureDualStack), func(ctx context.Context, cp *check.ControlPlane) {
		p, o := cp.PrimaryFamily(), cp.OtherFamily()
		for _, families := range [][]corev1.IPFamily{{p, o, p}, {p, o, o}} {
			svc := check.Service("a", check.WithFamilies(families...), check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack))
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid(ipFamiliesErrorPaths...), "ipFamilies %v", families)
			cp.NotStored(ctx, "a")
		}
	})

	check.It(spec.APIIPFamiliesPrimaryImmutable, "rejects a change of the IP family of a single-stack Service", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		Expect(cp.MergePatch(ctx, "a", ipFamiliesPatch(cp.OtherFamily()))).To(check.BeInvalid())
		expectServiceUnchanged(ctx, cp, before)
	})

	check.It(spec.APIIPFamiliesPrimaryImmutable, "rejects swapping the ipFamilies of a dual-stack Service", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
		Expect(check.Field(before, "spec.clusterIPs")).To(HaveLen(2))
		p, o := cp.PrimaryFamily(), cp.OtherFamily()
		for what, patch := range sortedByKey(map[string]string{
			"ipFamilies only": ipFamiliesPatch(o, p),
			"ipFamilies and clusterIPs": fmt.Sprintf(`{"spec":{"ipFamilies":%s,"clusterIP":%q,"clusterIPs":[%q,%q]}}`, ipFamiliesJSON(o, p),
				before.Spec.ClusterIPs[1], before.Spec.ClusterIPs[1], before.Spec.ClusterIPs[0]),
		}) {
			Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid(), what)
		}
		expectServiceUnchanged(ctx, cp, before)
	})

	check.It(spec.APIIPFamiliesPrimaryImmutable, "rejects a downgrade to SingleStack that keeps only the secondary IP family", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
		patch := fmt.Sprintf(`{"spec":{"ipFamilyPolicy":"SingleStack","ipFamilies":%s}}`, ipFamiliesJSON(cp.OtherFamily()))
		Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid())
		expectServiceUnchanged(ctx, cp, before)
	})
})

var _ = ginkgo.Describe("the families of a headless Service", func() {
	check.It(spec.APIHeadlessFamilies, "defaults a headless Service to SingleStack and the IP family of a single-stack cluster", check.SingleStack(), func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.Headless()))
		expectHeadlessFamilies(getStoredService(ctx, cp, "a"), corev1.IPFamilyPolicySingleStack, cp.PrimaryFamily())
	})

	for _, c := range dualStackClusters {
		check.It(spec.APIHeadlessFamilies, "honors ipFamilyPolicy and ipFamilies of a headless Service "+c.titleSuffix, c.option, func(ctx context.Context, cp *check.ControlPlane) {
			p, o := cp.PrimaryFamily(), cp.OtherFamily()
			single, prefer, require := corev1.IPFamilyPolicySingleStack, corev1.IPFamilyPolicyPreferDualStack, corev1.IPFamilyPolicyRequireDualStack
			expectHeadlessFamilies(cp.Arrange(ctx, check.Service("default", check.Headless())), single, p)
			expectHeadlessFamilies(cp.Arrange(ctx, check.Service("other", check.Headless(), check.WithFamilies(o))), single, o)
			expectHeadlessFamilies(cp.Arrange(ctx, check.Service("prefer", check.Headless(), check.WithPolicy(prefer))), prefer, p, o)
			expectHeadlessFamilies(cp.Arrange(ctx, check.Service("require", check.Headless(), check.WithPolicy(require), check.WithFamilies(o))), require, o, p)
		})
	}

	check.It(spec.APIHeadlessSelectorlessFamilies, "defaults a selectorless headless Service to RequireDualStack on a single-stack cluster", check.SingleStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("a", check.Headless(), withoutSelector()))
			expectHeadlessFamilies(svc, corev1.IPFamilyPolicyRequireDualStack, cp.PrimaryFamily(), cp.OtherFamily())
		})

	for _, c := range dualStackClusters {
		check.It(spec.APIHeadlessSelectorlessFamilies, "defaults a selectorless headless Service to RequireDualStack "+c.titleSuffix, c.option, func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("a", check.Headless(), withoutSelector()))
			expectHeadlessFamilies(svc, corev1.IPFamilyPolicyRequireDualStack, cp.PrimaryFamily(), cp.OtherFamily())
		})
	}

	check.It(spec.APIHeadlessPrimaryFamilyImmutable, "rejects a change of the primary IP family of a headless Service with a selector", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.Headless()))
		Expect(cp.MergePatch(ctx, "a", ipFamiliesPatch(cp.OtherFamily()))).To(check.BeInvalid())
		expectServiceUnchanged(ctx, cp, before)
	})

	check.It(spec.APIHeadlessPrimaryFamilyImmutable, "keeps the ipFamilies of a headless Service when an update omits them", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.Headless(), check.WithFamilies(cp.OtherFamily())))
		a := cp.Update(ctx, check.Service("a", check.Headless()))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.ipFamilies")).To(Equal([]corev1.IPFamily{cp.OtherFamily()}))
	})
})

func withoutSelector() check.ServiceOption {
	return func(s *corev1.Service) { s.Spec.Selector = nil }
}

// expectHeadlessFamilies asserts the ipFamilyPolicy and ipFamilies of a headless Service, and that clusterIPs is [None].
func expectHeadlessFamilies(svc *corev1.Service, policy corev1.IPFamilyPolicy, families ...corev1.IPFamily) {
	ginkgo.GinkgoHelper()
	Expect(check.Field(svc, "spec.ipFamilies")).To(Equal(families), "ipFamilies of %s", svc.Name)
	Expect(check.Field(svc, "spec.ipFamilyPolicy")).To(HaveValue(Equal(policy)), "ipFamilyPolicy of %s", svc.Name)
	Expect(check.Field(svc, "spec.clusterIPs")).To(Equal([]string{corev1.ClusterIPNone}), "clusterIPs of %s", svc.Name)
}
