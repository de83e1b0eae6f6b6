package check

// LoadBalancers declares that the check has at most n Services at a time for which the implementation provisions a real load balancer.
func LoadBalancers(n int) Option { return func(d *Declaration) { d.LoadBalancers = n } }
