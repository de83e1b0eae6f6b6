package apischema

import (
	"context"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const (
	externalPolicyCluster = corev1.ServiceExternalTrafficPolicyCluster
	externalPolicyLocal   = corev1.ServiceExternalTrafficPolicyLocal

	externalPolicyPath = "spec.externalTrafficPolicy"
	internalPolicyPath = "spec.internalTrafficPolicy"
)

// serviceVariant is a Service configuration in a table of test cases.
type serviceVariant struct {
	description  string
	option       check.ServiceOption
	versionRange string // the Kubernetes versions that support this variant, or "" for all
}

// externalIPPolicyVersions are the versions in which externalTrafficPolicy applies to external IPs of Services of type ClusterIP.
const externalIPPolicyVersions = ">=1.29"

// supportedVariants returns the variants that the server's Kubernetes version supports. It omits those that need an optional feature which
// the implementation under test does not claim to support, except for the first variant, so that the check has something to test.
func supportedVariants(cp *check.ControlPlane, all []serviceVariant) (cases []serviceVariant) {
	for _, c := range all {
		if (c.versionRange == "" || cp.OfVersion(c.versionRange)) && (len(cases) == 0 || cp.MayUse(c.option)) {
			cases = append(cases, c)
		}
	}
	return cases
}

var externallyAccessibleVariants = []serviceVariant{
	{description: "type NodePort", option: check.OfType(corev1.ServiceTypeNodePort)},
	{description: "type LoadBalancer", option: asLoadBalancer()},
	{description: "external IPs", option: withExternalIPs("192.0.2.10"), versionRange: externalIPPolicyVersions},
}

var internalOnlyVariants = []serviceVariant{
	{description: "type ClusterIP", option: check.OfType(corev1.ServiceTypeClusterIP)},
	{description: "headless", option: check.Headless()},
	{description: "type ExternalName", option: check.ExternalName("example.com")},
}

func withExternalPolicy(policy corev1.ServiceExternalTrafficPolicy) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.ExternalTrafficPolicy = policy })
}

func withInternalPolicy(policy corev1.ServiceInternalTrafficPolicy) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.InternalTrafficPolicy = new(policy) })
}

func withExternalIPs(ips ...string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.ExternalIPs = ips })
}

var _ = ginkgo.Describe("externalTrafficPolicy", func() {
	check.It(spec.APIExternalTrafficPolicyValues, "accepts externalTrafficPolicy Cluster and Local", func(ctx context.Context, cp *check.ControlPlane) {
		for _, policy := range []corev1.ServiceExternalTrafficPolicy{externalPolicyCluster, externalPolicyLocal} {
			a := cp.Create(ctx, check.Service(cp.Name("policy"), check.OfType(corev1.ServiceTypeNodePort), withExternalPolicy(policy)))
			Expect(a).To(check.BeAccepted(), "externalTrafficPolicy %s", policy)
			Expect(check.Field(a.Service, "spec.externalTrafficPolicy")).To(Equal(policy))
		}
	})

	check.It(spec.APIExternalTrafficPolicyValues, "rejects an externalTrafficPolicy other than Cluster or Local", func(ctx context.Context, cp *check.ControlPlane) {
		for _, policy := range []corev1.ServiceExternalTrafficPolicy{"local", "cluster", "Global"} {
			a := cp.Create(ctx, check.Service(cp.Name("policy"), check.OfType(corev1.ServiceTypeNodePort), withExternalPolicy(policy)))
			Expect(a).To(check.BeInvalid(externalPolicyPath), "externalTrafficPolicy %s", policy)
		}
	})

	check.It(spec.APIExternalTrafficPolicyDefault, "defaults externalTrafficPolicy to Cluster on an externally accessible Service", func(ctx context.Context, cp *check.ControlPlane) {
		for _, c := range supportedVariants(cp, externallyAccessibleVariants) {
			a := cp.Create(ctx, check.Service(cp.Name("policy"), c.option))
			Expect(a).To(check.BeAccepted(), c.description)
			Expect(check.Field(a.Service, "spec.externalTrafficPolicy")).To(Equal(externalPolicyCluster), c.description)
		}
	})

	check.It(spec.APIExternalTrafficPolicyDefaultNodePort, "defaults externalTrafficPolicy to Cluster when a Service is created with or changed to type NodePort",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("changed"))
			for _, a := range []check.Response{
				cp.Create(ctx, check.Service("created", check.OfType(corev1.ServiceTypeNodePort))), cp.MergePatch(ctx, "changed", `{"spec":{"type":"NodePort"}}`),
			} {
				Expect(a).To(check.BeAccepted())
				Expect(check.Field(a.Service, "spec.externalTrafficPolicy")).To(Equal(externalPolicyCluster), "spec.externalTrafficPolicy")
			}
		})

	check.It(spec.APIExternalTrafficPolicyExternal, "rejects externalTrafficPolicy on a Service that is not externally accessible", func(ctx context.Context, cp *check.ControlPlane) {
		for _, c := range internalOnlyVariants {
			for _, policy := range []corev1.ServiceExternalTrafficPolicy{externalPolicyCluster, externalPolicyLocal} {
				a := cp.Create(ctx, check.Service(cp.Name("policy"), c.option, withExternalPolicy(policy)))
				Expect(a).To(check.BeInvalid(externalPolicyPath), "%s, externalTrafficPolicy %s", c.description, policy)
			}
		}
	})

	check.It(spec.APIExternalTrafficPolicyExternal, "leaves externalTrafficPolicy unset on a Service that is not externally accessible", func(ctx context.Context, cp *check.ControlPlane) {
		for _, c := range internalOnlyVariants {
			a := cp.Create(ctx, check.Service(cp.Name("policy"), c.option))
			Expect(a).To(check.BeAccepted(), c.description)
			Expect(check.Field(a.Service, "spec.externalTrafficPolicy")).To(BeEmpty(), c.description)
		}
	})

	check.It(spec.APIExternalTrafficPolicyCleared, "clears externalTrafficPolicy on a change from NodePort to ClusterIP", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("policy", check.OfType(corev1.ServiceTypeNodePort), withExternalPolicy(externalPolicyLocal)))
		a := cp.MergePatch(ctx, "policy", `{"spec":{"type":"ClusterIP"}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.externalTrafficPolicy")).To(BeEmpty())
	})

	check.It(spec.APIExternalTrafficPolicyCleared, "clears externalTrafficPolicy when the externalIPs of a ClusterIP Service are removed", check.Versions(externalIPPolicyVersions), func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("policy", withExternalIPs("192.0.2.10"), withExternalPolicy(externalPolicyLocal)))
		a := cp.MergePatch(ctx, "policy", `{"spec":{"externalIPs":null}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.externalTrafficPolicy")).To(BeEmpty())
	})
})

var _ = ginkgo.Describe("internalTrafficPolicy", func() {
	check.It(spec.APIInternalTrafficPolicyValues, "accepts internalTrafficPolicy Cluster and Local", func(ctx context.Context, cp *check.ControlPlane) {
		for _, policy := range []corev1.ServiceInternalTrafficPolicy{corev1.ServiceInternalTrafficPolicyCluster, corev1.ServiceInternalTrafficPolicyLocal} {
			a := cp.Create(ctx, check.Service(cp.Name("policy"), withInternalPolicy(policy)))
			Expect(a).To(check.BeAccepted(), "internalTrafficPolicy %s", policy)
			Expect(check.Field(a.Service, "spec.internalTrafficPolicy")).To(HaveValue(Equal(policy)))
		}
	})

	check.It(spec.APIInternalTrafficPolicyValues, "rejects an internalTrafficPolicy other than Cluster or Local", func(ctx context.Context, cp *check.ControlPlane) {
		for _, policy := range []corev1.ServiceInternalTrafficPolicy{"", "local", "Global"} {
			a := cp.Create(ctx, check.Service(cp.Name("policy"), withInternalPolicy(policy)))
			Expect(a).To(check.BeInvalid(internalPolicyPath), "internalTrafficPolicy %q", policy)
		}
	})

	check.It(spec.APIInternalTrafficPolicyDefault, "defaults internalTrafficPolicy to Cluster on ClusterIP, NodePort and LoadBalancer Services", func(ctx context.Context, cp *check.ControlPlane) {
		for _, o := range []check.ServiceOption{check.OfType(corev1.ServiceTypeClusterIP), check.OfType(corev1.ServiceTypeNodePort), asLoadBalancer()} {
			svc := check.Service(cp.Name("policy"), o)
			a := cp.Create(ctx, svc)
			Expect(a).To(check.BeAccepted(), "type %s", svc.Spec.Type)
			Expect(check.Field(a.Service, "spec.internalTrafficPolicy")).To(HaveValue(Equal(corev1.ServiceInternalTrafficPolicyCluster)), "type %s", svc.Spec.Type)
		}
	})

	check.It(spec.APIInternalTrafficPolicyDefault, "resets internalTrafficPolicy to Cluster when a patch sets it to null", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("policy", withInternalPolicy(corev1.ServiceInternalTrafficPolicyLocal)))
		a := cp.MergePatch(ctx, "policy", `{"spec":{"internalTrafficPolicy":null}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.internalTrafficPolicy")).To(HaveValue(Equal(corev1.ServiceInternalTrafficPolicyCluster)))
	})

	check.It(spec.APIInternalTrafficPolicyExternalName, "omits internalTrafficPolicy from an ExternalName Service", func(ctx context.Context, cp *check.ControlPlane) {
		a := cp.Create(ctx, check.Service("alias", check.ExternalName("example.com")))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.internalTrafficPolicy")).To(BeNil(), "on create")
		cp.Arrange(ctx, check.Service("changed"))
		Expect(cp.MergePatch(ctx, "changed", `{"spec":{"type":"ExternalName","externalName":"example.com"}}`)).To(check.BeAccepted())
		Expect(check.Field(getStoredService(ctx, cp, "changed"), "spec.internalTrafficPolicy")).To(BeNil(), "after a type change")
	})

	check.It(spec.APIInternalTrafficPolicyExternalName, "omits internalTrafficPolicy from the response to a status write after a change to ExternalName", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("alias"))
		Expect(cp.MergePatch(ctx, "alias", `{"spec":{"type":"ExternalName","externalName":"example.com"}}`)).To(check.BeAccepted())
		alias := getStoredService(ctx, cp, "alias")
		a := cp.PatchStatus(ctx, "alias", `{"metadata":{"labels":{"a":"b"}}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.internalTrafficPolicy")).To(BeNil(), "after a patch")
		alias.ResourceVersion, alias.Labels = a.Service.ResourceVersion, map[string]string{"a": "c"}
		a = cp.UpdateStatus(ctx, alias)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.internalTrafficPolicy")).To(BeNil(), "after an update")
	})
})

var _ = ginkgo.Describe("the traffic policies", func() {
	check.It(spec.APITrafficPoliciesIndependent, "stores internalTrafficPolicy and externalTrafficPolicy independently", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("policies", check.OfType(corev1.ServiceTypeNodePort), withExternalPolicy(externalPolicyLocal)))
		Expect(check.Field(svc, "spec.internalTrafficPolicy")).To(HaveValue(Equal(corev1.ServiceInternalTrafficPolicyCluster)))
		a := cp.MergePatch(ctx, "policies", `{"spec":{"internalTrafficPolicy":"Local","externalTrafficPolicy":"Cluster"}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.externalTrafficPolicy")).To(Equal(externalPolicyCluster))
		Expect(check.Field(a.Service, "spec.internalTrafficPolicy")).To(HaveValue(Equal(corev1.ServiceInternalTrafficPolicyLocal)))
	})
})
