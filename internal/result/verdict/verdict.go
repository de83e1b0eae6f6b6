package verdict

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Verdict is the result of an outcome, a check, a requirement or a group of requirements. Its values are those of report.json, except for
// Excused, which is stored as Failed with a known deviation.
type Verdict string

// The verdicts. InPart, AsExpected, UnexpectedPass and NewFailure are only for groups of requirements.
const (
	NotApplicable  Verdict = "not applicable" // it is about an unclaimed feature, another version, another mode or a declared choice
	NotTested      Verdict = "not judged"     // it applies, but the run did not select it or could not test it
	Passed         Verdict = "conformant"
	Excused        Verdict = "known deviation"
	InPart         Verdict = "conformant-in-part"
	AsExpected     Verdict = "fails-as-expected"
	Unknown        Verdict = "unknown" // the environment or another failure kept a check from deciding
	UnexpectedPass Verdict = "unexpected-pass"
	NewFailure     Verdict = "new-failure"
	Failed         Verdict = "non-conformant"
)

// precedence lists the verdicts so that each overrides those before it.
var precedence = []Verdict{"", NotApplicable, NotTested, Passed, Excused, InPart, AsExpected, Unknown, UnexpectedPass, NewFailure, Failed}

// Worse returns the verdict that overrides the other.
func Worse(a, b Verdict) Verdict {
	if slices.Index(precedence, b) > slices.Index(precedence, a) {
		return b
	}
	return a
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
	// Effect is Failed or Unknown if the outcome keeps the run from passing, and otherwise empty.
	Effect Verdict
}

// Requirement is the verdict on one requirement.
type Requirement struct {
	*spec.Requirement
	Verdict Verdict
	// Incomplete is set if the requirement was not fully tested, although one ordinary cluster could test it.
	Incomplete bool
	// Checks is the number of check results for the requirement, and LeftOut is how many of them did not test it.
	Checks, LeftOut int

	hasFullEvidence, hasWeakEvidence, excusedByUsersExpectations, crashed, skipped, needsUnclaimed bool
}

func (r *Requirement) decided() bool {
	return r.Verdict == Passed || r.Verdict == Excused || r.Verdict == Failed
}

// Group is the verdict on a set of requirements: a behavior or a profile.
type Group struct {
	Name    string
	Verdict Verdict
	Members []*Requirement
}
