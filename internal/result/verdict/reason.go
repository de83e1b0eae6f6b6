package verdict

import "github.com/service-conformance/conformance/framework/spec"

// Reason is a machine-readable cause of an outcome's state. It is set where a verdict depends on the cause. Outcome.Evidence has the message.
type Reason string

// Reasons for Violated.
const (
	// Crashed means that the check crashed a component in two attempts. That fails the run, whatever the requirement's level.
	Crashed Reason = "crashed"
)

// Reasons for Inconclusive.
const (
	Interrupted Reason = "interrupted"  // the run ended before the check did
	SetupFailed Reason = "setup-failed" // the run could not provide what the check needs
	Disturbed   Reason = "disturbed"    // an outage, a drain or another client interfered
	// Precondition means that the check saw a control case or a setup step fail, which a bug elsewhere can cause.
	Precondition Reason = "precondition"
	// Panicked means that the check itself panicked. If all its requirements had a result by then, the first of those outcomes has this reason.
	Panicked Reason = "panicked"
)

// Reasons for LeftOut.
const (
	OtherServiceCIDR  Reason = "other-service-cidr"  // the check needs a Service CIDR of another size or IP family
	NeedsLoadBalancer Reason = "needs-load-balancer" // the check could provision a load balancer, which the run does not allow
	Restricted        Reason = "restricted"          // the cluster forbids or overwrites what the check needs
	Listed            Reason = "listed"              // the user's expectations file lists the check as known to fail
	NeedsSlow         Reason = "needs-slow"          // the check takes minutes, and the run did not select slow checks
)

// Reasons for Inapplicable.
const (
	OtherVersion  Reason = "other-version"
	Unclaimed     Reason = "unclaimed"      // the requirement's feature or profile is not claimed, or admission control rejects the feature
	UsesUnclaimed Reason = "uses-unclaimed" // the check uses another feature that is not claimed or is rejected
	NoCapability  Reason = "no-capability"  // the check is about another kind of implementation
	Unsupported   Reason = "unsupported"    // the cluster's configuration or a declaration rules out the requirement
)

// Reasons for an Objection, besides SetupFailed.
const (
	Incomplete Reason = "incomplete" // a selected MUST requirement was not tested, although Policy.RequireComplete is set
	Undecided  Reason = "undecided"  // a part in Policy.Selected has no decided result
)

// Objection explains why a run does not pass although no MUST requirement failed or was inconclusive.
type Objection struct {
	Reason       Reason    `json:"reason"`
	Requirements []spec.ID `json:"requirements"`
	// Part is the name of the part that is Undecided.
	Part string `json:"part,omitempty"`
}
