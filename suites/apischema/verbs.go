package apischema

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

var _ = ginkgo.Describe("a verb", func() {
	notFound := check.BeRefusedWith(http.StatusNotFound, metav1.StatusReasonNotFound)

	check.It(spec.APIPUTCreates, "creates a Service that does not exist on update (PUT)",
		func(ctx context.Context, cp *check.ControlPlane) {
			a := cp.Update(ctx, check.Service("new"))
			Expect(a).To(check.BeAccepted())
			Expect(check.StatusCode(a)).To(Equal(http.StatusCreated))
			stored := cp.Get(ctx, "new").Service
			Expect(stored, check.As("the stored Service")).NotTo(BeNil())
			Expect(check.Field(stored, "spec.clusterIP")).NotTo(BeEmpty(), "a cluster IP must be allocated, as on create")
			Expect(check.Field(stored, "metadata.uid")).NotTo(BeEmpty())
		})

	check.It(spec.APIStatusNotCreated, "creates no Service on an update or server-side apply of the status subresource",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.UpdateStatus(ctx, check.Service("missing"))).To(notFound)
			expectNotPersisted(ctx, cp, "missing")
			applied := `{"apiVersion":"v1","kind":"Service","metadata":{"name":"applied"},"spec":{"ports":[{"port":80}]},"status":{"loadBalancer":{"ingress":[{"ip":"192.0.2.1"}]}}}`
			Expect(cp.Do(ctx, http.MethodPatch, cp.Path("applied")+"/status", string(types.ApplyYAMLPatchType), []byte(applied), check.Query("fieldManager", "m"))).To(notFound, "apply")
			expectNotPersisted(ctx, cp, "applied")
		})

	check.It(spec.APINotFound, "returns 404 Not Found for a get, patch or delete of a Service that does not exist",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(cp.Get(ctx, "missing")).To(notFound)
			Expect(cp.MergePatch(ctx, "missing", `{"metadata":{"labels":{"a":"b"}}}`)).To(notFound)
			Expect(cp.Delete(ctx, "missing")).To(notFound)
			Expect(cp.PatchStatus(ctx, "missing", `{"metadata":{"labels":{"a":"b"}}}`)).To(notFound, "a status patch")
			Expect(cp.List(ctx), check.As("Services in the namespace, after requests for one that does not exist")).To(BeEmpty())
		})

	check.It(spec.APIDeleteRemoves, "removes only the named Service on delete and lets its name be reused",
		func(ctx context.Context, cp *check.ControlPlane) {
			first := cp.Arrange(ctx, check.Service("deleted"))
			cp.Arrange(ctx, check.Service("other"))
			Expect(cp.Delete(ctx, "deleted")).To(check.BeAccepted())
			expectNotFound(ctx, cp, "deleted", "it was deleted")
			Expect(cp.Delete(ctx, "deleted")).To(notFound, "a second delete")
			Expect(cp.Get(ctx, "other")).To(check.BeAccepted())
			again := cp.Arrange(ctx, check.Service("deleted"))
			Expect(check.Field(again, "metadata.uid")).NotTo(Equal(first.UID))
		})

	check.It(spec.APIDeleteCollection, "removes only the matching Services of the namespace on deletecollection",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, name := range []string{"red-1", "red-2"} {
				cp.Arrange(ctx, check.Service(name, withLabel("team", "red")))
			}
			cp.Arrange(ctx, check.Service("blue", withLabel("team", "blue")))
			elsewhere := cp.NewNamespace(ctx)
			cp.Arrange(ctx, check.Service("red", check.InNamespace(elsewhere), withLabel("team", "red")))
			Expect(cp.Do(ctx, http.MethodDelete, servicesPath(cp), "", nil, check.Query("labelSelector", "team=red"))).To(check.BeAccepted())
			Expect(cp.List(ctx), check.As("Services that remain after a deletecollection with a label selector")).To(HaveExactElements(HaveField("Name", "blue")))
			Expect(cp.Do(ctx, http.MethodGet, "/api/v1/namespaces/"+elsewhere+"/services/red", "", nil)).To(check.BeAccepted(), "in another namespace")
			Expect(cp.Do(ctx, http.MethodDelete, servicesPath(cp), "", nil)).To(check.BeAccepted())
			Expect(cp.List(ctx), check.As("Services that remain after a deletecollection")).To(BeEmpty())
		})

	check.It(spec.APIDeleteCollection, "releases the cluster IP of a Service removed by deletecollection",
		func(ctx context.Context, cp *check.ControlPlane) {
			ip := cp.Arrange(ctx, check.Service("holder")).Spec.ClusterIP
			Expect(cp.Do(ctx, http.MethodDelete, servicesPath(cp), "", nil)).To(check.BeAccepted())
			a := cp.Create(ctx, check.Service("heir", check.WithClusterIP(ip)))
			if !a.Accepted() {
				abortIfAddressTaken(ctx, cp, ip)
			}
			Expect(a).To(check.BeAccepted(), "with the address %s of the deleted Service", ip)
		})

	check.It(spec.APIMethodNotAllowed, "returns 405 Method Not Allowed for a method that the path does not support",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("there"))
			body := bodyWithTypeMeta("", "there")
			for _, c := range []struct{ method, path string }{
				{http.MethodPost, cp.Path("there")},
				{http.MethodPut, servicesPath(cp)},
				{http.MethodPatch, servicesPath(cp)},
				{http.MethodPost, cp.Path("there") + "/status"},
			} {
				contentType := "application/json"
				if c.method == http.MethodPatch {
					contentType = "application/merge-patch+json"
				}
				a := cp.Do(ctx, c.method, c.path, contentType, body)
				Expect(a).To(check.BeRefusedWith(http.StatusMethodNotAllowed, metav1.StatusReasonMethodNotAllowed), "%s %s", c.method, c.path)
			}
		})

	check.It(spec.APIMalformedBody, "returns 400 Bad Request for a body that cannot be decoded as a Service",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, body := range []string{
				`{`, `[]`, `"text"`,
				`{"apiVersion":"v1","kind":"Service","metadata":{"name":"malformed"},"spec":{"ports":"80"}}`,
				`{"apiVersion":"v1","kind":"Service","metadata":{"name":"malformed"},"spec":{"ports":[{"port":"80"}]}}`,
				`{"apiVersion":"v1","kind":"Service","metadata":{"name":1},"spec":{"ports":[{"port":80}]}}`,
			} {
				Expect(postServiceJSON(ctx, cp, []byte(body))).To(check.BeRefusedWith(http.StatusBadRequest, metav1.StatusReasonBadRequest), "%s", body)
			}
			Expect(cp.List(ctx), check.As("Services that remain in the namespace")).To(BeEmpty())
		})
})

// abortIfAddressTaken ends the check as inconclusive if another Service has been allocated ip in the meantime.
func abortIfAddressTaken(ctx context.Context, cp *check.ControlPlane, ip string) {
	ginkgo.GinkgoHelper()
	all, err := cp.Client().CoreV1().Services("").List(ctx, metav1.ListOptions{FieldSelector: "spec.clusterIP=" + ip})
	check.Must(err)
	if len(all.Items) > 0 {
		check.Abort("address %s was allocated to %s/%s in the meantime", ip, all.Items[0].Namespace, all.Items[0].Name)
	}
}

// apiServerProxyTimeout bounds how long the proxy of the API server may take to learn of a new Service.
const apiServerProxyTimeout = 10 * time.Second

var _ = ginkgo.Describe("the proxy subresource", func() {
	unavailable := func(ctx context.Context, cp *check.ControlPlane, name string) {
		ginkgo.GinkgoHelper()
		var a check.Response
		check.Converge(ctx, "the API server proxy finds the Service", apiServerProxyTimeout, func(g Gomega) {
			a = cp.Do(ctx, http.MethodGet, cp.Path(name)+"/proxy/", "", nil)
			g.Expect(check.StatusCode(a)).NotTo(Equal(http.StatusNotFound), "%s", a)
		})
		Expect(check.StatusCode(a)).To(Equal(http.StatusServiceUnavailable), "%s", a)
		Expect(a.Status, check.As("the response").Got(a)).To(HaveField("Reason", metav1.StatusReasonServiceUnavailable))
	}

	check.It(spec.APIProxyNoEndpoints, "returns 503 from the proxy subresource of a Service without endpoints",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("no-endpoints", check.With(func(s *corev1.Service) { s.Spec.Selector = nil })))
			// Before 1.37, the API server proxy returns 404 if there is no Endpoints object. Create an empty one, as there may be no controller to do so.
			endpoints := cp.Client().CoreV1().Endpoints(cp.Namespace())
			_, err := endpoints.Create(ctx, &corev1.Endpoints{ObjectMeta: metav1.ObjectMeta{Name: "no-endpoints"}}, metav1.CreateOptions{})
			check.Must(err)
			ginkgo.DeferCleanup(func(ctx context.Context) { check.Must(endpoints.Delete(ctx, "no-endpoints", metav1.DeleteOptions{})) })
			unavailable(ctx, cp, "no-endpoints")
		})

	check.It(spec.APIProxyUnknownPort, "returns 503 from the proxy subresource for a port that the Service does not have",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("empty", check.With(func(s *corev1.Service) { s.Spec.Selector = nil })))
			unavailable(ctx, cp, "empty:81")
		})
})

// discoverResources returns the resources of the discovery document /api/v1, keyed by name.
func discoverResources(ctx context.Context, cp *check.ControlPlane) map[string]metav1.APIResource {
	ginkgo.GinkgoHelper()
	a := cp.Do(ctx, http.MethodGet, "/api/v1", "", nil)
	Expect(a).To(check.BeAccepted())
	var list metav1.APIResourceList
	Expect(json.Unmarshal(a.Body, &list)).To(Succeed())
	found := map[string]metav1.APIResource{}
	for _, r := range list.APIResources {
		found[r.Name] = r
	}
	return found
}

var _ = ginkgo.Describe("discovery", func() {
	check.It(spec.APIDiscoveryVerbs, "lists the verbs of the services resource in API discovery",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(discoverResources(ctx, cp), check.As("resources in the discovery document /api/v1")).To(HaveKeyWithValue("services",
				HaveField("Verbs", ContainElements("create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"))))
		})

	check.It(spec.APIDiscoveryNames, "lists the kind, names, scope and category of the services resource in API discovery",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(discoverResources(ctx, cp), check.As("resources in the discovery document /api/v1")).To(HaveKeyWithValue("services", And(
				HaveField("Kind", "Service"), HaveField("SingularName", "service"), HaveField("Namespaced", true),
				HaveField("ShortNames", ContainElement("svc")), HaveField("Categories", ContainElement("all")))))
		})

	check.It(spec.APIDiscoverySubresources, "lists the status and proxy subresources and their verbs in API discovery",
		func(ctx context.Context, cp *check.ControlPlane) {
			Expect(discoverResources(ctx, cp), check.As("resources in the discovery document /api/v1")).To(And(
				HaveKeyWithValue("services/status", And(HaveField("Kind", "Service"), HaveField("Verbs", ContainElements("get", "patch", "update")))),
				HaveKeyWithValue("services/proxy", HaveField("Verbs", ContainElements("create", "delete", "get", "patch", "update")))))
		})
})
