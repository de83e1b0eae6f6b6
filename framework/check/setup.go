package check

import (
	"time"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result"
)

type (
	// Setup is what a run must know before its checks are declared. Candidate is the implementation under test, and Sink
	// receives each result. The other fields select checks, and state what the implementation claims.
	Setup = harness.Setup
	// Declaration is what is known of a check before it runs, such as its Name and its Requirements.
	Declaration = harness.Declaration
)

// Configure sets up the checks, for programs that call ginkgo.RunSpecs themselves. Package gotest needs no such call.
func Configure(s Setup) { harness.Configure(s) }

// ConvergenceBound is how long a data plane may take to apply a change.
const ConvergenceBound = harness.ConvergenceBound

// Bounded applies --max-wait to a wait. It never lengthens a wait that is shorter than ConvergenceBound.
func Bounded(within time.Duration) time.Duration { return harness.Bounded(within) }

// ClaimsByName reports whether the implementation explicitly lists profile p among those that it supports.
func ClaimsByName(p spec.Profile) bool { return harness.ClaimsByName(p) }

// SlowAsked reports whether the running check may take minutes: the run includes slow checks, and is not limited to what the MUSTs need (Setup.Essential).
func SlowAsked() bool { return harness.Active.Slow && !harness.Active.Essential }

// SmokeAsked reports whether the run is a smoke test, in which time matters more than depth.
func SmokeAsked() bool { return harness.Active.Smoke }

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
