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
	// BalancersBound is how long a load balancer may take to come, to follow a change or to go. Clouds take minutes,
	// and no document names a time.
	BalancersBound = 3 * time.Minute
	// BalancersTimeout limits a check that waits for load balancers.
	BalancersTimeout = 15 * time.Minute
	// ServiceController declares that the cloud provider's service controller provisions the load balancers.
	ServiceController = "service-controller"
	// ShotsForEachNode make a load balancer try every node, whether it takes them in turn or not.
	ShotsForEachNode = 4
)

// NeedBalancers skips the check unless somebody is declared to make load balancers.
func NeedBalancers(net *check.Network) {
	ginkgo.GinkgoHelper()
	switch net.Declared(spec.LoadBalancers) {
	case "":
		check.LeaveUnjudged(check.ByImplementation, "the check requires load-balancers to be declared as %s or another-way", ServiceController)
	case "none":
		check.DoesNotBind("the implementation does not provision load balancers (load-balancers: none)")
	}
}

// EventuallyService demands something of the Service within the bound for load balancers.
func EventuallyService(ctx context.Context, net *check.Network, svc *corev1.Service, what string, demand func(g Gomega, now *corev1.Service)) {
	ginkgo.GinkgoHelper()
	net.Converge(ctx, what, BalancersBound, func(g Gomega) {
		a := net.Get(ctx, svc.Name)
		g.Expect(a).To(check.BeAccepted())
		demand(g, a.Service)
	})
}

// BalancerOf waits for the load balancer of a Service and returns its addresses: of the ingress points that have one. It shows each Service that has ingress
// points to see. That there is a load balancer decides proxy-loadbalancer-created, and what else it is to decide.
func BalancerOf(ctx context.Context, net *check.Network, svc *corev1.Service, see func(now *corev1.Service), deciding ...spec.ID) (addresses []netip.AddrPort) {
	ginkgo.GinkgoHelper()
	check.Deciding(func() {
		EventuallyService(ctx, net, svc, "a Service of type LoadBalancer is created", func(g Gomega, now *corev1.Service) {
			g.Expect(check.Field(now, "status.loadBalancer.ingress")).NotTo(BeEmpty(), "status.loadBalancer.ingress of Service %s", now.Name)
			if addresses = AtFirstPort(now, IngressIPs(now)); see != nil {
				see(now)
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

// ThroughBalancer are calls to the addresses through the load balancer that has them.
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

// Provisions is the option of a check that waits for load balancers, of which it has n at a time.
func Provisions(n int) check.Option {
	return func(d *check.Declaration) {
		check.Timeout(BalancersTimeout)(d)
		check.LoadBalancers(n)(d)
	}
}
