package verdict

import "github.com/service-conformance/conformance/framework/spec"

// Reason is a machine-readable cause of an outcome's state. It is set where a verdict depends on the cause. Outcome.Evidence has the message.
type Reason string

// Reasons for Violated.
const (
	// Crashed means that the check took a component down, twice. That fails the run at any level.
	Crashed Reason = "crashed"
)

// Reasons for Inconclusive.
const (
	Interrupted Reason = "interrupted"  // the run ended before the check did
	SetupFailed Reason = "setup-failed" // the run could not provide what the check needs
	Disturbed   Reason = "disturbed"    // an outage, a drain or another client interfered
	// Precondition means that the check saw a control or a step of its set-up go wrong, which a bug elsewhere can cause.
	Precondition Reason = "precondition"
)

// Reasons for LeftOut.
const (
	OtherServiceCIDR  Reason = "other-service-cidr"  // only a Service CIDR of another size or family would test it
	NeedsLoadBalancer Reason = "needs-load-balancer" // the check could provision a load balancer, which the run does not allow
	Restricted        Reason = "restricted"          // the cluster forbids or overwrites what it needs
	NeedsSlow         Reason = "needs-slow"          // it takes minutes, and the run has not asked for slow checks
)

// Reasons for Inapplicable.
const (
	OtherVersion  Reason = "other-version"
	Unclaimed     Reason = "unclaimed"      // its feature or profile is not claimed, or admission control rejects it
	UsesUnclaimed Reason = "uses-unclaimed" // the check uses another feature that is not claimed or is rejected
	NoCapability  Reason = "no-capability"  // it is about another kind of implementation
	Unsupported   Reason = "unsupported"    // the check found that the configuration or a declaration rules it out
)

// Incomplete is the reason of the Objection that Policy.RequireComplete raises.
const Incomplete Reason = "incomplete"

// Objection explains why a run does not pass although no MUST requirement failed or was inconclusive.
type Objection struct {
	// Reason is SetupFailed or Incomplete.
	Reason       Reason    `json:"reason"`
	Requirements []spec.ID `json:"requirements"`
}
