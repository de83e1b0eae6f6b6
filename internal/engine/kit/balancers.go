package kit

import (
	"context"
	"net/netip"
	"time"

	"github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
)

const (
	// BalancersBound is how long a load balancer may take to be provisioned, updated or deleted. Clouds take minutes, and
	// no document gives a limit.
	BalancersBound = 3 * time.Minute
	// BalancersTimeout is the time limit of a check that waits for load balancers.
	BalancersTimeout = 15 * time.Minute
	// ServiceController is the value that an implementation declares if the cloud provider's service controller provisions its load balancers.
	ServiceController = "service-controller"
	// ShotsForEachNode is how many probes to send per node, so that a load balancer is likely to use every node even without round-robin.
	ShotsForEachNode = 4
)

// NeedBalancers ends the check unless the implementation declares that it provisions load balancers.
func NeedBalancers(net *check.Network) {
	ginkgo.GinkgoHelper()
	switch net.Declared(spec.LoadBalancers) {
	case "":
		check.LeaveUnjudged(check.ByImplementation, "the check requires load-balancers to be declared as %s or another-way", ServiceController)
	case "none":
		check.DoesNotBind("the implementation does not provision load balancers (load-balancers: none)")
	}
}

// EventuallyService rereads the Service and retries assert on it, for up to BalancersBound.
func EventuallyService(ctx context.Context, net *check.Network, svc *corev1.Service, what string, assert func(g Gomega, now *corev1.Service)) {
	ginkgo.GinkgoHelper()
	net.Converge(ctx, what, BalancersBound, func(g Gomega) {
		a := net.Get(ctx, svc.Name)
		g.Expect(a).To(check.BeAccepted())
		assert(g, a.Service)
	})
}

// BalancerOf waits for the load balancer of svc, and returns each ingress IP with the Service's first port. The optional callback observe gets the
// Service once its status has an ingress entry. A timeout fails the requirement proxy-loadbalancer-created, and the requirements passed as deciding.
func BalancerOf(ctx context.Context, net *check.Network, svc *corev1.Service, observe func(now *corev1.Service), deciding ...spec.ID) (addresses []netip.AddrPort) {
	ginkgo.GinkgoHelper()
	check.Deciding(func() {
		EventuallyService(ctx, net, svc, "a Service of type LoadBalancer is created", func(g Gomega, now *corev1.Service) {
			g.Expect(check.Field(now, "status.loadBalancer.ingress")).NotTo(BeEmpty(), "status.loadBalancer.ingress of Service %s", now.Name)
			addresses = AtFirstPort(now, IngressIPs(now))
			if observe != nil {
				observe(now)
			}
		})
	}, append(deciding, spec.ProxyLoadBalancerCreated)...)
	return addresses
}

// IngressIPs returns the load balancer IPs in the status of a Service.
func IngressIPs(svc *corev1.Service) (addresses []netip.Addr) {
	for _, in := range svc.Status.LoadBalancer.Ingress {
		if a, err := netip.ParseAddr(in.IP); err == nil {
			addresses = append(addresses, a)
		}
	}
	return addresses
}

// AtFirstPort adds the first port of a Service to each address.
func AtFirstPort(svc *corev1.Service, ips []netip.Addr) (addresses []netip.AddrPort) {
	for _, ip := range ips {
		addresses = append(addresses, netip.AddrPortFrom(ip, uint16(svc.Spec.Ports[0].Port)))
	}
	return addresses
}

// ThroughBalancer returns a case for each load balancer address, sent from a client of the load balancer.
func ThroughBalancer(addresses []netip.AddrPort, want check.Want) []check.Case {
	if len(addresses) == 0 {
		check.LeaveUnjudged("load balancers with IP addresses", "the load balancer has only a hostname, but the check needs its IP address")
	}
	var cases []check.Case
	for _, a := range addresses {
		cases = append(cases, check.Case{From: check.Balanced(), To: a, Want: want})
	}
	return cases
}

// Provisions returns the option for a check that provisions up to n load balancers at a time. It also extends the timeout.
func Provisions(n int) check.Option {
	return func(d *check.Declaration) {
		check.Timeout(BalancersTimeout)(d)
		check.LoadBalancers(n)(d)
	}
}
