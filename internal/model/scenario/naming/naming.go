// Package naming chooses the requirement under which a failed probe is reported. Start at Check.Observe and Check.Name.
//
// A failure's level (MUST or SHOULD) is fixed when it is observed. How far a check can then shrink the scenario depends on its time budget and on
// earlier checks. To keep the verdict stable, the result of shrinking only chooses among the requirements of that level.
package naming

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// Check describes the check that sent the failed probe.
type Check struct {
	// History means that all Services of a scenario are under test. Plan means that the check tests one coverage.Rule, such as session affinity.
	History, Plan bool
	// Updated is the requirement for the traffic rule under test, or for the field that the scenarios update. It may be empty.
	Updated spec.ID
	// Plain is the requirement to report if even the control Service, which has default settings, is unreachable.
	Plain spec.ID
	// Subject, if set, is the check's own requirement. It is reported instead of a violated requirement that the implementation does not claim.
	Subject spec.ID
	// CanTest reports whether a failure of a requirement counts in this run.
	CanTest func(spec.ID) bool
}

// Observation is what is known when a probe fails.
type Observation struct {
	// Violated is the requirement that the probe's result violates, according to package oracle.
	Violated spec.ID
	// Pinned means that the client may have had an affinity session with the answering pod before the endpoints changed.
	Pinned bool
	// StatusOverwritten means that another controller changed the load balancer IPs that the scenario wrote to the Service's status.
	StatusOverwritten bool
}

// Observe returns the requirement that o violates. Its level (MUST or SHOULD) is final: Name only picks among requirements of that level.
func (c *Check) Observe(o Observation) spec.ID {
	switch {
	case o.StatusOverwritten: // something other than the proxy removed the load balancer IP
		return spec.ProxyLoadBalancerClassIgnored
	case o.Pinned && (o.Violated == spec.ProxyEndpointRemoved || o.Violated == spec.ProxyTerminatingAvoided) && c.CanTest(spec.ProxyAffinityBackendLost):
		return spec.ProxyAffinityBackendLost // provisional: shrinking will show whether the probe also fails without affinity
	case c.Subject != "" && !c.CanTest(o.Violated):
		return c.Subject
	}
	return o.Violated
}

// Reduction says how far scenario.Shrink got in minimizing a failed scenario.
type Reduction int

// The results of shrinking.
const (
	NotShrunk   Reduction = iota
	Partial               // shrinking stopped early
	Minimal               // the failure needs every setting of the scenario
	PassesAlone           // the failure depends on timing or on another scenario's Service
)

// Failure is a failed probe, with what the check has found out about it.
type Failure struct {
	// Scenario is the failed scenario. The failed probe is the only probe of its last state.
	Scenario scenario.Scenario
	// Broken is the violated requirement, as Check.Observe returned it.
	Broken    spec.ID
	Reduction Reduction
	// Unanswered means that no backend answered. Control means that the probed Service has default settings, and runs only as a baseline.
	Unanswered, Control bool
	// Reached means that the probe failed because of its answers, and not because any were missing.
	Reached bool
	// Repeats, if set, is the requirement of an earlier failure that this one repeats, for example because this scenario passes without the settings that caused it.
	Repeats spec.ID
}

// Name returns the requirement under which to report f. The result has the same level as f.Broken, and satisfies CanTest if f.Broken does.
// An address that was reached is never reported as unreachable.
func (c *Check) Name(f Failure) spec.ID {
	for _, r := range newEvidence(c, f).requirementCandidates() {
		switch id := r.requirement; {
		case !r.applies, id == "", levelOf(id) != levelOf(f.Broken), f.Reached && slices.Contains(reachability, id):
		case id == f.Broken || c.CanTest(id):
			return id
		}
	}
	return f.Broken
}

// reachability lists the requirements that say only that an address answers.
var reachability = []spec.ID{
	spec.ProxyClusterIPReachable, spec.ProxyEveryWay, spec.ProxyNodePortReachable, spec.ProxyExternalIPReachable,
	spec.ProxyLoadBalancerReachable, spec.ProxyLoadBalancerFromCluster,
}

func levelOf(id spec.ID) spec.Level { return spec.Default().Get(id).Level }

// clientReachabilityRequirement is like reachabilityRequirement, but distinguishes in-cluster clients of a load balancer IP.
func clientReachabilityRequirement(p scenario.Probe) spec.ID {
	if p.To == scenario.ToIngress && !p.From.External() {
		return spec.ProxyLoadBalancerFromCluster
	}
	return reachabilityRequirement(p)
}

// AboutLifecycle reports whether a requirement is about deletion or recreation.
func AboutLifecycle(id spec.ID) bool {
	return id == spec.ProxyServiceRemoved || id == spec.ProxyServiceRecreated
}

// reachabilityRequirement returns the requirement that says that p's kind of address, such as a node port, works whatever the Service's settings are.
func reachabilityRequirement(p scenario.Probe) spec.ID {
	if p.To == scenario.ToClusterIP {
		return spec.ProxyEveryWay
	}
	return oracle.Reachable[p.To]
}
