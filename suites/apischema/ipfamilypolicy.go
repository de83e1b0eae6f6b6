package apischema

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

func ipFamilyPolicyPatch(policy corev1.IPFamilyPolicy) string {
	return `{"spec":{"ipFamilyPolicy":"` + string(policy) + `"}}`
}

func expectIPFamilyPolicy(svc *corev1.Service, policy corev1.IPFamilyPolicy) {
	ginkgo.GinkgoHelper()
	Expect(check.Field(svc, "spec.ipFamilyPolicy")).To(HaveValue(Equal(policy)), "ipFamilyPolicy")
}

var _ = ginkgo.Describe("ipFamilyPolicy", func() {
	for _, c := range append([]dualStackCluster{{"on a single-stack cluster", check.SingleStack()}}, dualStackClusters...) {
		check.It(spec.APIIPFamilyPolicyDefault, "defaults ipFamilyPolicy to SingleStack "+c.titleSuffix, c.option, func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("a"))
			svc := getStoredService(ctx, cp, "a")
			expectIPFamilyPolicy(svc, corev1.IPFamilyPolicySingleStack)
			Expect(check.Field(svc, "spec.clusterIPs")).To(HaveLen(1))
		})
	}

	check.It(spec.APIIPFamilyPolicyKept, "keeps a Service dual-stack when an update omits ipFamilyPolicy", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		for _, policy := range []corev1.IPFamilyPolicy{corev1.IPFamilyPolicyPreferDualStack, corev1.IPFamilyPolicyRequireDualStack} {
			name := cp.Name("a")
			before := cp.Arrange(ctx, check.Service(name, check.WithPolicy(policy)))
			Expect(check.Field(before, "spec.clusterIPs")).To(HaveLen(2))
			a := cp.Update(ctx, check.Service(name))
			Expect(a).To(check.BeAccepted())
			expectIPFamilyPolicy(a.Service, policy)
			Expect(check.Field(a.Service, "spec.ipFamilies")).To(Equal(before.Spec.IPFamilies))
			Expect(check.Field(a.Service, "spec.clusterIPs")).To(Equal(before.Spec.ClusterIPs))
		}
	})

	check.It(spec.APIIPFamilyPolicyKept, "keeps a SingleStack Service in the secondary IP family when an update omits ipFamilyPolicy", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.WithFamilies(cp.OtherFamily())))
		a := cp.Update(ctx, check.Service("a"))
		Expect(a).To(check.BeAccepted())
		expectIPFamilyPolicy(a.Service, corev1.IPFamilyPolicySingleStack)
		expectIPFamilies(a.Service, cp.OtherFamily())
		Expect(check.Field(a.Service, "spec.clusterIPs")).To(Equal(before.Spec.ClusterIPs))
	})

	check.It(spec.APIIPFamilyPolicyValues, "accepts ipFamilyPolicy SingleStack, PreferDualStack and RequireDualStack", check.DualStack(), check.Claiming(spec.FeatureDualStack), func(ctx context.Context, cp *check.ControlPlane) {
		for _, policy := range []corev1.IPFamilyPolicy{
			corev1.IPFamilyPolicySingleStack, corev1.IPFamilyPolicyPreferDualStack, corev1.IPFamilyPolicyRequireDualStack,
		} {
			a := cp.Create(ctx, check.Service(cp.Name("a"), check.WithPolicy(policy)))
			Expect(a).To(check.BeAccepted(), "ipFamilyPolicy %s", policy)
			expectIPFamilyPolicy(a.Service, policy)
		}
	})

	check.It(spec.APIIPFamilyPolicyValues, "rejects an ipFamilyPolicy other than SingleStack, PreferDualStack or RequireDualStack", func(ctx context.Context, cp *check.ControlPlane) {
		for _, policy := range []corev1.IPFamilyPolicy{"Bogus", "singlestack", "DualStack", "PreferDualstack", ""} {
			name := cp.Name("a")
			Expect(cp.Create(ctx, check.Service(name, check.WithPolicy(policy)))).To(check.BeInvalid("spec.ipFamilyPolicy"), "ipFamilyPolicy %q", policy)
			cp.NotStored(ctx, name)
		}
	})

	check.It(spec.APISingleStack, "allocates one cluster IP to a SingleStack Service on a dual-stack cluster", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		single := check.WithPolicy(corev1.IPFamilyPolicySingleStack)
		expectIPFamilies(cp.Arrange(ctx, check.Service("default", single)), cp.PrimaryFamily())
		expectIPFamilies(cp.Arrange(ctx, check.Service("other", single, check.WithFamilies(cp.OtherFamily()))), cp.OtherFamily())
	})

	check.It(spec.APIPreferDualStack, "allocates a cluster IP of each family to a PreferDualStack Service on a dual-stack cluster", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack)))
		expectIPFamilies(svc, cp.PrimaryFamily(), cp.OtherFamily())
		for _, ip := range svc.Spec.ClusterIPs {
			expectClusterIPInUse(ctx, cp, ip)
		}
	})

	check.It(spec.APIPreferDualStackOnSingleStack, "allocates one cluster IP to a PreferDualStack Service on a single-stack cluster", check.SingleStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Create(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyPreferDualStack)))
			Expect(a).To(check.BeAccepted())
			expectIPFamilyPolicy(a.Service, corev1.IPFamilyPolicyPreferDualStack)
			expectIPFamilies(a.Service, cp.PrimaryFamily())
		})

	check.It(spec.APIPreferDualStackOnSingleStack, "accepts a change to PreferDualStack on a single-stack cluster and keeps clusterIPs", check.SingleStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("a"))
			a := cp.MergePatch(ctx, "a", ipFamilyPolicyPatch(corev1.IPFamilyPolicyPreferDualStack))
			Expect(a).To(check.BeAccepted())
			expectIPFamilyPolicy(a.Service, corev1.IPFamilyPolicyPreferDualStack)
			Expect(check.Field(a.Service, "spec.clusterIPs")).To(Equal(before.Spec.ClusterIPs))
		})

	check.It(spec.APIRequireDualStack, "allocates a cluster IP of each family to a RequireDualStack Service on a dual-stack cluster", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
		expectIPFamilies(svc, cp.PrimaryFamily(), cp.OtherFamily())
		for _, ip := range svc.Spec.ClusterIPs {
			expectClusterIPInUse(ctx, cp, ip)
		}
	})

	check.It(spec.APIRequireDualStackOnSingleStack, "rejects a new RequireDualStack Service on a single-stack cluster", check.SingleStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			require := check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)
			for name, options := range sortedByKey(map[string][]check.ServiceOption{
				"with-address": {require},
				"with-family":  {require, check.WithFamilies(cp.PrimaryFamily())},
				"headless":     {require, check.Headless()},
				"nodeport":     {require, check.OfType(corev1.ServiceTypeNodePort)},
			}) {
				if !cp.MayUse(options...) {
					continue
				}
				Expect(cp.Create(ctx, check.Service(name, options...))).To(check.BeInvalid("spec.ipFamilyPolicy"), name)
				cp.NotStored(ctx, name)
			}
		})

	check.It(spec.APIRequireDualStackOnSingleStack, "rejects a change to RequireDualStack on a single-stack cluster", check.SingleStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("a"))
			Expect(cp.MergePatch(ctx, "a", ipFamilyPolicyPatch(corev1.IPFamilyPolicyRequireDualStack))).To(check.BeInvalid("spec.ipFamilyPolicy"))
			expectServiceUnchanged(ctx, cp, before)
		})

	for _, c := range dualStackClusters {
		check.It(spec.APIDualStackCompletesFamilies, "adds the missing family to ipFamilies of a dual-stack Service "+c.titleSuffix, c.option, func(ctx context.Context, cp *check.ControlPlane) {
			p, o := cp.PrimaryFamily(), cp.OtherFamily()
			for _, policy := range []corev1.IPFamilyPolicy{corev1.IPFamilyPolicyPreferDualStack, corev1.IPFamilyPolicyRequireDualStack} {
				for first, second := range sortedByKey(map[corev1.IPFamily]corev1.IPFamily{p: o, o: p}) {
					svc := cp.Arrange(ctx, check.Service(cp.Name("a"), check.WithPolicy(policy), check.WithFamilies(first)))
					expectIPFamilies(svc, first, second)
				}
			}
		})
	}
})
