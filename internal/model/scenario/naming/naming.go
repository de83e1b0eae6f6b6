// Package naming chooses the requirement under which a failed probe is reported. Start at Check.Observe and Check.Name.
//
// A failure's level (MUST or SHOULD) is fixed when it is observed. What a check learns afterward depends on its time
// budget and on earlier checks, so it can only choose among the requirements of that level.
package naming

import (
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/model/scenario"
	"github.com/service-conformance/conformance/internal/model/scenario/oracle"
)

// Check is the check that sent the probe.
type Check struct {
	// History means that all Services of a scenario are under test. Plan means that the scenarios are the plan of a traffic rule.
	History, Plan bool
	// Updated is the requirement of that rule, or of the field that the scenarios update, if there is one.
	Updated spec.ID
	// Plain is the requirement to report if a plain Service is unreachable.
	Plain spec.ID
	// Subject, if set, is reported instead of a requirement that the check relies on but that is not claimed.
	Subject spec.ID
	// CanTest reports whether a failure of a requirement counts in this run.
	CanTest func(spec.ID) bool
}

// Observation is what is known when a probe fails.
type Observation struct {
	// Violated is the requirement that the oracle names.
	Violated spec.ID
	// Pinned means that the client may have had an affinity session with the answering pod before the endpoints changed.
	Pinned bool
	// StatusOverwritten means that something else removed the probed load balancer IP from the Service.
	StatusOverwritten bool
}

// Observe returns the requirement that an observation breaks, and so fixes its level.
func (c *Check) Observe(o Observation) spec.ID {
	switch {
	case o.StatusOverwritten: // not the proxy's fault
		return spec.ProxyLoadBalancerClassIgnored
	case o.Pinned && (o.Violated == spec.ProxyEndpointRemoved || o.Violated == spec.ProxyTerminatingAvoided) && c.CanTest(spec.ProxyAffinityBackendLost):
		return spec.ProxyAffinityBackendLost // shrinking shows whether it also fails without affinity
	case c.Subject != "" && !c.CanTest(o.Violated):
		return c.Subject
	}
	return o.Violated
}

// Reduction is how far shrinking got.
type Reduction int

// The results of shrinking.
const (
	NotShrunk   Reduction = iota
	Partial               // it stopped early
	Minimal               // the failure needs every setting of the scenario
	PassesAlone           // the failure needs timing or another Service
)

// Failure is a failed probe, with what the check has found out about it.
type Failure struct {
	// Scenario ends with the probe, and has no other in its last state.
	Scenario scenario.Scenario
	// Broken is the result of Check.Observe.
	Broken    spec.ID
	Reduction Reduction
	// Unanswered means that no backend answered. Control means that the Service is a plain one, used as a control.
	Unanswered, Control bool
	// Repeats is the requirement of an earlier failure, if this scenario passes once that failure's trigger is removed.
	Repeats spec.ID
}

// Name returns the requirement to report. It has the same level as f.Broken, and counts in this run if f.Broken does.
// It is empty only for a core SHOULD on an external IP.
func (c *Check) Name(f Failure) spec.ID {
	allowed := func(id spec.ID) bool {
		return id != "" && level(id) == level(f.Broken) && (id == f.Broken || c.CanTest(id))
	}
	name, e := f.Broken, newEvidence(c, f)
	for _, r := range e.rules() {
		if r.applies && allowed(r.name) {
			name = r.name
			break
		}
	}
	if id := OutsideCore(e.probe, name); f.Repeats == "" && (id == "" || allowed(id)) {
		return id
	}
	return name
}

func level(id spec.ID) spec.Level { return spec.Default().Get(id).Level }

// reachableFromClient is like reachable, for a failure that may depend on where the client is.
func reachableFromClient(p scenario.Probe) spec.ID {
	if p.To == scenario.ToIngress && !p.From.External() {
		return spec.ProxyLoadBalancerFromCluster
	}
	return reachable(p)
}

// OutsideCore returns the requirement to report for a probe, given that external IPs are optional. On an external IP, a
// core MUST becomes that feature's MUST, and a core SHOULD, which has no counterpart, becomes "". Likewise, a Service
// that is recreated or inherits addresses breaks a core requirement only if it fails on its cluster IP.
func OutsideCore(p scenario.Probe, broken spec.ID) spec.ID {
	switch {
	case p.Wire != "" && broken == oracle.WireRequirements[p.Wire]: // these requirements apply to every kind of address
		return broken
	case p.To != scenario.ToClusterIP && !p.Former && AboutLifecycle(broken):
		return reachableFromClient(p)
	case p.To != scenario.ToExternal, spec.Default().Get(broken).Profile != spec.ProfileCore:
		return broken
	case level(broken) == spec.Must:
		return spec.ProxyExternalIPReachable
	}
	return ""
}

// AboutLifecycle reports whether a requirement is about deletion or recreation.
func AboutLifecycle(id spec.ID) bool {
	return id == spec.ProxyServiceRemoved || id == spec.ProxyServiceRecreated
}

// reachable returns the requirement that the probed kind of address is reachable, whatever the Service's other settings are.
func reachable(p scenario.Probe) spec.ID {
	if p.To == scenario.ToClusterIP {
		return spec.ProxyEveryWay
	}
	return oracle.Reachable[p.To]
}
