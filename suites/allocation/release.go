package allocation

import (
	"context"
	"fmt"
	"net/netip"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
	"github.com/service-conformance/conformance/internal/engine/writeplan"
	"github.com/service-conformance/conformance/internal/model/writes/plan"
)

const (
	// staticReuseTimeout is how long it may take until a released cluster IP or node port can be requested explicitly.
	// dynamicReuseTimeout is the limit for dynamic allocation. It is longer, because kube-apiserver searches an informer cache.
	staticReuseTimeout  = 2 * time.Second
	dynamicReuseTimeout = ranges.ReuseLag
)

// releaseCheckArgs returns the check.It arguments for a check that creates each given kind of Service, applies change with the given API verb, and asserts that
// the cluster IPs and node ports that the Service gives up are released.
func releaseCheckArgs(change *plan.Change, verb plan.Verb, kinds ...*plan.Kind) []any {
	var cases []plan.Case
	for _, k := range kinds {
		cases = append(cases, plan.Case{Kind: k, Change: change, Verb: verb, Static: true})
		if k.Terminating {
			cases = append(cases, plan.Case{Kind: k, Change: plan.Deletion, Verb: plan.Delete, Static: true})
		}
	}
	return append(writeplan.Of(cases...), check.Aside(spec.AllocFreedStaysFree))
}

var _ = ginkgo.Describe("release", func() {
	check.It(spec.AllocDeleteReleases, "accepts a request for the cluster IP of a deleted Service", releaseCheckArgs(plan.Deletion, plan.Delete, plan.ClusterIP)...)
	check.It(spec.AllocDeleteReleases, "releases both cluster IPs when a dual-stack Service is deleted", releaseCheckArgs(plan.Deletion, plan.Delete, plan.DualStack)...)
	check.It(spec.AllocExternalNameReleases, "releases the cluster IP when a Service changes to type ExternalName", releaseCheckArgs(plan.ToExternalName, plan.MergePatch, plan.ClusterIP)...)
	check.It(spec.AllocDowngradeReleasesSecondary, "releases only the secondary cluster IP when a Service is downgraded to single-stack",
		releaseCheckArgs(plan.Downgrade, plan.MergePatch, plan.DualStack)...)
	check.It(spec.AllocNodePortUpdateReleases, "releases the node port and the health check node port when a Service changes to type ClusterIP",
		writeplan.Of(plan.Case{Kind: plan.NodePort, Change: plan.ToClusterIP, Verb: plan.MergePatch, Static: true},
			plan.Case{Kind: plan.HealthCheck, Change: plan.ToClusterIP, Verb: plan.MergePatch, Static: true})...)
	check.It(spec.AllocFinalizerKeeps, "keeps the cluster IP and node port of a deleted Service until its finalizers are removed",
		releaseCheckArgs(plan.RemoveFinalizer, plan.MergePatch, plan.TerminatingClusterIP, plan.Terminating)...)
	check.It(spec.AllocFinalizerKeeps, "releases the cluster IP and node port when a status patch removes the last finalizer",
		releaseCheckArgs(plan.RemoveFinalizer, plan.StatusPatch, plan.Terminating)...)

	check.It(spec.AllocDeleteCollectionReleases, "releases the cluster IPs of Services removed by deletecollection", check.Aside(spec.AllocFreedStaysFree),
		func(ctx context.Context, cp *check.ControlPlane) {
			var ips []string
			var objects []types.UID
			for i := range 3 {
				ips = append(ips, createWithStaticIP(ctx, cp, ranges.Primary(cp)).Spec.ClusterIP)
				objects = append(objects, cp.AddressObject(ctx, ips[i]))
			}
			Expect(cp.Do(ctx, "DELETE", cp.Path(""), "", nil)).To(check.BeAccepted())
			for i, ip := range ips {
				expectClusterIPReleased(ctx, cp, ip, objects[i])
			}
		})

	check.It(spec.AllocDeleteReleases, "allocates the cluster IPs of deleted Services dynamically again", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, svc := range exhaustServiceCIDR(ctx, cp) {
				Expect(cp.Delete(ctx, svc.Name)).To(check.BeAccepted())
			}
			check.Converge(ctx, "reuse of five addresses", dynamicReuseTimeout, func(g Gomega) {
				for len(cp.List(ctx)) < 5 {
					g.Expect(cp.Create(ctx, check.Service(cp.Name("again")))).To(check.BeAccepted())
				}
			})
		})

	check.It(spec.AllocUpdateToClusterIP, "rejects requests for the cluster IP of a Service just changed from ExternalName to ClusterIP",
		func(ctx context.Context, cp *check.ControlPlane) {
			expectUpdateReservesIP(ctx, cp, cp.PrimaryFamily(), func(ctx context.Context, ip string) check.Response {
				name, fields := cp.Name("alias"), `"type":"ClusterIP","externalName":null,"ports":[{"port":80}]`
				cp.Arrange(ctx, check.Service(name, check.ExternalName("example.org")))
				if ip != "" {
					fields += fmt.Sprintf(`,"clusterIP":%q`, ip)
				}
				return cp.MergePatch(ctx, name, specPatch(fields))
			}, func(a check.Response) string {
				Expect(ranges.ClusterIPOf(a)).To(check.BeInRange(ranges.Primary(cp)))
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
			free, a := cp.RequestFreeClusterIP(ctx, cp.PrimaryFamily(), patch)
			Expect(a).To(check.BeAccepted())
			Expect(check.Field(a.Service, "spec.clusterIP")).To(Equal(free))
		})
})

const holdFinalizer = "conformance.example.org/hold"

// expectClusterIPReleased asserts that ip can be requested again. oldUID identifies the previous IPAddress object for ip, and is empty if none existed.
func expectClusterIPReleased(ctx context.Context, cp *check.ControlPlane, ip string, oldUID types.UID) {
	ginkgo.GinkgoHelper()
	takenAgain := false
	check.Converge(ctx, "reuse of "+ip, staticReuseTimeout, func(g Gomega) {
		a := cp.Create(ctx, check.Service(cp.Name("again"), check.WithClusterIP(ip)))
		takenAgain = !a.Accepted() && cp.TakenAgain(ctx, ip, oldUID)
		if takenAgain {
			return
		}
		if addr := netip.MustParseAddr(ip); a.Accepted() || !cp.AddressesInUse(ctx, netip.PrefixFrom(addr, addr.BitLen()))[addr] { // tolerate a rejection if another Service has the IP
			g.Expect(a).To(check.BeAccepted(), "%s must have been released", ip)
		}
	})
	if takenAgain {
		cp.StaysFree(ctx, ip)
		return
	}
	check.ShownFree()
}
