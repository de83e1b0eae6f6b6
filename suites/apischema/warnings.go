package apischema

import (
	"context"
	"math/big"
	"regexp"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// createDryRun sends a dry-run create of a Service with these options, asserts that it is accepted, and returns the response.
func createDryRun(ctx context.Context, cp *check.ControlPlane, options ...check.ServiceOption) check.Response {
	ginkgo.GinkgoHelper()
	a := cp.Create(ctx, check.Service("warned", options...), check.DryRun())
	Expect(a).To(check.BeAccepted(), "a request that only causes warnings must be accepted")
	return a
}

// warningsAbout returns the response's warnings that match pattern, and a description of them for failure messages. Checks filter
// warnings because admission control may add unrelated ones to any response.
func warningsAbout(pattern string, a check.Response) ([]string, *check.Subject) {
	all, subject := check.Warnings(a)
	about := regexp.MustCompile("(?i)" + pattern)
	return slices.DeleteFunc(slices.Clone(all), func(text string) bool { return !about.MatchString(text) }), subject
}

// These patterns match the warnings that the requirements expect from an API server.
const (
	warnedFieldPattern         = `(externalName|externalIPs|sessionAffinity|loadBalancerIP|PreferClose|topology-aware-hints)`
	ignoredOrDeprecatedPattern = warnedFieldPattern + `.*(ignored|deprecated)|(ignored|deprecated).*` + warnedFieldPattern
	nonCanonicalAddressPattern = `spec\.(loadBalancerIP|(clusterIPs|externalIPs|loadBalancerSourceRanges)\[)`
	unknownFieldPattern        = `(unknown|duplicate) field`
	anyAPIWarningPattern       = ignoredOrDeprecatedPattern + "|" + nonCanonicalAddressPattern + "|" + unknownFieldPattern
)

func withSpecChange(change func(*corev1.ServiceSpec)) check.ServiceOption {
	return check.With(func(s *corev1.Service) { change(&s.Spec) })
}

var _ = ginkgo.Describe("a warning", func() {
	// Upper case and leading zeros make these non-canonical.
	const nonCanonicalIP, nonCanonicalCIDR = "2001:DB8:0000::1", "2001:DB8:0000::/64"
	externalIPs := withSpecChange(func(s *corev1.ServiceSpec) { s.ExternalIPs = []string{"192.0.2.9"} })

	check.It(spec.APIWarningForm, "sends warnings as Warning headers with code 299 and quoted text",
		func(ctx context.Context, cp *check.ControlPlane) {
			// Send an unknown field and an ignored field, because a server may warn about only one of them.
			withUnknownField := postServiceJSON(ctx, cp, []byte(bodiesWithBadFields["spec.unheardOf"]), check.DryRun())
			Expect(withUnknownField).To(check.BeAccepted())
			ignored := cp.Create(ctx, check.Service("ignored", withSpecChange(func(s *corev1.ServiceSpec) { s.ExternalName = externalNameHost })), check.DryRun())
			headers := append(withUnknownField.Header.Values("Warning"), ignored.Header.Values("Warning")...)
			Expect(headers).NotTo(BeEmpty(), "Warning headers for an unknown or ignored field")
			Expect(headers, check.As("Warning headers")).To(HaveEach(MatchRegexp(`^299 \S+ ".*"$`)))
		})

	check.It(spec.APIWarningForm, "sends no warning when a plain Service is created or patched",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Create(ctx, check.Service("plain"))
			Expect(a).To(check.BeAccepted())
			Expect(warningsAbout(anyAPIWarningPattern, a)).To(BeEmpty())
			a = cp.MergePatch(ctx, "plain", `{"spec":{"selector":{"app":"other"}}}`)
			Expect(a).To(check.BeAccepted())
			Expect(warningsAbout(anyAPIWarningPattern, a)).To(BeEmpty())
		})

	check.It(spec.APIWarningNotCanonical, "warns about non-canonical externalIPs, loadBalancerIP and loadBalancerSourceRanges",
		func(ctx context.Context, cp *check.ControlPlane) {
			for field, option := range sortedByKey(map[string]check.ServiceOption{
				"spec.externalIPs[0]": withSpecChange(func(s *corev1.ServiceSpec) { s.ExternalIPs = []string{nonCanonicalIP} }),
				"spec.loadBalancerIP": withSpecChange(func(s *corev1.ServiceSpec) { s.Type, s.LoadBalancerIP = corev1.ServiceTypeLoadBalancer, nonCanonicalIP }),
				"spec.loadBalancerSourceRanges[0]": withSpecChange(func(s *corev1.ServiceSpec) {
					s.Type, s.LoadBalancerSourceRanges = corev1.ServiceTypeLoadBalancer, []string{nonCanonicalCIDR}
				}),
			}) {
				Expect(createDryRun(ctx, cp, option)).To(check.Warn(field))
			}
			canonical := withSpecChange(func(s *corev1.ServiceSpec) {
				s.Type, s.LoadBalancerIP, s.LoadBalancerSourceRanges = corev1.ServiceTypeLoadBalancer, "2001:db8::1", []string{"2001:db8::/64"}
			})
			Expect(warningsAbout(anyAPIWarningPattern, createDryRun(ctx, cp, canonical))).To(BeEmpty(), "in canonical form")
		})

	check.It(spec.APIWarningClusterIPNotCanonical, "warns about an IPv6 cluster IP that is not in canonical form", check.DualStack(),
		func(ctx context.Context, cp *check.ControlPlane) {
			cidr := cp.CIDROf(corev1.IPv6Protocol)
			address := check.AddressPlus(cidr.Addr(), big.NewInt(0xabc))
			if !cidr.Contains(address) {
				check.NeedOtherServiceCIDR("", "Service CIDR %s has no address with hexadecimal letters to test case handling", cidr)
			}
			families := []corev1.IPFamily{corev1.IPv6Protocol}
			in := func(form string) check.ServiceOption {
				return withSpecChange(func(s *corev1.ServiceSpec) { s.IPFamilies, s.ClusterIP, s.ClusterIPs = families, form, []string{form} })
			}
			Expect(createDryRun(ctx, cp, in(strings.ToUpper(address.String())))).To(check.Warn("spec.clusterIPs[0]"))
			Expect(warningsAbout(anyAPIWarningPattern, createDryRun(ctx, cp, in(address.String())))).To(BeEmpty(), "in canonical form")
		})

	check.It(spec.APIWarningExternalIPs, "warns that externalIPs is deprecated",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(createDryRun(ctx, cp, externalIPs)).To(And(check.Warn("externalIPs"), check.Warn("deprecated")))
		})

	check.It(spec.APIWarningExternalNameIgnored, "warns that externalName is ignored unless the type is ExternalName",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := createDryRun(ctx, cp, withSpecChange(func(s *corev1.ServiceSpec) { s.ExternalName = "example.com" }))
			Expect(a).To(And(check.Warn("externalName"), check.Warn("ignored")))
			Expect(warningsAbout(anyAPIWarningPattern, createDryRun(ctx, cp, check.ExternalName("example.com")))).To(BeEmpty(), "warnings for an ExternalName Service")
		})

	check.It(spec.APIWarningExternalIPsIgnored, "warns that externalIPs is ignored on an ExternalName Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(createDryRun(ctx, cp, check.ExternalName("example.com"), externalIPs)).To(And(check.Warn("externalIPs"), check.Warn("ignored")))
		})

	check.It(spec.APIWarningHeadlessIgnored, "warns that a headless Service ignores sessionAffinity, externalIPs and loadBalancerIP",
		func(ctx context.Context, cp *check.ControlPlane) {
			for field, option := range sortedByKey(map[string]check.ServiceOption{
				"sessionaffinity": withSpecChange(func(s *corev1.ServiceSpec) { s.SessionAffinity = corev1.ServiceAffinityClientIP }),
				"externalips":     externalIPs,
				"loadbalancerip":  withSpecChange(func(s *corev1.ServiceSpec) { s.LoadBalancerIP = "192.0.2.9" }),
			}) {
				a := createDryRun(ctx, cp, check.Headless(), option)
				// Some warnings capitalize the field differently from the schema.
				Expect(strings.ToLower(strings.Join(a.Warnings, "\n")), check.As("Warning headers, in lower case").Got(a)).To(And(ContainSubstring(field), ContainSubstring("ignored")), "%s", field)
			}
			Expect(warningsAbout(anyAPIWarningPattern, createDryRun(ctx, cp, check.Headless()))).To(BeEmpty(), "a plain headless Service")
		})

	check.It(spec.APIWarningPreferClose, "warns that trafficDistribution PreferClose is deprecated",
		func(ctx context.Context, cp *check.ControlPlane) {
			distribution := func(value string) check.ServiceOption {
				return withSpecChange(func(s *corev1.ServiceSpec) { s.TrafficDistribution = &value })
			}
			Expect(createDryRun(ctx, cp, distribution("PreferClose"))).To(And(check.Warn("PreferClose"), check.Warn("deprecated")))
		})

	check.It(spec.APIWarningTopologyHints, "warns that the topology-aware-hints annotation is deprecated",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := createDryRun(ctx, cp, check.With(func(s *corev1.Service) {
				metav1.SetMetaDataAnnotation(&s.ObjectMeta, "service.kubernetes.io/topology-aware-hints", "Auto")
			}))
			Expect(a).To(And(check.Warn("topology-aware-hints"), check.Warn("deprecated")))
		})
})
