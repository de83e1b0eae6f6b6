// Package legacy holds the frozen rules of old reports and old expectations entries, and converts both to the input and the output of
// package verdict. Stored files depend on these rules, so they must not change. Start with Of for a report, and with Entry for an
// expectations file. docs/contributing/old-formats.md lists the rules.
package legacy

import (
	"fmt"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Format says which information an old report lacks, compared with the current format. Every field is false for a new report.
type Format struct {
	NoUntested bool // schema 1: "not applicable" also stands for "not tested"
	NoScope    bool // below revision 2: nothing is out of scope, and known deviations depend on the implementation
	NoSymptoms bool // below revision 3: a known deviation covers any failure of its check, and Format.Decide gives the verdicts
	NoReasons  bool // below revision 4: there are no reason codes, attempts, effects, objections or exit code
	NoFacts    bool // below revision 5: failed cases have no structured data (bug.Facts), so they identify no bug
	NoPasses   bool // below revision 6: the cases that passed are not recorded

	schema, revision int
}

// Of returns the format of a report with the given schema version and revision.
func Of(schema, revision int) Format {
	return Format{schema < 2, revision < 2, revision < 3, revision < 4, revision < 5, revision < 6, schema, revision}
}

// lastCatalogueByRevision maps each old report revision to the last catalogue version that was published with it.
var lastCatalogueByRevision = []int{22, 22, 25, 26, 27, 28}

// Mismatches returns a message if the given catalogue version was never published with f's schema version, and another for f's revision.
func (f Format) Mismatches(catalogue int) (findings []string) {
	const lastWithSchema1 = 2
	if (f.schema == 1) != (catalogue <= lastWithSchema1) {
		findings = append(findings, fmt.Sprintf("catalogue %d was not published with report schema %d", catalogue, f.schema))
	}
	if f.revision < len(lastCatalogueByRevision) && catalogue > lastCatalogueByRevision[max(0, f.revision)] {
		findings = append(findings, fmt.Sprintf("catalogue %d was not published with report revision %d", catalogue, f.revision))
	}
	return findings
}

// Check is the result of a check in an old report.
type Check struct {
	// Result is what the check itself found, so its verdict is never "blocked".
	*check.Result
	// Known is set if a known deviation covers the check, and Own if that deviation comes from the user's expectations file.
	Known, Own, OutOfScope bool
	// Entries are all the known deviations that cover cases of the check.
	Entries []Entry
	// BlockedBy and Blocked are set by Decide. Blocked means that all the check's failed and unknown requirements are blocked.
	BlockedBy map[spec.ID][]spec.ID
	Blocked   bool
}

// MigratePolicy adjusts p so that verdict.Decide follows the rules of report format f.
func (f Format) MigratePolicy(p *verdict.Policy) {
	p.RequireComplete, p.IgnoreSettings, p.IgnoreDistance = p.RequireComplete && !f.NoReasons, f.NoReasons, f.NoPasses
}

// Migrate adjusts a check's record so that verdict.Decide interprets it by the rules of report format f.
func (f Format) Migrate(record *verdict.Record, c Check) {
	for i := range c.Entries {
		record.Deviations[i].Legacy = c.Entries[i].Rule(!f.NoFacts)
	}
	if !f.NoReasons {
		return
	}
	record.Outcomes = c.RecordedBeforeReasons()
	for i := range record.Outcomes {
		o := &record.Outcomes[i]
		if o.Reason == verdict.SetupFailed { // in old reports, a failed setup did not keep the run from passing
			o.Reason = ""
		}
		if f.NoSymptoms && c.Known {
			record.Deviations = append(record.Deviations, verdict.Deviation{Requirement: o.Requirement, Own: c.Own})
		}
		if f.NoSymptoms && o.State == verdict.Inapplicable && strings.HasPrefix(o.Evidence, "profile ") { // one unclaimed profile made the whole check skip
			o.State = verdict.LeftOut
		}
	}
}
