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

// attempts is how many node ports are tried before a check gives up finding a free one.
const attempts = 16

// createOnChosen creates a Service that requests a free address of a Service CIDR.
func createOnChosen(ctx context.Context, cp *check.ControlPlane, cidr netip.Prefix, options ...check.ServiceOption) *corev1.Service {
	ginkgo.GinkgoHelper()
	_, a := cp.RequestFreeClusterIP(ctx, familyOf(cidr.Addr().String()), func(ip string) check.Response {
		return cp.Create(ctx, check.Service(cp.Name("chosen"), append([]check.ServiceOption{check.WithClusterIP(ip)}, options...)...))
	})
	if !a.Accepted() {
		check.As("requests for %d random cluster IPs in %s", momentary, cidr).Expected("those that are free to be accepted").Got(a).
			Fail(fmt.Sprintf("requests for %d randomly chosen cluster IPs in %s were all rejected; last response: %s", momentary, cidr, a))
	}
	return a.Service
}

// freeAddress returns one of the primary Service CIDR.
func freeAddress(ctx context.Context, cp *check.ControlPlane) string {
	ginkgo.GinkgoHelper()
	return cp.FreeClusterIPs(ctx, cp.PrimaryFamily(), 1)[0].String()
}

// momentary is how many rejections of a free address in a row are no longer due to another client that had it for a moment.
const momentary = 3

// atFreeAddress sends a request for a particular address. found is false if another Service has it.
func atFreeAddress(ctx context.Context, cp *check.ControlPlane, cidr netip.Prefix, address netip.Addr, use func() check.Response) (answer check.Response, found bool) {
	ginkgo.GinkgoHelper()
	for range momentary {
		if cp.AddressesInUse(ctx, cidr)[address] {
			return check.Response{}, false
		}
		if answer = use(); answer.Accepted() {
			return answer, true
		}
	}
	return answer, !cp.AddressesInUse(ctx, cidr)[address]
}

// beAllocatable asserts that an address is assigned on request, unless another Service has it, which shows the same.
func beAllocatable(ctx context.Context, cp *check.ControlPlane, addr netip.Addr) {
	ginkgo.GinkgoHelper()
	a, free := atFreeAddress(ctx, cp, cp.CIDR(), addr, func() check.Response {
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

// ofType is check.OfType, with a loadBalancerClass that keeps the cluster from provisioning a load balancer.
func ofType(t corev1.ServiceType) check.ServiceOption {
	return func(s *corev1.Service) {
		if s.Spec.Type = t; t == corev1.ServiceTypeLoadBalancer {
			s.Spec.LoadBalancerClass = new("service-conformance/none")
		}
	}
}
