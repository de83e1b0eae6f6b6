package apischema

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const (
	externalNameHost = "db.example.com"
	// patchToExternalName changes a Service to type ExternalName, and sets no other field but externalName.
	patchToExternalName = `{"spec":{"type":"ExternalName","externalName":"` + externalNameHost + `"}}`
)

// patchFromExternalName returns a merge patch that changes the type from ExternalName to typ. The last argument holds extra spec fields as JSON.
func patchFromExternalName(typ corev1.ServiceType, more string) string {
	if more != "" {
		more = "," + more
	}
	return fmt.Sprintf(`{"spec":{"type":%q,"externalName":null,"ports":[{"port":80}],"selector":{"app":"a"}%s}}`, typ, more)
}

// fieldsInvalidForExternalName maps some of the fields that type ExternalName forbids to functions that set a value valid for another type.
var fieldsInvalidForExternalName = map[string]func(*corev1.ServiceSpec){
	"externalTrafficPolicy":         func(s *corev1.ServiceSpec) { s.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal },
	"allocateLoadBalancerNodePorts": func(s *corev1.ServiceSpec) { s.AllocateLoadBalancerNodePorts = new(false) },
	"loadBalancerClass":             func(s *corev1.ServiceSpec) { s.LoadBalancerClass = new(unimplementedLBClass) },
	"healthCheckNodePort":           func(s *corev1.ServiceSpec) { s.HealthCheckNodePort = 31999 },
	"loadBalancerSourceRanges":      func(s *corev1.ServiceSpec) { s.LoadBalancerSourceRanges = []string{"192.0.2.0/24"} },
}

var _ = ginkgo.Describe("externalName", func() {
	check.It(spec.APIExternalNameRequired, "rejects a new ExternalName Service without externalName", func(ctx context.Context, cp *check.ControlPlane) {
		Expect(cp.Create(ctx, check.Service("a", check.ExternalName("")))).To(check.BeInvalid("spec.externalName"))
		cp.NotStored(ctx, "a")
	})

	check.It(spec.APIExternalNameRequired, "rejects a change to type ExternalName without externalName", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		Expect(cp.MergePatch(ctx, "a", `{"spec":{"type":"ExternalName"}}`)).To(check.BeInvalid("spec.externalName"))
		expectServiceUnchanged(ctx, cp, before)
		expectClusterIPInUse(ctx, cp, before.Spec.ClusterIP)
	})

	check.It(spec.APIExternalNameRequired, "rejects removing externalName from an ExternalName Service", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.ExternalName(externalNameHost)))
		Expect(cp.MergePatch(ctx, "a", `{"spec":{"externalName":null}}`)).To(check.BeInvalid("spec.externalName"))
		expectServiceUnchanged(ctx, cp, before)
	})

	check.It(spec.APIExternalNameSyntax, "accepts a lower-case hostname of up to 253 characters as externalName", func(ctx context.Context, cp *check.ControlPlane) {
		longest := strings.Repeat(strings.Repeat("a", 62)+".", 4) + "a" // 253 characters
		for _, host := range []string{externalNameHost, "localhost", "a", "1.example.com", "xn--bcher-kva.example", "a-b.c-d", longest} {
			a := cp.Create(ctx, check.Service(cp.Name("a"), check.ExternalName(host)))
			Expect(a).To(check.BeAccepted(), "externalName %q", host)
			Expect(check.Field(a.Service, "spec.externalName")).To(Equal(host))
		}
	})

	check.It(spec.APIExternalNameTrailingDot, "accepts and preserves a trailing dot in externalName", func(ctx context.Context, cp *check.ControlPlane) {
		a := cp.Create(ctx, check.Service("a", check.ExternalName(externalNameHost+".")))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.externalName")).To(Equal(externalNameHost + "."))
		cp.Arrange(ctx, check.Service("b", check.ExternalName(externalNameHost)))
		changed := cp.MergePatch(ctx, "b", `{"spec":{"externalName":"`+externalNameHost+`."}}`)
		Expect(changed).To(check.BeAccepted())
		Expect(check.Field(changed.Service, "spec.externalName")).To(Equal(externalNameHost + "."))
	})

	check.It(spec.APIExternalNameSyntax, "rejects a new Service whose externalName is not a lower-case hostname", func(ctx context.Context, cp *check.ControlPlane) {
		tooLong := strings.Repeat(strings.Repeat("a", 62)+".", 4) + "ab"
		for _, host := range []string{
			"DB.example.com", "db_1.example.com", "*.example.com", "db..example.com", ".example.com", "-db.example.com", "db-.example.com",
			"db.example.com:5432", "http://db.example.com", "db example", "bücher.example", "fd00::1", tooLong,
		} {
			name := cp.Name("a")
			Expect(cp.Create(ctx, check.Service(name, check.ExternalName(host)))).To(check.BeInvalid("spec.externalName"), "externalName %q", host)
			cp.NotStored(ctx, name)
		}
	})

	check.It(spec.APIExternalNameSyntax, "rejects an update to an externalName that is not a lower-case hostname", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.ExternalName(externalNameHost)))
		Expect(cp.MergePatch(ctx, "a", `{"spec":{"externalName":"DB.example.com"}}`)).To(check.BeInvalid("spec.externalName"))
		expectServiceUnchanged(ctx, cp, before)
	})

	check.It(spec.APIExternalNameType, "rejects or warns about externalName on a new ClusterIP or NodePort Service", func(ctx context.Context, cp *check.ControlPlane) {
		for _, option := range []check.ServiceOption{check.OfType(corev1.ServiceTypeClusterIP), check.OfType(corev1.ServiceTypeNodePort)} {
			svc := check.Service(cp.Name("a"), option, func(s *corev1.Service) { s.Spec.ExternalName = externalNameHost })
			expectRejectionOrWarning(cp.Create(ctx, svc), svc.Spec.Type)
		}
	})

	check.It(spec.APIExternalNameType, "rejects or warns about adding externalName to a ClusterIP Service", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a"))
		expectRejectionOrWarning(cp.MergePatch(ctx, "a", `{"spec":{"externalName":"`+externalNameHost+`"}}`), corev1.ServiceTypeClusterIP)
	})
})

// expectRejectionOrWarning asserts that externalName on a Service of another type is rejected or causes a warning.
func expectRejectionOrWarning(a check.Response, typ corev1.ServiceType) {
	ginkgo.GinkgoHelper()
	if warnings, _ := warningsAbout("externalName", a); a.Accepted() && len(warnings) == 0 && !check.ClaimsByName(spec.ProfileDistribution) {
		check.NeedClaimed(spec.APIWarningExternalNameIgnored) // warnings are optional, so skip the check unless the implementation claims to send them
	}
	Expect(a).To(Or(check.BeInvalid("spec.externalName"), And(check.BeAccepted(), check.Warn("externalName"))), "type %s", typ)
}

var _ = ginkgo.Describe("an alias", func() {
	for _, field := range slices.Sorted(maps.Keys(fieldsInvalidForExternalName)) {
		set := fieldsInvalidForExternalName[field]
		check.It(spec.APIExternalNameOtherFields, "rejects a new ExternalName Service with "+field, func(ctx context.Context, cp *check.ControlPlane) {
			// Accept a capitalized field name too, because kube-apiserver reports spec.LoadBalancerSourceRanges.
			paths := []string{"spec." + field, "spec." + strings.ToUpper(field[:1]) + field[1:]}
			svc := check.Service("a", check.ExternalName(externalNameHost), func(s *corev1.Service) { set(&s.Spec) })
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid(paths...))
			cp.NotStored(ctx, "a")
		})
	}

	for _, c := range []struct {
		what   string
		option func(ip string) check.ServiceOption
	}{
		{"an address in clusterIP", check.WithClusterIP},
		{"an address in clusterIPs", func(ip string) check.ServiceOption { return check.WithClusterIPs(ip) }},
		{"clusterIP None", func(string) check.ServiceOption { return check.Headless() }},
	} {
		check.It(spec.APIClusterIPExternalNameRefused, "rejects a new ExternalName Service with "+c.what, func(ctx context.Context, cp *check.ControlPlane) {
			ip := unusedClusterIP(ctx, cp, cp.PrimaryFamily())
			svc := check.Service("a", check.ExternalName(externalNameHost), c.option(ip))
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid(clusterIPErrorPaths...))
			cp.NotStored(ctx, "a")
		})
	}

	check.It(spec.APIIPFamiliesExternalName, "rejects a new ExternalName Service with ipFamilies or ipFamilyPolicy", func(ctx context.Context, cp *check.ControlPlane) {
		for field, option := range sortedByKey(map[string]check.ServiceOption{
			"spec.ipFamilies":     check.WithFamilies(cp.PrimaryFamily()),
			"spec.ipFamilyPolicy": check.WithPolicy(corev1.IPFamilyPolicySingleStack),
		}) {
			svc := check.Service("a", check.ExternalName(externalNameHost), option)
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid(field))
			cp.NotStored(ctx, "a")
		}
	})

	check.It(spec.APIClusterIPToExternalName, "rejects a change to type ExternalName that also sets a new clusterIP and clusterIPs", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		ip := unusedClusterIP(ctx, cp, cp.PrimaryFamily())
		patch := fmt.Sprintf(`{"spec":{"type":"ExternalName","externalName":%q,"clusterIP":%q,"clusterIPs":[%q]}}`, externalNameHost, ip, ip)
		Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid(clusterIPErrorPaths...))
		expectServiceUnchanged(ctx, cp, before)
		expectClusterIPInUse(ctx, cp, before.Spec.ClusterIP)
		expectClusterIPFree(ctx, cp, ip)
	})

	for _, c := range []struct {
		from   string
		option check.ServiceOption
	}{
		{"type ClusterIP", check.OfType(corev1.ServiceTypeClusterIP)},
		{"a headless Service", check.Headless()},
		{"type NodePort", check.OfType(corev1.ServiceTypeNodePort)},
		{"type LoadBalancer", asLoadBalancer()},
	} {
		check.It(spec.APIClusterIPToExternalName, "rejects a change from "+c.from+" to ExternalName with a new clusterIP and no clusterIPs", func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("a", c.option))
			ip := unusedClusterIP(ctx, cp, cp.PrimaryFamily())
			changed := check.Service("a", check.ExternalName(externalNameHost), func(s *corev1.Service) {
				s.ResourceVersion, s.Spec.ClusterIP = before.ResourceVersion, ip
			})
			Expect(cp.Update(ctx, changed)).To(check.BeInvalid(clusterIPErrorPaths...))
			expectServiceUnchanged(ctx, cp, before)
			expectClusterIPFree(ctx, cp, ip)
		})
	}

	check.It(spec.APIClusterIPCleared, "clears and releases the cluster IP on a patch to type ExternalName", check.Aside(spec.AllocFreedStaysFree), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		object := cp.AddressObject(ctx, before.Spec.ClusterIP)
		Expect(cp.MergePatch(ctx, "a", patchToExternalName)).To(check.BeAccepted())
		after := getStoredService(ctx, cp, "a")
		Expect(check.Field(after, "spec.clusterIP")).To(BeEmpty(), "clusterIP")
		Expect(check.Field(after, "spec.clusterIPs")).To(BeEmpty(), "clusterIPs")
		expectClusterIPReleased(ctx, cp, before.Spec.ClusterIP, object)
	})

	check.It(spec.APIClusterIPCleared, "clears and releases the cluster IP on an update to type ExternalName that still includes it", check.Aside(spec.AllocFreedStaysFree), func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("a"))
		ip := svc.Spec.ClusterIP
		object := cp.AddressObject(ctx, ip)
		svc.Spec.Type, svc.Spec.ExternalName = corev1.ServiceTypeExternalName, externalNameHost
		a := cp.Update(ctx, svc)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.clusterIP")).To(BeEmpty(), "clusterIP")
		Expect(check.Field(a.Service, "spec.clusterIPs")).To(BeEmpty(), "clusterIPs")
		expectClusterIPReleased(ctx, cp, ip, object)
	})

	check.It(spec.APIClusterIPCleared, "clears and releases both cluster IPs of a dual-stack Service on a change to type ExternalName", check.DualStack(), check.Aside(spec.AllocFreedStaysFree), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
		Expect(check.Field(before, "spec.clusterIPs")).To(HaveLen(2))
		var objects []types.UID
		for _, ip := range before.Spec.ClusterIPs {
			objects = append(objects, cp.AddressObject(ctx, ip))
		}
		Expect(cp.MergePatch(ctx, "a", patchToExternalName)).To(check.BeAccepted())
		Expect(check.Field(getStoredService(ctx, cp, "a"), "spec.clusterIPs")).To(BeEmpty())
		for i, ip := range before.Spec.ClusterIPs {
			expectClusterIPReleased(ctx, cp, ip, objects[i])
		}
	})

	check.It(spec.APIIPFamiliesCleared, "clears ipFamilies and ipFamilyPolicy on a change to type ExternalName", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.WithFamilies(cp.PrimaryFamily()), check.WithPolicy(corev1.IPFamilyPolicySingleStack)))
		Expect(cp.MergePatch(ctx, "a", patchToExternalName)).To(check.BeAccepted())
		after := getStoredService(ctx, cp, "a")
		Expect(check.Field(after, "spec.ipFamilies")).To(BeEmpty(), "ipFamilies")
		Expect(check.Field(after, "spec.ipFamilyPolicy")).To(BeNil(), "ipFamilyPolicy")
	})

	check.It(spec.APIClusterIPFromExternalName, "assigns the requested clusterIP on a change from ExternalName to ClusterIP", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.ExternalName(externalNameHost)))
		var ip string
		var a check.Response
		for range 20 { // a concurrent check may take the address first
			ip = unusedClusterIP(ctx, cp, cp.PrimaryFamily())
			a = cp.MergePatch(ctx, "a", patchFromExternalName(corev1.ServiceTypeClusterIP, `"clusterIP":"`+ip+`"`))
			if a.Accepted() {
				break
			}
		}
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(getStoredService(ctx, cp, "a"), "spec.clusterIPs")).To(Equal([]string{ip}))
	})

	check.It(spec.APIClusterIPFromExternalName, "allocates a cluster IP on a change from ExternalName to ClusterIP that requests none", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.ExternalName(externalNameHost)))
		Expect(cp.MergePatch(ctx, "a", patchFromExternalName(corev1.ServiceTypeClusterIP, ""))).To(check.BeAccepted())
		after := getStoredService(ctx, cp, "a")
		expectValidClusterIP(after.Spec.ClusterIP)
	})

	check.It(spec.APIClusterIPFromExternalName, "accepts a change from ExternalName to a headless Service", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.ExternalName(externalNameHost)))
		Expect(cp.MergePatch(ctx, "a", patchFromExternalName(corev1.ServiceTypeClusterIP, `"clusterIP":"None"`))).To(check.BeAccepted())
		after := getStoredService(ctx, cp, "a")
		Expect(check.Field(after, "spec.clusterIP")).To(Equal(corev1.ClusterIPNone))
		Expect(check.Field(after, "spec.clusterIPs")).To(Equal([]string{corev1.ClusterIPNone}))
	})

	check.It(spec.APIClusterIPFromExternalName, "accepts a change from ExternalName to a dual-stack ClusterIP Service", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.ExternalName(externalNameHost)))
		Expect(cp.MergePatch(ctx, "a", patchFromExternalName(corev1.ServiceTypeClusterIP, `"ipFamilyPolicy":"RequireDualStack"`))).To(check.BeAccepted())
		expectIPFamilies(getStoredService(ctx, cp, "a"), cp.PrimaryFamily(), cp.OtherFamily())
	})

	check.It(spec.APIClusterIPFromExternalName, "rejects a change from ExternalName to ClusterIP that requests a clusterIP in use", func(ctx context.Context, cp *check.ControlPlane) {
		ip := cp.Arrange(ctx, check.Service("other")).Spec.ClusterIP
		before := cp.Arrange(ctx, check.Service("a", check.ExternalName(externalNameHost)))
		a := cp.MergePatch(ctx, "a", patchFromExternalName(corev1.ServiceTypeClusterIP, `"clusterIP":"`+ip+`"`))
		if expectRejectedAsInUse(a, clusterIPErrorPaths) {
			expectServiceUnchanged(ctx, cp, before)
		}
	})
})
