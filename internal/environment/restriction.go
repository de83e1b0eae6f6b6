package environment

// Restriction is a limit that a cluster's admission control or controllers put on checks. Only the cases that it affects are left out.
type Restriction string

// The restrictions that a run can detect.
const (
	DefaultClass      Restriction = "default-load-balancer-class"
	OverwrittenStatus Restriction = "load-balancer-status"
	NoHostNetwork     Restriction = "host-network"
	NoServiceCIDRs    Restriction = "service-cidrs"
	ManagedDNS        Restriction = "dns-service"
)

var restrictionTexts = map[Restriction]struct{ cases, cause string }{
	DefaultClass:      {"LoadBalancer Services without a class", "admission sets a missing or empty loadBalancerClass"},
	OverwrittenStatus: {"load balancer IPs that a check sets", "a controller overwrites the status of LoadBalancer Services of any class"},
	NoHostNetwork:     {"clients and backends in the host network", "admission rejects pods with hostNetwork"},
	NoServiceCIDRs:    {"additional ServiceCIDRs", "the run may not add a ServiceCIDR"},
	ManagedDNS:        {"requests for the cluster IP of the DNS Service", "the run may not remove the DNS Service"},
}

// Cases describes the test cases that cannot run because of the restriction.
func (r Restriction) Cases() string { return restrictionTexts[r].cases }

// Cause describes the behavior of the cluster that causes the restriction.
func (r Restriction) Cause() string { return restrictionTexts[r].cause }

// Restricts reports whether the cluster has the restriction r.
func (a *Admission) Restricts(r Restriction) bool { return a != nil && a.Restrictions[r] != "" }

// Restrict records a restriction, with the response or value that shows it.
func (a *Admission) Restrict(r Restriction, evidence string) {
	if a.Restrictions == nil {
		a.Restrictions = map[Restriction]string{}
	}
	a.Restrictions[r] = evidence
}
