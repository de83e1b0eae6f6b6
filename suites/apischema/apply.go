package apischema

import (
	"context"
	"fmt"
	"net/http"
	"regexp"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	gomegatypes "github.com/onsi/gomega/types"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const appliedServiceName = "applied"

// applyConfigWithSpec returns an apply configuration with these spec fields, which are given as JSON without braces.
func applyConfigWithSpec(fields string) string {
	return `{"apiVersion":"v1","kind":"Service","metadata":{"name":"` + appliedServiceName + `"},"spec":{` + fields + `}}`
}

func withForceApply() check.RequestOption { return check.Query("force", "true") }

func beApplyConflict(field string) gomegatypes.GomegaMatcher {
	return And(check.BeRefusedWith(http.StatusConflict, metav1.StatusReasonConflict),
		HaveField("Status.Details.Causes", ContainElement(And(
			HaveField("Type", metav1.CauseTypeFieldManagerConflict), HaveField("Field", field)))))
}

func getAppliedService(ctx context.Context, cp *check.ControlPlane) *corev1.Service {
	ginkgo.GinkgoHelper()
	svc := cp.Get(ctx, appliedServiceName).Service
	Expect(svc, check.As("the stored Service")).NotTo(BeNil())
	return svc
}

var _ = ginkgo.Describe("server-side apply", func() {
	check.It(spec.APIApplyCreates, "creates a Service that does not exist on server-side apply",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[{"port":80}]`))
			Expect(a).To(check.BeAccepted())
			Expect(check.StatusCode(a)).To(Equal(http.StatusCreated))
			Expect(check.Field(getAppliedService(ctx, cp), "spec.ports")).To(HaveExactElements(HaveField("Port", int32(80))))
		})

	check.It(spec.APIApplyYaml, "accepts a YAML configuration in a server-side apply",
		func(ctx context.Context, cp *check.ControlPlane) {
			configuration := fmt.Sprintf("# a comment\napiVersion: v1\nkind: Service\nmetadata:\n  name: %s\n  labels: {quoted: \"true\"}\nspec:\n  ports:\n  - port: 80\n", appliedServiceName)
			Expect(cp.Apply(ctx, "first", appliedServiceName, configuration)).To(check.BeAccepted())
			Expect(check.Field(getAppliedService(ctx, cp), "metadata.labels")).To(HaveKeyWithValue("quoted", "true"))
		})

	check.It(spec.APIApplyManagerRequired, "rejects a server-side apply without a fieldManager",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Patch(ctx, appliedServiceName, types.ApplyPatchType, applyConfigWithSpec(`"ports":[{"port":80}]`))).To(check.BeRefused())
			cp.NotStored(ctx, appliedServiceName)
		})

	check.It(spec.APIApplyManagedFields, "records the manager, operation and fields of each write in managedFields",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Create(ctx, check.Service(appliedServiceName), check.Query("fieldManager", "creator"))).To(check.BeAccepted())
			Expect(cp.Apply(ctx, "applier", appliedServiceName, `{"apiVersion":"v1","kind":"Service","metadata":{"name":"`+appliedServiceName+`","labels":{"a":"b"}}}`)).To(check.BeAccepted())
			managed := func(manager string, operation metav1.ManagedFieldsOperationType, owns string) gomegatypes.GomegaMatcher {
				return And(HaveField("Manager", manager), HaveField("Operation", operation), HaveField("APIVersion", "v1"),
					WithTransform(func(e metav1.ManagedFieldsEntry) string { return string(e.FieldsV1.GetRawBytes()) }, ContainSubstring(owns)))
			}
			Expect(check.Field(getAppliedService(ctx, cp), "metadata.managedFields")).To(ConsistOf(
				managed("creator", metav1.ManagedFieldsOperationUpdate, `"f:selector"`),
				managed("applier", metav1.ManagedFieldsOperationApply, `"f:a"`)))
		})

	check.It(spec.APIApplyConflict, "rejects a server-side apply that changes a field owned by another field manager",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"sessionAffinity":"ClientIP","ports":[{"port":80}]`))).To(check.BeAccepted())
			Expect(cp.Apply(ctx, "second", appliedServiceName, applyConfigWithSpec(`"sessionAffinity":"None","publishNotReadyAddresses":true`))).To(beApplyConflict(".spec.sessionAffinity"))
			svc := getAppliedService(ctx, cp)
			Expect(check.Field(svc, "spec.sessionAffinity")).To(Equal(corev1.ServiceAffinityClientIP))
			Expect(check.Field(svc, "spec.publishNotReadyAddresses")).To(BeFalse(), "a rejected apply changed the field")
		})

	check.It(spec.APIApplyForce, "transfers ownership of a conflicting field on a forced server-side apply",
		func(ctx context.Context, cp *check.ControlPlane) {
			const first = `"sessionAffinity":"ClientIP","ports":[{"port":80}]`
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(first))).To(check.BeAccepted())
			Expect(cp.Apply(ctx, "second", appliedServiceName, applyConfigWithSpec(`"sessionAffinity":"None"`), withForceApply())).To(check.BeAccepted())
			Expect(check.Field(getAppliedService(ctx, cp), "spec.sessionAffinity")).To(Equal(corev1.ServiceAffinityNone))
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(first))).To(beApplyConflict(".spec.sessionAffinity"), "apply by the former owner")
		})

	check.It(spec.APIApplyShared, "keeps a shared field until its last field manager omits it from a server-side apply",
		func(ctx context.Context, cp *check.ControlPlane) {
			const shared = `"publishNotReadyAddresses":true`
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(shared+`,"ports":[{"port":80}]`))).To(check.BeAccepted())
			Expect(cp.Apply(ctx, "second", appliedServiceName, applyConfigWithSpec(shared))).To(check.BeAccepted(), "applying the same value must not conflict")
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[{"port":80}]`))).To(check.BeAccepted())
			Expect(check.Field(getAppliedService(ctx, cp), "spec.publishNotReadyAddresses")).To(BeTrue(), "the second manager still owns the field")
			Expect(cp.Apply(ctx, "second", appliedServiceName, applyConfigWithSpec(``))).To(check.BeAccepted())
			Expect(check.Field(getAppliedService(ctx, cp), "spec.publishNotReadyAddresses")).To(BeFalse(), "the field is still set although no manager owns it")
		})

	check.It(spec.APIApplyRemovesOwn, "removes the fields that a manager omits from a server-side apply and keeps those of others",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"publishNotReadyAddresses":true,"selector":{"app":"applied"},"ports":[{"port":80}]`))).To(check.BeAccepted())
			Expect(cp.Apply(ctx, "second", appliedServiceName, applyConfigWithSpec(`"sessionAffinity":"ClientIP"`))).To(check.BeAccepted())
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[{"port":80}]`))).To(check.BeAccepted())
			svc := getAppliedService(ctx, cp)
			Expect(check.Field(svc, "spec.publishNotReadyAddresses")).To(BeFalse(), "publishNotReadyAddresses is set")
			Expect(check.Field(svc, "spec.selector")).To(BeEmpty(), "selector")
			Expect(check.Field(svc, "spec.sessionAffinity")).To(Equal(corev1.ServiceAffinityClientIP), "the field owned by the second manager")
		})

	check.It(spec.APIApplyUpdateConflict, "rejects a server-side apply that changes a field set by another manager's update",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"sessionAffinity":"ClientIP","ports":[{"port":80}]`))).To(check.BeAccepted())
			Expect(cp.MergePatch(ctx, appliedServiceName, `{"spec":{"sessionAffinity":"None","selector":{"app":"updated"}}}`, check.Query("fieldManager", "updater"))).To(check.BeAccepted())
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"sessionAffinity":"ClientIP","ports":[{"port":80}]`))).To(beApplyConflict(".spec.sessionAffinity"))
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"selector":{"app":"applied"},"ports":[{"port":80}]`))).To(beApplyConflict(".spec.selector"))
			Expect(check.Field(getAppliedService(ctx, cp), "spec.selector")).To(HaveKeyWithValue("app", "updated"))
		})

	check.It(spec.APIApplyAtomicLists, "treats selector and externalIPs as atomic in a server-side apply",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"selector":{"a":"1","b":"2"},"externalIPs":["192.0.2.4","192.0.2.5"],"ports":[{"port":80}]`))).To(check.BeAccepted())
			const other = `"selector":{"c":"3"},"externalIPs":["192.0.2.6"]`
			Expect(cp.Apply(ctx, "second", appliedServiceName, applyConfigWithSpec(other))).To(And(beApplyConflict(".spec.selector"), beApplyConflict(".spec.externalIPs")))
			Expect(cp.Apply(ctx, "second", appliedServiceName, applyConfigWithSpec(other), withForceApply())).To(check.BeAccepted())
			svc := getAppliedService(ctx, cp)
			Expect(check.Field(svc, "spec.selector")).To(Equal(map[string]string{"c": "3"}))
			Expect(check.Field(svc, "spec.externalIPs")).To(Equal([]string{"192.0.2.6"}))
		})
})

var _ = ginkgo.Describe("server-side apply of ports", func() {
	const tcp, udp = `{"name":"dns-tcp","port":53,"protocol":"TCP"}`, `{"name":"dns","port":53,"protocol":"UDP"}`

	check.It(spec.APIApplyPortKeys, "lets two field managers apply ports with the same number and different protocols",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[`+tcp+`]`))).To(check.BeAccepted())
			Expect(cp.Apply(ctx, "second", appliedServiceName, applyConfigWithSpec(`"ports":[`+udp+`]`))).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, appliedServiceName), check.As("spec.ports of Service %s", appliedServiceName)).To(ConsistOf(dnsUDPPort, dnsTCPPort))
			Expect(cp.Apply(ctx, "second", appliedServiceName, applyConfigWithSpec(`"ports":[`+udp+`,{"name":"mine","port":53,"protocol":"TCP"}]`))).To(
				beApplyConflict(`.spec.ports[port=53,protocol="TCP"].name`), "the port name owned by the first manager")
		})

	check.It(spec.APIApplyPortKeys, "removes only the omitted one of two ports with the same number on server-side apply",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[`+tcp+`,`+udp+`]`))).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, appliedServiceName), check.As("spec.ports of Service %s", appliedServiceName)).To(ConsistOf(dnsUDPPort, dnsTCPPort))
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[`+udp+`]`))).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, appliedServiceName), check.As("spec.ports of Service %s", appliedServiceName)).To(ConsistOf(dnsUDPPort))
		})

	check.It(spec.APIApplyPortProtocolDefault, "treats a port without a protocol as TCP when merging a server-side apply",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[{"name":"dns-tcp","port":53}]`))).To(check.BeAccepted())
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[`+tcp+`,`+udp+`]`))).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, appliedServiceName), check.As("spec.ports of Service %s", appliedServiceName)).To(ConsistOf(dnsUDPPort, dnsTCPPort))
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[{"name":"dns-tcp","port":53}]`))).To(check.BeAccepted())
			Expect(storedPorts(ctx, cp, appliedServiceName), check.As("spec.ports of Service %s", appliedServiceName)).To(ConsistOf(dnsTCPPort))
		})

	check.It(spec.APIApplyPortDuplicate, "rejects a server-side apply that lists the same port and protocol twice",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[`+tcp+`]`))).To(check.BeAccepted())
			for _, again := range []string{`{"name":"again","port":53,"protocol":"TCP"}`, `{"name":"again","port":53}`} {
				Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[`+tcp+`,`+again+`]`))).To(check.BeRefusedOver(duplicateKeyPattern), "%s", again)
			}
			Expect(storedPorts(ctx, cp, appliedServiceName), check.As("spec.ports of Service %s", appliedServiceName)).To(ConsistOf(dnsTCPPort))
		})
})

// duplicateKeyPattern matches the error for a repeated list key. Checks match the message, not the status code, because kube-apiserver returns a 500
// (k8s.io/apimachinery v0.37.1, managedfields/internal/structuredmerge.go, line 147). The requirement api-apply-client-error tests the status code.
var duplicateKeyPattern = regexp.MustCompile(`(?i)duplicate|\bports?\b`)

var _ = ginkgo.Describe("a configuration that does not fit the schema", func() {
	check.It(spec.APIApplyClientError, "returns a client error for a server-side apply that does not match the schema",
		func(ctx context.Context, cp *check.ControlPlane) {
			for what, fields := range sortedByKey(map[string]string{
				"a duplicate port":           `"ports":[{"name":"a","port":80},{"name":"b","port":80}]`,
				"a string instead of a list": `"ports":"80"`,
			}) {
				Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(fields))).To(check.BeRefused(), "%s", what)
			}
		})
})

var _ = ginkgo.Describe("server-side apply of conditions", func() {
	check.It(spec.APIApplyConditionsKeys, "lets two field managers apply status conditions of different types",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service(appliedServiceName))
			apply := func(manager, condition, status string) check.Response {
				ginkgo.GinkgoHelper()
				body := fmt.Sprintf(`{"apiVersion":"v1","kind":"Service","metadata":{"name":%q},"status":{"conditions":[
					{"type":%q,"status":%q,"reason":"Checked","message":"","lastTransitionTime":"2024-01-02T03:04:05Z"}]}}`, appliedServiceName, condition, status)
				return cp.Do(ctx, http.MethodPatch, cp.Path(appliedServiceName)+"/status", string(types.ApplyPatchType), []byte(body), check.Query("fieldManager", manager))
			}
			Expect(apply("first", "example.com/A", "True")).To(check.BeAccepted())
			Expect(apply("second", "example.com/B", "False")).To(check.BeAccepted())
			Expect(check.Field(getAppliedService(ctx, cp), "status.conditions")).To(ConsistOf(HaveField("Type", "example.com/A"), HaveField("Type", "example.com/B")))
			Expect(apply("second", "example.com/A", "False")).To(beApplyConflict(`.status.conditions[type="example.com/A"].status`))
		})
})
