package apischema

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

// testFinalizer is a finalizer that no controller removes.
const testFinalizer = "conformance.example.com/hold"

func withLabel(key, value string) check.ServiceOption {
	return check.With(func(s *corev1.Service) { metav1.SetMetaDataLabel(&s.ObjectMeta, key, value) })
}

var _ = ginkgo.Describe("the metadata", func() {
	check.It(spec.APIMetadataPreserved, "stores labels, annotations, finalizers and ownerReferences as they were set",
		func(ctx context.Context, cp *check.ControlPlane) {
			owner := cp.Arrange(ctx, check.Service("owner"))
			svc := check.Service("metadata", check.With(func(s *corev1.Service) {
				s.Labels = map[string]string{"plain": "value", "example.com/prefixed": "Value-1_2.3", "empty": ""}
				s.Annotations = map[string]string{"example.com/note": "free text: ünïcode, \"quotes\"\nand lines"}
				s.Finalizers = []string{testFinalizer}
				s.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Service", Name: owner.Name, UID: owner.UID}}
			}))
			Expect(cp.Create(ctx, svc)).To(check.BeAccepted())
			stored := cp.Get(ctx, "metadata").Service
			Expect(stored, check.As("the stored Service")).NotTo(BeNil())
			Expect(check.Field(stored, "metadata.labels")).To(Equal(svc.Labels))
			Expect(check.Field(stored, "metadata.annotations")).To(Equal(svc.Annotations))
			Expect(check.Field(stored, "metadata.finalizers")).To(Equal(svc.Finalizers))
			Expect(check.Field(stored, "metadata.ownerReferences")).To(Equal(svc.OwnerReferences))
			Expect(cp.MergePatch(ctx, "metadata", `{"metadata":{"finalizers":null}}`)).To(check.BeAccepted())
		})

	check.It(spec.APISystemMetadata, "sets uid, creationTimestamp and resourceVersion itself when it creates a Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			long := metav1.Date(2001, 2, 3, 4, 5, 6, 0, metav1.Now().UTC().Location())
			sent := func(name string) *corev1.Service {
				return check.Service(name, check.With(func(s *corev1.Service) { s.UID, s.CreationTimestamp = "chosen-by-client", long }))
			}
			first, second := cp.Arrange(ctx, sent("first")), cp.Arrange(ctx, sent("second"))
			for _, svc := range []*corev1.Service{first, second} {
				Expect(check.Field(svc, "metadata.uid")).NotTo(Or(BeEmpty(), Equal(types.UID("chosen-by-client"))))
				Expect(svc.CreationTimestamp.Time, check.As("metadata.creationTimestamp of Service %s", svc.Name)).NotTo(Or(BeZero(), BeTemporally("==", long.Time)))
				Expect(check.Field(svc, "metadata.resourceVersion")).NotTo(BeEmpty())
			}
			Expect(check.Field(second, "metadata.uid")).NotTo(Equal(first.UID))
		})

	check.It(spec.APIUidImmutable, "rejects a change of metadata.uid",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("uid"))
			uid := svc.UID
			svc.UID, svc.ResourceVersion = "11111111-2222-3333-4444-555555555555", ""
			Expect(cp.Update(ctx, svc)).To(check.BeRefused())
			Expect(cp.MergePatch(ctx, "uid", `{"metadata":{"uid":"11111111-2222-3333-4444-555555555555"}}`)).To(check.BeRefused())
			Expect(cp.Get(ctx, "uid").Service).To(HaveField("UID", uid))
		})

	check.It(spec.APIGenerateName, "generates distinct names from the same generateName",
		func(ctx context.Context, cp *check.ControlPlane) {
			seen := map[string]bool{}
			for range 3 {
				svc := cp.Arrange(ctx, check.Service("", check.With(func(s *corev1.Service) { s.GenerateName, s.Spec.Selector = "made-", nil })))
				Expect(check.Field(svc, "metadata.name")).To(HavePrefix("made-"))
				Expect(len(svc.Name), check.As("the length of the generated name %q", svc.Name)).To(BeNumerically(">", len("made-")), "name %q", svc.Name)
				Expect(seen, check.As("the generated name %s", svc.Name).Expected("a name that is not in use").Observed("an earlier Service has it")).NotTo(HaveKey(svc.Name))
				Expect(cp.Get(ctx, svc.Name)).To(check.BeAccepted())
				seen[svc.Name] = true
			}
		})

	check.It(spec.APIGenerateName, "generates a name of at most 63 characters from a long generateName",
		func(ctx context.Context, cp *check.ControlPlane) {
			long := strings.Repeat("m", 62) + "-"
			svc := cp.Arrange(ctx, check.Service("", check.With(func(s *corev1.Service) { s.GenerateName, s.Spec.Selector = long, nil })))
			Expect(check.Field(svc, "metadata.name")).To(HavePrefix(strings.Repeat("m", 50)))
			Expect(len(svc.Name), check.As("the length of the generated name %q", svc.Name)).To(BeNumerically("<=", 63), "name %q", svc.Name)
		})

	check.It(spec.APINameRequired, "rejects an ExternalName Service without name or generateName",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Create(ctx, check.Service("", check.ExternalName("example.com")))).To(check.BeInvalid("metadata.name"))
		})

	// Use a small Service CIDR to keep the request fast: a server that allocates the IP before it validates the name may try every address.
	check.It(spec.APINameRequired, "rejects a ClusterIP Service without name or generateName", check.OnServiceCIDR("10.96.0.0/28"), check.Exclusive(),
		func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Create(ctx, check.Service("", check.With(func(s *corev1.Service) { s.Spec.Selector = nil })))
			// An error other than 422 Invalid may mean that IP allocation is broken. If a valid Service fails too, report that as an allocation failure.
			if invalid, _ := check.BeInvalid().Match(a); !invalid && !a.Accepted() {
				check.Deciding(func() { cp.Arrange(ctx, check.Service("named")) }, spec.AllocDynamicAssigned)
			}
			Expect(a).To(check.BeInvalid()) // accept any field path, because the error is on the cluster IP if allocation fails first
		})

	check.It(spec.APINameUnique, "rejects a Service name in use in the same namespace but accepts it in another",
		func(ctx context.Context, cp *check.ControlPlane) {
			first := cp.Arrange(ctx, check.Service("unique"))
			Expect(cp.Create(ctx, check.Service("unique"))).To(check.BeRefusedWith(http.StatusConflict, metav1.StatusReasonAlreadyExists))
			Expect(cp.Get(ctx, "unique").Service).To(HaveField("UID", first.UID))
			Expect(cp.Create(ctx, check.Service("unique", check.InNamespace(cp.NewNamespace(ctx))))).To(check.BeAccepted(), "in another namespace")
		})

	check.It(spec.APINameMatchesUrl, "rejects an update whose metadata.name differs from the name in the URL",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("url"))
			body := bodyWithTypeMeta(`"apiVersion":"v1","kind":"Service",`, "other")
			Expect(cp.Do(ctx, http.MethodPut, cp.Path("url"), "application/json", body)).To(check.BeRefusedWith(http.StatusBadRequest, metav1.StatusReasonBadRequest))
			Expect(cp.MergePatch(ctx, "url", `{"metadata":{"name":"other"}}`)).To(check.BeRefused())
			cp.NotStored(ctx, "other")
			Expect(cp.Get(ctx, "url")).To(check.BeAccepted())
		})

	check.It(spec.APINameMatchesUrl, "rejects a create whose metadata.namespace differs from the namespace in the URL",
		func(ctx context.Context, cp *check.ControlPlane) {
			elsewhere := cp.NewNamespace(ctx)
			body := fmt.Appendf(nil, `{"metadata":{"name":"url","namespace":%q},"spec":{"ports":[{"port":80}]}}`, elsewhere)
			Expect(postServiceJSON(ctx, cp, body)).To(check.BeRefusedWith(http.StatusBadRequest, metav1.StatusReasonBadRequest))
			cp.NotStored(ctx, "url")
			a := cp.Do(ctx, http.MethodGet, "/api/v1/namespaces/"+elsewhere+"/services/url", "", nil)
			Expect(a).To(check.BeRefusedWith(http.StatusNotFound, metav1.StatusReasonNotFound), "in the namespace given in the request body")
		})

	check.It(spec.APINamespaceExists, "rejects a Service in a namespace that does not exist",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Create(ctx, check.Service("homeless", check.InNamespace(cp.Namespace()+"-missing")))
			Expect(a).To(check.BeRefusedWith(http.StatusNotFound, metav1.StatusReasonNotFound))
		})

	check.It(spec.APILabelSyntax, "rejects labels with an invalid key or value",
		func(ctx context.Context, cp *check.ControlPlane) {
			for key, value := range sortedByKey(map[string]string{"with space": "v", "-dash": "v", "a/b/c": "v", "value-with-space": "a b", "long": strings.Repeat("v", 64)}) {
				Expect(cp.Create(ctx, check.Service("labels", withLabel(key, value)))).To(check.BeInvalid("metadata.labels"), "label %q=%q", key, value)
			}
			cp.NotStored(ctx, "labels")
			cp.Arrange(ctx, check.Service("labels"))
			Expect(cp.MergePatch(ctx, "labels", `{"metadata":{"labels":{"with space":"v"}}}`)).To(check.BeInvalid("metadata.labels"), "in an update")
		})

	check.It(spec.APIAnnotationSyntax, "requires annotation keys to have the syntax of label keys",
		func(ctx context.Context, cp *check.ControlPlane) {
			annotated := func(key string) check.ServiceOption {
				return check.With(func(s *corev1.Service) { s.Annotations = map[string]string{key: "any value: {} \n"} })
			}
			for _, key := range []string{"with space", "-dash", "a/b/c", "example.com/", strings.Repeat("k", 64)} {
				Expect(cp.Create(ctx, check.Service("annotated", annotated(key)))).To(check.BeInvalid("metadata.annotations"), "annotation %q", key)
			}
			cp.NotStored(ctx, "annotated")
			Expect(cp.Create(ctx, check.Service("annotated", annotated("Example.com/Upper_Case.key")))).To(check.BeAccepted(), "mixed-case letters")
			Expect(cp.MergePatch(ctx, "annotated", `{"metadata":{"annotations":{"with space":"v"}}}`)).To(check.BeInvalid("metadata.annotations"), "in an update")
		})

	check.It(spec.APIAnnotationsSize, "limits the total size of annotations to 256 KiB",
		func(ctx context.Context, cp *check.ControlPlane) {
			limit := 256<<10 - cp.AddedAnnotationBytes(ctx)
			annotated := func(bytes int) check.ServiceOption {
				return check.With(func(s *corev1.Service) {
					s.Annotations = map[string]string{"a": "1", "b": strings.Repeat("x", bytes-len("a1b"))}
				})
			}
			Expect(cp.Create(ctx, check.Service("large", annotated(limit+1)))).To(check.BeInvalid("metadata.annotations"), "one byte over the size limit")
			cp.NotStored(ctx, "large")
			Expect(cp.Create(ctx, check.Service("large", annotated(limit)))).To(check.BeAccepted(), "exactly at the size limit")
		})

	check.It(spec.APIOwnerOneController, "rejects ownerReferences with more than one controller",
		func(ctx context.Context, cp *check.ControlPlane) {
			// The owners must exist, or the garbage collector would delete the Service.
			owners := []*corev1.Service{cp.Arrange(ctx, check.Service("a")), cp.Arrange(ctx, check.Service("b"))}
			owned := func(controllers ...bool) check.ServiceOption {
				return check.With(func(s *corev1.Service) {
					for i, controller := range controllers {
						s.OwnerReferences = append(s.OwnerReferences, metav1.OwnerReference{
							APIVersion: "v1", Kind: "Service", Name: owners[i].Name, UID: owners[i].UID, Controller: &controller,
						})
					}
				})
			}
			Expect(cp.Create(ctx, check.Service("owned", owned(true, true)))).To(check.BeInvalid("metadata.ownerReferences"), "two controllers")
			cp.NotStored(ctx, "owned")
			Expect(cp.Create(ctx, check.Service("owned", owned(true, false)))).To(check.BeAccepted(), "one controller and another owner")
			Expect(cp.Update(ctx, check.Service("owned", owned(true, true)))).To(check.BeInvalid("metadata.ownerReferences"), "in an update")
		})

	check.It(spec.APIFinalizerQualified, "requires finalizers to be standard or domain-qualified names",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, finalizer := range []string{"unqualified", "example.com/with space", "/"} {
				a := cp.Create(ctx, check.Service("invalid", check.With(func(s *corev1.Service) { s.Finalizers = []string{finalizer} })))
				Expect(a).To(check.BeInvalid("metadata.finalizers", "metadata.finalizers[0]"), "finalizer %q", finalizer)
			}
			cp.NotStored(ctx, "invalid")
			a := cp.Create(ctx, check.Service("finalizer", check.With(func(s *corev1.Service) {
				s.Finalizers = []string{testFinalizer, metav1.FinalizerOrphanDependents}
			})))
			Expect(a).To(check.BeAccepted(), "a finalizer with a domain and a standard one")
			Expect(cp.MergePatch(ctx, "finalizer", `{"metadata":{"finalizers":null}}`)).To(check.BeAccepted())
		})

	check.It(spec.APIFinalizerHolds, "keeps a deleted Service until its finalizers are removed",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("held", check.With(func(s *corev1.Service) { s.Finalizers = []string{testFinalizer} })))
			Expect(cp.Delete(ctx, "held")).To(check.BeAccepted())
			held := cp.Get(ctx, "held")
			Expect(held).To(check.BeAccepted(), "the finalizer must block deletion of the Service")
			Expect(check.Field(held.Service, "metadata.deletionTimestamp")).NotTo(BeNil())
			Expect(cp.Create(ctx, check.Service("held"))).To(check.BeRefusedWith(http.StatusConflict, metav1.StatusReasonAlreadyExists))
			Expect(cp.MergePatch(ctx, "held", `{"metadata":{"finalizers":null}}`)).To(check.BeAccepted())
			expectNotFound(ctx, cp, "held", "its last finalizer was removed")
		})
})

var _ = ginkgo.Describe("concurrent change", func() {
	check.It(spec.APIStaleUpdate, "returns 409 Conflict for an update with a stale resourceVersion",
		func(ctx context.Context, cp *check.ControlPlane) {
			stale := cp.Arrange(ctx, check.Service("stale"))
			Expect(cp.MergePatch(ctx, "stale", `{"spec":{"selector":{"app":"newer"}}}`)).To(check.BeAccepted())
			stale.Spec.Selector = map[string]string{"app": "older"}
			Expect(cp.Update(ctx, stale)).To(check.BeRefusedWith(http.StatusConflict, metav1.StatusReasonConflict))
			Expect(cp.UpdateStatus(ctx, stale)).To(check.BeRefusedWith(http.StatusConflict, metav1.StatusReasonConflict), "a status update")
			current := cp.Get(ctx, "stale").Service
			Expect(current).To(HaveField("Spec.Selector", HaveKeyWithValue("app", "newer")))
			current.Spec.Selector = map[string]string{"app": "older"}
			Expect(cp.Update(ctx, current)).To(check.BeAccepted(), "with the current resourceVersion")
		})

	check.It(spec.APIStalePatch, "returns 409 Conflict for a patch with a stale resourceVersion",
		func(ctx context.Context, cp *check.ControlPlane) {
			stale := cp.Arrange(ctx, check.Service("stale"))
			Expect(cp.MergePatch(ctx, "stale", `{"spec":{"selector":{"app":"newer"}}}`)).To(check.BeAccepted())
			body := fmt.Sprintf(`{"metadata":{"resourceVersion":%q},"spec":{"selector":{"app":"older"}}}`, stale.ResourceVersion)
			for _, patch := range []types.PatchType{types.MergePatchType, types.StrategicMergePatchType} {
				Expect(cp.Patch(ctx, "stale", patch, body)).To(check.BeRefusedWith(http.StatusConflict, metav1.StatusReasonConflict), "%s", patch)
			}
			Expect(cp.Get(ctx, "stale").Service).To(HaveField("Spec.Selector", HaveKeyWithValue("app", "newer")))
		})

	check.It(spec.APIUnconditionalUpdate, "accepts an update without a resourceVersion unconditionally",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("unconditional"))
			Expect(cp.MergePatch(ctx, "unconditional", `{"spec":{"selector":{"app":"newer"}}}`)).To(check.BeAccepted())
			svc.ResourceVersion, svc.Spec.Selector = "", map[string]string{"app": "last"}
			Expect(cp.Update(ctx, svc)).To(check.BeAccepted())
			Expect(cp.Get(ctx, "unconditional").Service).To(HaveField("Spec.Selector", HaveKeyWithValue("app", "last")))
		})

	check.It(spec.APIResourceVersionChanges, "assigns a new resourceVersion on every change to a Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			seen := []string{cp.Arrange(ctx, check.Service("version")).ResourceVersion}
			for _, body := range []string{`{"metadata":{"labels":{"a":"b"}}}`, `{"spec":{"selector":{"app":"other"}}}`} {
				a := cp.MergePatch(ctx, "version", body)
				Expect(a).To(check.BeAccepted())
				Expect(seen, check.As("metadata.resourceVersion after a change").Got(a).Expected("a new value").Observed("%s again", a.Service.ResourceVersion)).NotTo(ContainElement(a.Service.ResourceVersion))
				seen = append(seen, a.Service.ResourceVersion)
			}
			a := cp.PatchStatus(ctx, "version", conditionPatch)
			Expect(a).To(check.BeAccepted())
			Expect(seen, check.As("metadata.resourceVersion after a status change").Got(a).Expected("a new value").Observed("%s again", a.Service.ResourceVersion)).NotTo(ContainElement(a.Service.ResourceVersion), "after a status change")
			Expect(cp.Get(ctx, "version").Service).To(HaveField("ResourceVersion", a.Service.ResourceVersion))
		})

	check.It(spec.APIResourceVersionChanges, "keeps the resourceVersion when an update or patch changes nothing",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("version"))
			Expect(cp.Update(ctx, svc)).To(check.BeAccepted())
			Expect(cp.MergePatch(ctx, "version", `{"spec":{"selector":{"app":"version"}}}`)).To(check.BeAccepted())
			Expect(cp.Get(ctx, "version").Service).To(HaveField("ResourceVersion", svc.ResourceVersion))
		})

	check.It(spec.APIResourceVersionOnCreate, "rejects a new Service with a resourceVersion",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Create(ctx, check.Service("versioned", check.With(func(s *corev1.Service) { s.ResourceVersion = "1" })))
			Expect(a).To(check.BeRefusedOver(resourceVersionErrorPattern))
			cp.NotStored(ctx, "versioned")
		})

	check.It(spec.APIResourceVersionOnCreate, "rejects a new Service whose resourceVersion is 0 or not a number",
		func(ctx context.Context, cp *check.ControlPlane) {
			for name, version := range sortedByKey(map[string]string{"number": "0", "text": "abc"}) {
				a := cp.Create(ctx, check.Service(name, check.With(func(s *corev1.Service) { s.ResourceVersion = version })))
				Expect(a).To(check.BeRefusedOver(resourceVersionErrorPattern), "resourceVersion %q", version)
				cp.NotStored(ctx, name)
			}
		})

	check.It(spec.APIResourceVersionClientError, "returns a client error for a resourceVersion that is not a number",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("version"))
			changed := svc.DeepCopy()
			changed.ResourceVersion = "abc"
			Expect(cp.Update(ctx, changed)).To(check.BeRefused(), "an update")
			Expect(cp.MergePatch(ctx, "version", `{"metadata":{"resourceVersion":"abc"}}`)).To(check.BeRefused(), "a patch")
			Expect(cp.Do(ctx, http.MethodGet, cp.Path("version"), "", nil, check.Query("resourceVersion", "abc"))).To(check.BeRefused(), "a GET request")
		})

	check.It(spec.APIConcurrentPatches, "applies all of several concurrent patches to one Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			const patches = 8
			cp.Arrange(ctx, check.Service("shared"))
			check.Concurrently(patches, func(i int) {
				Expect(cp.MergePatch(ctx, "shared", fmt.Sprintf(`{"metadata":{"labels":{"writer-%d":"here"}}}`, i))).To(check.BeAccepted())
			})
			stored := cp.Get(ctx, "shared").Service
			Expect(stored, check.As("the stored Service")).NotTo(BeNil())
			for i := range patches {
				Expect(check.Field(stored, "metadata.labels")).To(HaveKey(fmt.Sprintf("writer-%d", i)))
			}
		})

	check.It(spec.APIDeletePreconditions, "deletes a Service only if its uid and resourceVersion match the preconditions",
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := cp.Arrange(ctx, check.Service("precious"))
			deletion := func(preconditions string) check.Response {
				ginkgo.GinkgoHelper()
				body := `{"apiVersion":"v1","kind":"DeleteOptions","preconditions":` + preconditions + `}`
				return cp.Do(ctx, http.MethodDelete, cp.Path("precious"), "application/json", []byte(body))
			}
			conflict := check.BeRefusedWith(http.StatusConflict, metav1.StatusReasonConflict)
			Expect(deletion(`{"uid":"11111111-2222-3333-4444-555555555555"}`)).To(conflict, "a mismatched uid")
			Expect(deletion(`{"resourceVersion":"1"}`)).To(conflict, "a mismatched resourceVersion")
			Expect(cp.Get(ctx, "precious")).To(check.BeAccepted(), "a rejected delete must not remove the Service")
			Expect(deletion(fmt.Sprintf(`{"uid":%q,"resourceVersion":%q}`, svc.UID, svc.ResourceVersion))).To(check.BeAccepted())
			expectNotFound(ctx, cp, "precious", "it was deleted")
		})
})

// resourceVersionErrorPattern matches the error for a new object that has a resourceVersion. Checks match the message, not the status code,
// because kube-apiserver returns a 500 (storage/etcd3/store.go in k8s.io/apiserver, v0.37.1, lines 297-299). The requirement
// api-resource-version-client-error tests the status code.
var resourceVersionErrorPattern = regexp.MustCompile(`(?i)resource ?version`)
