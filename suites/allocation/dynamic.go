package allocation

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

var _ = ginkgo.Describe("dynamic allocation", func() {
	check.It(spec.AllocClusterIPAssigned, "allocates and stores a cluster IP for a Service unless it is headless or of type ExternalName",
		func(ctx context.Context, cp *check.ControlPlane) {
			created := cp.Create(ctx, check.Service("a"))
			Expect(created).To(check.BeAccepted())
			ip := created.Service.Spec.ClusterIP
			Expect(ranges.ClusterIP(created).IsValid(), describeMissingClusterIP(created)).To(BeTrue(), "the create response has a cluster IP: %s", created)
			Expect(check.Field(created.Service, "spec.clusterIPs")).To(HaveExactElements(ip))
			read := cp.Get(ctx, "a")
			Expect(read).To(check.BeAccepted())
			Expect(check.Field(read.Service, "spec.clusterIP")).To(Equal(ip), "spec.clusterIP as stored")

			if !cp.MayUse(check.Headless(), check.ExternalName("example.org")) {
				return
			}
			headless := cp.Create(ctx, check.Service("headless", check.Headless()))
			Expect(headless).To(check.BeAccepted())
			Expect(check.Field(headless.Service, "spec.clusterIP")).To(Equal(corev1.ClusterIPNone))
			alias := cp.Create(ctx, check.Service("alias", check.ExternalName("example.org")))
			Expect(alias).To(check.BeAccepted())
			Expect(check.Field(alias.Service, "spec.clusterIP")).To(BeEmpty(), "spec.clusterIP of an ExternalName Service")
		})

	check.It(spec.AllocDynamicAssigned, "allocates a cluster IP to a Service whose type is ClusterIP or unset",
		func(ctx context.Context, cp *check.ControlPlane) {
			for _, t := range []corev1.ServiceType{"", corev1.ServiceTypeClusterIP} {
				a := cp.Create(ctx, check.Service(cp.Name("typed"), check.OfType(t)))
				Expect(a).To(check.BeAccepted(), "type %q", t)
				Expect(ranges.ClusterIP(a).IsValid(), describeMissingClusterIP(a)).To(BeTrue(), "a Service of type %q has a cluster IP: %s", t, a)
			}
		})

	for _, t := range []corev1.ServiceType{corev1.ServiceTypeNodePort, corev1.ServiceTypeLoadBalancer} {
		check.It(spec.AllocDynamicAssigned, fmt.Sprintf("allocates a cluster IP to a Service of type %s", t),
			func(ctx context.Context, cp *check.ControlPlane) {
				a := cp.Create(ctx, check.Service("typed", withUnprovisionedType(t)))
				if !a.Accepted() { // abort instead of failing, because another check tests that the type is accepted
					check.Abort("a Service of type %s was rejected, so its allocation cannot be tested: %s", t, a)
				}
				Expect(ranges.ClusterIP(a).IsValid(), describeMissingClusterIP(a)).To(BeTrue(), "a Service of type %s has a cluster IP: %s", t, a)
			})
	}

	check.It(spec.AllocDynamicAssigned, "allocates a cluster IP when clusterIP is the empty string",
		func(ctx context.Context, cp *check.ControlPlane) {
			body := `{"apiVersion":"v1","kind":"Service","metadata":{"name":"empty"},"spec":{"clusterIP":"","selector":{"app":"empty"},"ports":[{"port":80}]}}`
			a := cp.Do(ctx, "POST", cp.Path(""), "application/json", []byte(body))
			Expect(a).To(check.BeAccepted())
			Expect(ranges.ClusterIP(a).IsValid(), describeMissingClusterIP(a)).To(BeTrue(), "a Service created with clusterIP \"\" is allocated a cluster IP: %s", a)
		})

	check.It(spec.AllocDynamicInRange, "allocates cluster IPs from within the Service CIDR",
		func(ctx context.Context, cp *check.ControlPlane) {
			cidr := ranges.Primary(cp)
			for range 8 {
				addr := ranges.ClusterIP(cp.Create(ctx, check.Service(cp.Name("dynamic"))))
				Expect(cidr.Contains(addr), ranges.InCIDR(addr, cidr)).To(BeTrue(), "cluster IP %s is in Service CIDR %s", addr, cidr)
			}
		})

	check.It(spec.AllocDynamicSkipsStatic, "allocates dynamically exactly the addresses that are not statically assigned", check.Exclusive(), check.OnServiceCIDR("10.96.0.0/27"),
		check.Also(spec.AllocDynamicFree),
		func(ctx context.Context, cp *check.ControlPlane) {
			used := cp.AddressesInUse(ctx, cp.CIDR())
			for _, ip := range []string{"10.96.0.2", "10.96.0.16", "10.96.0.17", "10.96.0.20", "10.96.0.21", "10.96.0.30"} {
				if used[netip.MustParseAddr(ip)] {
					continue
				}
				Expect(cp.Create(ctx, check.Service(cp.Name("static"), check.WithClusterIP(ip)))).To(check.BeAccepted())
			}
			f := ranges.Fill(ctx, cp)
			check.Deciding(f.ExpectFree, spec.AllocDynamicFree)
			check.Deciding(f.ExpectComplete, spec.AllocDynamicSkipsStatic)
		})

	check.It(spec.AllocConcurrentDynamic, "allocates distinct cluster IPs to 64 Services created concurrently",
		func(ctx context.Context, cp *check.ControlPlane) {
			responses := make([]check.Response, 64)
			cp.NeedAddresses(ctx, len(responses))
			check.Concurrently(len(responses), func(i int) {
				responses[i] = cp.Create(ctx, check.Service(cp.Name("racer")))
			})
			owner := map[netip.Addr]string{}
			for _, a := range responses {
				Expect(a).To(check.BeAccepted())
				addr := ranges.ClusterIP(a)
				Expect(owner[addr], ranges.HeldTwice("cluster IP", addr, owner[addr], a.Service.Name)).To(BeEmpty(), "%s was already allocated to %s", addr, owner[addr])
				owner[addr] = a.Service.Name
			}
		})

	check.It(spec.AllocAnyPort, "accepts Services in one namespace that share a port or use ports 1, 22, 443 and 65535",
		func(ctx context.Context, cp *check.ControlPlane) {
			for range 4 {
				Expect(cp.Create(ctx, check.Service(cp.Name("web"), check.WithPorts(check.Port("", corev1.ProtocolTCP, 80, 8080))))).To(check.BeAccepted())
			}
			for _, port := range []int32{1, 22, 443, 65535} {
				Expect(cp.Create(ctx, check.Service(cp.Name("any"), check.WithPorts(check.Port("", corev1.ProtocolTCP, port, 0))))).To(check.BeAccepted(), "port %d", port)
			}
		})
})

func describeMissingClusterIP(a check.Response) *check.Subject {
	return check.As("spec.clusterIP").Got(a).Expected("an allocated address").Observed("none")
}
