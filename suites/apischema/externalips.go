package apischema

import (
	"context"
	"fmt"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

func expectExternalIPsRejected(ctx context.Context, cp *check.ControlPlane, values ...string) {
	ginkgo.GinkgoHelper()
	for _, ip := range values {
		a := cp.Create(ctx, check.Service(cp.Name("external"), withExternalIPs("192.0.2.10", ip)))
		Expect(a).To(check.BeInvalid("spec.externalIPs[1]"), "external IP %q", ip)
	}
}

var _ = ginkgo.Describe("external IPs", func() {
	check.It(spec.APIExternalIPsUnmanaged, "accepts externalIPs that repeat an address or share it with another Service", func(ctx context.Context, cp *check.ControlPlane) {
		Expect(cp.Create(ctx, check.Service("one", withExternalIPs("192.0.2.10", "192.0.2.10")))).To(check.BeAccepted(), "a duplicate address")
		a := cp.Create(ctx, check.Service("other", withExternalIPs("192.0.2.10")))
		Expect(a).To(check.BeAccepted(), "an address of another Service")
		Expect(check.Field(a.Service, "spec.externalIPs")).To(Equal([]string{"192.0.2.10"}))
	})

	check.It(spec.APIExternalIPsUnmanaged, "accepts the cluster IP of another Service in externalIPs", func(ctx context.Context, cp *check.ControlPlane) {
		owner := cp.Arrange(ctx, check.Service("owner"))
		Expect(cp.Create(ctx, check.Service("guest", withExternalIPs(owner.Spec.ClusterIP)))).To(check.BeAccepted())
	})

	check.It(spec.APIExternalIPsUnmanaged, "assigns a requested clusterIP that another Service lists in externalIPs", func(ctx context.Context, cp *check.ControlPlane) {
		var last check.Response
		for i := range 10 { // retry, because a concurrent check may take the address that this check has just released
			// Get a free address by creating and deleting a Service. Listing a live cluster IP in externalIPs would divert its traffic.
			own := cp.Arrange(ctx, check.Service(fmt.Sprintf("own-%d", i)))
			ip := own.Spec.ClusterIP
			Expect(cp.Delete(ctx, own.Name)).To(check.BeAccepted())
			external := cp.Arrange(ctx, check.Service(fmt.Sprintf("external-%d", i), withExternalIPs(ip)))
			if external.Spec.ClusterIP == ip { // the server reused the released address at once
				continue
			}
			last = cp.Create(ctx, check.Service(fmt.Sprintf("cluster-%d", i), check.WithClusterIP(ip)))
			if last.Accepted() {
				return
			}
			Expect(cp.Delete(ctx, fmt.Sprintf("external-%d", i))).To(check.BeAccepted())
		}
		if last.Code == 0 {
			check.Abort("in every attempt, the Service was allocated its own external IP as its cluster IP")
		}
		Expect(last).To(check.BeAccepted(), "the cluster IP is an external IP of another Service")
	})

	check.It(spec.APIExternalIPsValues, "accepts IPv4 and IPv6 addresses in externalIPs", func(ctx context.Context, cp *check.ControlPlane) {
		ips := []string{"192.0.2.10", "2001:db8::10"}
		a := cp.Create(ctx, check.Service("external", withExternalIPs(ips...)))
		Expect(a).To(check.BeAccepted())
		Expect(check.Field(a.Service, "spec.externalIPs")).To(Equal(ips))
	})

	check.It(spec.APIExternalIPsValues, "rejects externalIPs that are not IP addresses", func(ctx context.Context, cp *check.ControlPlane) {
		expectExternalIPsRejected(ctx, cp, "", "example.com", "192.0.2.0/24", "192.0.2.256")
	})

	check.It(spec.APIExternalIPsValues, "rejects unspecified, loopback, link-local and link-local multicast addresses in externalIPs", func(ctx context.Context, cp *check.ControlPlane) {
		expectExternalIPsRejected(ctx, cp, "0.0.0.0", "::", "127.0.0.1", "::1", "169.254.1.1", "fe80::1", "224.0.0.5", "ff02::1")
	})

	check.It(spec.APIExternalIPsStrict, "rejects externalIPs with leading zeros or in IPv4-mapped IPv6 form", func(ctx context.Context, cp *check.ControlPlane) {
		expectExternalIPsRejected(ctx, cp, "192.0.02.10", "::ffff:192.0.2.10")
	})
})
