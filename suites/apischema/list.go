package apischema

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

func getServiceListPage(ctx context.Context, cp *check.ControlPlane, path string, options ...check.RequestOption) corev1.ServiceList {
	ginkgo.GinkgoHelper()
	a := cp.Do(ctx, http.MethodGet, path, "", nil, options...)
	Expect(a).To(check.BeAccepted())
	var list corev1.ServiceList
	Expect(json.Unmarshal(a.Body, &list)).To(Succeed())
	return list
}

func serviceNames(items []corev1.Service) []string {
	names := []string{}
	for i := range items {
		names = append(names, items[i].Name)
	}
	return names
}

var _ = ginkgo.Describe("a list", func() {
	labels := func(selector string) check.RequestOption { return check.Query("labelSelector", selector) }
	fields := func(selector string) check.RequestOption { return check.Query("fieldSelector", selector) }

	check.It(spec.APIListNamespace, "lists only the Services of the requested namespace",
		func(ctx context.Context, cp *check.ControlPlane) {
			elsewhere := cp.NewNamespace(ctx)
			cp.Arrange(ctx, check.Service("here"))
			cp.Arrange(ctx, check.Service("there", check.InNamespace(elsewhere)))
			list := getServiceListPage(ctx, cp, servicesPath(cp))
			Expect(list.Kind, check.As("kind of the list of Services")).To(Equal("ServiceList"))
			Expect(check.Field(list, "metadata.resourceVersion")).NotTo(BeEmpty())
			Expect(serviceNames(list.Items), check.As("Services in the list of the first namespace")).To(Equal([]string{"here"}))
			Expect(serviceNames(getServiceListPage(ctx, cp, "/api/v1/namespaces/"+elsewhere+"/services").Items), check.As("Services in the list of the second namespace")).To(Equal([]string{"there"}))
			// With resourceVersion=0, the server may answer from its cache. Also list a nonexistent namespace whose name is a prefix of
			// an existing one, to catch a cache that matches namespaces by prefix.
			for _, namespace := range []string{cp.Namespace(), strings.TrimRight(elsewhere[:len(elsewhere)-1], "-")} {
				for _, svc := range getServiceListPage(ctx, cp, "/api/v1/namespaces/"+namespace+"/services", check.Query("resourceVersion", "0")).Items {
					Expect(svc.Namespace).To(Equal(namespace), "the namespace of Service %s in a list with resourceVersion=0", svc.Name)
				}
			}
		})

	check.It(spec.APIListNamespace, "lists Services across all namespaces",
		func(ctx context.Context, cp *check.ControlPlane) {
			elsewhere := cp.NewNamespace(ctx)
			cp.Arrange(ctx, check.Service("here"))
			cp.Arrange(ctx, check.Service("there", check.InNamespace(elsewhere)))
			of := slices.DeleteFunc(getServiceListPage(ctx, cp, "/api/v1/services").Items, func(s corev1.Service) bool { return s.Namespace != cp.Namespace() && s.Namespace != elsewhere })
			Expect(serviceNames(of), check.As("Services of both namespaces in the list of all namespaces")).To(ConsistOf("here", "there"))
		})

	check.It(spec.APIListLabels, "lists only the Services that match a labelSelector",
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.Arrange(ctx, check.Service("red", withLabel("example.com/team", "red")))
			cp.Arrange(ctx, check.Service("blue", withLabel("example.com/team", "blue")))
			cp.Arrange(ctx, check.Service("none"))
			for selector, want := range sortedByKey(map[string][]string{
				"example.com/team=red": {"red"}, "example.com/team!=red": {"blue", "none"}, "example.com/team in (red,blue)": {"blue", "red"}, "example.com/team notin (red)": {"blue", "none"},
				"example.com/team": {"blue", "red"}, "!example.com/team": {"none"}, "example.com/team=green": {},
			}) {
				Expect(serviceNames(cp.List(ctx, labels(selector))), check.As("Services in the list").After("listed Services with labelSelector %q", selector)).To(Equal(want), "selector %q", selector)
			}
		})

	check.It(spec.APIListFields, "lists only the Services that match a fieldSelector",
		func(ctx context.Context, cp *check.ControlPlane) {
			plain := cp.Arrange(ctx, check.Service("plain"))
			cp.Arrange(ctx, check.Service("headless", check.Headless()))
			cp.Arrange(ctx, check.Service("alias", check.ExternalName("example.com")))
			selections := map[string][]string{
				"metadata.name=plain":                  {"plain"},
				"metadata.name!=plain":                 {"alias", "headless"},
				"metadata.namespace=" + cp.Namespace(): {"alias", "headless", "plain"},
				"metadata.namespace=elsewhere":         {},
			}
			if cp.OfVersion(">=1.31") {
				maps.Copy(selections, map[string][]string{
					"spec.type=ExternalName":                      {"alias"},
					"spec.type!=ExternalName":                     {"headless", "plain"},
					"spec.clusterIP=None":                         {"headless"},
					"spec.clusterIP=" + plain.Spec.ClusterIP:      {"plain"},
					"spec.type=ClusterIP,spec.clusterIP!=None":    {"plain"},
					"spec.type=ClusterIP,metadata.name=unheardof": {},
				})
			}
			for selector, want := range sortedByKey(selections) {
				Expect(serviceNames(cp.List(ctx, fields(selector))), check.As("Services in the list").After("listed Services with fieldSelector %q", selector)).To(Equal(want), "selector %q", selector)
			}
		})

	check.It(spec.APIListFieldsUnsupported, "rejects a fieldSelector on an unsupported field",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, selector := range []string{"spec.sessionAffinity=None", "metadata.uid=1", "unheardOf=1"} {
				a := cp.Do(ctx, http.MethodGet, servicesPath(cp), "", nil, fields(selector))
				Expect(a).To(check.BeRefusedWith(http.StatusBadRequest, metav1.StatusReasonBadRequest), "selector %q", selector)
			}
		})

	check.It(spec.APIListChunks, "returns each Service exactly once in a list paginated with limit and continue",
		func(ctx context.Context, cp *check.ControlPlane) {
			want := []string{}
			for i := range 5 {
				want = append(want, fmt.Sprintf("svc-%d", i))
				cp.Arrange(ctx, check.Service(want[i]))
			}
			first := getServiceListPage(ctx, cp, servicesPath(cp), check.Query("limit", "2"))
			if first.Continue == "" && len(first.Items) == len(want) {
				check.Record("limit", "not supported: the response contains all items")
				Expect(serviceNames(first.Items), check.As("Services in a list with limit=2 from a server that does not paginate").After("listed %d Services", len(want))).To(Equal(want))
				return
			}
			Expect(serviceNames(first.Items), check.As("Services in the first page").After("listed %d Services with limit=2", len(want))).To(HaveLen(2))
			Expect(first.Continue, check.As("metadata.continue of the first page").After("listed %d Services with limit=2", len(want))).NotTo(BeEmpty())
			// A create and a delete between two pages must not show in the later pages.
			cp.Arrange(ctx, check.Service("svc-3a"))
			Expect(cp.Delete(ctx, "svc-4")).To(check.BeAccepted())
			got, next := serviceNames(first.Items), first.Continue
			for range want {
				if next == "" {
					break
				}
				part := getServiceListPage(ctx, cp, servicesPath(cp), check.Query("limit", "2"), check.Query("continue", next))
				Expect(len(part.Items), check.As("Services in a page").After("continued a list with limit=2")).To(BeNumerically("<=", 2))
				Expect(check.Field(part, "metadata.resourceVersion")).To(Equal(first.ResourceVersion), "all pages must have the same resourceVersion")
				got, next = append(got, serviceNames(part.Items)...), part.Continue
			}
			Expect(next, check.As("metadata.continue of the last page").After("continued a list with limit=2")).To(BeEmpty())
			Expect(got, check.As("Services in all pages").After("listed Services with limit=2, following metadata.continue")).To(Equal(want))
		})

	check.It(spec.APIListContinueInvalid, "rejects a list request with an invalid continue token",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, token := range []string{"nonsense", "e30"} {
				a := cp.Do(ctx, http.MethodGet, servicesPath(cp), "", nil, check.Query("limit", "1"), check.Query("continue", token))
				Expect(a).To(check.BeRefusedWith(http.StatusBadRequest, metav1.StatusReasonBadRequest), "continue token %q", token)
			}
		})
})
