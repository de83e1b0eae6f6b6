package verdict

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Verdict is the result of an outcome, a requirement, a profile or a run. The values are those of report.json, except for Excused.
type Verdict string

// The verdicts. InPart, AsExpected, UnexpectedPass and NewFailure are only for groups of requirements.
const (
	NotApplicable  Verdict = "not applicable"
	NotTested      Verdict = "not judged"
	Passed         Verdict = "conformant"
	Excused        Verdict = "known deviation"
	InPart         Verdict = "conformant-in-part"
	AsExpected     Verdict = "fails-as-expected"
	Unknown        Verdict = "unknown"
	Blocked        Verdict = "blocked"
	UnexpectedPass Verdict = "unexpected-pass"
	NewFailure     Verdict = "new-failure"
	Failed         Verdict = "non-conformant"
)

// verdictPrecedence lists the verdicts so that each overrides those before it.
var verdictPrecedence = []Verdict{NotApplicable, NotTested, Passed, Excused, InPart, AsExpected, Unknown, Blocked, UnexpectedPass, NewFailure, Failed}

func worseVerdict(a, b Verdict) Verdict {
	return verdictPrecedence[max(0, slices.Index(verdictPrecedence, a), slices.Index(verdictPrecedence, b))]
}

// ExitCode is the exit code of a run with this verdict.
func (v Verdict) ExitCode() int {
	switch v {
	case Passed, InPart, AsExpected:
		return 0
	case Failed, NewFailure, UnexpectedPass:
		return 1
	default:
		return 2
	}
}

// Verdicts are all decisions about a run.
type Verdicts struct {
	// Outcomes has a decision for each outcome of each record, in their order.
	Outcomes [][]Decision
	// Requirements are sorted by ID.
	Requirements        []*Requirement
	Behaviors, Profiles []Group
	Run                 Verdict
	Objections          []Objection
	ExitCode            int
}

// Decision is the verdict on one outcome.
type Decision struct {
	Verdict Verdict
	// Causes are the failed requirements that explain a Blocked outcome. The report lists the outcome under them.
	Causes []spec.ID
	// Effect is Failed or Unknown if the outcome keeps the run from passing, and otherwise empty.
	Effect Verdict
}

// Requirement is the verdict on one requirement.
type Requirement struct {
	*spec.Requirement
	Verdict Verdict
	// Broken is set if a case failed that no known deviation covers, whether the verdict is Failed or Blocked.
	Broken bool
	// Incomplete is set if the requirement was not fully tested, although one ordinary cluster could test it.
	Incomplete bool
	// Checks is the number of check results for the requirement, and LeftOut is how many of them did not test it.
	Checks, LeftOut int

	hasFullEvidence, hasWeakEvidence, excusedByUsersExpectations, crashed, skipped bool
}

func (r *Requirement) passedOrFailed() bool {
	return r.Verdict == Passed || r.Verdict == Excused || r.Broken
}

// Group is the verdict on a set of requirements: a sixbehaviors.Behavior or a profile.
type Group struct {
	Name    string
	Verdict Verdict
	Members []*Requirement
}
