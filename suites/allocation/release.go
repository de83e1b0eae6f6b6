package allocation

import (
	"context"
	"net/http"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const (
	// named bounds how long it may take until an address or a node port that was freed can be named. reuse bounds how
	// long it may take until dynamic allocation hands it out. kube-apiserver looks for free addresses in a copy of what
	// is stored.
	named = 2 * time.Second
	reuse = 5 * time.Second
)

var _ = ginkgo.Describe("release", func() {
	check.It(spec.AllocDeleteReleases, "accepts a request for the cluster IP of a deleted Service", check.Aside(spec.AllocFreedStaysFree),
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, svc := range []*corev1.Service{createOnChosen(ctx, cp, primaryRange(cp)), cp.Arrange(ctx, check.Service("dynamic"))} {
				object := cp.AddressObject(ctx, svc.Spec.ClusterIP)
				Expect(cp.Delete(ctx, svc.Name)).To(check.BeAccepted())
				becomesFree(ctx, cp, svc.Spec.ClusterIP, object)
			}
		})

	check.It(spec.AllocDeleteReleases, "allocates the cluster IPs of deleted Services dynamically again", check.Exclusive(), check.OnServiceCIDR(small),
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, svc := range exhaust(ctx, cp) {
				Expect(cp.Delete(ctx, svc.Name)).To(check.BeAccepted())
			}
			check.Converge(ctx, "reuse of five addresses", reuse, func(g Gomega) {
				for len(cp.List(ctx)) < 5 {
					g.Expect(cp.Create(ctx, check.Service(cp.Name("again")))).To(check.BeAccepted())
				}
			})
		})

	check.It(spec.AllocDeleteCollectionReleases, "releases the cluster IPs of Services removed by deletecollection", check.Aside(spec.AllocFreedStaysFree),
		func(ctx context.Context, cp *check.ControlPlane) {
			var ips []string
			var objects []types.UID
			for i := range 3 {
				ips = append(ips, createOnChosen(ctx, cp, primaryRange(cp)).Spec.ClusterIP)
				objects = append(objects, cp.AddressObject(ctx, ips[i]))
			}
			Expect(cp.Do(ctx, "DELETE", cp.Path(""), "", nil)).To(check.BeAccepted())
			for i, ip := range ips {
				becomesFree(ctx, cp, ip, objects[i])
			}
		})

	check.It(spec.AllocExternalNameReleases, "releases the cluster IP when a Service changes to type ExternalName", check.Aside(spec.AllocFreedStaysFree),
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := createOnChosen(ctx, cp, primaryRange(cp))
			object := cp.AddressObject(ctx, svc.Spec.ClusterIP)
			a := cp.MergePatch(ctx, svc.Name, `{"spec":{"type":"ExternalName","externalName":"example.org"}}`)
			Expect(a).To(check.BeAccepted())
			Expect(check.Field(a.Service, "spec.clusterIP")).To(BeEmpty())
			becomesFree(ctx, cp, svc.Spec.ClusterIP, object)
		})

	check.It(spec.AllocUpdateToClusterIP, "rejects requests for the cluster IP of a Service just changed from ExternalName to ClusterIP",
		func(ctx context.Context, cp *check.ControlPlane) {
			belongsToOne(ctx, cp, cp.PrimaryFamily(), func() string {
				name := cp.Name("alias")
				cp.Arrange(ctx, check.Service(name, check.ExternalName("example.org")))
				a := cp.MergePatch(ctx, name, `{"spec":{"type":"ClusterIP","externalName":null,"ports":[{"port":80}]}}`)
				Expect(a).To(check.BeAccepted())
				Expect(clusterIPOf(a)).To(check.BeInRange(primaryRange(cp)))
				return a.Service.Spec.ClusterIP
			})
		})

	check.It(spec.AllocUpdateToClusterIP, "assigns the requested clusterIP on a change from ExternalName unless it is in use",
		func(ctx context.Context, cp *check.ControlPlane) {
			taken := cp.Arrange(ctx, check.Service("taken")).Spec.ClusterIP
			cp.Arrange(ctx, check.Service("alias", check.ExternalName("example.org")))
			patch := func(ip string) check.Response {
				return cp.MergePatch(ctx, "alias", `{"spec":{"type":"ClusterIP","clusterIP":"`+ip+`","externalName":null,"ports":[{"port":80}]}}`)
			}
			Expect(patch(taken)).To(check.BeRefused())
			free, a := onFreeAddress(ctx, cp, patch)
			Expect(a).To(check.BeAccepted())
			Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal(free))
		})

	check.It(spec.AllocFinalizerKeeps, "keeps the cluster IP and node port of a deleted Service until its finalizers are removed", check.Aside(spec.AllocFreedStaysFree),
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := heldDeleted(ctx, cp)
			port := svc.Spec.Ports[0].NodePort
			kept := cp.Get(ctx, svc.Name)
			Expect(kept).To(check.BeAccepted())
			Expect(check.Field(kept.Service, "spec.clusterIP")).To(Equal(svc.Spec.ClusterIP))
			Expect(check.Field(kept.Service, "spec.ports[0].nodePort")).To(Equal(port))
			refuseTaken(ctx, cp, svc.Spec.ClusterIP)
			if cp.Claims(spec.FeatureNodePort) {
				Expect(cp.Create(ctx, check.Service("port", onNodePort(int(port))))).To(check.BeRefusedNodePort(), "node port %d is in use", port)
			}

			object := cp.AddressObject(ctx, svc.Spec.ClusterIP)
			Expect(cp.MergePatch(ctx, svc.Name, `{"metadata":{"finalizers":null}}`)).To(check.BeAccepted())
			Expect(check.StatusCode(cp.Get(ctx, svc.Name))).To(Equal(404), "the status code of a GET for the Service after its finalizers were removed")
			becomesFree(ctx, cp, svc.Spec.ClusterIP, object)
		})

	check.It(spec.AllocFinalizerKeeps, "releases the cluster IP and node port when a status patch removes the last finalizer", check.Aside(spec.AllocFreedStaysFree),
		func(ctx context.Context, cp *check.ControlPlane) {
			svc := heldDeleted(ctx, cp)
			port := svc.Spec.Ports[0].NodePort
			object := cp.AddressObject(ctx, svc.Spec.ClusterIP)
			Expect(cp.PatchStatus(ctx, svc.Name, `{"metadata":{"finalizers":null}}`)).To(check.BeAccepted())
			if cp.Get(ctx, svc.Name).Code != http.StatusNotFound { // no document says that such a write may do that
				Expect(cp.MergePatch(ctx, svc.Name, `{"metadata":{"finalizers":null}}`)).To(check.BeAccepted())
			}
			Expect(check.StatusCode(cp.Get(ctx, svc.Name))).To(Equal(http.StatusNotFound), "the status code of a GET for the Service after its finalizers were removed")
			becomesFree(ctx, cp, svc.Spec.ClusterIP, object)
			Expect(cp.Create(ctx, check.Service("port", onNodePort(int(port))))).To(check.BeAccepted(), "node port %d must have been released", port)
		})
})

const holdFinalizer = "conformance.example.org/hold"

// heldDeleted is a Service with an address and a node port that was deleted and that its finalizer holds.
func heldDeleted(ctx context.Context, cp *check.ControlPlane) *corev1.Service {
	ginkgo.GinkgoHelper()
	svc := createOnChosen(ctx, cp, primaryRange(cp), check.With(func(s *corev1.Service) {
		if cp.Claims(spec.FeatureNodePort) {
			s.Spec.Type = corev1.ServiceTypeNodePort
		}
		s.Finalizers = []string{holdFinalizer}
	}))
	Expect(cp.Delete(ctx, svc.Name)).To(check.BeAccepted())
	return svc
}

// becomesFree demands that an address can be named again. object is that which stood for it while it was in use, if there was one.
func becomesFree(ctx context.Context, cp *check.ControlPlane, ip string, object types.UID, options ...check.ServiceOption) {
	ginkgo.GinkgoHelper()
	again := false
	check.Converge(ctx, "reuse of "+ip, named, func(g Gomega) {
		a := cp.Create(ctx, check.Service(cp.Name("again"), append(options, check.WithClusterIP(ip))...))
		if again = !a.Accepted() && cp.TakenAgain(ctx, ip, object); again {
			return
		}
		g.Expect(a).To(check.BeAccepted(), "%s must have been released", ip)
	})
	if again {
		cp.StaysFree(ctx, ip)
		return
	}
	check.ShownFree()
}
