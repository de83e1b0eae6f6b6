package allocation

import (
	"context"
	"slices"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

var _ = ginkgo.Describe("two API servers on one storage", func() {
	check.It(spec.AllocRecordShared, "shares cluster IP allocations and releases between two API servers", check.Exclusive(), check.OnServiceCIDR(twoServerCIDR),
		check.Aside(spec.AllocFreedStaysFree),
		func(ctx context.Context, first *check.ControlPlane) {
			before := first.Arrange(ctx, check.Service("before"))
			second := first.Another(ctx, nil)
			expectIPInUseRejected(ctx, second, before.Spec.ClusterIP)
			for _, s := range []struct{ here, there *check.ControlPlane }{{first, second}, {second, first}} {
				// Look up a free address each time: the previous iteration's address may still be allocated, and so may any hard-coded address.
				static := s.here.Arrange(ctx, check.Service(s.here.Name("static"), check.WithClusterIP(freeClusterIP(ctx, s.here))))
				dynamic := s.here.Arrange(ctx, check.Service(s.here.Name("dynamic")))
				for _, svc := range []string{static.Spec.ClusterIP, dynamic.Spec.ClusterIP} {
					expectIPInUseRejected(ctx, s.there, svc)
				}
				object := s.here.AddressObject(ctx, static.Spec.ClusterIP)
				Expect(s.there.Delete(ctx, static.Name)).To(check.BeAccepted())
				expectClusterIPReleased(ctx, s.here, static.Spec.ClusterIP, object)
			}
		})

	check.It(spec.AllocRecordShared, "assigns a clusterIP requested concurrently through two API servers to exactly one Service", check.Exclusive(), check.OnServiceCIDR(twoServerCIDR),
		func(ctx context.Context, first *check.ControlPlane) {
			servers := []*check.ControlPlane{first, first.Another(ctx, nil)}
			for _, ip := range []string{"10.96.0.6", "10.96.0.7", "10.96.0.8"} {
				responses := make([]check.Response, concurrentClientCount)
				check.Concurrently(concurrentClientCount, func(i int) {
					cp := servers[i%2]
					responses[i] = cp.Create(ctx, check.Service(cp.Name("racer"), check.WithClusterIP(ip)))
				})
				Expect(check.Field(expectOneAccepted(responses, check.BeRefused()), "spec.clusterIP")).To(Equal(ip))
			}
		})

	check.It(spec.AllocRecordShared, "allocates each cluster IP once while clients of two API servers fill the Service CIDR", check.Exclusive(), check.OnServiceCIDR(twoServerCIDR),
		func(ctx context.Context, first *check.ControlPlane) {
			servers := []*check.ControlPlane{first, first.Another(ctx, nil)}
			free := int(check.BandsOf(first.CIDR()).Usable.Int64()) - len(first.AddressesInUse(ctx, first.CIDR()))
			responses := make([]check.Response, free)
			check.Concurrently(free, func(i int) {
				cp := servers[i%2]
				responses[i] = cp.Create(ctx, check.Service(cp.Name("full")))
			})
			owner := map[string]string{}
			for _, svc := range expectBothServersAccepted(responses) {
				ip := svc.Spec.ClusterIP
				Expect(ip).NotTo(BeEmpty(), "the cluster IP of %s", svc.Name)
				Expect(owner[ip], ranges.HeldTwice("cluster IP", ip, owner[ip], svc.Name)).To(BeEmpty(), "%s belongs to %s and to %s", ip, owner[ip], svc.Name)
				owner[ip] = svc.Name
			}
			check.Record("Services with a cluster IP", "%d of %d concurrent creates across both API servers", len(owner), free)
		})

	check.It(spec.AllocRecordMigrates, "shares cluster IP allocations between the bitmap and IPAddress allocators, also after a restart",
		check.Exclusive(), check.OnServiceCIDR(twoServerCIDR),
		func(ctx context.Context, first *check.ControlPlane) {
			before := first.Arrange(ctx, check.Service("before"))
			second := first.Another(ctx, map[string]bool{"MultiCIDRServiceAllocator": false})
			expectIPInUseRejected(ctx, second, before.Spec.ClusterIP)
			static := second.Arrange(ctx, check.Service("static", check.WithClusterIP(freeClusterIP(ctx, second))))
			dynamic := second.Arrange(ctx, check.Service("dynamic"))
			later := first.Arrange(ctx, check.Service("later"))
			expectIPInUseRejected(ctx, second, later.Spec.ClusterIP)
			for _, restarted := range []bool{false, true} {
				if restarted {
					first.Restart(ctx)
				}
				for _, ip := range []string{static.Spec.ClusterIP, dynamic.Spec.ClusterIP} {
					expectIPInUseRejected(ctx, first, ip)
				}
			}
		})

	check.It(spec.AllocNodePortRecordShared, "keeps node ports unique across two API servers that share storage", check.NodePorts(smallPortRange),
		func(ctx context.Context, first *check.ControlPlane) {
			second := first.Another(ctx, nil)
			for _, s := range []struct{ here, there *check.ControlPlane }{{first, second}, {second, first}} {
				dynamic := s.here.Arrange(ctx, check.Service(s.here.Name("dynamic"), ranges.WithNodePorts(1)))
				port := ranges.NodePorts(dynamic)[0]
				Expect(s.there.Create(ctx, check.Service(s.there.Name("duplicate"), requestingNodePort(port)))).To(check.BeRefusedNodePort(), "node port %d is in use", port)
			}
			servers := []*check.ControlPlane{first, second}
			const clients = 16
			responses := make([]check.Response, clients)
			check.Concurrently(clients, func(i int) {
				cp := servers[i%2]
				responses[i] = cp.Create(ctx, check.Service(cp.Name("racer"), ranges.WithNodePorts(2)))
			})
			owner := map[int]string{}
			for _, svc := range expectBothServersAccepted(responses) {
				for _, port := range ranges.NodePorts(svc) {
					Expect(owner[port], ranges.HeldTwice("node port", port, owner[port], svc.Name)).To(BeEmpty(), "node port %d belongs to %s and to %s", port, owner[port], svc.Name)
					owner[port] = svc.Name
				}
			}
		})

	check.It(spec.AllocRepairKeepsUsed, "keeps the cluster IPs of Services created through one API server while another starts", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/16"),
		func(ctx context.Context, first *check.ControlPlane) {
			createServicesDuringDisruption(ctx, first, func(ctx context.Context) { first.Another(ctx, nil) })
			services := first.List(ctx)
			owner := map[string]string{}
			for i := range services {
				ip := services[i].Spec.ClusterIP
				Expect(owner[ip], ranges.HeldTwice("cluster IP", ip, owner[ip], services[i].Name)).To(BeEmpty(), "%s belongs to %s and to %s", ip, owner[ip], services[i].Name)
				owner[ip] = services[i].Name
			}
			for ip := range owner {
				expectIPInUseRejected(ctx, first, ip)
			}
			check.Record("Services created while the second API server was starting", "%d", len(services))
		})
})

// expectBothServersAccepted takes the responses to creates that alternated between two API servers, and returns the new Services.
// A create may lose a race, but each server must accept most of its requests. Otherwise nothing shows that the servers share allocations.
func expectBothServersAccepted(responses []check.Response) []*corev1.Service {
	ginkgo.GinkgoHelper()
	var through [2][]check.Response
	for i, a := range responses {
		through[i%2] = append(through[i%2], a)
	}
	for server, sent := range through {
		if i := slices.IndexFunc(sent, func(a check.Response) bool { return !a.Accepted() }); i >= 0 {
			Expect(len(acceptedServices(sent))).To(BeNumerically(">", len(sent)/2), "of %d concurrent creates, those that API server %d accepted; the first rejection: %s", len(sent), server+1, sent[i])
		}
	}
	return acceptedServices(responses)
}

// twoServerCIDR is the Service CIDR for checks with two API servers. It has 61 free addresses.
const twoServerCIDR = "10.96.0.0/26"
