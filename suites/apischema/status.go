package apischema

import (
	"context"
	"encoding/json"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const statusIngressPath = "status.loadBalancer.ingress"

func patchIngress(ctx context.Context, cp *check.ControlPlane, name, ingress string) check.Response {
	ginkgo.GinkgoHelper()
	return cp.PatchStatus(ctx, name, `{"status":{"loadBalancer":{"ingress":`+ingress+`}}}`)
}

func patchConditions(ctx context.Context, cp *check.ControlPlane, name, conditions string) check.Response {
	ginkgo.GinkgoHelper()
	return cp.PatchStatus(ctx, name, `{"status":{"conditions":`+conditions+`}}`)
}

func storedIngress(ctx context.Context, cp *check.ControlPlane, name string) []corev1.LoadBalancerIngress {
	ginkgo.GinkgoHelper()
	return getStoredService(ctx, cp, name).Status.LoadBalancer.Ingress
}

// expectIngressRejected asserts that each ingress entry is rejected with an error on the given field, and that none is stored.
func expectIngressRejected(ctx context.Context, cp *check.ControlPlane, field string, ingress ...string) {
	ginkgo.GinkgoHelper()
	cp.Arrange(ctx, check.Service("balanced", asUnmanagedLoadBalancer))
	for _, i := range ingress {
		Expect(patchIngress(ctx, cp, "balanced", `[`+i+`]`)).To(check.BeInvalid(statusIngressPath+"[0]."+field), "status.loadBalancer.ingress entry %s", i)
	}
	Expect(storedIngress(ctx, cp, "balanced"), check.As("status.loadBalancer.ingress of Service balanced")).To(BeEmpty())
}

func expectIngressAccepted(ctx context.Context, cp *check.ControlPlane, ingress ...string) {
	ginkgo.GinkgoHelper()
	cp.Arrange(ctx, check.Service("balanced", asUnmanagedLoadBalancer))
	for _, i := range ingress {
		a := patchIngress(ctx, cp, "balanced", `[`+i+`]`)
		Expect(a).To(check.BeAccepted(), "status.loadBalancer.ingress entry %s", i)
		Expect(check.Field(a.Service, "status.loadBalancer.ingress")).To(HaveLen(1), "status.loadBalancer.ingress entry %s", i)
	}
}

var _ = ginkgo.Describe("conditions", func() {
	check.It(spec.APIStatusConditions, "stores status.conditions as they were written", func(ctx context.Context, cp *check.ControlPlane) {
		types := []check.ServiceOption{check.OfType(corev1.ServiceTypeClusterIP)}
		if cp.Claims(spec.FeatureLoadBalancer) {
			types = append(types, asUnmanagedLoadBalancer)
		}
		for _, o := range types {
			svc := cp.Arrange(ctx, check.Service(cp.Name("service"), o))
			svc.Status.Conditions = []metav1.Condition{
				{Type: "example.com/Ready", Status: metav1.ConditionFalse, Reason: "NoCapacity", Message: "wait", ObservedGeneration: 3,
					LastTransitionTime: metav1.NewTime(time.Unix(1700000000, 0))},
				{Type: "Degraded", Status: metav1.ConditionUnknown, Reason: "Unobserved", LastTransitionTime: metav1.NewTime(time.Unix(1700000001, 0))},
			}
			Expect(cp.UpdateStatus(ctx, svc)).To(check.BeAccepted(), "type %s", svc.Spec.Type)
			stored := getStoredService(ctx, cp, svc.Name)
			Expect(toJSON(stored.Status.Conditions), check.As("status.conditions of Service %s", svc.Name)).To(Equal(toJSON(svc.Status.Conditions)), "type %s", svc.Spec.Type)
		}
	})

	check.It(spec.APIStatusConditionFields, "rejects a status condition with a missing required field or an invalid status", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("service"))
		for _, condition := range []string{
			`{"status":"True","reason":"Up","message":"","lastTransitionTime":"2023-11-14T22:13:20Z"}`,
			`{"type":"Ready","reason":"Up","message":"","lastTransitionTime":"2023-11-14T22:13:20Z"}`,
			`{"type":"Ready","status":"Maybe","reason":"Up","message":"","lastTransitionTime":"2023-11-14T22:13:20Z"}`,
			`{"type":"Ready","status":"True","message":"","lastTransitionTime":"2023-11-14T22:13:20Z"}`,
			`{"type":"Ready","status":"True","reason":"Up","message":""}`,
		} {
			Expect(patchConditions(ctx, cp, svc.Name, `[`+condition+`]`)).To(check.BeInvalid(), "condition %s", condition)
		}
		Expect(check.Field(getStoredService(ctx, cp, svc.Name), "status.conditions")).To(BeEmpty())
	})

	check.It(spec.APIStatusConditionTypes, "rejects or deduplicates status conditions of the same type", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("service"))
		const condition = `{"type":"Ready","status":"True","reason":"Up","message":"","lastTransitionTime":"2023-11-14T22:13:20Z"}`
		if a := patchConditions(ctx, cp, svc.Name, `[`+condition+`,`+condition+`]`); !a.Accepted() {
			Expect(a).To(check.BeRefused())
			return
		}
		Expect(check.Field(getStoredService(ctx, cp, svc.Name), "status.conditions")).To(HaveLen(1))
	})
})

// toJSON marshals value for a comparison. metav1.Time is marshaled in UTC, so equal instants in different time zones compare equal.
func toJSON(value any) string {
	text, err := json.Marshal(value)
	check.Must(err)
	return string(text)
}

var _ = ginkgo.Describe("ingress points", func() {
	check.It(spec.APIStatusLoadBalancerType, "rejects status.loadBalancer.ingress on a Service that is not of type LoadBalancer", func(ctx context.Context, cp *check.ControlPlane) {
		for _, o := range []check.ServiceOption{
			check.OfType(corev1.ServiceTypeClusterIP), check.OfType(corev1.ServiceTypeNodePort), check.ExternalName("example.com"),
		} {
			svc := cp.Arrange(ctx, check.Service(cp.Name("other"), o))
			Expect(patchIngress(ctx, cp, svc.Name, `[{"ip":"192.0.2.10"}]`)).To(check.BeInvalid(statusIngressPath), "type %s", svc.Spec.Type)
			Expect(storedIngress(ctx, cp, svc.Name), check.As("status.loadBalancer.ingress of Service %s", svc.Name)).To(BeEmpty(), "type %s", svc.Spec.Type)
		}
	})

	check.It(spec.APIStatusIngress, "stores status.loadBalancer.ingress as it was written", check.Versions(">=1.30"), func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("balanced", asUnmanagedLoadBalancer))
		svc.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{
			{IP: "192.0.2.10", IPMode: new(corev1.LoadBalancerIPModeVIP)},
			{Hostname: "lb.example.com"},
			{IP: "2001:db8::10", IPMode: new(corev1.LoadBalancerIPModeProxy), Hostname: "both.example.com"},
		}
		if cp.InUse() { // on a cluster with real workloads, use only the primary IP family, as the other could crash a faulty proxy
			ingress := svc.Status.LoadBalancer.Ingress
			if cp.PrimaryFamily() == corev1.IPv4Protocol {
				ingress[2].IP = "192.0.2.11"
			} else {
				ingress[0].IP = "2001:db8::11"
			}
		}
		Expect(cp.UpdateStatus(ctx, svc)).To(check.BeAccepted())
		Expect(storedIngress(ctx, cp, svc.Name), check.As("status.loadBalancer.ingress of Service %s", svc.Name)).To(Equal(svc.Status.LoadBalancer.Ingress))
	})

	check.It(spec.APIStatusLoadBalancerCleared, "clears status.loadBalancer.ingress on a change to type ClusterIP or NodePort", func(ctx context.Context, cp *check.ControlPlane) {
		for _, kind := range clusterIPAndNodePortTypes {
			svc := cp.Arrange(ctx, check.Service(cp.Name("balanced"), asUnmanagedLoadBalancer))
			Expect(patchIngress(ctx, cp, svc.Name, `[{"ip":"192.0.2.10"}]`)).To(check.BeAccepted())
			Expect(cp.MergePatch(ctx, svc.Name, `{"spec":{"type":"`+string(kind)+`"}}`)).To(check.BeAccepted(), "to type %s", kind)
			Expect(storedIngress(ctx, cp, svc.Name), check.As("status.loadBalancer.ingress of Service %s", svc.Name)).To(BeEmpty(), "to type %s", kind)
		}
	})

	check.It(spec.APIStatusIngressHostname, "accepts a DNS name as hostname in status.loadBalancer.ingress", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressAccepted(ctx, cp, `{"hostname":"lb.example.com"}`, `{"hostname":"1-a.example"}`)
	})

	check.It(spec.APIStatusIngressHostname, "rejects a hostname in status.loadBalancer.ingress that is an IP address or not a DNS name", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressRejected(ctx, cp, "hostname", `{"hostname":"192.0.2.10"}`, `{"hostname":"2001:db8::10"}`, `{"hostname":"LB.example.com"}`,
			`{"hostname":"l_b.example.com"}`, `{"hostname":"-lb.example.com"}`, `{"hostname":"lb..example.com"}`)
	})

	check.It(spec.APIStatusIngressIP, "accepts an IPv4 or IPv6 address as ip in status.loadBalancer.ingress", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressAccepted(ctx, cp, `{"ip":"192.0.2.10"}`, `{"ip":"2001:db8::10"}`)
	})

	check.It(spec.APIStatusIngressIP, "rejects an ip in status.loadBalancer.ingress that is not an IP address", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressRejected(ctx, cp, "ip", `{"ip":"lb.example.com"}`, `{"ip":"192.0.2.0/24"}`, `{"ip":"192.0.2.256"}`)
	})

	check.It(spec.APIStatusIngressIPStrict, "rejects an ip in status.loadBalancer.ingress with leading zeros or in IPv4-mapped IPv6 form", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressRejected(ctx, cp, "ip", `{"ip":"192.0.02.10"}`, `{"ip":"::ffff:192.0.2.10"}`)
	})
})

var _ = ginkgo.Describe("the IP mode of an ingress point", func() {
	check.It(spec.APIStatusIngressIPMode, "rejects ipMode without ip in status.loadBalancer.ingress", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressRejected(ctx, cp, "ipMode", `{"ipMode":"VIP"}`, `{"hostname":"lb.example.com","ipMode":"Proxy"}`)
	})

	check.It(spec.APIStatusIngressIPModeValues, "accepts ipMode VIP and Proxy in status.loadBalancer.ingress", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressAccepted(ctx, cp, `{"ip":"192.0.2.10","ipMode":"VIP"}`, `{"ip":"192.0.2.10","ipMode":"Proxy"}`)
	})

	check.It(spec.APIStatusIngressIPModeValues, "rejects an ipMode other than VIP or Proxy in status.loadBalancer.ingress", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressRejected(ctx, cp, "ipMode", `{"ip":"192.0.2.10","ipMode":"vip"}`, `{"ip":"192.0.2.10","ipMode":""}`, `{"ip":"192.0.2.10","ipMode":"DSR"}`)
	})

	check.It(spec.APIStatusIngressIPModeDefault, "defaults ipMode to VIP only for status.loadBalancer.ingress entries with an ip", func(ctx context.Context, cp *check.ControlPlane) {
		cp.Arrange(ctx, check.Service("balanced", asUnmanagedLoadBalancer))
		Expect(patchIngress(ctx, cp, "balanced", `[{"ip":"192.0.2.10"},{"hostname":"lb.example.com"}]`)).To(check.BeAccepted())
		stored := storedIngress(ctx, cp, "balanced")
		Expect(stored, check.As("status.loadBalancer.ingress")).To(HaveLen(2))
		Expect(stored[0].IPMode, check.As("status.loadBalancer.ingress[0].ipMode, of an entry with an ip")).To(HaveValue(Equal(corev1.LoadBalancerIPModeVIP)), "with an IP")
		Expect(stored[1].IPMode, check.As("status.loadBalancer.ingress[1].ipMode, of an entry with only a hostname")).To(BeNil(), "with a hostname only")
	})
})

var _ = ginkgo.Describe("the ports of an ingress point", func() {
	check.It(spec.APIStatusIngressPorts, "stores the ports of status.loadBalancer.ingress as they were written", func(ctx context.Context, cp *check.ControlPlane) {
		svc := cp.Arrange(ctx, check.Service("balanced", asUnmanagedLoadBalancer))
		svc.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{Hostname: "lb.example.com", Ports: []corev1.PortStatus{
			{Port: 80, Protocol: corev1.ProtocolTCP},
			{Port: 80, Protocol: corev1.ProtocolUDP, Error: new("MixedProtocolNotSupported")},
		}}}
		Expect(cp.UpdateStatus(ctx, svc)).To(check.BeAccepted())
		Expect(storedIngress(ctx, cp, svc.Name), check.As("status.loadBalancer.ingress of Service %s", svc.Name)).To(Equal(svc.Status.LoadBalancer.Ingress))
	})

	check.It(spec.APIStatusIngressPortRequired, "rejects a load balancer port status without a port number", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressRejected(ctx, cp, "ports[0].port", `{"ip":"192.0.2.10","ports":[{"protocol":"TCP"}]}`)
	})

	check.It(spec.APIStatusIngressPortRequired, "rejects a load balancer port status without a protocol", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressRejected(ctx, cp, "ports[0].protocol", `{"ip":"192.0.2.10","ports":[{"port":80}]}`)
	})

	check.It(spec.APIStatusIngressPortProtocol, "accepts TCP, UDP and SCTP as the protocol of a load balancer port status", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressAccepted(ctx, cp, `{"ip":"192.0.2.10","ports":[{"port":80,"protocol":"TCP"},{"port":80,"protocol":"UDP"},{"port":80,"protocol":"SCTP"}]}`)
	})

	check.It(spec.APIStatusIngressPortProtocol, "rejects a load balancer port status with a protocol other than TCP, UDP or SCTP", func(ctx context.Context, cp *check.ControlPlane) {
		expectIngressRejected(ctx, cp, "ports[0].protocol", `{"ip":"192.0.2.10","ports":[{"port":80,"protocol":"ICMP"}]}`, `{"ip":"192.0.2.10","ports":[{"port":80,"protocol":"tcp"}]}`)
	})

	check.It(spec.APIStatusIngressPortError, "accepts a CamelCase error, with or without a domain prefix, in a load balancer port status", func(ctx context.Context, cp *check.ControlPlane) {
		for _, e := range []string{"MixedProtocolNotSupported", "foo.example.com/CamelCase"} {
			name := cp.Name("balanced")
			cp.Arrange(ctx, check.Service(name, asUnmanagedLoadBalancer))
			Expect(patchIngress(ctx, cp, name, `[{"ip":"192.0.2.10","ports":[{"port":80,"protocol":"TCP","error":"`+e+`"}]}]`)).To(check.BeAccepted(), "error %q", e)
			Expect(storedIngress(ctx, cp, name), check.As("status.loadBalancer.ingress of Service %s", name)).To(HaveExactElements(HaveField("Ports", HaveExactElements(HaveField("Error", HaveValue(Equal(e)))))))
		}
	})

	check.It(spec.APIStatusIngressPortErrorSyntax, "rejects a malformed error value in a load balancer port status", func(ctx context.Context, cp *check.ControlPlane) {
		for _, e := range []string{"", "not camel case !!", "Foo.example.com/CamelCase", "a/b/C"} {
			name := cp.Name("balanced")
			cp.Arrange(ctx, check.Service(name, asUnmanagedLoadBalancer))
			a := patchIngress(ctx, cp, name, `[{"ip":"192.0.2.10","ports":[{"port":80,"protocol":"TCP","error":"`+e+`"}]}]`)
			Expect(a).To(check.BeInvalid(statusIngressPath+"[0].ports[0].error"), "error %q", e)
		}
	})
})

// asUnmanagedLoadBalancer makes a LoadBalancer Service whose status only the check writes. It has no selector, because
// k3s empties the status whenever an EndpointSlice of the Service changes.
func asUnmanagedLoadBalancer(s *corev1.Service) {
	asLoadBalancer()(s)
	s.Spec.Selector = nil
}
