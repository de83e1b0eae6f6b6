package candidate

// LoadBalancerSettings are what an implementation needs on a Service to provision a load balancer for it.
type LoadBalancerSettings struct {
	// Class is the value of spec.loadBalancerClass. It is empty for the default implementation.
	Class       string            `json:"class,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
	// SingleAddressPool holds the annotations that select an address pool with one address of each IP family.
	SingleAddressPool map[string]string `json:"singleAddressPool,omitempty"`
}

// IsZero reports whether nothing is set.
func (s LoadBalancerSettings) IsZero() bool {
	return s.Class == "" && len(s.Annotations) == 0 && len(s.SingleAddressPool) == 0
}

// MaxLoadBalancers is how many load balancers a run requests from a cluster at a time. Clouds have quotas, and address pools are small.
const MaxLoadBalancers = 6
