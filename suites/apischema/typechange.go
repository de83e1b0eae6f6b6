package apischema

import (
	"context"
	"fmt"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/writeplan"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
	"github.com/service-conformance/conformance/internal/result/bug"
)

// loadBalancerSpecJSON holds the spec fields for a patch to type LoadBalancer, so that the result equals a LoadBalancer from serviceOfType.
const loadBalancerSpecJSON = `"loadBalancerClass":"` + unimplementedLBClass + `","externalTrafficPolicy":"Local"`

// serviceTypes are the four Service types, in the order that typeChangeCase relies on.
var serviceTypes = []corev1.ServiceType{
	corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeExternalName,
}

// serviceOfType returns a Service of the given type that gets every kind of IP and node port that the type supports. A LoadBalancer
// has externalTrafficPolicy Local, so that it also gets a health check node port.
func serviceOfType(name string, typ corev1.ServiceType) *corev1.Service {
	switch typ {
	case corev1.ServiceTypeExternalName:
		return check.Service(name, check.ExternalName(externalNameHost))
	case corev1.ServiceTypeLoadBalancer:
		return check.Service(name, asLoadBalancer(), withExternalPolicyLocal())
	}
	return check.Service(name, check.OfType(typ))
}

func withExternalPolicyLocal() check.ServiceOption {
	return func(s *corev1.Service) { s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal }
}

// typeChangePatch returns a merge patch that changes the type, and sets what the new type requires. A change to LoadBalancer also sets loadBalancerSpecJSON. The
// last argument holds extra spec fields as JSON.
func typeChangePatch(from, to corev1.ServiceType, more string) string {
	if to == corev1.ServiceTypeLoadBalancer && from != to {
		if more != "" {
			more = "," + more
		}
		more = loadBalancerSpecJSON + more
	}
	if from == corev1.ServiceTypeExternalName && from != to {
		return patchFromExternalName(to, more)
	}
	if more != "" {
		more = "," + more
	}
	if usesNodePorts(from) && !usesNodePorts(to) { // clear externalTrafficPolicy here, because a separate check tests that the server clears it
		more = `,"externalTrafficPolicy":null` + more
	}
	if to == corev1.ServiceTypeExternalName {
		more = `,"externalName":"` + externalNameHost + `"` + more
	}
	return fmt.Sprintf(`{"spec":{"type":%q%s}}`, to, more)
}

func usesNodePorts(t corev1.ServiceType) bool {
	return t == corev1.ServiceTypeNodePort || t == corev1.ServiceTypeLoadBalancer
}

func firstNodePort(svc *corev1.Service) int32 {
	if len(svc.Spec.Ports) == 0 {
		return 0
	}
	return svc.Spec.Ports[0].NodePort
}

func createWithNodePort(ctx context.Context, cp *check.ControlPlane, nodePort int32) check.Response {
	ginkgo.GinkgoHelper()
	return cp.Create(ctx, check.Service(cp.Name("claim"), check.OfType(corev1.ServiceTypeNodePort),
		check.WithPorts(corev1.ServicePort{Port: 80, NodePort: nodePort})))
}

func expectNodePortReserved(ctx context.Context, cp *check.ControlPlane, nodePort int32) {
	ginkgo.GinkgoHelper()
	check.Probing(spec.APINodePortInUse, func() {
		Expect(createWithNodePort(ctx, cp, nodePort)).To(check.BeRefusedNodePort(), "node port %d should be in use", nodePort)
	})
}

// typeChangeCase returns the test case that changes a Service from serviceTypes[from] to serviceTypes[to]. If the types are equal, the case
// only adds a label. plan.HealthCheck is a LoadBalancer with a health check node port.
func typeChangeCase(from, to int, verb plan.Verb) plan.Case {
	c := plan.Case{
		Kind: []*plan.Kind{plan.ClusterIP, plan.NodePort, plan.HealthCheck, plan.ExternalName}[from], Verb: verb,
		Change: []*plan.Change{plan.ToClusterIP, plan.ToNodePort, plan.ToHealthCheck, plan.ToExternalName}[to],
	}
	if from == to {
		c.Change = plan.AddLabel
	}
	return c
}

var _ = ginkgo.Describe("a change of the type", func() {
	var updates, replacements []plan.Case
	for i, from := range serviceTypes {
		for k, to := range serviceTypes {
			text := fmt.Sprintf("sets the fields and allocations of the new type on a change from %s to %s", from, to)
			args := writeplan.Of(typeChangeCase(i, k, plan.MergePatch))
			if from == to {
				text = fmt.Sprintf("keeps the fields and allocations of a Service on a patch that leaves its type %s", from)
			} else if to == corev1.ServiceTypeExternalName { // only this change releases the cluster IP
				args = append(args, check.Aside(spec.AllocFreedStaysFree))
			}
			check.It(spec.APITypeChange, text, args...)
			updates, replacements = append(updates, typeChangeCase(i, k, plan.Update)), append(replacements, typeChangeCase(i, k, plan.Replace))
		}
	}
	check.It(spec.APITypeChange, "changes between any two Service types with an update that sends back all the fields it read", writeplan.Of(updates...)...)
	check.It(spec.APITypeChange, "changes between any two Service types with an update that omits the allocated values", writeplan.Of(replacements...)...)

	check.It(spec.APITypeChange, "allocates a node port to each of two ports on a patch to type NodePort or LoadBalancer", func(ctx context.Context, cp *check.ControlPlane) {
		for _, patch := range []types.PatchType{types.StrategicMergePatchType, types.MergePatchType} {
			for _, to := range []corev1.ServiceType{corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer} {
				name := cp.Name("a")
				cp.Arrange(ctx, check.Service(name, check.WithPorts(check.Port("web", corev1.ProtocolTCP, 80, 8080), check.Port("admin", corev1.ProtocolTCP, 81, 8081))))
				if to == corev1.ServiceTypeLoadBalancer {
					Expect(cp.Patch(ctx, name, patch, `{"spec":{"type":"LoadBalancer","loadBalancerClass":"`+unimplementedLBClass+`"}}`)).To(check.BeAccepted(), "changing to type %s with %s", to, patch)
				} else {
					Expect(cp.Patch(ctx, name, patch, fmt.Sprintf(`{"spec":{"type":%q}}`, to))).To(check.BeAccepted(), "changing to type %s with %s", to, patch)
				}
				ports := getStoredService(ctx, cp, name).Spec.Ports
				Expect(ports).To(HaveLen(2), "after changing to type %s with %s", to, patch)
				for _, p := range ports {
					Expect(p.NodePort).NotTo(BeZero(), "the node port of port %s after changing to type %s with %s", p.Name, to, patch)
				}
			}
		}
	})

	check.It(spec.APITypeChangeHoldsClusterIP, "keeps the new cluster IP reserved after a change from ExternalName to ClusterIP", func(ctx context.Context, cp *check.ControlPlane) {
		const services = 50 // a buggy server frees the new IP only if its IP repair loop races with the update, so try many updates
		cp.RaceRepairLoop(ctx, cp.PrimaryFamily(), services, func(ctx context.Context, requests []string) {
			var ips []string
			for _, ip := range requests {
				name, field := cp.Name("a"), ""
				if ip != "" {
					field = fmt.Sprintf(`"clusterIP":%q`, ip)
				}
				cp.Arrange(ctx, check.Service(name, check.ExternalName(externalNameHost)))
				// Skip this Service if the server rejects its explicit clusterIP. A separate check tests that such requests are accepted.
				a := cp.MergePatch(ctx, name, patchFromExternalName(corev1.ServiceTypeClusterIP, field))
				if ip == "" || a.Accepted() {
					Expect(a).To(check.BeAccepted())
					ips = append(ips, a.Service.Spec.ClusterIP)
				}
			}
			lost := 0
			for _, ip := range ips {
				if cp.Create(ctx, check.Service(cp.Name("claim"), check.WithClusterIP(ip))).Accepted() {
					lost++
				}
			}
			Expect(lost, check.Kind(bug.Duplicate)).To(BeZero(), "cluster IPs, out of %d, that a second Service could also allocate", len(ips))
		})
	})

	check.It(spec.APITypeChangeKeepsClusterIP, "keeps the cluster IP across changes between ClusterIP, NodePort and LoadBalancer", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		was := corev1.ServiceTypeClusterIP
		for _, typ := range []corev1.ServiceType{
			corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeNodePort, corev1.ServiceTypeClusterIP,
			corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeClusterIP,
		} {
			if typ == corev1.ServiceTypeLoadBalancer && !cp.Claims(spec.FeatureLoadBalancer) {
				continue
			}
			a := cp.MergePatch(ctx, "a", typeChangePatch(was, typ, ""))
			Expect(a).To(check.BeAccepted(), "from %s to %s", was, typ)
			Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal(before.Spec.ClusterIP), "from %s to %s", was, typ)
			was = typ
		}
		expectClusterIPInUse(ctx, cp, before.Spec.ClusterIP)
	})

	check.It(spec.APITypeChangeKeepsClusterIP, "keeps both cluster IPs of a dual-stack Service across changes of type", check.DualStack(), func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a", check.WithPolicy(corev1.IPFamilyPolicyRequireDualStack)))
		Expect(check.Field(before, "spec.clusterIPs")).To(HaveLen(2))
		was := corev1.ServiceTypeClusterIP
		for _, typ := range []corev1.ServiceType{corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeClusterIP} {
			a := cp.MergePatch(ctx, "a", typeChangePatch(was, typ, ""))
			Expect(a).To(check.BeAccepted(), "from %s to %s", was, typ)
			Expect(check.Field(a.Service, "spec.clusterIPs")).To(Equal(before.Spec.ClusterIPs), "from %s to %s", was, typ)
			Expect(check.Field(a.Service, "spec.ipFamilies")).To(Equal(before.Spec.IPFamilies), "from %s to %s", was, typ)
			was = typ
		}
	})

	check.It(spec.APITypeChangeHeadless, "clears clusterIP None on a change to ExternalName and accepts it on the change back", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("a", check.Headless()))
		a := cp.MergePatch(ctx, "a", patchToExternalName)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.clusterIP")).To(BeEmpty(), "clusterIP")
		Expect(check.Field(a.Service, "spec.clusterIPs")).To(BeEmpty(), "clusterIPs")
		a = cp.MergePatch(ctx, "a", patchFromExternalName(corev1.ServiceTypeClusterIP, `"clusterIP":"None"`))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.clusterIPs")).To(Equal([]string{corev1.ClusterIPNone}))
	})
})

// invalidTypeChanges are type changes that also change a field that does not apply to the new type.
var invalidTypeChanges = []struct {
	field    string // the field path expected in the validation error
	from, to corev1.ServiceType
	change   func(before *corev1.Service) string
}{
	{"spec.clusterIPs", corev1.ServiceTypeClusterIP, corev1.ServiceTypeExternalName, func(*corev1.Service) string { return `"clusterIP":"None","clusterIPs":["None"]` }},
	{"spec.ipFamilyPolicy", corev1.ServiceTypeClusterIP, corev1.ServiceTypeExternalName, func(*corev1.Service) string { return `"ipFamilyPolicy":"PreferDualStack"` }},
	{"spec.ports[0].nodePort", corev1.ServiceTypeNodePort, corev1.ServiceTypeClusterIP, func(before *corev1.Service) string {
		return fmt.Sprintf(`"ports":[{"port":80,"nodePort":%d}]`, adjacentNodePort(firstNodePort(before)))
	}},
	{"spec.healthCheckNodePort", corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeNodePort, func(before *corev1.Service) string {
		return fmt.Sprintf(`"healthCheckNodePort":%d`, adjacentNodePort(before.Spec.HealthCheckNodePort))
	}},
	{"spec.allocateLoadBalancerNodePorts", corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeNodePort, func(*corev1.Service) string { return `"allocateLoadBalancerNodePorts":false` }},
	{"spec.loadBalancerClass", corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeNodePort, func(*corev1.Service) string { return `"loadBalancerClass":"service-conformance.example/other"` }},
	{"spec.externalTrafficPolicy", corev1.ServiceTypeLoadBalancer, corev1.ServiceTypeClusterIP, func(*corev1.Service) string { return `"externalTrafficPolicy":"Cluster"` }},
}

// adjacentNodePort returns a node port of the default range that differs from the given port by 1.
func adjacentNodePort(port int32) int32 {
	if port > 30000 {
		return port - 1
	}
	return port + 1
}

var _ = ginkgo.Describe("a change of the type together with a field", func() {
	for _, c := range invalidTypeChanges {
		check.It(spec.APIUpdateClearsUnchanged, "rejects a change from "+string(c.from)+" to "+string(c.to)+" that also changes "+c.field[strings.LastIndex(c.field, ".")+1:], func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, serviceOfType("a", c.from))
			fields := []string{c.field}
			if c.field == "spec.clusterIPs" {
				fields = clusterIPErrorPaths
			}
			Expect(cp.MergePatch(ctx, "a", typeChangePatch(c.from, c.to, c.change(before)))).To(check.BeInvalid(fields...))
			expectServiceUnchanged(ctx, cp, before)
			expectClusterIPInUse(ctx, cp, before.Spec.ClusterIP)
			for _, port := range []int32{firstNodePort(before), before.Spec.HealthCheckNodePort} {
				if port != 0 {
					expectNodePortReserved(ctx, cp, port)
				}
			}
		})
	}
})

// inapplicableFieldCases are fields of a new Service that do not apply to its type.
var inapplicableFieldCases = []struct {
	field string
	typ   corev1.ServiceType
	set   func(*corev1.ServiceSpec)
}{
	{"healthCheckNodePort", corev1.ServiceTypeNodePort, func(s *corev1.ServiceSpec) {
		s.ExternalTrafficPolicy, s.HealthCheckNodePort = corev1.ServiceExternalTrafficPolicyLocal, 31999
	}},
	{"healthCheckNodePort", corev1.ServiceTypeClusterIP, func(s *corev1.ServiceSpec) { s.HealthCheckNodePort = 31999 }},
	{"allocateLoadBalancerNodePorts", corev1.ServiceTypeNodePort, func(s *corev1.ServiceSpec) { s.AllocateLoadBalancerNodePorts = new(true) }},
	{"allocateLoadBalancerNodePorts", corev1.ServiceTypeClusterIP, func(s *corev1.ServiceSpec) { s.AllocateLoadBalancerNodePorts = new(false) }},
	{"loadBalancerClass", corev1.ServiceTypeNodePort, func(s *corev1.ServiceSpec) { s.LoadBalancerClass = new(unimplementedLBClass) }},
	{"loadBalancerClass", corev1.ServiceTypeClusterIP, func(s *corev1.ServiceSpec) { s.LoadBalancerClass = new(unimplementedLBClass) }},
	{"externalTrafficPolicy", corev1.ServiceTypeClusterIP, func(s *corev1.ServiceSpec) { s.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyCluster }},
}

var _ = ginkgo.Describe("a new Service", func() {
	check.It(spec.APICreateClearsNothing, "rejects a new Service with a field that does not apply to its type", func(ctx context.Context, cp *check.ControlPlane) {
		for _, c := range inapplicableFieldCases {
			name := cp.Name("a")
			svc := check.Service(name, check.OfType(c.typ), func(s *corev1.Service) { c.set(&s.Spec) })
			Expect(cp.Create(ctx, svc)).To(check.BeInvalid("spec."+c.field), "%s, type %s", c.field, c.typ)
			cp.NotStored(ctx, name)
		}
	})
})

var _ = ginkgo.Describe("a refused change of the type", func() {
	check.It(spec.APIUpdateRefusedWhole, "leaves the requested clusterIP free when a change of type is rejected for a nodePort in use", func(ctx context.Context, cp *check.ControlPlane) {
		taken := firstNodePort(cp.Arrange(ctx, check.Service("other", check.OfType(corev1.ServiceTypeNodePort))))
		before := cp.Arrange(ctx, check.Service("a", check.ExternalName(externalNameHost)))
		ip := unusedClusterIP(ctx, cp, cp.PrimaryFamily())
		patch := fmt.Sprintf(`{"spec":{"type":"NodePort","externalName":null,"clusterIP":%q,"ports":[{"port":80,"nodePort":%d}]}}`, ip, taken)
		Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid())
		expectServiceUnchanged(ctx, cp, before)
		expectClusterIPFree(ctx, cp, ip)
	})

	check.It(spec.APIUpdateRefusedWhole, "leaves the requested nodePort free when a change of type is rejected for an invalid field", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, check.Service("a"))
		port := cp.FreeNodePorts(ctx, 1)[0]
		patch := fmt.Sprintf(`{"spec":{"type":"NodePort","sessionAffinity":"Bogus","ports":[{"port":80,"nodePort":%d}]}}`, port)
		Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid())
		expectServiceUnchanged(ctx, cp, before)
		expectClusterIPInUse(ctx, cp, before.Spec.ClusterIP)
		expectNodePortFree(ctx, cp, port, "the update that requested it was rejected")
	})

	check.It(spec.APIUpdateRefusedWhole, "keeps the cluster IP and node ports allocated when a change to ExternalName is rejected", func(ctx context.Context, cp *check.ControlPlane) {
		before := cp.Arrange(ctx, serviceOfType("a", corev1.ServiceTypeLoadBalancer))
		patch := fmt.Sprintf(`{"spec":{"type":"ExternalName","externalName":%q,"sessionAffinity":"Bogus"}}`, externalNameHost)
		Expect(cp.MergePatch(ctx, "a", patch)).To(check.BeInvalid())
		expectServiceUnchanged(ctx, cp, before)
		expectClusterIPInUse(ctx, cp, before.Spec.ClusterIP)
		expectNodePortReserved(ctx, cp, firstNodePort(before))
		if cp.Claims(spec.FeatureHealthCheckNodePort) {
			expectNodePortReserved(ctx, cp, before.Spec.HealthCheckNodePort)
		}
	})
})
