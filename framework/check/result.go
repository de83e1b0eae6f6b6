package check

import "github.com/service-conformance/conformance/internal/result"

type (
	// Verdict is what a check says of the implementation under test.
	Verdict = result.Verdict
	// Result is what one run of one check found.
	Result = result.Result
	// Event tells Setup.Sink that a check starts, or has a Result.
	Event = result.Event
)

// The verdicts. NotJudged and NotApplicable never count as a pass.
const (
	Conformant    = result.Conformant
	NonConformant = result.NonConformant
	Unknown       = result.Unknown       // the environment failed
	Blocked       = result.Blocked       // failed or unknown, and explained by the failure of another requirement
	NotJudged     = result.NotJudged     // the requirement applies, but the run could not test it
	NotApplicable = result.NotApplicable // the requirement does not apply to the implementation
)

// Values for the first argument of LeaveUnjudged. Each tells the user what a run needs in order to test the requirement.
const (
	ByLab            = result.ByLab
	ByImplementation = result.ByImplementation
	ByOutside        = result.ByOutside
	ByFreeRange      = result.ByFreeRange
	ByZones          = result.ByZones
)
