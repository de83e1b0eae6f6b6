package report

import (
	"cmp"
	"encoding/json"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/publications"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// The files migrate*.go have all that is known of earlier formats of reports.

// lastCatalogueOf returns the last catalogue that a binary wrote with an earlier revision.
func lastCatalogueOf(revision int) int {
	if revision >= 8 {
		return 33
	}
	return 32
}

// Migrated reports whether the report was stored with an earlier revision. It has the verdicts that it stored, which this release cannot recompute.
func (r *Report) Migrated() bool { return r.Revision < currentRevision }

// hasImpossibleRevision reports whether the revision was lowered, which would keep the verdicts from being recomputed.
func (r *Report) hasImpossibleRevision() bool {
	return r.Migrated() && catalogues.Version(r.Catalogue) > lastCatalogueOf(r.Revision)
}

// earlierFields are fields of a Report that only earlier revisions have.
type earlierFields struct {
	ExpectationsFormat  int   `json:"expectationsFormat,omitempty"`
	BuiltInExpectations bool  `json:"builtInExpectations,omitempty"`
	EntriesToConvert    []int `json:"entriesToConvert,omitempty"`

	// caveat is the translation key of a sentence about what the report does not record.
	caveat string
	// blocked is set if the report stored the verdict "blocked".
	blocked *blockedReport
}

// earlierSelectionFields are fields of a Selection that only earlier revisions have.
type earlierSelectionFields struct {
	Baseline json.RawMessage `json:"baseline,omitempty"`
}

// renameChecks gives the checks of an earlier catalogue their current names.
func (r *Report) renameChecks() {
	if r.Catalogue == publications.Digest() {
		return
	}
	for i := range r.Checks {
		if c := &r.Checks[i]; catalogues.CurrentNames()[c.Check] != "" {
			c.storedName, c.Check = c.Check, catalogues.CurrentNames()[c.Check]
		}
	}
}

// StoredName returns the name that the check has in the stored files.
func (c *CheckVerdict) StoredName() string { return cmp.Or(c.storedName, c.Check) }

// migrate fills in what the report's revision did not store. It changes no value that AsStored returns.
func (r *Report) migrate() {
	if r.SchemaVersion < 2 {
		r.caveat = "old-schema"
	}
	must := map[spec.ID]bool{}
	for _, v := range r.Requirements {
		must[v.ID] = v.Level == spec.Must
	}
	for i := range r.Checks {
		c := &r.Checks[i]
		c.lacksFacts = r.Revision < 5
		if r.Revision >= 4 {
			continue
		}
		if worst := c.onMusts(func(id spec.ID) bool { return must[id] }); worst == result.NonConformant || worst == result.Unknown {
			c.Effect = worst
		}
		if slices.ContainsFunc(c.Evidence, func(e result.Evidence) bool { return e.Name == result.EarlierAttempt }) {
			c.Attempts = append(c.Attempts, verdict.Attempt{State: verdict.Inconclusive})
		}
		if c.Failure == nil && c.Reason == result.Interrupted {
			c.MarkInterrupted()
		}
	}
	if r.StoredExitCode == nil && r.Interrupted && r.ExitCode() == ExitConformant {
		r.StoredExitCode = new(ExitUnknown)
	}
	for i := range r.Profiles {
		p := &r.Profiles[i]
		failed := r.countResults(func(v RequirementVerdict) bool { return len(v.BlockedBy) > 0 && r.countsToward(p.Profile, &v) }).NonConformant
		p.Requirements.resolveBlocked(min(failed, p.Requirements.Blocked))
	}
	if r.Revision >= revisionWithRows {
		return
	}
	// These revisions stored no rows, so the current rules give them.
	claim := r.claim(r.catalogue())
	r.storeBehaviors(verdict.Decide(r.records(), claim, verdict.Policy{}, r.catalogue()).Behaviors, &claim)
}

// earlierAffinityRow is the name that revisionWithRows stored for the row of session affinity.
const earlierAffinityRow, affinityRow = "affinity-timeouts", "session-affinity"

// renameRow renames a row of the behaviors in a report of revisionWithRows. It does not affect copies of r.
func (r *Report) renameRow(from, to string) {
	if i := slices.IndexFunc(r.BehaviorVerdicts, func(b BehaviorVerdict) bool { return b.Name == from }); i >= 0 && r.Revision == revisionWithRows {
		r.BehaviorVerdicts = slices.Clone(r.BehaviorVerdicts)
		r.BehaviorVerdicts[i].Name = to
	}
}
