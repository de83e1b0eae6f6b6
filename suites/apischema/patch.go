package apischema

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// portSummary holds the fields of a port that the patch checks compare.
type portSummary struct {
	Name       string
	Protocol   corev1.Protocol
	Port       int32
	TargetPort intstr.IntOrString
}

func newPortSummary(name string, protocol corev1.Protocol, port, target int) portSummary {
	return portSummary{name, protocol, int32(port), intstr.FromInt32(int32(target))}
}

func storedPorts(ctx context.Context, cp *check.ControlPlane, name string) (ports []portSummary) {
	ginkgo.GinkgoHelper()
	svc := cp.Get(ctx, name).Service
	Expect(svc, check.As("the stored Service")).NotTo(BeNil())
	for _, p := range svc.Spec.Ports {
		ports = append(ports, portSummary{p.Name, p.Protocol, p.Port, p.TargetPort})
	}
	return ports
}

// The ports of a DNS Service, two of them with the same number.
var (
	dnsUDPPort     = newPortSummary("dns", corev1.ProtocolUDP, 53, 53)
	dnsTCPPort     = newPortSummary("dns-tcp", corev1.ProtocolTCP, 53, 53)
	dnsMetricsPort = newPortSummary("metrics", corev1.ProtocolTCP, 9153, 9153)
)

func createDNSService(ctx context.Context, cp *check.ControlPlane) {
	ginkgo.GinkgoHelper()
	cp.Arrange(ctx, check.Service("dns", check.WithPorts(
		check.Port("dns", corev1.ProtocolUDP, 53, 0), check.Port("dns-tcp", corev1.ProtocolTCP, 53, 0), check.Port("metrics", corev1.ProtocolTCP, 9153, 0))))
}

var _ = ginkgo.Describe("a JSON patch", func() {
	check.It(spec.APIJSONPatch, "applies the operations of a JSON patch in order",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("patched", check.With(func(s *corev1.Service) {
				s.Labels = map[string]string{"kept": "yes", "removed": "yes", "moved": "yes"}
			})))
			Expect(cp.Patch(ctx, "patched", types.JSONPatchType, `[
				{"op":"test","path":"/spec/ports/0/port","value":80},
				{"op":"replace","path":"/spec/ports/0/targetPort","value":8080},
				{"op":"remove","path":"/metadata/labels/removed"},
				{"op":"move","from":"/metadata/labels/moved","path":"/metadata/labels/target"},
				{"op":"copy","from":"/metadata/labels/target","path":"/metadata/labels/copied"},
				{"op":"add","path":"/spec/selector/tier","value":"back"},
				{"op":"replace","path":"/spec/selector/tier","value":"front"}]`)).To(check.BeAccepted())
			svc := cp.Get(ctx, "patched").Service
			Expect(svc, check.As("the stored Service")).NotTo(BeNil())
			Expect(check.Field(svc, "metadata.labels")).To(Equal(map[string]string{"kept": "yes", "target": "yes", "copied": "yes"}))
			Expect(check.Field(svc, "spec.selector")).To(Equal(map[string]string{"app": "patched", "tier": "front"}))
			Expect(storedPorts(ctx, cp, "patched"), check.As("spec.ports of Service patched")).To(Equal([]portSummary{newPortSummary("", corev1.ProtocolTCP, 80, 8080)}))
		})

	check.It(spec.APIJSONPatchAtomic, "applies no part of a JSON patch if one operation fails",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("patched"))
			for _, failing := range []string{
				`{"op":"test","path":"/spec/type","value":"NodePort"}`,
				`{"op":"remove","path":"/spec/ports/7"}`,
				`{"op":"replace","path":"/spec/unheardOf/field","value":1}`,
			} {
				a := cp.Patch(ctx, "patched", types.JSONPatchType, `[{"op":"add","path":"/spec/selector/tier","value":"back"},`+failing+`]`)
				Expect(a).To(check.BeRefused(), "%s", failing)
			}
			Expect(cp.Get(ctx, "patched").Service).To(HaveField("Spec.Selector", Equal(map[string]string{"app": "patched"})))
		})

	check.It(spec.APIJSONPatchValue, "rejects a JSON patch whose add or replace operation has no value",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("patched"))
			for _, incomplete := range []string{`{"op":"add","path":"/metadata/labels"}`, `{"op":"replace","path":"/spec/selector/app"}`} {
				a := cp.Patch(ctx, "patched", types.JSONPatchType, `[{"op":"add","path":"/spec/selector/tier","value":"back"},`+incomplete+`]`)
				Expect(a).To(check.BeRefused(), "%s", incomplete)
			}
			Expect(cp.Get(ctx, "patched").Service).To(HaveField("Spec.Selector", Equal(map[string]string{"app": "patched"})))
		})

	check.It(spec.APIJSONPatchSameNumber, "changes only the targeted one of two ports with the same number in a JSON patch",
		func(ctx context.Context, cp *check.ControlPlane) {
			createDNSService(ctx, cp)
			Expect(cp.Patch(ctx, "dns", types.JSONPatchType, `[{"op":"replace","path":"/spec/ports/0/targetPort","value":5353}]`)).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, "dns"), check.As("spec.ports of Service dns")).To(Equal([]portSummary{newPortSummary("dns", corev1.ProtocolUDP, 53, 5353), dnsTCPPort, dnsMetricsPort}))
		})

	check.It(spec.APIJSONPatchSameNumber, "removes and adds one of two ports with the same number in a JSON patch",
		func(ctx context.Context, cp *check.ControlPlane) {
			createDNSService(ctx, cp)
			Expect(cp.Patch(ctx, "dns", types.JSONPatchType, `[{"op":"remove","path":"/spec/ports/0"}]`)).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, "dns"), check.As("spec.ports of Service dns")).To(Equal([]portSummary{dnsTCPPort, dnsMetricsPort}))
			Expect(cp.Patch(ctx, "dns", types.JSONPatchType, `[{"op":"add","path":"/spec/ports/-","value":{"name":"dns","port":53,"protocol":"UDP"}}]`)).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, "dns"), check.As("spec.ports of Service dns")).To(ConsistOf(dnsTCPPort, dnsMetricsPort, dnsUDPPort))
		})
})

var _ = ginkgo.Describe("a JSON merge patch", func() {
	check.It(spec.APIMergePatch, "sets, removes and preserves fields as a JSON merge patch specifies",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("patched", check.With(func(s *corev1.Service) {
				s.Labels = map[string]string{"kept": "yes", "removed": "yes"}
				s.Annotations = map[string]string{"removed": "yes"}
				s.Spec.Selector = map[string]string{"app": "patched", "removed": "yes"}
			})))
			Expect(cp.MergePatch(ctx, "patched", `{"metadata":{"labels":{"removed":null,"set":"yes"},"annotations":null},"spec":{"selector":{"removed":null,"set":"yes"}}}`)).To(check.BeAccepted())
			svc := cp.Get(ctx, "patched").Service
			Expect(svc, check.As("the stored Service")).NotTo(BeNil())
			Expect(check.Field(svc, "metadata.labels")).To(Equal(map[string]string{"kept": "yes", "set": "yes"}))
			Expect(check.Field(svc, "metadata.annotations")).To(BeEmpty())
			Expect(check.Field(svc, "spec.selector")).To(Equal(map[string]string{"app": "patched", "set": "yes"}))
			Expect(storedPorts(ctx, cp, "patched"), check.As("spec.ports of Service patched")).To(HaveLen(1))
		})

	check.It(spec.APIMergePatchSameNumber, "replaces the whole list of ports in a JSON merge patch",
		func(ctx context.Context, cp *check.ControlPlane) {
			createDNSService(ctx, cp)
			Expect(cp.MergePatch(ctx, "dns", `{"spec":{"ports":[
				{"name":"dns-tcp","port":53,"protocol":"TCP","targetPort":5353},{"name":"dns","port":53,"protocol":"UDP","targetPort":5354}]}}`)).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, "dns"), check.As("spec.ports of Service dns")).To(Equal([]portSummary{newPortSummary("dns-tcp", corev1.ProtocolTCP, 53, 5353), newPortSummary("dns", corev1.ProtocolUDP, 53, 5354)}))
		})
})

var _ = ginkgo.Describe("a strategic merge patch", func() {
	check.It(spec.APIStrategicMergePorts, "changes only the port with the matching number in a strategic merge patch",
		func(ctx context.Context, cp *check.ControlPlane) {
			createDNSService(ctx, cp)
			Expect(cp.Patch(ctx, "dns", types.StrategicMergePatchType, `{"spec":{"ports":[{"port":9153,"targetPort":1234}]}}`)).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, "dns"), check.As("spec.ports of Service dns")).To(ConsistOf(dnsUDPPort, dnsTCPPort, newPortSummary("metrics", corev1.ProtocolTCP, 9153, 1234)))
		})

	check.It(spec.APIStrategicMergePorts, "adds a port with a new number in a strategic merge patch",
		func(ctx context.Context, cp *check.ControlPlane) {
			createDNSService(ctx, cp)
			Expect(cp.Patch(ctx, "dns", types.StrategicMergePatchType, `{"spec":{"ports":[{"name":"dot","port":853}]}}`)).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, "dns"), check.As("spec.ports of Service dns")).To(ConsistOf(dnsUDPPort, dnsTCPPort, dnsMetricsPort, newPortSummary("dot", corev1.ProtocolTCP, 853, 853)))
		})

	check.It(spec.APIStrategicMergePorts, "removes a port that has the delete directive in a strategic merge patch",
		func(ctx context.Context, cp *check.ControlPlane) {
			createDNSService(ctx, cp)
			Expect(cp.Patch(ctx, "dns", types.StrategicMergePatchType, `{"spec":{"ports":[{"port":9153,"$patch":"delete"}]}}`)).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, "dns"), check.As("spec.ports of Service dns")).To(ConsistOf(dnsUDPPort, dnsTCPPort))
		})

	check.It(spec.APIStrategicMergePorts, "replaces all ports when a strategic merge patch has the replace directive",
		func(ctx context.Context, cp *check.ControlPlane) {
			createDNSService(ctx, cp)
			Expect(cp.Patch(ctx, "dns", types.StrategicMergePatchType, `{"spec":{"ports":[{"$patch":"replace"},{"name":"dot","port":853}]}}`)).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, "dns"), check.As("spec.ports of Service dns")).To(ConsistOf(newPortSummary("dot", corev1.ProtocolTCP, 853, 853)))
		})

	check.It(spec.APIStrategicMergeMap, "merges labels and selector by key in a strategic merge patch",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("patched", withLabel("kept", "yes"), withLabel("removed", "yes")))
			Expect(cp.Patch(ctx, "patched", types.StrategicMergePatchType,
				`{"metadata":{"labels":{"removed":null,"set":"yes"}},"spec":{"selector":{"tier":"back"}}}`)).To(check.BeAccepted())
			svc := cp.Get(ctx, "patched").Service
			Expect(svc, check.As("the stored Service")).NotTo(BeNil())
			Expect(check.Field(svc, "metadata.labels")).To(Equal(map[string]string{"kept": "yes", "set": "yes"}))
			Expect(check.Field(svc, "spec.selector")).To(Equal(map[string]string{"app": "patched", "tier": "back"}))
		})

	check.It(spec.APIStrategicMergeSameNumber, "keeps both ports with the same number when a strategic merge patch targets one of them",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, c := range []struct {
				body    string
				changed []portSummary // the expected ports if the patch is accepted
			}{
				{`{"port":53,"protocol":"TCP","targetPort":5353}`, []portSummary{dnsUDPPort, newPortSummary("dns-tcp", corev1.ProtocolTCP, 53, 5353), dnsMetricsPort}},
				{`{"port":53,"protocol":"UDP","targetPort":5353}`, []portSummary{newPortSummary("dns", corev1.ProtocolUDP, 53, 5353), dnsTCPPort, dnsMetricsPort}},
			} {
				createDNSService(ctx, cp)
				a := cp.Patch(ctx, "dns", types.StrategicMergePatchType, `{"spec":{"ports":[`+c.body+`]}}`)
				want := c.changed
				if !a.Accepted() {
					Expect(a).To(check.BeRefused(), "%s", c.body)
					want = []portSummary{dnsUDPPort, dnsTCPPort, dnsMetricsPort}
				}
				Expect(storedPorts(ctx, cp, "dns"), check.As("spec.ports of Service dns")).To(ConsistOf(want), "%s", c.body)
				Expect(cp.Delete(ctx, "dns")).To(check.BeAccepted())
			}
		})
})

var _ = ginkgo.Describe("a patch that changes nothing", func() {
	check.It(spec.APIStrategicMergeSameNumber, "leaves a Service whose TCP and UDP ports share a nodePort unchanged on a no-op patch", check.Claiming(spec.FeatureNodePort),
		func(ctx context.Context, cp *check.ControlPlane) {
			port := cp.FreeNodePorts(ctx, 1)[0]
			both := fmt.Sprintf(`[{"name":"dns","port":53,"protocol":"UDP","nodePort":%[1]d},{"name":"dns-tcp","port":53,"protocol":"TCP","nodePort":%[1]d}]`, port)
			before := cp.Arrange(ctx, check.Service("dns", check.OfType(corev1.ServiceTypeNodePort), check.With(func(s *corev1.Service) {
				s.Spec.Ports = nil
				check.Must(json.Unmarshal([]byte(both), &s.Spec.Ports))
			})))
			// The strategic merge patch omits the ports, because it identifies ports by number alone and these two share a number.
			for patch, body := range sortedByKey(map[types.PatchType]string{
				types.StrategicMergePatchType: `{"spec":{"type":"NodePort"}}`, types.MergePatchType: `{"spec":{"type":"NodePort","ports":` + both + `}}`,
			}) {
				Expect(cp.Patch(ctx, "dns", patch, body)).To(check.BeAccepted(), "%s", patch)
				Expect(cp.Get(ctx, "dns").Service).To(HaveField("Spec", before.Spec), "%s", patch)
			}
		})
})

var _ = ginkgo.Describe("a patch", func() {
	check.It(spec.APIPatchValidation, "rejects a patch that would make the Service invalid",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("patched"))
			for patch, body := range sortedByKey(map[types.PatchType]string{
				types.JSONPatchType:           `[{"op":"replace","path":"/spec/ports/0/port","value":70000}]`,
				types.MergePatchType:          `{"spec":{"ports":[{"port":70000}]}}`,
				types.StrategicMergePatchType: `{"spec":{"ports":[{"port":70000,"name":"a"},{"port":80,"name":"b"}]}}`,
			}) {
				// The strategic merge patch adds the invalid port, which may end up at either index. Another requirement tests the order of ports.
				Expect(cp.Patch(ctx, "patched", patch, body)).To(check.BeInvalid("spec.ports[0].port", "spec.ports[1].port"), "%s", patch)
			}
			Expect(cp.Get(ctx, "patched").Service).To(HaveField("ResourceVersion", svc.ResourceVersion))
		})

	check.It(spec.APIPatchMalformed, "returns 400 Bad Request for a patch that is malformed for its patch type",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("patched"))
			for _, c := range []struct {
				patch types.PatchType
				body  string
			}{
				{types.JSONPatchType, `{"op":"add"}`}, {types.JSONPatchType, `[{`},
				{types.MergePatchType, `[]`}, {types.MergePatchType, `{`},
				{types.StrategicMergePatchType, `[]`}, {types.StrategicMergePatchType, `{`},
			} {
				Expect(cp.Patch(ctx, "patched", c.patch, c.body)).To(check.BeRefusedWith(http.StatusBadRequest, metav1.StatusReasonBadRequest), "%s %s", c.patch, c.body)
			}
		})

	check.It(spec.APIStrategicMergeClientError, "returns a client error for a strategic merge patch that cannot be applied",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("patched"))
			for what, body := range sortedByKey(map[string]string{
				"a list item without its merge key": `{"spec":{"ports":[{"name":"a"}]}}`,
				"an unknown $patch directive":       `{"$patch":"bogus"}`,
				"a number for a port":               `{"spec":{"ports":[1]}}`,
			}) {
				Expect(cp.Patch(ctx, "patched", types.StrategicMergePatchType, body)).To(check.BeRefused(), "%s", what)
			}
		})
})
