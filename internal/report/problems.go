package report

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
)

var (
	checkVerdicts = []result.Verdict{result.Conformant, result.NonConformant, result.Unknown, result.NotJudged, result.NotApplicable}
	levels        = []spec.Level{spec.Must, spec.Should, spec.May, spec.Info}
	runVerdicts   = append([]result.Verdict{"", InPart, AsExpected, Unlisted, NewFailure}, checkVerdicts...)
)

// catalogue returns the version of the requirement catalogue that the report was written with, or the current one if that version is unknown.
func (r *Report) catalogue() *spec.Catalogue {
	return cmp.Or(catalogues.Requirements(r.Catalogue), spec.Default())
}

// Problems returns the inconsistencies of a report, one line each: malformed results, and verdicts or counts that do not
// follow from the results. The verdicts of a migrated report, or of an unknown catalogue, cannot be recomputed, so they are only
// compared with each other. A report from Build has no problems.
func (r *Report) Problems() (problems []error) {
	bad := func(format string, args ...any) {
		if len(problems) < maxProblems {
			problems = append(problems, errors.New(visible(fmt.Sprintf(format, args...))))
		}
	}
	if r.exceedsListLimits() {
		bad("the report lists more than %d features, profiles, capabilities or Service CIDRs, the limit", maxItemsPerCheck)
	}
	if r.Revision > currentRevision && catalogues.Version(r.Catalogue) > 0 {
		bad("the report has revision %d, but this binary verifies up to %d: use conformance %s or later", r.Revision, currentRevision, r.SuiteVersion)
	}
	if r.hasImpossibleRevision() {
		bad("catalogue %s was not published with report revision %d", catalogues.Name(r.Catalogue), r.Revision)
	}
	catalogue, version := r.catalogue(), catalogues.Version(r.Catalogue)
	seen := map[[3]string]bool{}
	for i := range r.Checks {
		c := &r.Checks[i]
		key := [3]string{c.Suite, c.Check, c.ServiceCIDR}
		if err := c.validateResult(catalogue, r.SuiteVersion); err != nil {
			bad("check %q %v", visible(c.DisplayName()), err)
		} else if seen[key] {
			bad("check %q appears twice", visible(c.DisplayName()))
		}
		seen[key] = true
	}
	if len(problems) > 0 {
		return problems
	}
	if version > 0 && !r.Migrated() {
		return r.diffDerivedFields(r.recomputed((*CheckVerdict).Deviations))
	}
	if problems = r.validateIDsAndVerdicts(catalogue); len(problems) > 0 {
		return problems
	}
	return r.contradictions(catalogue)
}

// validateResult returns an error if the check's result is invalid. The error text is worded to follow the check's name.
func (c *CheckVerdict) validateResult(catalogue *spec.Catalogue, suiteVersion string) error {
	for _, id := range c.Requirements {
		if catalogue.Get(id) == nil {
			return fmt.Errorf("tests the unknown requirement %q: use conformance %s or later", id, suiteVersion)
		}
	}
	switch {
	case len(c.Requirements) == 0:
		return errors.New("has no requirement")
	case c.exceedsListLimits():
		return fmt.Errorf("lists more than %d requirements, features or cases, the limit", maxItemsPerCheck)
	case !slices.Contains(checkVerdicts, c.Verdict):
		return fmt.Errorf("has the invalid verdict %q", c.Verdict)
	case (c.Verdict == result.NonConformant) != (c.Failure != nil):
		return fmt.Errorf("is %s, which does not follow from its failure field", c.Verdict)
	case c.Failure != nil && c.Failure.Message == "":
		return errors.New("failed without a message")
	case slices.Contains([]result.Verdict{result.Unknown, result.NotJudged, result.NotApplicable}, c.Verdict) && c.Reason == "":
		return fmt.Errorf("is %s without a reason", label(c.Verdict))
	case c.Verdict == result.Conformant && c.Reason != "":
		return fmt.Errorf("is conformant, but has a reason for not passing: %s", oneLine(c.Reason))
	case c.KnownDeviation != nil && c.Verdict == result.Conformant:
		return errors.New("is both conformant and a known deviation")
	case len(c.Outcomes) > 0 && !c.FollowsFromOutcomes():
		return errors.New("has a verdict or failure that does not follow from its outcomes")
	case c.Seconds < 0:
		return fmt.Errorf("has a negative duration, %v s", c.Seconds)
	}
	if err := c.checkEvidence(); err != nil {
		return fmt.Errorf("contradicts its evidence: %w", err)
	}
	return nil
}

// validateIDsAndVerdicts validates the IDs, levels and verdicts of a report that cannot be recomputed, because output formats print them unescaped.
func (r *Report) validateIDsAndVerdicts(catalogue *spec.Catalogue) []error {
	valid, profiles := slices.Contains(runVerdicts, r.Verdict), catalogue.ClaimableProfiles()
	seen := map[spec.ID]bool{}
	for _, v := range r.Requirements {
		valid = valid && catalogue.Get(v.ID) != nil && !seen[v.ID] && slices.Contains(checkVerdicts, v.Verdict) && slices.Contains(levels, v.Level)
		seen[v.ID] = true
	}
	for _, p := range r.Profiles {
		valid = valid && slices.Contains(profiles, p.Profile) && slices.Contains(runVerdicts, p.Verdict)
	}
	if !r.Migrated() || r.BehaviorVerdicts != nil {
		valid = valid && slices.EqualFunc(r.BehaviorVerdicts, sixbehaviors.All(), func(row BehaviorVerdict, b sixbehaviors.Behavior) bool {
			return row.Name == b.Name && slices.Contains(runVerdicts, row.Verdict) &&
				!slices.ContainsFunc(slices.Concat(row.Failed, row.KnownDeviations, row.BlockedBy), func(id spec.ID) bool { return !seen[id] })
		})
	}
	for _, root := range r.Roots {
		valid = valid && seen[root.Requirement]
	}
	if !valid {
		return []error{fmt.Errorf("the report has an unknown verdict, level, profile or requirement: use conformance %s or later", visible(r.SuiteVersion))}
	}
	return nil
}

// diffDerivedFields returns an error for each field derived from the check results, such as the verdict, that differs between r and want.
func (r *Report) diffDerivedFields(want *Report) (problems []error) {
	for _, field := range []struct {
		name      string
		got, want any
	}{
		{"verdict", r.Verdict, want.Verdict}, {"requirements", r.Requirements, want.Requirements}, {"summary", r.Summary, want.Summary},
		{"profiles", r.Profiles, want.Profiles}, {"roots", r.Roots, want.Roots}, {"blockedBy", describeBlockedChecks(r), describeBlockedChecks(want)},
		{"timeToConsistency", r.TimeToConsistency, want.TimeToConsistency}, {"exitCode", r.StoredExitCode, want.StoredExitCode},
		{"objections", r.Objections, want.Objections}, {"behaviors", r.BehaviorVerdicts, want.BehaviorVerdicts},
	} {
		if got, want := asJSON(field.got), asJSON(field.want); !bytes.Equal(got, want) {
			problems = append(problems, fmt.Errorf("field %s does not follow from the check results: found %s, expected %s", field.name, diffExcerpt(got, want), diffExcerpt(want, got)))
		}
	}
	return problems
}

func describeBlockedChecks(r *Report) (all []any) {
	for _, c := range r.Checks {
		if len(c.BlockedBy) > 0 || len(c.Excused) > 0 || c.Effect != "" {
			all = append(all, []any{c.Check, c.ServiceCIDR, c.Verdict, c.Effect, c.BlockedBy, slices.Sorted(maps.Keys(c.Excused))})
		}
	}
	return all
}

func asJSON(v any) []byte {
	if v := reflect.ValueOf(v); (v.Kind() == reflect.Slice || v.Kind() == reflect.Map) && v.Len() == 0 {
		return []byte("null")
	}
	data, _ := json.Marshal(v)
	return data
}
