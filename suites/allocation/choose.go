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

// nodePortAttempts is how many node ports are tried before a check gives up finding a free one.
const nodePortAttempts = 16

// createWithStaticIP creates a Service that requests a free cluster IP in the IP family of cidr.
func createWithStaticIP(ctx context.Context, cp *check.ControlPlane, cidr netip.Prefix, options ...check.ServiceOption) *corev1.Service {
	ginkgo.GinkgoHelper()
	_, a := cp.RequestFreeClusterIP(ctx, familyOf(cidr.Addr().String()), func(ip string) check.Response {
		return cp.Create(ctx, check.Service(cp.Name("chosen"), append([]check.ServiceOption{check.WithClusterIP(ip)}, options...)...))
	})
	if !a.Accepted() {
		check.As("requests for %d random cluster IPs in %s", addressAttempts, cidr).Expected("those that are free to be accepted").Got(a).
			Fail(fmt.Sprintf("requests for %d randomly chosen cluster IPs in %s were all rejected; last response: %s", addressAttempts, cidr, a))
	}
	return a.Service
}

// freeAddress returns an unused address of the primary Service CIDR.
func freeAddress(ctx context.Context, cp *check.ControlPlane) string {
	ginkgo.GinkgoHelper()
	return cp.FreeClusterIPs(ctx, cp.PrimaryFamily(), 1)[0].String()
}

// addressAttempts is how often a free address is requested before a rejection counts. Another client may hold it briefly.
const addressAttempts = 3

// requestIfFree calls use, which requests address, and retries a rejection. found is false if another Service has the address.
func requestIfFree(ctx context.Context, cp *check.ControlPlane, cidr netip.Prefix, address netip.Addr, use func() check.Response) (answer check.Response, found bool) {
	ginkgo.GinkgoHelper()
	for range addressAttempts {
		if cp.AddressesInUse(ctx, cidr)[address] {
			return check.Response{}, false
		}
		answer = use()
		if answer.Accepted() {
			return answer, true
		}
	}
	return answer, !cp.AddressesInUse(ctx, cidr)[address]
}

// expectAllocatable asserts that addr is assigned on request. If another Service already has addr, that is proof enough.
func expectAllocatable(ctx context.Context, cp *check.ControlPlane, addr netip.Addr) {
	ginkgo.GinkgoHelper()
	a, free := requestIfFree(ctx, cp, cp.CIDR(), addr, func() check.Response {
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

// ofType is check.OfType, but gives a LoadBalancer Service a class that keeps the cluster from provisioning a load balancer.
func ofType(t corev1.ServiceType) check.ServiceOption {
	return func(s *corev1.Service) {
		s.Spec.Type = t
		if t == corev1.ServiceTypeLoadBalancer {
			s.Spec.LoadBalancerClass = new("service-conformance/none")
		}
	}
}
