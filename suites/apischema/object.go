package apischema

import (
	"context"
	"fmt"
	"net/http"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// bodyWithTypeMeta returns the JSON of a Service with one port. typeMeta is inserted verbatim, for example `"kind":"Pod",`.
func bodyWithTypeMeta(typeMeta, name string) []byte {
	return fmt.Appendf(nil, `{%s"metadata":{"name":%q},"spec":{"ports":[{"port":80}]}}`, typeMeta, name)
}

func servicesPath(cp *check.ControlPlane) string {
	return "/api/v1/namespaces/" + cp.Namespace() + "/services"
}

func postServiceJSON(ctx context.Context, cp *check.ControlPlane, body []byte, options ...check.RequestOption) check.Response {
	ginkgo.GinkgoHelper()
	return cp.Do(ctx, http.MethodPost, servicesPath(cp), "application/json", body, options...)
}

// expectNotPersisted asserts that a rejected or dry-run request has stored no Service with this name.
func expectNotPersisted(ctx context.Context, cp *check.ControlPlane, name string) {
	ginkgo.GinkgoHelper()
	expectNotFound(ctx, cp, name, "the request must not persist anything")
}

// expectNotFound asserts that no Service has this name. The last argument is the reason to give in the failure message.
func expectNotFound(ctx context.Context, cp *check.ControlPlane, name, because string) {
	ginkgo.GinkgoHelper()
	Expect(cp.Get(ctx, name)).To(check.BeRefusedWith(http.StatusNotFound, metav1.StatusReasonNotFound), "the Service must not exist because %s", because)
}

var _ = ginkgo.Describe("the type of the object", func() {
	check.It(spec.APIVersionReturned, "returns apiVersion v1 whether or not the request includes it",
		func(ctx context.Context, cp *check.ControlPlane) {
			for name, typeMeta := range sortedByKey(map[string]string{
				"sent":    `"apiVersion":"v1","kind":"Service",`,
				"omitted": ``,
			}) {
				a := postServiceJSON(ctx, cp, bodyWithTypeMeta(typeMeta, name))
				Expect(a).To(check.BeAccepted(), "apiVersion %s", name)
				Expect(a.Service, check.As("the object in the response").Got(a).Observed("%s", a.Body)).NotTo(BeNil(), "apiVersion %s: the response must be a Service: %s", name, a.Body)
				Expect(check.Field(a.Service, "apiVersion")).To(Equal("v1"), "apiVersion %s", name)
				Expect(cp.Get(ctx, name).Service).To(HaveField("TypeMeta.APIVersion", "v1"), "stored with apiVersion %s", name)
			}
		})

	check.It(spec.APIVersionUnrecognized, "rejects a Service with an unrecognized apiVersion or stores it as v1",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := postServiceJSON(ctx, cp, bodyWithTypeMeta(`"apiVersion":"v2","kind":"Service",`, "unrecognized"))
			if !a.Accepted() {
				Expect(a).To(check.BeRefused())
				cp.NotStored(ctx, "unrecognized")
				return
			}
			Expect(cp.Get(ctx, "unrecognized").Service).To(HaveField("TypeMeta.APIVersion", "v1"))
		})

	check.It(spec.APIKindInferred, "infers kind Service when a create omits kind, or rejects the request",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := postServiceJSON(ctx, cp, bodyWithTypeMeta(`"apiVersion":"v1",`, "inferred"))
			if !a.Accepted() {
				Expect(a).To(check.BeRefused())
				return
			}
			Expect(a.Service, check.As("the object in the response").Got(a).Observed("%s", a.Body)).NotTo(BeNil(), "the response must be a Service: %s", a.Body)
			Expect(cp.Get(ctx, "inferred").Service, check.As("the stored Service")).NotTo(BeNil())
		})

	check.It(spec.APIKindMatchesEndpoint, "rejects a create at the services endpoint with a kind other than Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, kind := range []string{"Pod", "Foo", "service"} {
				a := postServiceJSON(ctx, cp, bodyWithTypeMeta(`"apiVersion":"v1","kind":"`+kind+`",`, "other-kind"))
				Expect(a).To(check.BeRefused(), "kind %q", kind)
				cp.NotStored(ctx, "other-kind")
			}
		})

	check.It(spec.APIKindImmutable, "rejects an update that changes kind",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("kind"))
			for _, kind := range []string{"Pod", "Foo"} {
				a := cp.Do(ctx, http.MethodPut, cp.Path("kind"), "application/json", bodyWithTypeMeta(`"apiVersion":"v1","kind":"`+kind+`",`, "kind"))
				Expect(a).To(check.BeRefused(), "kind %q", kind)
				Expect(cp.Get(ctx, "kind").Service).NotTo(BeNil(), "the stored object must still be a Service")
			}
		})

	check.It(spec.APIKindImmutable, "keeps kind Service when a patch tries to change it",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("kind"))
			for patch, body := range sortedByKey(map[types.PatchType]string{
				types.MergePatchType:          `{"kind":"Foo"}`,
				types.JSONPatchType:           `[{"op":"replace","path":"/kind","value":"Foo"}]`,
				types.StrategicMergePatchType: `{"kind":"Foo"}`,
			}) {
				a := cp.Patch(ctx, "kind", patch, body)
				if !a.Accepted() {
					Expect(a).To(check.BeRefused(), "%s", patch)
				}
				Expect(cp.Get(ctx, "kind").Service).NotTo(BeNil(), "after %s the stored object must still be a Service", patch)
			}
		})
})

var _ = ginkgo.Describe("the spec", func() {
	check.It(spec.APISpecPreserved, "stores the fields of spec as they were set",
		func(ctx context.Context, cp *check.ControlPlane) {
			timeout, appProtocol, class := int32(120), "example.com/protocol", unimplementedLBClass
			sent := check.Service("preserved", check.OfType(corev1.ServiceTypeLoadBalancer), check.With(func(s *corev1.Service) {
				local, no := corev1.ServiceInternalTrafficPolicyLocal, false
				s.Spec.Ports = []corev1.ServicePort{
					check.Port("dns-tcp", corev1.ProtocolTCP, 53, 5353), check.Port("dns", corev1.ProtocolUDP, 53, 5354), check.Port("metrics", corev1.ProtocolTCP, 9153, 9154)}
				s.Spec.Ports[2].AppProtocol = &appProtocol
				s.Spec.Selector = map[string]string{"app": "preserved", "example.com/tier": "back"}
				s.Spec.SessionAffinity = corev1.ServiceAffinityClientIP
				s.Spec.SessionAffinityConfig = &corev1.SessionAffinityConfig{ClientIP: &corev1.ClientIPConfig{TimeoutSeconds: &timeout}}
				s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyCluster
				s.Spec.InternalTrafficPolicy = &local
				s.Spec.AllocateLoadBalancerNodePorts = &no
				s.Spec.LoadBalancerClass = &class
				s.Spec.LoadBalancerSourceRanges = []string{"192.0.2.0/24"}
				s.Spec.LoadBalancerIP = "192.0.2.1"
				s.Spec.ExternalIPs = []string{"192.0.2.2"}
				s.Spec.PublishNotReadyAddresses = true
			}))
			Expect(cp.Create(ctx, sent)).To(check.BeAccepted())
			stored := cp.Get(ctx, "preserved").Service
			Expect(stored, check.As("the stored Service")).NotTo(BeNil())
			want := sent.Spec
			// Ignore the fields that the server fills in.
			want.ClusterIP, want.ClusterIPs, want.IPFamilies, want.IPFamilyPolicy = stored.Spec.ClusterIP, stored.Spec.ClusterIPs, stored.Spec.IPFamilies, stored.Spec.IPFamilyPolicy
			Expect(check.Field(stored, "spec")).To(Equal(want))
		})

	check.It(spec.APIUpdateReplaces, "removes the optional spec fields that an update omits",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("replaced", check.With(func(s *corev1.Service) {
				s.Spec.Ports = append(s.Spec.Ports, check.Port("second", corev1.ProtocolTCP, 81, 0))
				s.Spec.Ports[0].Name = "first"
				s.Spec.ExternalIPs = []string{"192.0.2.2"}
				s.Spec.PublishNotReadyAddresses = true
			})))
			svc.Spec.Ports, svc.Spec.ExternalIPs, svc.Spec.PublishNotReadyAddresses, svc.Spec.Selector = svc.Spec.Ports[1:], nil, false, nil
			svc.Spec.ExternalTrafficPolicy = "" // invalid without externalIPs; a separate check tests that the server clears it itself
			Expect(cp.Update(ctx, svc)).To(check.BeAccepted())
			stored := cp.Get(ctx, "replaced").Service
			Expect(stored, check.As("the stored Service")).NotTo(BeNil())
			Expect(check.Field(stored, "spec.ports")).To(HaveExactElements(HaveField("Name", "second")))
			Expect(check.Field(stored, "spec.externalIPs")).To(BeEmpty())
			Expect(check.Field(stored, "spec.selector")).To(BeEmpty())
			Expect(check.Field(stored, "spec.publishNotReadyAddresses")).To(BeFalse(), "publishNotReadyAddresses is set")
		})

	check.It(spec.APIUnknownFieldDropped, "drops fields that are not in the Service schema",
		func(ctx context.Context, cp *check.ControlPlane) {
			body := []byte(`{"apiVersion":"v1","kind":"Service","metadata":{"name":"unknown"},"spec":{"unheardOf":"value","ports":[{"port":80,"unheardOf":"value"}]}}`)
			Expect(postServiceJSON(ctx, cp, body, check.FieldValidation("Ignore"))).To(check.BeAccepted())
			Expect(string(cp.Get(ctx, "unknown").Body), check.As("the stored Service").Expected("no unknown field").Observed("it has the field unheardOf")).NotTo(ContainSubstring("unheardOf"))
			Expect(cp.MergePatch(ctx, "unknown", `{"spec":{"unheardOf":"value"}}`, check.FieldValidation("Ignore"))).To(check.BeAccepted())
			Expect(string(cp.Get(ctx, "unknown").Body), check.As("the stored Service").Expected("no unknown field").Observed("it has the field unheardOf")).NotTo(ContainSubstring("unheardOf"))
		})
})

var _ = ginkgo.Describe("the status", func() {
	const ingress = "192.0.2.7"
	// balancer returns a LoadBalancer Service, the only type on which status.loadBalancer may be set.
	balancer := func(name string) *corev1.Service {
		return check.Service(name, check.OfType(corev1.ServiceTypeLoadBalancer), check.With(func(s *corev1.Service) {
			no, class := false, unimplementedLBClass
			s.Spec.AllocateLoadBalancerNodePorts, s.Spec.LoadBalancerClass, s.Spec.Selector = &no, &class, nil // keeps controllers from writing the status
		}))
	}
	withIngress := func(svc *corev1.Service) *corev1.Service {
		svc = svc.DeepCopy()
		svc.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: ingress}}
		return svc
	}
	const statusPatch = `{"status":{"loadBalancer":{"ingress":[{"ip":"` + ingress + `"}]}}}`
	ingressOf := func(ctx context.Context, cp *check.ControlPlane, name string) []corev1.LoadBalancerIngress {
		ginkgo.GinkgoHelper()
		svc := cp.Get(ctx, name).Service
		Expect(svc, check.As("the stored Service")).NotTo(BeNil())
		return svc.Status.LoadBalancer.Ingress
	}

	check.It(spec.APIStatusIgnored, "ignores status when a Service is created",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Create(ctx, withIngress(balancer("status")))).To(check.BeAccepted())
			Expect(ingressOf(ctx, cp, "status"), check.As("status.loadBalancer.ingress of Service status")).To(BeEmpty())
		})

	check.It(spec.APIStatusIgnored, "ignores status in an update of the Service itself",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, balancer("status"))
			Expect(cp.Update(ctx, withIngress(svc))).To(check.BeAccepted())
			Expect(ingressOf(ctx, cp, "status"), check.As("status.loadBalancer.ingress of Service status")).To(BeEmpty())
		})

	check.It(spec.APIStatusIgnored, "ignores status in a patch of the Service itself",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, balancer("status"))
			for _, patch := range []types.PatchType{types.MergePatchType, types.StrategicMergePatchType} {
				Expect(cp.Patch(ctx, "status", patch, statusPatch)).To(check.BeAccepted(), "%s", patch)
				Expect(ingressOf(ctx, cp, "status"), check.As("status.loadBalancer.ingress of Service status")).To(BeEmpty(), "%s", patch)
			}
		})

	check.It(spec.APIStatusStored, "stores status from an update of the status subresource",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, balancer("status"))
			Expect(cp.UpdateStatus(ctx, withIngress(svc))).To(check.BeAccepted())
			Expect(ingressOf(ctx, cp, "status"), check.As("status.loadBalancer.ingress of Service status")).To(HaveExactElements(HaveField("IP", ingress)))
		})

	check.It(spec.APIStatusStored, "stores status from a patch of the status subresource",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, balancer("status"))
			Expect(cp.PatchStatus(ctx, "status", statusPatch)).To(check.BeAccepted())
			Expect(ingressOf(ctx, cp, "status"), check.As("status.loadBalancer.ingress of Service status")).To(HaveExactElements(HaveField("IP", ingress)))
		})

	check.It(spec.APIStatusKeepsSpec, "ignores spec in an update or patch of the status subresource",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, balancer("status"))
			before := svc.Spec.DeepCopy()
			svc.Spec.Selector, svc.Spec.Ports[0].Port = map[string]string{"app": "other"}, 8080
			Expect(cp.UpdateStatus(ctx, svc)).To(check.BeAccepted())
			Expect(cp.Get(ctx, "status").Service).To(HaveField("Spec", *before), "after a status update")
			Expect(cp.PatchStatus(ctx, "status", `{"spec":{"selector":{"app":"other"}}}`)).To(check.BeAccepted())
			Expect(cp.Get(ctx, "status").Service).To(HaveField("Spec", *before), "after a status patch")
		})

	check.It(spec.APISpecKeepsStatus, "keeps status when an update changes spec",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, balancer("status"))
			patched := cp.PatchStatus(ctx, "status", statusPatch)
			Expect(patched).To(check.BeAccepted())
			svc.ResourceVersion, svc.Spec.Selector = patched.Service.ResourceVersion, map[string]string{"app": "other"}
			svc.Status = corev1.ServiceStatus{}
			Expect(cp.Update(ctx, svc)).To(check.BeAccepted())
			Expect(ingressOf(ctx, cp, "status"), check.As("status.loadBalancer.ingress of Service status")).To(HaveExactElements(HaveField("IP", ingress)))
		})

	check.It(spec.APIStatusMetadata, "stores labels and annotations from a patch of the status subresource",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("status"))
			Expect(cp.PatchStatus(ctx, "status", `{"metadata":{"labels":{"a":"b"},"annotations":{"c":"d"}}}`)).To(check.BeAccepted())
			stored := cp.Get(ctx, "status").Service
			Expect(stored, check.As("the stored Service")).NotTo(BeNil())
			Expect(check.Field(stored, "metadata.labels")).To(HaveKeyWithValue("a", "b"))
			Expect(check.Field(stored, "metadata.annotations")).To(HaveKeyWithValue("c", "d"))
		})
})

// conditionPatch is a status patch that sets a condition, which is valid for a Service of any type.
const conditionPatch = `{"status":{"conditions":[{"type":"example.com/Tested","status":"True","reason":"Tested","message":"","lastTransitionTime":"2020-01-01T00:00:00Z"}]}}`
