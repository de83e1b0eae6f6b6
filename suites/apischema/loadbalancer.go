package apischema

import (
	"context"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/writeplan"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
)

const (
	allocateNodePortsPath = "spec.allocateLoadBalancerNodePorts"
	loadBalancerClassPath = "spec.loadBalancerClass"
)

var clusterIPAndNodePortTypes = []corev1.ServiceType{corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort}

func withAllocateNodePorts(allocate bool) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.AllocateLoadBalancerNodePorts = new(allocate) })
}

func withBalancerClass(class string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.LoadBalancerClass = new(class) })
}

func withSourceRanges(ranges ...string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { s.Spec.LoadBalancerSourceRanges = ranges })
}

func expectSourceRangesRejected(ctx context.Context, cp *check.ControlPlane, values ...string) {
	ginkgo.GinkgoHelper()
	for _, value := range values {
		a := cp.Create(ctx, check.Service(cp.Name("ranges"), asLoadBalancer(), withSourceRanges(value)))
		// Accept several field paths: kube-apiserver spells the field with a capital L, and older versions omit the index.
		Expect(a).To(check.BeInvalid("spec.loadBalancerSourceRanges[0]", "spec.LoadBalancerSourceRanges[0]", "spec.LoadBalancerSourceRanges"), "loadBalancerSourceRanges entry %q", value)
	}
}

// expectTypeChangeAccepted asserts that a change from LoadBalancer to type kind was accepted, although the client did not clear the
// LoadBalancer-only field at path. If the server rejects only other fields, the check is inconclusive, because separate requirements cover them.
func expectTypeChangeAccepted(a check.Response, path string, kind corev1.ServiceType) {
	ginkgo.GinkgoHelper()
	if fields := a.Fields(); len(fields) > 0 && !slices.Contains(fields, path) {
		check.Abort("the change to type %s was rejected because of %s, so %s could not be tested: %s", kind, strings.Join(fields, ", "), path, a)
	}
	Expect(a).To(check.BeAccepted(), "to type %s", kind)
}

var _ = ginkgo.Describe("allocateLoadBalancerNodePorts", func() {
	check.It(spec.APILoadBalancerNodePortsDefault, "defaults allocateLoadBalancerNodePorts to true and allocates node ports", check.Claiming(spec.FeatureNodePort), func(ctx context.Context, cp *check.ControlPlane) {
		a := cp.Create(ctx, check.Service("balanced", withNodePorts(0, 0), asLoadBalancer()))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.allocateLoadBalancerNodePorts")).To(HaveValue(BeTrue()), "allocateLoadBalancerNodePorts is true")
		expectNodePortsAllocated(cp, a.Service)
	})

	check.It(spec.APILoadBalancerNodePortsDefault, "resets allocateLoadBalancerNodePorts to true when a patch sets it to null", check.Claiming(spec.FeatureNodePort), func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("balanced", withNodePorts(0, 0), asLoadBalancer(), withAllocateNodePorts(false)))
		a := cp.MergePatch(ctx, "balanced", `{"spec":{"allocateLoadBalancerNodePorts":null}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.allocateLoadBalancerNodePorts")).To(HaveValue(BeTrue()), "allocateLoadBalancerNodePorts is true")
		expectNodePortsAllocated(cp, a.Service)
	})

	check.It(spec.APILoadBalancerNodePortsDisabled, "allocates no node ports when allocateLoadBalancerNodePorts is false", func(ctx context.Context, cp *check.ControlPlane) {
		a := cp.Create(ctx, check.Service("balanced", withNodePorts(0, 0), asLoadBalancer(), withAllocateNodePorts(false)))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.allocateLoadBalancerNodePorts")).To(HaveValue(BeFalse()), "allocateLoadBalancerNodePorts is true")
		for _, p := range a.Service.Spec.Ports {
			Expect(p.NodePort).To(BeZero(), "the node port of port %d", p.Port)
		}
	})

	check.It(spec.APILoadBalancerNodePortsExplicit, "assigns a requested nodePort whether allocateLoadBalancerNodePorts is true or false", func(ctx context.Context, cp *check.ControlPlane) {
		ports := cp.FreeNodePorts(ctx, 2)
		for i, allocate := range []bool{false, true} {
			a := cp.Create(ctx, check.Service(cp.Name("balanced"), withNodePorts(0, ports[i]), asLoadBalancer(), withAllocateNodePorts(allocate)))
			Expect(a).To(check.BeAccepted(), "allocateLoadBalancerNodePorts %t", allocate)
			Expect(check.Field(a.Service, "spec.ports[1].nodePort")).To(Equal(ports[i]), "allocateLoadBalancerNodePorts %t", allocate)
			Expect(a.Service.Spec.Ports[0].NodePort != 0, check.As("whether spec.ports[0].nodePort is allocated, with allocateLoadBalancerNodePorts %t", allocate).Got(a)).To(Equal(allocate), "a node port in addition to the requested one, with allocateLoadBalancerNodePorts %t", allocate)
		}
		expectNodePortInUse(ctx, cp, ports[0], "a LoadBalancer Service uses it")
	})

	check.It(spec.APILoadBalancerNodePortsRemoved, "releases the node ports that an update removes while allocateLoadBalancerNodePorts is false",
		writeplan.Of(plan.Case{Kind: plan.LoadBalancer, Change: plan.RemoveNodePorts, Verb: plan.Update, Static: true})...)

	check.It(spec.APILoadBalancerNodePortsDisabledLater, "keeps existing node ports when allocateLoadBalancerNodePorts changes to false", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("balanced", asLoadBalancer()))
		a := cp.MergePatch(ctx, "balanced", `{"spec":{"allocateLoadBalancerNodePorts":false}}`)
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.ports")).To(Equal(svc.Spec.Ports))
	})

	check.It(spec.APILoadBalancerNodePortsType, "rejects allocateLoadBalancerNodePorts on a ClusterIP or NodePort Service", func(ctx context.Context, cp *check.ControlPlane) {
		for _, kind := range clusterIPAndNodePortTypes {
			for _, allocate := range []bool{false, true} {
				a := cp.Create(ctx, check.Service(cp.Name("other"), check.OfType(kind), withAllocateNodePorts(allocate)))
				Expect(a).To(check.BeInvalid(allocateNodePortsPath), "type %s, allocateLoadBalancerNodePorts %t", kind, allocate)
			}
		}
	})

	check.It(spec.APILoadBalancerNodePortsCleared, "clears allocateLoadBalancerNodePorts on a change to type ClusterIP or NodePort", func(ctx context.Context, cp *check.ControlPlane) {
		for _, kind := range clusterIPAndNodePortTypes {
			svc := cp.Arrange(ctx, check.Service(cp.Name("balanced"), asLoadBalancer()))
			a := cp.MergePatch(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":null,"type":"`+string(kind)+`"}}`)
			expectTypeChangeAccepted(a, allocateNodePortsPath, kind)
			Expect(check.Field(a.Service, "spec.allocateLoadBalancerNodePorts")).To(BeNil(), "to type %s", kind)
		}
	})
})

var _ = ginkgo.Describe("loadBalancerClass", func() {
	check.It(spec.APILoadBalancerClassMeaning, "stores loadBalancerClass as it was set", func(ctx context.Context, cp *check.ControlPlane) {
		// A server that drops the class could provision a real load balancer. Where the suite guards against that, it would block the
		// real create below, so test with a dry run first.
		if cp.Guarded() && cp.Claims(spec.FeatureDryRun) {
			a := cp.Create(ctx, check.Service("classified", asLoadBalancer()), check.DryRun())
			Expect(a).To(check.BeAccepted())
			Expect(check.Field(a.Service, "spec.loadBalancerClass")).To(HaveValue(Equal(unimplementedLBClass)))
		}
		svc := cp.Arrange(ctx, check.Service("classified", asLoadBalancer()))
		Expect(check.Field(getStoredService(ctx, cp, svc.Name), "spec.loadBalancerClass")).To(HaveValue(Equal(unimplementedLBClass)))
	})

	check.It(spec.APILoadBalancerClassMeaning, "leaves loadBalancerClass unset by default", func(ctx context.Context, cp *check.ControlPlane) {
		check.NeedUnrestricted(environment.DefaultClass)
		a := cp.Create(ctx, check.Service("unclassified", check.OfType(corev1.ServiceTypeLoadBalancer)), check.DryRun())
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.loadBalancerClass")).To(BeNil())
	})

	check.It(spec.APILoadBalancerClassSyntax, "accepts a loadBalancerClass that has the syntax of a label key", func(ctx context.Context, cp *check.ControlPlane) {
		for _, class := range []string{"internal-vip", "example.com/internal-vip", "UPPER", "a_b.c", strings.Repeat("a", 63)} {
			a := cp.Create(ctx, check.Service(cp.Name("class"), asLoadBalancer(), withBalancerClass(class)), check.DryRun())
			Expect(a).To(check.BeAccepted(), "loadBalancerClass %q", class)
		}
	})

	check.It(spec.APILoadBalancerClassSyntax, "rejects a loadBalancerClass that does not have the syntax of a label key", func(ctx context.Context, cp *check.ControlPlane) {
		for _, class := range []string{"", "a b", "/x", "a/", "a/b/c", "Upper.com/x", "-a", strings.Repeat("a", 64)} {
			if class == "" && check.Restricted(environment.DefaultClass) {
				continue
			}
			a := cp.Create(ctx, check.Service(cp.Name("class"), asLoadBalancer(), withBalancerClass(class)))
			Expect(a).To(check.BeInvalid(loadBalancerClassPath), "loadBalancerClass %q", class)
		}
	})

	check.It(spec.APILoadBalancerClassType, "rejects loadBalancerClass on a ClusterIP or NodePort Service", func(ctx context.Context, cp *check.ControlPlane) {
		for _, kind := range clusterIPAndNodePortTypes {
			a := cp.Create(ctx, check.Service(cp.Name("other"), check.OfType(kind), withBalancerClass(unimplementedLBClass)))
			Expect(a).To(check.BeInvalid(loadBalancerClassPath), "type %s", kind)
		}
	})

	check.It(spec.APILoadBalancerClassWhenSet, "accepts loadBalancerClass in an update that changes the type to LoadBalancer", func(ctx context.Context, cp *check.ControlPlane) {
		for _, kind := range clusterIPAndNodePortTypes {
			svc := cp.Arrange(ctx, check.Service(cp.Name("becoming"), check.OfType(kind)))
			a := cp.MergePatch(ctx, svc.Name, `{"spec":{"type":"LoadBalancer","loadBalancerClass":"`+unimplementedLBClass+`"}}`)
			Expect(a).To(check.BeAccepted(), "from type %s", kind)
			Expect(check.Field(a.Service, "spec.loadBalancerClass")).To(HaveValue(Equal(unimplementedLBClass)), "from type %s", kind)
		}
	})

	check.It(spec.APILoadBalancerClassWhenSet, "rejects adding loadBalancerClass to an existing LoadBalancer Service", check.LoadBalancers(1), func(ctx context.Context, cp *check.ControlPlane) {
		check.NeedUnrestricted(environment.DefaultClass)
		svc := cp.Arrange(ctx, check.Service("balanced", check.OfType(corev1.ServiceTypeLoadBalancer)))
		a := cp.MergePatch(ctx, svc.Name, `{"spec":{"loadBalancerClass":"`+unimplementedLBClass+`"}}`)
		Expect(a).To(check.BeInvalid(loadBalancerClassPath))
		Expect(check.Field(getStoredService(ctx, cp, svc.Name), "spec.loadBalancerClass")).To(BeNil())
	})

	check.It(spec.APILoadBalancerClassImmutable, "rejects changing or removing the loadBalancerClass of a LoadBalancer Service", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("balanced", asLoadBalancer()))
		for _, class := range []string{`"service-conformance.example/other"`, `null`} {
			a := cp.MergePatch(ctx, svc.Name, `{"spec":{"loadBalancerClass":`+class+`}}`)
			if class == `null` && a.Accepted() && a.Service.Spec.LoadBalancerClass != nil && check.Restricted(environment.DefaultClass) {
				continue // admission control has set the default class again
			}
			Expect(a).To(check.BeInvalid(loadBalancerClassPath), "changing loadBalancerClass to %s", class)
		}
		expectServiceUnchanged(ctx, cp, svc)
	})

	check.It(spec.APILoadBalancerClassCleared, "clears loadBalancerClass on a change to type ClusterIP or NodePort", func(ctx context.Context, cp *check.ControlPlane) {
		for _, kind := range clusterIPAndNodePortTypes {
			svc := cp.Arrange(ctx, check.Service(cp.Name("balanced"), asLoadBalancer()))
			a := cp.MergePatch(ctx, svc.Name, `{"spec":{"externalTrafficPolicy":null,"type":"`+string(kind)+`"}}`)
			expectTypeChangeAccepted(a, loadBalancerClassPath, kind)
			Expect(check.Field(a.Service, "spec.loadBalancerClass")).To(BeNil(), "to type %s", kind)
		}
	})
})

var _ = ginkgo.Describe("other fields of a load balancer", func() {
	check.It(spec.APILoadBalancerIP, "stores loadBalancerIP as it was set", func(ctx context.Context, cp *check.ControlPlane) {
		svc := check.Service("balanced", asLoadBalancer())
		svc.Spec.LoadBalancerIP = "192.0.2.10"
		Expect(cp.Create(ctx, svc)).To(check.BeAccepted())
		Expect(check.Field(getStoredService(ctx, cp, svc.Name), "spec.loadBalancerIP")).To(Equal("192.0.2.10"))
	})

	check.It(spec.APILoadBalancerSourceRanges, "accepts IPv4 and IPv6 CIDRs in loadBalancerSourceRanges", func(ctx context.Context, cp *check.ControlPlane) {
		a := cp.Create(ctx, check.Service("ranges", asLoadBalancer(), withSourceRanges("10.0.0.0/8", " 192.0.2.0/24 ", "2001:db8::/32", "0.0.0.0/0")))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.loadBalancerSourceRanges")).To(HaveLen(4))
	})

	check.It(spec.APILoadBalancerSourceRanges, "rejects loadBalancerSourceRanges that are not CIDRs", func(ctx context.Context, cp *check.ControlPlane) {
		expectSourceRangesRejected(ctx, cp, "10.0.0.1", "10.0.0.0/33", "2001:db8::/129", "anywhere", "")
	})

	check.It(spec.APILoadBalancerSourceRangesStrict, "rejects loadBalancerSourceRanges with host bits, leading zeros or IPv4-mapped IPv6 addresses", func(ctx context.Context, cp *check.ControlPlane) {
		expectSourceRangesRejected(ctx, cp, "10.0.0.1/8", "010.0.0.0/8", "::ffff:10.0.0.0/104")
	})

	check.It(spec.APILoadBalancerSourceRangesType, "rejects loadBalancerSourceRanges on a ClusterIP or NodePort Service", func(ctx context.Context, cp *check.ControlPlane) {
		for _, kind := range clusterIPAndNodePortTypes {
			a := cp.Create(ctx, check.Service(cp.Name("other"), check.OfType(kind), withSourceRanges("10.0.0.0/8")))
			Expect(a).To(check.BeInvalid("spec.loadBalancerSourceRanges", "spec.LoadBalancerSourceRanges"), "type %s", kind)
		}
	})

	check.It(spec.APILoadBalancerMixedProtocols, "accepts a LoadBalancer Service with ports of different protocols", func(ctx context.Context, cp *check.ControlPlane) {
		ports := []corev1.ServicePort{check.Port("http", corev1.ProtocolTCP, 80, 0), check.Port("quic", corev1.ProtocolUDP, 443, 0)}
		if !cp.InUse() && cp.Claims(spec.FeatureSCTP) {
			ports = append(ports, check.Port("signal", corev1.ProtocolSCTP, 2905, 0))
		}
		a := cp.Create(ctx, check.Service("mixed", asLoadBalancer(), check.WithPorts(ports...)))
		Expect(a).To(check.BeAccepted())
	})
})
