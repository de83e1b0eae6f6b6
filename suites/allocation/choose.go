package allocation

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/internal/engine/ranges"
)

// nodePortAttempts is how many random node ports a check requests before it gives up on finding a free one.
const nodePortAttempts = 16

// createWithStaticIP creates a Service that requests a free cluster IP in the IP family of cidr.
func createWithStaticIP(ctx context.Context, cp *check.ControlPlane, cidr netip.Prefix, options ...check.ServiceOption) *corev1.Service {
	ginkgo.GinkgoHelper()
	_, a := cp.RequestFreeClusterIP(ctx, familyOf(cidr.Addr().String()), func(ip string) check.Response {
		return cp.Create(ctx, check.Service(cp.Name("chosen"), append([]check.ServiceOption{check.WithClusterIP(ip)}, options...)...))
	})
	if !a.Accepted() {
		check.As("requests for %d random cluster IPs in %s", clusterIPAttempts, cidr).Expected("those that are free to be accepted").Got(a).
			Fail(fmt.Sprintf("requests for %d randomly chosen cluster IPs in %s were all rejected; last response: %s", clusterIPAttempts, cidr, a))
	}
	return a.Service
}

func freeClusterIP(ctx context.Context, cp *check.ControlPlane) string {
	ginkgo.GinkgoHelper()
	return cp.FreeClusterIPs(ctx, cp.PrimaryFamily(), 1)[0].String()
}

// clusterIPAttempts is how many times a check requests a free cluster IP. It retries because another client may hold the IP briefly.
const clusterIPAttempts = 3

// requestIPIfFree calls the callback to request the given IP, and retries after a rejection. The bool result is false if another Service has the IP.
func requestIPIfFree(ctx context.Context, cp *check.ControlPlane, cidr netip.Prefix, address netip.Addr, request func() check.Response) (response check.Response, free bool) {
	ginkgo.GinkgoHelper()
	for range clusterIPAttempts {
		if cp.AddressesInUse(ctx, cidr)[address] {
			return check.Response{}, false
		}
		response = request()
		if response.Accepted() {
			return response, true
		}
	}
	return response, !cp.AddressesInUse(ctx, cidr)[address]
}

// expectIPAllocatable asserts that a Service can request addr. It also passes if another Service already has addr.
func expectIPAllocatable(ctx context.Context, cp *check.ControlPlane, addr netip.Addr) {
	ginkgo.GinkgoHelper()
	a, free := requestIPIfFree(ctx, cp, cp.CIDR(), addr, func() check.Response {
		return cp.Create(ctx, check.Service(cp.Name("requested"), check.Unserved(), check.WithClusterIP(addr.String())))
	})
	if !free {
		check.Record(addr.String(), "already allocated to another Service")
		check.Asserted()
		return
	}
	Expect(a).To(check.BeAccepted())
	Expect(ranges.ClusterIPOf(a)).To(Equal(addr))
}

// withUnprovisionedType sets the Service type. For type LoadBalancer it also sets a loadBalancerClass that no controller provisions.
func withUnprovisionedType(t corev1.ServiceType) check.ServiceOption {
	return func(s *corev1.Service) {
		s.Spec.Type = t
		if t == corev1.ServiceTypeLoadBalancer {
			s.Spec.LoadBalancerClass = new("service-conformance/none")
		}
	}
}
