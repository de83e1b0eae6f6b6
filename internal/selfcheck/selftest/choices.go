package selftest

import "slices"

// allowedChoices lists the faults that are bugs in kube-proxy, or under a declaration, but not in another proxy that declares nothing.
var allowedChoices = []struct {
	because string
	faults  []string
}{
	{"the API reference leaves loadBalancerSourceRanges to the load balancer, which may ignore it", []string{
		"source-ranges-added-ignored", "source-ranges-ignored", "source-ranges-of-ipv4-only",
	}},
	{"the EndpointSlices page only permits traffic to terminating endpoints", []string{"terminating-unused-under-local"}},
	{"KEP-1669 fails the health check of a node that still serves only in kube-proxy", []string{"health-check-counts-terminating"}},
	{"the label service-proxy-name is documented only for kube-proxy", []string{"proxy-name-ignored"}},
	{"Virtual IPs and Service Proxies promises the host network access only with kube-proxy", []string{"host-not-served"}},
	{"the API reference lets a proxy leave traffic for a load balancer IP to the load balancer", []string{
		"load-balancer-not-from-inside", "local-host-balancer", "pod-far-balancer",
	}},
	{"only kube-proxy has a proxy mode to change", []string{"former-mode-refuses"}},
	{"it is a bug of a load balancer provider, which the API reference makes optional; without load-balancers, none is asked for", []string{
		"load-balancer-finalizer-missing", "load-balancer-finalizer-stays", "load-balancer-keeps-deleted-nodes", "load-balancer-left-behind",
		"load-balancer-outlives-service", "load-balancer-outlives-type", "load-balancer-remade-by-nodes", "load-balancer-serves-on",
		"load-balancer-uses-excluded-nodes",
	}},
}

// allowedChoice returns why another proxy may behave as the named fault does, or "".
func allowedChoice(name string) string {
	for _, c := range allowedChoices {
		if slices.Contains(c.faults, name) {
			return c.because
		}
	}
	return ""
}
