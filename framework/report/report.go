// Package report has the result of a run, which report.json stores.
package report

import "github.com/service-conformance/conformance/internal/report"

type (
	// Report is the result of a run.
	Report = report.Report
	// Summary counts the requirements and checks of a run.
	Summary = report.Summary
	// Counts has one number for each verdict.
	Counts = report.Counts
	// BehaviorResult is the verdict on one of the six behaviors.
	BehaviorResult = report.BehaviorResult
	// ProfileVerdict is the verdict on a profile.
	ProfileVerdict = report.ProfileVerdict
	// RequirementVerdict is the verdict on a requirement.
	RequirementVerdict = report.RequirementVerdict
	// CheckVerdict is the result of a check, with the known deviations that cover it.
	CheckVerdict = report.CheckVerdict
	// Expectation is a known deviation.
	Expectation = report.Expectation
)

// The verdicts that only a run, a profile or a behavior can have. Package check has the others.
const (
	InPart     = report.InPart
	AsExpected = report.AsExpected
	Unlisted   = report.Unlisted
)

// The values of Report.ExitCode.
const (
	ExitConformant    = report.ExitConformant
	ExitNonConformant = report.ExitNonConformant
	ExitUnknown       = report.ExitUnknown
)

// Open reads the report of any release from a file or a report directory.
func Open(path string) (*Report, error) { return report.Open(path) }
