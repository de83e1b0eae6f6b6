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

// dualStackPolicies are the policies that give a Service both IP families on a dual-stack cluster.
var dualStackPolicies = []corev1.IPFamilyPolicy{corev1.IPFamilyPolicyPreferDualStack, corev1.IPFamilyPolicyRequireDualStack}

// arrangeSingleStack creates the Service to upgrade. If it already had two cluster IPs, an upgrade that does nothing would pass.
func arrangeSingleStack(ctx context.Context, cp *check.ControlPlane, svc *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	stored := cp.Arrange(ctx, svc)
	check.Probing(spec.APISingleStack, func() { Expect(check.Field(stored, "spec.clusterIPs")).To(HaveLen(1)) })
	if len(stored.Spec.ClusterIPs) != 1 {
		check.FailWith(false)
	}
	return stored
}

// These checks do not test that other Services cannot get the cluster IP that the upgrade adds. The checks in package allocation do.
var _ = ginkgo.Describe("the upgrade to dual-stack", func() {
	for _, c := range dualStackClusters {
		for _, policy := range dualStackPolicies {
			check.It(spec.APIDualStackUpgrade, "adds a second cluster IP on a change to "+string(policy)+" "+c.titleSuffix, c.option,
				func(ctx context.Context, cp *check.ControlPlane) {
					p, o := cp.PrimaryFamily(), cp.OtherFamily()
					for first, second := range sortedByKey(map[corev1.IPFamily]corev1.IPFamily{p: o, o: p}) {
						name := cp.Name("a")
						before := arrangeSingleStack(ctx, cp, check.Service(name, check.WithFamilies(first)))
						Expect(cp.MergePatch(ctx, name, ipFamilyPolicyPatch(policy))).To(check.BeAccepted())
						after := getStoredService(ctx, cp, name)
						expectIPFamilyPolicy(after, policy)
						expectIPFamilies(after, first, second)
						Expect(check.Field(after, "spec.clusterIP")).To(Equal(before.Spec.ClusterIP), "the primary cluster IP must not change")
					}
				})
		}
	}

	check.It(spec.APIDualStackUpgrade, "upgrades a Service to dual-stack when the update lists both ipFamilies", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := arrangeSingleStack(ctx, cp, check.Service("a"))
		p, o := cp.PrimaryFamily(), cp.OtherFamily()
		patch := fmt.Sprintf(`{"spec":{"ipFamilyPolicy":"RequireDualStack","ipFamilies":%s}}`, ipFamiliesJSON(p, o))
		Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeAccepted())
		after := getStoredService(ctx, cp, "a")
		expectIPFamilies(after, p, o)
		Expect(check.Field(after, "spec.clusterIP")).To(Equal(before.Spec.ClusterIP), "the primary cluster IP must not change")
	})

	check.It(spec.APIDualStackUpgrade, "assigns the requested secondary cluster IP on an upgrade to dual-stack", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := arrangeSingleStack(ctx, cp, check.Service("a"))
		var ips []string
		var a check.Response
		for range 20 { // a concurrent check may take the address first
			ips = []string{before.Spec.ClusterIP, unusedClusterIP(ctx, cp, cp.OtherFamily())}
			a = cp.MergePatch(ctx, "a", fmt.Sprintf(`{"spec":{"ipFamilyPolicy":"PreferDualStack","clusterIPs":[%q,%q]}}`, ips[0], ips[1]))
			if a.Accepted() {
				break
			}
		}
		Expect(a).To(check.BeAccepted())
		after := getStoredService(ctx, cp, "a")
		expectIPFamilies(after, cp.PrimaryFamily(), cp.OtherFamily())
		Expect(check.Field(after, "spec.clusterIPs")).To(Equal(ips))
	})

	check.It(spec.APIDualStackUpgradeRefused, "rejects a dual-stack upgrade whose secondary cluster IP is in use or outside the Service CIDR", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			taken := cp.Arrange(ctx, check.Service("other", check.WithFamilies(cp.OtherFamily()))).Spec.ClusterIP
			before := cp.Arrange(ctx, check.Service("a"))
			for what, second := range sortedByKey(map[string]string{"in use": taken, "out of range": outOfRangeIP(cp, cp.OtherFamily())}) {
				patch := fmt.Sprintf(`{"spec":{"ipFamilyPolicy":"PreferDualStack","clusterIPs":[%q,%q]}}`, before.Spec.ClusterIP, second)
				Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid(clusterIPsErrorPaths...), what)
			}
			expectServiceUnchanged(ctx, cp, before)
		})

	check.It(spec.APIDualStackUpgradeRefused, "leaves the secondary cluster IP free when a dual-stack upgrade is rejected for another field", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("a"))
			ip := unusedClusterIP(ctx, cp, cp.OtherFamily())
			patch := fmt.Sprintf(`{"spec":{"ipFamilyPolicy":"PreferDualStack","clusterIPs":[%q,%q],"sessionAffinity":"Bogus"}}`, before.Spec.ClusterIP, ip)
			Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid())
			expectServiceUnchanged(ctx, cp, before)
			expectClusterIPFree(ctx, cp, ip)
		})

	check.It(spec.APIIPFamiliesSecondaryNeedsPolicy, "rejects adding a second IP family or cluster IP without a dual-stack ipFamilyPolicy", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		for what, patch := range sortedByKey(map[string]string{
			"a second family":  ipFamiliesPatch(cp.PrimaryFamily(), cp.OtherFamily()),
			"a second address": fmt.Sprintf(`{"spec":{"clusterIPs":[%q,%q]}}`, before.Spec.ClusterIP, unusedClusterIP(ctx, cp, cp.OtherFamily())),
		}) {
			Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid("spec.ipFamilyPolicy"), what)
		}
		expectServiceUnchanged(ctx, cp, before)
	})
})

var _ = ginkgo.Describe("the downgrade to single-stack", func() {
	for _, c := range dualStackClusters {
		for _, policy := range dualStackPolicies {
			check.It(spec.APIDualStackDowngrade, "releases the second cluster IP on a downgrade from "+string(policy)+" "+c.titleSuffix, c.option, check.Aside(spec.AllocFreedStaysFree),
				func(ctx context.Context, cp *check.ControlPlane) {
					p, o := cp.PrimaryFamily(), cp.OtherFamily()
					for first, second := range sortedByKey(map[corev1.IPFamily]corev1.IPFamily{p: o, o: p}) {
						name := cp.Name("a")
						before := cp.Arrange(ctx, check.Service(name, check.WithPolicy(policy), check.WithFamilies(first, second)))
						Expect(check.Field(before, "spec.clusterIPs")).To(HaveLen(2))
						object := cp.AddressObject(ctx, before.Spec.ClusterIPs[1])
						Expect(cp.MergePatch(ctx, name, ipFamilyPolicyPatch(corev1.IPFamilyPolicySingleStack))).To(check.BeAccepted())
						after := getStoredService(ctx, cp, name)
						expectIPFamilyPolicy(after, corev1.IPFamilyPolicySingleStack)
						expectIPFamilies(after, first)
						Expect(check.Field(after, "spec.clusterIP")).To(Equal(before.Spec.ClusterIP), "the primary cluster IP must not change")
						expectClusterIPInUse(ctx, cp, before.Spec.ClusterIPs[0])
						expectClusterIPReleased(ctx, cp, before.Spec.ClusterIPs[1], object)
					}
				})
		}
	}

	check.It(spec.APIDualStackDowngrade, "downgrades a Service to SingleStack when the update also shortens ipFamilies and clusterIPs", check.DualStack(), check.Aside(spec.AllocFreedStaysFree), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
		Expect(check.Field(before, "spec.clusterIPs")).To(HaveLen(2))
		object := cp.AddressObject(ctx, before.Spec.ClusterIPs[1])
		patch := fmt.Sprintf(`{"spec":{"ipFamilyPolicy":"SingleStack","ipFamilies":%s,"clusterIPs":[%q]}}`, ipFamiliesJSON(cp.PrimaryFamily()), before.Spec.ClusterIP)
		Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeAccepted())
		after := getStoredService(ctx, cp, "a")
		expectIPFamilies(after, cp.PrimaryFamily())
		Expect(check.Field(after, "spec.clusterIP")).To(Equal(before.Spec.ClusterIP), "the primary cluster IP must not change")
		expectClusterIPReleased(ctx, cp, before.Spec.ClusterIPs[1], object)
	})

	for _, policy := range dualStackPolicies {
		check.It(spec.APIIPFamiliesRemovalNeedsSingleStack, "rejects removing the secondary IP family or cluster IP while ipFamilyPolicy is "+string(policy), check.DualStack(),
			func(ctx context.Context, cp *check.ControlPlane) {
				before := cp.Arrange(ctx, check.Service("a", check.WithPolicy(policy)))
				Expect(check.Field(before, "spec.clusterIPs")).To(HaveLen(2))
				for what, patch := range sortedByKey(map[string]string{
					"without the second family":  ipFamiliesPatch(cp.PrimaryFamily()),
					"without the second address": fmt.Sprintf(`{"spec":{"clusterIPs":[%q]}}`, before.Spec.ClusterIP),
				}) {
					Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid("spec.ipFamilyPolicy"), what)
				}
				expectServiceUnchanged(ctx, cp, before)
				expectClusterIPInUse(ctx, cp, before.Spec.ClusterIPs[1])
			})
	}
})

var _ = ginkgo.Describe("a change of the dual-stack policy", func() {
	check.It(spec.APIDualStackPolicyChange, "keeps ipFamilies and clusterIPs on a change between PreferDualStack and RequireDualStack", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		for from, to := range sortedByKey(map[corev1.IPFamilyPolicy]corev1.IPFamilyPolicy{
			corev1.IPFamilyPolicyPreferDualStack:  corev1.IPFamilyPolicyRequireDualStack,
			corev1.IPFamilyPolicyRequireDualStack: corev1.IPFamilyPolicyPreferDualStack,
		}) {
			name := cp.Name("a")
			before := cp.Arrange(ctx, check.Service(name, check.WithPolicy(from)))
			Expect(check.Field(before, "spec.clusterIPs")).To(HaveLen(2))
			Expect(cp.MergePatch(ctx, name, ipFamilyPolicyPatch(to))).To(check.BeAccepted(), "from %s", from)
			after := getStoredService(ctx, cp, name)
			expectIPFamilyPolicy(after, to)
			Expect(check.Field(after, "spec.ipFamilies")).To(Equal(before.Spec.IPFamilies), "from %s", from)
			Expect(check.Field(after, "spec.clusterIPs")).To(Equal(before.Spec.ClusterIPs), "from %s", from)
		}
	})
})
