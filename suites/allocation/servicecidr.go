package allocation

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/service-conformance/conformance/framework/candidate/apiclient"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
	"github.com/service-conformance/conformance/internal/environment"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

var _ = ginkgo.Describe("ServiceCIDR", func() {
	check.It(spec.AllocServiceCIDRDefault, "provides a Ready ServiceCIDR named kubernetes with the configured Service CIDRs",
		func(ctx context.Context, cp *check.ControlPlane) {
			cidr, err := cp.Client().NetworkingV1().ServiceCIDRs().Get(ctx, "kubernetes", metav1.GetOptions{})
			Expect(check.Responded(err)).NotTo(HaveOccurred())
			var want []string
			for _, p := range cp.CIDRs() {
				want = append(want, p.String())
			}
			Expect(check.Field(cidr, "spec.cidrs")).To(Equal(want))
			Expect(meta.IsStatusConditionTrue(cidr.Status.Conditions, networkingv1.ServiceCIDRConditionReady), describeReadyCondition(cidr)).To(BeTrue(), "the Ready condition is True in %v", cidr.Status.Conditions)
		})

	check.It(spec.AllocServiceCIDRDefaultRestored, "re-creates the default ServiceCIDR after it is deleted", check.Exclusive(), check.OnServiceCIDR(cidrForDeletionChecks),
		func(ctx context.Context, cp *check.ControlPlane) {
			cidrs := cp.Client().NetworkingV1().ServiceCIDRs()
			old, err := cidrs.Get(ctx, "kubernetes", metav1.GetOptions{})
			check.Must(err)
			forceDeleteDefaultServiceCIDR(ctx, cidrs)
			check.Converge(ctx, "re-creation of the default ServiceCIDR", defaultCIDRRestoreTimeout, func(g Gomega) {
				cidr, err := cidrs.Get(ctx, "kubernetes", metav1.GetOptions{})
				g.Expect(check.Responded(err)).NotTo(HaveOccurred())
				g.Expect(check.Field(cidr, "spec.cidrs")).To(Equal(old.Spec.CIDRs))
				g.Expect(check.Field(cidr, "metadata.uid")).NotTo(Equal(old.UID), "the UID of the new ServiceCIDR")
				a := cp.Create(ctx, check.Service(cp.Name("later")))
				g.Expect(a).To(check.BeAccepted())
			})
		})

	check.It(spec.AllocServiceCIDRDefaultEdited, "rejects, reverts or marks not Ready an edit that adds a CIDR to the default ServiceCIDR", check.Long(), check.Exclusive(), check.Needs(spec.ManageServiceCIDRs, spec.SingleStack), check.OnServiceCIDR(cidrForDeletionChecks),
		func(ctx context.Context, cp *check.ControlPlane) {
			cidrs := cp.Client().NetworkingV1().ServiceCIDRs()
			was, err := cidrs.Get(ctx, "kubernetes", metav1.GetOptions{})
			check.Must(err)
			wider := append(slices.Clone(was.Spec.CIDRs), "fd00:10:97::/112")
			a := cp.Do(ctx, "PATCH", check.ServiceCIDRs+"/kubernetes", "application/merge-patch+json", fmt.Appendf(nil, `{"spec":{"cidrs":[%q,%q]}}`, wider[0], wider[1]))
			if a.Accepted() {
				ginkgo.DeferCleanup(func(ctx ginkgo.SpecContext) { forceDeleteDefaultServiceCIDR(ctx, cidrs) }) // the server re-creates it with the configured CIDRs
				check.Converge(ctx, "the modified default ServiceCIDR is reverted or not Ready", defaultCIDRRestoreTimeout, func(g Gomega) {
					now, err := cidrs.Get(ctx, "kubernetes", metav1.GetOptions{})
					g.Expect(check.Responded(err)).NotTo(HaveOccurred())
					ready := meta.IsStatusConditionTrue(now.Status.Conditions, networkingv1.ServiceCIDRConditionReady)
					g.Expect(ready && !slices.Equal(now.Spec.CIDRs, was.Spec.CIDRs)).To(BeFalse(), "the ServiceCIDR is Ready with spec.cidrs %v, but the API server is configured with %v", now.Spec.CIDRs, was.Spec.CIDRs)
				})
			}
			Expect(cp.Create(ctx, check.Service("later"))).To(check.BeAccepted(), "creating a Service after an attempt to modify the default ServiceCIDR")
		})

	check.It(spec.AllocNoRangeNoAddress, "rejects Services that need a cluster IP while the only ServiceCIDR is terminating", check.Exclusive(), check.Needs(spec.ManageServiceCIDRs), check.OnServiceCIDR(cidrForDeletionChecks),
		check.Also(spec.AllocRefusedCreateLeaksNothing),
		func(ctx context.Context, cp *check.ControlPlane) {
			cidrs := cp.Client().NetworkingV1().ServiceCIDRs()
			// A finalizer keeps the ServiceCIDR terminating, so that the server cannot re-create it.
			held, err := cidrs.Get(ctx, "kubernetes", metav1.GetOptions{})
			check.Must(err)
			held.Finalizers = append(held.Finalizers, testobjects.HoldFinalizer)
			_, err = cidrs.Update(ctx, held, metav1.UpdateOptions{})
			check.Must(err)
			Expect(check.Responded(cidrs.Delete(ctx, "kubernetes", metav1.DeleteOptions{}))).To(Succeed())
			released := map[netip.Addr]bool{} // the final leak test skips these addresses, because another check tests their reuse
			check.Deciding(func() {
				check.Converge(ctx, "allocation from the terminating ServiceCIDR stops", dynamicReuseTimeout, func(g Gomega) {
					name := cp.Name("without-range")
					a := cp.Create(ctx, check.Service(name))
					if a.Accepted() {
						released[ranges.ClusterIP(a)] = true
						g.Expect(cp.Delete(ctx, name)).To(check.BeAccepted())
					}
					g.Expect(a).To(check.BeExhausted())
					g.Expect(check.StatusCode(cp.Get(ctx, name))).To(Equal(404), "the status code of a GET for the rejected Service")
				})
				a := cp.Create(ctx, check.Service("headless", check.Headless()))
				if !a.Accepted() {
					check.As("a headless Service, while no ServiceCIDR has a free address").Expected("the request to be accepted").Got(a).
						AssertAbout(spec.AllocExhaustedOthersUnaffected, "expected a headless Service to be accepted\nobserved "+a.String())
				}
				_, err = cidrs.Patch(ctx, "kubernetes", types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{})
				Expect(check.Responded(err), check.As("the error of a request for the ServiceCIDR").Expected("none, or 404 NotFound")).To(Or(Not(HaveOccurred()), Satisfy(apierrors.IsNotFound)))
				check.Converge(ctx, "allocation from the re-created default ServiceCIDR", defaultCIDRRestoreTimeout, func(g Gomega) {
					g.Expect(cp.Create(ctx, check.Service(cp.Name("later")))).To(check.BeAccepted())
				})
			}, spec.AllocNoRangeNoAddress)
			b, used := check.BandsOf(cp.CIDR()), cp.AddressesInUse(ctx, cp.CIDR())
			check.Deciding(func() {
				for addr := b.First; addr.Compare(b.Last) <= 0; addr = addr.Next() {
					if !used[addr] && !released[addr] {
						a := createWithRetries(ctx, cp, check.Service(cp.Name("free"), check.WithClusterIP(addr.String())))
						Expect(a).To(check.BeAccepted(), "%s must be free: no Service uses it after the rejected creates", addr)
					}
				}
			}, spec.AllocRefusedCreateLeaksNothing)
		})

	check.It(spec.AllocServiceCIDRAddsRange, "allocates addresses of an added ServiceCIDR both dynamically and on request", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustServiceCIDR(ctx, cp)
			Expect(cp.Create(ctx, check.Service("dynamic"))).To(check.BeExhausted())
			second := netip.MustParsePrefix("10.97.0.0/28")
			Expect(cp.Create(ctx, check.Service("static", check.WithClusterIP("10.97.0.7")))).To(check.BeRefused(), "before the ServiceCIDR is added")
			cp.AddServiceCIDR(ctx, second.String())
			dynamic := createOnceCIDRIsUsable(ctx, cp, check.Service("dynamic"))
			Expect(ranges.ClusterIPOf(dynamic)).To(check.BeInRange(second))
			Expect(createWithRetries(ctx, cp, check.Service("static", check.WithClusterIP(firstIPOtherThanAssigned(dynamic, "10.97.0.7", "10.97.0.8"))))).To(check.BeAccepted())
		})

	check.It(spec.AllocServiceCIDROwnBands, "allocates the upper band of an added ServiceCIDR before its lower band", check.Exclusive(), check.OnServiceCIDR(smallCIDR), check.Aside(spec.AllocLowerBandAfterUpper),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustServiceCIDR(ctx, cp)
			second := netip.MustParsePrefix("10.97.0.0/27")
			b := check.BandsOf(second)
			cp.AddServiceCIDR(ctx, second.String())
			Expect(ranges.ClusterIPOf(createOnceCIDRIsUsable(ctx, cp, check.Service("first")))).To(check.BeInBand(check.Upper, second), "the first address allocated from the added ServiceCIDR")
			given := map[netip.Addr]bool{ranges.ClusterIP(cp.Get(ctx, "first")): true}
			expectAllocations := func(band check.Band, from, to int64) {
				ginkgo.GinkgoHelper()
				for i := from; i < to; i++ {
					a := createWithRetries(ctx, cp, check.Service(cp.Name("dynamic")))
					Expect(a).To(check.BeAccepted())
					ip := ranges.ClusterIP(a)
					check.Deciding(func() {
						Expect(given[ip], ranges.HeldTwice("cluster IP", ip, "an earlier Service", "a new one")).To(BeFalse(), "%s was allocated twice", ip)
					}, spec.AllocUnique)
					given[ip] = true
					Expect(ranges.ClusterIPOf(a)).To(check.BeInBand(band, second), "allocation %d from the added ServiceCIDR", i+1)
				}
			}
			expectAllocations(check.Upper, 1, b.DynamicCount().Int64())
			check.Deciding(func() { expectAllocations(check.Lower, b.DynamicCount().Int64(), b.Usable.Int64()) }, spec.AllocLowerBandAfterUpper)
			Expect(cp.Create(ctx, check.Service("late"))).To(check.BeExhausted())
		})

	check.It(spec.AllocServiceCIDROverlapUnique, "allocates each address of overlapping ServiceCIDRs to only one Service", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/28"),
		check.Aside(spec.AllocLowerBandAfterUpper),
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.AddServiceCIDR(ctx, "10.96.0.0/27")
			a := createOnceCIDRIsUsable(ctx, cp, check.Service("outer", check.WithClusterIP("10.96.0.30")))
			expectIPInUseRejected(ctx, cp, a.Service.Spec.ClusterIP)
			inner := cp.Arrange(ctx, check.Service("inner", check.WithClusterIP("10.96.0.9")))
			expectIPInUseRejected(ctx, cp, inner.Spec.ClusterIP)
			used := cp.AddressesInUse(ctx, cp.CIDR())
			used[netip.MustParseAddr("10.96.0.30")] = true
			for range 30 - len(used) {
				var addr netip.Addr
				check.Deciding(func() { addr = ranges.ClusterIP(createOnceCIDRIsUsable(ctx, cp, check.Service(cp.Name("dynamic")))) }, spec.AllocLowerBandAfterUpper)
				Expect(used[addr], ranges.HeldTwice("cluster IP", addr, "an earlier Service", "a new one")).To(BeFalse(), "%s was allocated twice", addr)
				used[addr] = true
			}
			Expect(cp.Create(ctx, check.Service("late"))).To(check.BeExhausted())
		})

	check.It(spec.AllocRangeIPv430, "allocates exactly the two usable addresses of an added /30 ServiceCIDR", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustServiceCIDR(ctx, cp)
			cp.AddServiceCIDR(ctx, "10.97.0.0/30")
			first := createOnceCIDRIsUsable(ctx, cp, check.Service("first"))
			second := createWithRetries(ctx, cp, check.Service("second"))
			Expect([]netip.Addr{ranges.ClusterIP(first), ranges.ClusterIP(second)}, check.As("the cluster IPs of two Services, allocated from the added ServiceCIDR")).To(ConsistOf(netip.MustParseAddr("10.97.0.1"), netip.MustParseAddr("10.97.0.2")))
			Expect(cp.Create(ctx, check.Service("third"))).To(check.BeExhausted())
			for _, ip := range []string{"10.97.0.0", "10.97.0.3"} {
				expectIPRejected(ctx, cp, netip.MustParseAddr(ip))
			}
		})

	check.It(spec.AllocRangeIPv43132, "allocates no address from a /31 or /32 ServiceCIDR", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustServiceCIDR(ctx, cp)
			cp.AddServiceCIDR(ctx, "10.97.0.2/31")
			cp.AddServiceCIDR(ctx, "10.97.0.7/32")
			cp.AddServiceCIDR(ctx, "10.97.0.8/30")
			Expect(ranges.ClusterIP(createOnceCIDRIsUsable(ctx, cp, check.Service("first"))).String(), check.As("the cluster IP of the first Service after a /30 was added")).To(BeElementOf("10.97.0.9", "10.97.0.10"), "an address in the /30 that was added last")
			Expect(ranges.ClusterIP(createWithRetries(ctx, cp, check.Service("second"))).String(), check.As("the cluster IP of the second Service after a /30 was added")).To(BeElementOf("10.97.0.9", "10.97.0.10"))
			Expect(cp.Create(ctx, check.Service("third"))).To(check.BeExhausted())
			for _, ip := range []string{"10.97.0.2", "10.97.0.3", "10.97.0.7"} {
				expectIPRejected(ctx, cp, netip.MustParseAddr(ip))
			}
		})

	check.It(spec.AllocRangeIPv6Shorter, "keeps allocating valid IPv6 cluster IPs after a ServiceCIDR larger than a /64 is added", check.Exclusive(), check.Needs(spec.DualStack), check.OnServiceCIDR("10.96.0.0/29,fd00:10:96::/124"),
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.AddServiceCIDR(ctx, "fd00:20::/60")
			for range 4 {
				a := cp.Create(ctx, check.Service(cp.Name("dynamic"), check.WithFamilies("IPv6")))
				Expect(a).To(check.BeAccepted())
				Expect(netip.MustParsePrefix("fd00:20::/60").Contains(ranges.ClusterIP(a)) || cp.CIDRs()[1].Contains(ranges.ClusterIP(a))).To(BeTrue(), "%s is in one of the IPv6 Service CIDRs", ranges.ClusterIP(a))
			}
		})

	check.It(spec.AllocServiceCIDRDeletionWaits, "keeps a deleted ServiceCIDR, without allocating from it, until its last Service is deleted", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustServiceCIDR(ctx, cp)
			name := cp.AddServiceCIDR(ctx, "10.97.0.0/28")
			createOnceCIDRIsUsable(ctx, cp, check.Service("holder"))
			cidrs := cp.Client().NetworkingV1().ServiceCIDRs()
			awaitServiceCIDRReady(ctx, cp, name)
			Expect(check.Responded(cidrs.Delete(ctx, name, metav1.DeleteOptions{}))).To(Succeed())
			check.Converge(ctx, "allocation from the terminating ServiceCIDR stops", dynamicReuseTimeout, func(g Gomega) {
				a := cp.Create(ctx, check.Service(cp.Name("late")))
				if a.Accepted() {
					g.Expect(cp.Delete(ctx, a.Service.Name)).To(check.BeAccepted())
				}
				g.Expect(a).To(check.BeExhausted())
			})
			cidr, err := cidrs.Get(ctx, name, metav1.GetOptions{})
			Expect(check.Responded(err)).NotTo(HaveOccurred(), "the ServiceCIDR that a Service depends on")
			Expect(check.Field(cidr, "metadata.deletionTimestamp")).NotTo(BeNil())
			Expect(cp.Delete(ctx, "holder")).To(check.BeAccepted())
			check.Converge(ctx, "deletion of the ServiceCIDR", ranges.CIDRDeletion, func(g Gomega) {
				g.Expect(check.StatusCode(cp.Do(ctx, "GET", check.ServiceCIDRs+"/"+name, "", nil))).To(Equal(404))
			})
		})

	check.It(spec.AllocServiceCIDRDryRun, "accepts a dry-run create with a clusterIP from either of two ServiceCIDRs or with none", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			cp.AddServiceCIDR(ctx, "10.97.0.0/28")
			createOnceCIDRIsUsable(ctx, cp, check.Service("added", check.WithClusterIP("10.97.0.7")))
			first := freeClusterIP(ctx, cp)
			// Retry the whole loop below, because one of several API servers may not know the new CIDR yet. A buggy server fails on every retry.
			ip := ""
			a := retryAcrossServers(check.BeAccepted(), func() (a check.Response) {
				for range 30 { // a buggy server that picks just one CIDR per request will sooner or later reject one of the addresses
					for _, ip = range []string{first, "10.97.0.8", ""} {
						a = cp.Create(ctx, check.Service("tried", check.WithClusterIP(ip)), check.DryRun())
						if !a.Accepted() {
							return a
						}
					}
				}
				return a
			})
			Expect(a).To(check.BeAccepted(), "a dry run with cluster IP %q", ip)
			for _, ip := range []string{first, "10.97.0.8"} {
				Expect(createWithRetries(ctx, cp, check.Service(cp.Name("made"), check.WithClusterIP(ip)))).To(check.BeAccepted())
			}
		})

	check.It(spec.AllocServiceCIDRDryRun, "accepts a dry-run create without a clusterIP while one of two ServiceCIDRs is terminating", check.Exclusive(),
		check.Needs(spec.ManageServiceCIDRs, spec.ServiceCIDRController), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			name := cp.AddServiceCIDR(ctx, "10.97.0.0/28")
			createOnceCIDRIsUsable(ctx, cp, check.Service("holder", check.WithClusterIP("10.97.0.7")))
			awaitServiceCIDRReady(ctx, cp, name)
			Expect(check.Responded(cp.Client().NetworkingV1().ServiceCIDRs().Delete(ctx, name, metav1.DeleteOptions{}))).To(Succeed())
			check.Converge(ctx, "allocation from the terminating ServiceCIDR stops", dynamicReuseTimeout, func(g Gomega) {
				a := cp.Create(ctx, check.Service(cp.Name("late"), check.WithClusterIP("10.97.0.8")))
				if a.Accepted() {
					g.Expect(cp.Delete(ctx, a.Service.Name)).To(check.BeAccepted())
				}
				g.Expect(a).To(check.BeRefused())
			})
			for range check.TrialsUntil(minCIDRPickProbability) {
				Expect(cp.Create(ctx, check.Service("tried"), check.DryRun())).To(check.BeAccepted(), "a dry run without a cluster IP")
			}
			Expect(cp.Create(ctx, check.Service("made"))).To(check.BeAccepted())
		})

	check.It(spec.AllocOutOfRangeKept, "keeps cluster IPs allocated when their ServiceCIDR is force-deleted and re-created", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			exhaustServiceCIDR(ctx, cp)
			second := netip.MustParsePrefix("10.97.0.0/29")
			name := cp.AddServiceCIDR(ctx, second.String())
			static := createOnceCIDRIsUsable(ctx, cp, check.Service("static", check.WithClusterIP("10.97.0.3"))).Service
			dynamic := createOnceCIDRIsUsable(ctx, cp, check.Service("dynamic")).Service
			cidrs := cp.Client().NetworkingV1().ServiceCIDRs()
			Expect(check.Responded(cidrs.Delete(ctx, name, metav1.DeleteOptions{}))).To(Succeed())
			check.Converge(ctx, "deletion of the ServiceCIDR after its finalizers are removed", dynamicReuseTimeout, func(g Gomega) {
				_, err := cidrs.Patch(ctx, name, types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{})
				g.Expect(check.Responded(err), check.As("the error of a request for the ServiceCIDR").Expected("404 NotFound")).To(Satisfy(apierrors.IsNotFound))
			})
			kept := []*corev1.Service{static, dynamic}
			for _, svc := range kept {
				Expect(cp.MergePatch(ctx, svc.Name, `{"metadata":{"labels":{"range":"gone"}}}`)).To(check.BeAccepted(), "a label change on Service %s", svc.Name)
				now := cp.Get(ctx, svc.Name)
				Expect(now).To(check.BeAccepted())
				Expect(check.Field(now.Service, "spec.clusterIPs")).To(Equal(svc.Spec.ClusterIPs), "the cluster IPs of Service %s after its ServiceCIDR was deleted", svc.Name)
			}
			cp.AddServiceCIDR(ctx, second.String())
			used := map[netip.Addr]bool{ranges.ClusterIP(check.Response{Service: static}): true, ranges.ClusterIP(check.Response{Service: dynamic}): true}
			for range int(check.BandsOf(second).Usable.Int64()) - len(used) {
				ip := ranges.ClusterIP(createOnceCIDRIsUsable(ctx, cp, check.Service(cp.Name("later"))))
				Expect(used[ip], ranges.HeldTwice("cluster IP", ip, "an earlier Service", "a new one")).To(BeFalse(), "%s was allocated twice", ip)
				used[ip] = true
			}
			Expect(cp.Create(ctx, check.Service("late"))).To(check.BeExhausted())
			for _, svc := range kept {
				expectIPInUseRejected(ctx, cp, svc.Spec.ClusterIP)
			}
		})

	check.It(spec.AllocServiceCIDRValidation, "requires spec.cidrs of a ServiceCIDR to be one canonical CIDR or one of each IP family",
		func(ctx context.Context, cp *check.ControlPlane) {
			check.NeedUnrestricted(environment.NoServiceCIDRs)
			valid := [][]string{{"10.97.0.0/24"}, {"fd00::/112"}, {"10.97.0.0/24", "fd00::/112"}}
			if pool := cp.ServiceCIDRPool().CIDRs; len(pool) > 0 { // the ranges set aside for tests; an admission policy may reject other CIDRs
				valid = [][]string{{pool[0].String()}}
			}
			skipUnlessCreateAllowed(ctx, cp, check.ServiceCIDRs, check.ServiceCIDR(cp.Namespace(), valid[len(valid)-1]...))
			for _, cidrs := range [][]string{
				{}, {""}, {"10.97.0.0"}, {"10.97.0.1/24"}, {"010.97.0.0/24"}, {"FD00::/112"}, {"10.97.0.0/33"},
				{"10.97.0.0/24", "10.98.0.0/24"}, {"10.97.0.0/24", "fd00::/112", "10.98.0.0/24"},
			} {
				a := cp.Do(ctx, "POST", check.ServiceCIDRs, "application/json", check.ServiceCIDR(cp.Namespace(), cidrs...), check.DryRun())
				Expect(a).To(check.BeInvalid(), "spec.cidrs %q", cidrs)
			}
			for _, cidrs := range valid {
				a := cp.Do(ctx, "POST", check.ServiceCIDRs, "application/json", check.ServiceCIDR(cp.Namespace(), cidrs...), check.DryRun())
				Expect(a).To(check.BeAccepted(), "spec.cidrs %q", cidrs)
			}
		})

	check.It(spec.AllocServiceCIDRImmutable, "rejects any change to spec.cidrs of a ServiceCIDR except appending the other IP family", check.Exclusive(), check.OnServiceCIDR(smallCIDR),
		func(ctx context.Context, cp *check.ControlPlane) {
			name := cp.AddServiceCIDR(ctx, "10.97.0.0/28")
			patch := func(cidrs string) check.Response {
				return cp.Do(ctx, "PATCH", check.ServiceCIDRs+"/"+name, "application/merge-patch+json", []byte(`{"spec":{"cidrs":[`+cidrs+`]}}`))
			}
			for _, cidrs := range []string{`"10.98.0.0/28"`, `"10.98.0.0/28","fd00::/112"`, `"fd00::/112","10.97.0.0/28"`, `"10.97.0.0/28","10.98.0.0/28"`} {
				Expect(patch(cidrs)).To(check.BeInvalid(), "changing spec.cidrs from 10.97.0.0/28 to %s", cidrs)
			}
			Expect(patch(`"10.97.0.0/28","fd00::/112"`)).To(check.BeAccepted())
			Expect(patch(`"10.97.0.0/28"`)).To(check.BeInvalid(), "removing one of the two entries in spec.cidrs")
		})
})

// forceDeleteDefaultServiceCIDR deletes the default ServiceCIDR. It also removes the finalizer, which Service "kubernetes" would keep in place.
func forceDeleteDefaultServiceCIDR(ctx context.Context, cidrs apiclient.WithStatus[*networkingv1.ServiceCIDR, *networkingv1.ServiceCIDRList]) {
	ginkgo.GinkgoHelper()
	Expect(check.Responded(cidrs.Delete(ctx, "kubernetes", metav1.DeleteOptions{}))).To(Succeed())
	_, err := cidrs.Patch(ctx, "kubernetes", types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`), metav1.PatchOptions{})
	Expect(check.Responded(err), check.As("the error of a request for the ServiceCIDR").Expected("none, or 404 NotFound")).To(Or(Not(HaveOccurred()), Satisfy(apierrors.IsNotFound)))
}

// minCIDRPickProbability is a lower bound on the chance that a server allocates from a particular one of two ServiceCIDRs. It is 1/8 because
// the server may take the first entry of a small Go map, whose iteration starts at one of eight slots, chosen at random.
const minCIDRPickProbability = 1.0 / 8

// awaitServiceCIDRReady waits until the ServiceCIDR is Ready, which shows that the controller that adds finalizers has seen the ServiceCIDR.
func awaitServiceCIDRReady(ctx context.Context, cp *check.ControlPlane, name string) {
	ginkgo.GinkgoHelper()
	check.Converge(ctx, "readiness of the ServiceCIDR", dynamicReuseTimeout, func(g Gomega) {
		cidr, err := cp.Client().NetworkingV1().ServiceCIDRs().Get(ctx, name, metav1.GetOptions{})
		g.Expect(check.Responded(err)).NotTo(HaveOccurred())
		g.Expect(meta.IsStatusConditionTrue(cidr.Status.Conditions, networkingv1.ServiceCIDRConditionReady), describeReadyCondition(cidr)).To(BeTrue(), "the Ready condition is True in %v", cidr.Status.Conditions)
	})
}

// createOnceCIDRIsUsable retries a create until the server has started to allocate from a newly added ServiceCIDR.
func createOnceCIDRIsUsable(ctx context.Context, cp *check.ControlPlane, svc *corev1.Service) check.Response {
	ginkgo.GinkgoHelper()
	var a check.Response
	check.Converge(ctx, "allocation from the added ServiceCIDR", dynamicReuseTimeout, func(g Gomega) {
		a = cp.Create(ctx, svc)
		g.Expect(a).To(check.BeAccepted())
	})
	return a
}

// createWithRetries creates svc, and retries a rejection, because some API servers may not know a newly added ServiceCIDR yet.
func createWithRetries(ctx context.Context, cp *check.ControlPlane, svc *corev1.Service) check.Response {
	ginkgo.GinkgoHelper()
	return retryAcrossServers(check.BeAccepted(), func() check.Response { return cp.Create(ctx, svc) })
}

func firstIPOtherThanAssigned(a check.Response, ips ...string) string {
	i := slices.IndexFunc(ips, func(ip string) bool { return ip != ranges.ClusterIP(a).String() })
	return ips[i]
}

func describeReadyCondition(cidr *networkingv1.ServiceCIDR) *check.Subject {
	return check.As("status.conditions of ServiceCIDR %s", cidr.Name).Expected("Ready is True").Observed("%v", cidr.Status.Conditions)
}
