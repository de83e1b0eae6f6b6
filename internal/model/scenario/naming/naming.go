// Package naming chooses the requirement under which a failed probe is reported. Start at Check.Observe and Check.Name.
//
// A failure's level (MUST or SHOULD) is fixed when it is observed. How far a check can then shrink the scenario depends on its time budget and on
// earlier checks. To keep the verdict stable, the result of shrinking only chooses among the requirements of that level.
package naming

import (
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
	// LostAffinity means that the right backends answered, but the client did not stay with one.
	LostAffinity bool
	// Repeats, if set, is the requirement of an earlier failure that this one repeats, for example because this scenario passes without the settings that caused it.
	Repeats spec.ID
}

// Name returns the requirement under which to report f. The result has the same level as f.Broken, and satisfies CanTest if f.Broken does. It is empty
// only if a probe of an external IP would be reported under a SHOULD of the core profile, in which external IPs are optional (see OutsideCore).
func (c *Check) Name(f Failure) spec.ID {
	allowed := func(id spec.ID) bool {
		return id != "" && levelOf(id) == levelOf(f.Broken) && (id == f.Broken || c.CanTest(id))
	}
	name, e := f.Broken, newEvidence(c, f)
	for _, r := range e.requirementCandidates() {
		if r.applies && allowed(r.requirement) {
			name = r.requirement
			break
		}
	}
	if id := OutsideCore(e.probe, name); f.Repeats == "" && (id == "" || allowed(id)) {
		return id
	}
	return name
}

func levelOf(id spec.ID) spec.Level { return spec.Default().Get(id).Level }

// clientReachabilityRequirement is like reachabilityRequirement, but distinguishes in-cluster clients of a load balancer IP.
func clientReachabilityRequirement(p scenario.Probe) spec.ID {
	if p.To == scenario.ToIngress && !p.From.External() {
		return spec.ProxyLoadBalancerFromCluster
	}
	return reachabilityRequirement(p)
}

// OutsideCore keeps failures on optional kinds of address from counting against the core profile. On an external IP, a core MUST becomes
// ProxyExternalIPReachable, and a core SHOULD, which has no counterpart, becomes "". Likewise, a Service that is recreated or inherits addresses
// violates a core requirement only if it fails on its cluster IP. In all other cases, the requirement is returned unchanged.
func OutsideCore(p scenario.Probe, broken spec.ID) spec.ID {
	switch {
	case p.Wire != "" && broken == oracle.WireRequirements[p.Wire]: // these requirements apply to every kind of address
		return broken
	case p.To != scenario.ToClusterIP && !p.Former && AboutLifecycle(broken):
		return clientReachabilityRequirement(p)
	case p.To != scenario.ToExternal, spec.Default().Get(broken).Profile != spec.ProfileCore:
		return broken
	case levelOf(broken) == spec.Must:
		return spec.ProxyExternalIPReachable
	}
	return ""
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
