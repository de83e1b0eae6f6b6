package candidate

// LoadBalancerSettings are what an implementation needs on a Service to provision a load balancer for it.
type LoadBalancerSettings struct {
	// Class is the value of spec.loadBalancerClass. It is empty for the default implementation.
	Class       string            `json:"class,omitempty"`
	Annotations map[string]string `json:"annotations,omitempty"`
}

// IsZero reports whether the implementation needs nothing.
func (s LoadBalancerSettings) IsZero() bool { return s.Class == "" && len(s.Annotations) == 0 }
