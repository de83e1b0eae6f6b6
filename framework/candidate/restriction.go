package candidate

// Restriction is something that a cluster's admission control or controllers keep checks from doing. It costs only the cases that need it.
type Restriction string

// The restrictions.
const (
	DefaultClass Restriction = "default-load-balancer-class"
)

// restrictions has the cases that each restriction rules out, and its cause.
var restrictions = map[Restriction]struct{ cases, cause string }{
	DefaultClass: {"LoadBalancer Services without a class", "admission sets a missing or empty loadBalancerClass"},
}

// Cases names what the restriction leaves untested.
func (r Restriction) Cases() string { return restrictions[r].cases }

// Cause says what the cluster does.
func (r Restriction) Cause() string { return restrictions[r].cause }

// Restricts reports whether the cluster has a restriction.
func (a *Admission) Restricts(r Restriction) bool { return a != nil && a.Restrictions[r] != "" }

// Restrict records a restriction, with the response or value that shows it.
func (a *Admission) Restrict(r Restriction, evidence string) {
	if a.Restrictions == nil {
		a.Restrictions = map[Restriction]string{}
	}
	a.Restrictions[r] = evidence
}
