package apischema

import (
	"context"
	"net/http"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// expectUnchangedByDryRun asserts that the stored Service has the same spec and resourceVersion as before the dry run.
func expectUnchangedByDryRun(ctx context.Context, cp *check.ControlPlane, before *corev1.Service, what string) {
	ginkgo.GinkgoHelper()
	stored := cp.Get(ctx, before.Name).Service
	Expect(stored).NotTo(BeNil(), "%s must not delete the Service", what)
	Expect(check.Field(stored, "metadata.resourceVersion")).To(Equal(before.ResourceVersion), "%s must not persist anything", what)
	Expect(check.Field(stored, "spec")).To(Equal(before.Spec), "%s must not change the Service", what)
}

var _ = ginkgo.Describe("a dry run", func() {
	check.It(spec.APIDryRunCreate, "returns the defaulted Service but stores nothing on a dry-run create",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Create(ctx, check.Service("dry"), check.DryRun())
			Expect(a).To(check.BeAccepted())
			Expect(check.StatusCode(a)).To(Equal(http.StatusCreated))
			Expect(a.Service).To(HaveField("Spec.Type", corev1.ServiceTypeClusterIP), "the response must include the defaults")
			Expect(check.Field(a.Service, "metadata.uid")).NotTo(BeEmpty())
			expectNotPersisted(ctx, cp, "dry")
			Expect(cp.Create(ctx, check.Service("dry"))).To(check.BeAccepted(), "the name must still be free")
		})

	check.It(spec.APIDryRunCreate, "stores nothing on a dry-run update of a Service that does not exist",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Update(ctx, check.Service("dry"), check.DryRun())).To(Or(check.BeAccepted(), HaveField("Code", http.StatusNotFound))) // a server need not support create on update
			expectNotPersisted(ctx, cp, "dry")
		})

	check.It(spec.APIDryRunCreate, "stores nothing on a dry-run server-side apply of a Service that does not exist",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Apply(ctx, "first", appliedServiceName, applyConfigWithSpec(`"ports":[{"port":80}]`), check.DryRun())).To(check.BeAccepted())
			expectNotPersisted(ctx, cp, appliedServiceName)
		})

	check.It(spec.APIDryRunUpdate, "returns the changed Service but stores nothing on a dry-run update",
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("dry"))
			changed := before.DeepCopy()
			changed.Spec.Selector = map[string]string{"app": "other"}
			a := cp.Update(ctx, changed, check.DryRun())
			Expect(a).To(check.BeAccepted())
			Expect(a.Service).To(HaveField("Spec.Selector", HaveKeyWithValue("app", "other")), "the response must reflect the change")
			expectUnchangedByDryRun(ctx, cp, before, "a dry run")
		})

	check.It(spec.APIDryRunUpdate, "returns the changed Service but stores nothing on a dry-run patch of any type",
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service(appliedServiceName))
			for patch, body := range sortedByKey(map[types.PatchType]string{
				types.JSONPatchType:           `[{"op":"add","path":"/spec/publishNotReadyAddresses","value":true}]`,
				types.MergePatchType:          `{"spec":{"publishNotReadyAddresses":true}}`,
				types.StrategicMergePatchType: `{"spec":{"publishNotReadyAddresses":true}}`,
				types.ApplyPatchType:          applyConfigWithSpec(`"publishNotReadyAddresses":true`),
			}) {
				a := cp.Patch(ctx, appliedServiceName, patch, body, check.DryRun(), check.Query("fieldManager", "first"))
				Expect(a).To(check.BeAccepted(), "%s", patch)
				Expect(a.Service).To(HaveField("Spec.PublishNotReadyAddresses", true), "the response to %s must reflect the change", patch)
				expectUnchangedByDryRun(ctx, cp, before, string(patch))
			}
		})

	check.It(spec.APIDryRunUpdate, "returns the requested node ports on a dry-run update that leaves another nodePort unset", check.NodePorts("30000-30063"),
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("dry"))
			for _, requested := range [][2]int32{{30020, 30040}, {30040, 30020}, {30020, 30021}} {
				changed := before.DeepCopy()
				withNodePorts(requested[0], 0, requested[1])(changed)
				a := cp.Update(ctx, changed, check.DryRun())
				Expect(a).To(check.BeAccepted(), "node ports %d and %d are free", requested[0], requested[1])
				Expect([2]int32{a.Service.Spec.Ports[0].NodePort, a.Service.Spec.Ports[2].NodePort}).To(Equal(requested), "the requested node ports")
				expectUnchangedByDryRun(ctx, cp, before, "a dry run")
			}
		})

	check.It(spec.APIDryRunUpdate, "stores nothing on a dry-run patch of the status subresource",
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("dry"))
			a := cp.PatchStatus(ctx, "dry", conditionPatch, check.DryRun())
			Expect(a).To(check.BeAccepted())
			Expect(check.Field(a.Service, "status.conditions")).To(HaveLen(1), "status.conditions in the response")
			expectUnchangedByDryRun(ctx, cp, before, "a dry run")
		})

	check.It(spec.APIDryRunDelete, "keeps the Service on a dry-run delete",
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("dry"))
			Expect(cp.Delete(ctx, "dry", check.DryRun())).To(check.BeAccepted())
			expectUnchangedByDryRun(ctx, cp, before, "a dry run")
			body := []byte(`{"apiVersion":"v1","kind":"DeleteOptions","dryRun":["All"]}`)
			Expect(cp.Do(ctx, http.MethodDelete, cp.Path("dry"), "application/json", body)).To(check.BeAccepted(), "dryRun set in the DeleteOptions body")
			expectUnchangedByDryRun(ctx, cp, before, "a dry run")
		})

	check.It(spec.APIDryRunDelete, "sets no deletionTimestamp on a dry-run delete of a Service with finalizers",
		func(ctx context.Context, cp *check.ControlPlane) {
			before := cp.Arrange(ctx, check.Service("dry", check.With(func(s *corev1.Service) { s.Finalizers = []string{testFinalizer} })))
			Expect(cp.Delete(ctx, "dry", check.DryRun())).To(check.BeAccepted())
			expectUnchangedByDryRun(ctx, cp, before, "a dry run")
			Expect(cp.Get(ctx, "dry").Service).To(HaveField("DeletionTimestamp", BeNil()))
			Expect(cp.MergePatch(ctx, "dry", `{"metadata":{"finalizers":null}}`)).To(check.BeAccepted())
		})

	check.It(spec.APIDryRunDelete, "keeps all Services on a dry-run deletecollection",
		func(ctx context.Context, cp *check.ControlPlane) {
			first, second := cp.Arrange(ctx, check.Service("first")), cp.Arrange(ctx, check.Service("second"))
			Expect(cp.Do(ctx, http.MethodDelete, servicesPath(cp), "", nil, check.DryRun())).To(check.BeAccepted())
			expectUnchangedByDryRun(ctx, cp, first, "a dry run")
			expectUnchangedByDryRun(ctx, cp, second, "a dry run")
		})

	check.It(spec.APIDryRunSilent, "sends no watch event for a dry-run create, patch or delete",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("dry"))
			w := startWatch(ctx, cp, metav1.ListOptions{ResourceVersion: svc.ResourceVersion})
			Expect(cp.Create(ctx, check.Service("other"), check.DryRun())).To(check.BeAccepted())
			Expect(cp.MergePatch(ctx, "dry", `{"metadata":{"labels":{"a":"b"}}}`, check.DryRun())).To(check.BeAccepted())
			Expect(cp.Delete(ctx, "dry", check.DryRun())).To(check.BeAccepted())
			cp.Arrange(ctx, check.Service("last"))
			w.expectNextEvent("ADDED", "last") // this must be the first event, which shows that the dry runs sent none
		})

	check.It(spec.APIDryRunValidation, "rejects an invalid or conflicting dry-run request with the same error as a real one",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("taken"))
			Expect(cp.Create(ctx, check.Service("invalid", check.WithPorts(check.Port("", "", 70000, 0))), check.DryRun())).To(check.BeInvalid("spec.ports[0].port"))
			Expect(cp.Create(ctx, check.Service("taken"), check.DryRun())).To(check.BeRefusedWith(http.StatusConflict, metav1.StatusReasonAlreadyExists))
			Expect(cp.MergePatch(ctx, "taken", `{"spec":{"type":"Nonsense"}}`, check.DryRun())).To(check.BeInvalid("spec.type"))
			Expect(cp.MergePatch(ctx, "missing", `{}`, check.DryRun())).To(check.BeRefusedWith(http.StatusNotFound, metav1.StatusReasonNotFound))
			Expect(cp.Delete(ctx, "missing", check.DryRun())).To(check.BeRefusedWith(http.StatusNotFound, metav1.StatusReasonNotFound))
			Expect(cp.MergePatch(ctx, "taken", `{"metadata":{"labels":{"a":"b"}}}`)).To(check.BeAccepted())
			Expect(cp.Update(ctx, svc, check.DryRun())).To(check.BeRefusedWith(http.StatusConflict, metav1.StatusReasonConflict), "an update with a stale resourceVersion")
		})

	check.It(spec.APIDryRunValue, "rejects a dryRun value other than All",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("there"))
			some := check.Query("dryRun", "some")
			Expect(cp.Create(ctx, check.Service("dry"), some)).To(check.BeRefused())
			expectNotPersisted(ctx, cp, "dry")
			Expect(cp.MergePatch(ctx, "there", `{"metadata":{"labels":{"a":"b"}}}`, some)).To(check.BeRefused())
			Expect(cp.Delete(ctx, "there", some)).To(check.BeRefused())
			Expect(cp.Get(ctx, "there").Service).To(HaveField("Labels", BeEmpty()))
		})
})
