// Package verdict turns the outcomes that checks recorded into every verdict of a run. Start with Decide, a pure function
// whose rules are listed in docs/contributing/architecture.md.
package verdict

import (
	"slices"
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/transcript"
)

// State is the result for one requirement in one run of one check.
type State string

// The states.
const (
	Held         State = "held"
	Bounded      State = "held in part" // the evidence is weaker than the requirement, such as bounds from a sample
	Violated     State = "failed"
	NotReached   State = "not reached"  // a failure of another requirement ended the check
	Inconclusive State = "inconclusive" // the environment failed
	LeftOut      State = "left out"     // the requirement's cases could not run in this environment
	NoCase       State = "no case"      // the check finished, but has no case for the requirement on this kind of cluster
	Inapplicable State = "not applicable"
)

// Outcome is the result of one run of one check for one requirement.
type Outcome struct {
	Requirement spec.ID `json:"requirement"`
	State       State   `json:"state"`
	Reason      Reason  `json:"reason,omitempty"`
	// Evidence is the human-readable message, for any state but Held. It affects no verdict.
	Evidence string `json:"evidence,omitempty"`
	// Observations are the cases of the assertions that failed.
	Observations []Case `json:"observations,omitempty"`
	// Context says what the check had set up and done when it failed.
	Context *Context `json:"context,omitempty"`
	// Time is when the check saw the failure, by the clock of the machine that ran it.
	Time time.Time `json:"time,omitzero"`
	// Transcript is what a script needs to repeat a failure of traffic.
	Transcript *transcript.Transcript `json:"transcript,omitempty"`
	// Cases is only in stored reports.
	Cases []string `json:"cases,omitempty"`
	// TestedBy is what a run needs to test a requirement that was left out, such as "--slow".
	TestedBy string `json:"testedBy,omitempty"`
	// Incidental marks a failure that a check found while testing something else. Such a failure may need a rare combination of settings.
	Incidental bool `json:"incidental,omitempty"`
	// SetUp marks a failure during the check's setup, before the change that the check is meant to test.
	SetUp bool `json:"setUp,omitempty"`
	// Settings are the fields that the check had set when it failed. Only reports of earlier releases have them.
	Settings []string `json:"settings,omitempty"`
	// Varies marks a failure whose numbers differ between runs, because the check samples, races or draws at random.
	Varies bool `json:"varies,omitempty"`
}

// Facts returns the facts of the passed cases if met is true, and otherwise of the failed cases. If no failed case is recorded, it returns one bug.WrongValue,
// so that there is always a case to match against known deviations.
func (o *Outcome) Facts(met bool) (all []bug.Facts) {
	for i := range o.Observations {
		if c := &o.Observations[i]; c.Met == met {
			all = append(append(all, c.Facts), c.Similar...)
		}
	}
	if len(all) == 0 && !met {
		return []bug.Facts{{Observed: bug.WrongValue}}
	}
	return all
}

// FailedCases returns the cases that known deviations must accept, for the outcome of a check with the given name and requirements.
// A shrunk case is not among them, because a run does not shrink what it expects.
func (o *Outcome) FailedCases(check string, tests []spec.ID) (all []bug.Case) {
	tried := Outcome{Observations: slices.Clone(o.Observations)}
	for i := range tried.Observations {
		if c := &tried.Observations[i]; c.Shrunk && len(c.Similar) > 0 {
			c.Facts, c.Similar = c.Similar[0], c.Similar[1:]
		}
	}
	for _, f := range tried.Facts(false) {
		all = append(all, bug.Case{Facts: f, Check: check, Tests: tests, Requirement: o.Requirement, SetUp: o.SetUp})
	}
	return all
}

// AddFailures returns the outcomes of one run of a check, with the failed cases of another run added.
func AddFailures(outcomes, others []Outcome) []Outcome {
	outcomes = slices.Clone(outcomes)
	for _, other := range others {
		switch i := slices.IndexFunc(outcomes, func(o Outcome) bool { return o.Requirement == other.Requirement }); {
		case other.State != Violated:
		case i < 0:
			outcomes = append(outcomes, other)
		case outcomes[i].State != Violated:
			outcomes[i] = other
		default:
			outcomes[i].Observations = slices.Concat(outcomes[i].Observations, other.Observations)
		}
	}
	return outcomes
}

// Record is one run of one check. It has at most one outcome for each requirement.
type Record struct {
	Outcomes []Outcome
	// Accepted has the requirements whose outcome known deviations accept. The value is true if that takes an entry of the user's own.
	Accepted map[spec.ID]bool
	// OutOfScope is set if what the check left untested, such as an API server restart, cannot be tested on a single ordinary cluster, and so is not required.
	OutOfScope bool
}

// Claim holds the profiles and features that the implementation claims to support, and how completely the run tested them.
type Claim struct {
	// Profiles and Features list what the implementation explicitly claims. An empty list claims everything.
	Profiles []spec.Profile
	Features []string
	// Unserved lists the features that are claimed only through a wider profile, and that the proxy does not implement.
	Unserved []string
	// Untestable lists the profiles that the cluster cannot support, such as DualStack on a single-stack cluster.
	Untestable []spec.Profile
	// CoversDistribution is set if the claimed suites and features include all of spec.ProfileDistribution, the profile for Kubernetes distributions.
	CoversDistribution bool
	// Missing lists requirements with a check that has no record, because the check was not selected, is in another shard, or never started.
	Missing []spec.ID
	// Partial says that only some checks were selected, and Unfinished that the run was interrupted or lost a component.
	Partial, Unfinished bool
	// OnlyFeatures says that profiles are claimed without core. A requirement whose checks need more than that is then not tested, or only in part.
	OnlyFeatures bool
	// Shard says that other shards have the rest of the checks.
	Shard bool
	// UnexpectedPass says that a known deviation from the user's expectations file did not occur.
	UnexpectedPass bool
	// KnownBroken has the requirements of that file's entries whose checks the run skipped.
	KnownBroken []spec.ID
}

// Policy is what the user asks of a run, beyond the claim.
type Policy struct {
	// RequireComplete keeps a run from passing if a selected MUST was not tested.
	RequireComplete bool
	// EveryLevel makes a failed SHOULD or MAY fail the run too.
	EveryLevel bool
	// Selected are the parts of the run that must each have a decided result.
	Selected []Part
}

// Part is something that the user asked to test: a suite, its traffic, or what a --focus pattern names.
type Part struct {
	Name string
	// Behavior, Requirements or Records says what belongs to it. Records are indexes into the records of the run.
	Behavior     string
	Requirements []spec.ID
	Records      []int
	// Missed, if set, says that the part did not run, and lists the requirements that it would have tested.
	Missed []spec.ID
}
