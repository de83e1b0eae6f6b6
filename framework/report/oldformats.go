package report

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report/internal/legacy"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// This file is the boundary to package legacy, which cannot import the types of a report. A Report keeps its stored form, because callers
// may unmarshal and marshal it themselves, so an old report is converted where it is used.

func (r *Report) format() legacy.Format { return legacy.Of(r.SchemaVersion, r.Revision) }

func (c *CheckVerdict) toLegacy() legacy.Check {
	x := c.KnownDeviation
	old := legacy.Check{Result: c.found(), Known: x != nil, Own: x != nil && x.Own, OutOfScope: c.OutOfScope != ""}
	for _, x := range c.Deviations() {
		old.Entries = append(old.Entries, x.toLegacy())
	}
	return old
}

// applyLegacyRules adjusts the arguments of verdict.Decide, so that an old report keeps the meaning that it had when it was written.
func (r *Report) applyLegacyRules(records []verdict.Record, claim *verdict.Claim, policy *verdict.Policy, catalogue *spec.Catalogue) {
	r.format().MigratePolicy(policy)
	if !r.format().NoFacts {
		return
	}
	claim.Missing = r.missingRequirements(catalogue) // old formats count every missing requirement, even in a --quick run
	for i := range records {
		r.format().Migrate(&records[i], r.Checks[i].toLegacy())
	}
}

// recomputed returns a copy of the report with everything derived again from the check results, under the rules of its own revision.
func (r *Report) recomputed() *Report {
	fresh := r.withoutVerdicts()
	if r.format().NoSymptoms {
		fresh.concludeLegacy(false)
	} else {
		fresh.conclude(r.catalogue())
	}
	if r.format().NoReasons {
		fresh.RequireComplete, fresh.StoredExitCode = false, nil
		for i := range fresh.Checks {
			fresh.Checks[i].Effect = ""
		}
	}
	return fresh
}

// followsEarliestRules reports whether the stored verdicts follow the oldest rules, under which a requirement that a check did not reach because of a known
// deviation is "unknown" rather than "not tested".
func (r *Report) followsEarliestRules() bool {
	if !r.format().NoSymptoms || catalogues.Version(r.Catalogue) > legacy.LastUnreachedUnknown {
		return false
	}
	fresh := r.withoutVerdicts()
	fresh.concludeLegacy(true)
	return len(r.diffDerivedFields(fresh)) == 0
}

func (r *Report) concludeLegacy(unreachedUnknown bool) {
	checks, claim := make([]legacy.Check, len(r.Checks)), r.claim(r.catalogue())
	for i := range checks {
		checks[i] = r.Checks[i].toLegacy()
	}
	claim.Missing = r.missingRequirements(r.catalogue())
	v := r.format().Decide(checks, claim, r.catalogue(), unreachedUnknown)
	for i, c := range checks {
		r.Checks[i].BlockedBy = c.BlockedBy
		if c.Blocked {
			r.Checks[i].Verdict = check.Blocked
		}
	}
	r.storeVerdicts(v)
}

// Outdated lists the verdicts of an older report that today's rules would lower, given the same results. It accepts the
// report's known deviations as they are, because their symptoms were not recorded.
func (r *Report) Outdated() (lines []string) {
	if !r.format().NoSymptoms {
		return nil
	}
	today, stored := r.computeVerdicts(r.catalogue()), r.ByID()
	compare := func(what string, then check.Verdict, now verdict.Verdict) {
		if then == check.Conformant && now != verdict.Passed || then == InPart && now.ExitCode() != ExitConformant {
			word := qualifiedResult(check.Verdict(now)).String()
			if what == "the run" {
				word = label(now)
			}
			lines = append(lines, fmt.Sprintf("%s would be %s", what, word))
		}
	}
	compare("the run", r.Standing(), today.Run)
	for _, p := range r.ProfileStandings() {
		if i := slices.IndexFunc(today.Profiles, func(g verdict.Group) bool { return g.Name == string(p.Profile) }); i >= 0 {
			compare("profile "+string(p.Profile), p.Verdict, today.Profiles[i].Verdict)
		}
	}
	for _, q := range today.Requirements {
		if q.Broken {
			compare(string(q.ID), stored[q.ID].Verdict, verdict.Failed)
		}
	}
	return lines
}

// Standing returns r.Verdict, lowered from conformant to InPart for schema version 1, which did not record untested requirements.
func (r *Report) Standing() check.Verdict {
	if r.Verdict == check.Conformant && r.format().NoUntested {
		return InPart
	}
	return r.Verdict
}

// NotJudgedText returns the number of applicable requirements that were not tested, or "not recorded" for schema version 1.
func (r *Report) NotJudgedText() string {
	if r.format().NoUntested {
		return "not recorded"
	}
	return fmt.Sprint(r.Summary.Requirements.NotJudged)
}

// OnlyPathsLost reports whether this check's result for requirement id is blamed only on failures of other, optional features. In a report of revision 2, the
// check is then ignored for that requirement, so it does not lower the verdict that other checks give.
func (c *CheckVerdict) OnlyPathsLost(catalogue *spec.Catalogue, id spec.ID) bool {
	return legacy.OnlyPathsLost(catalogue, id, c.BlockedBy[id])
}

// outcomes returns the outcomes of a check, with their reason codes even in an old report.
func (r *Report) outcomes(c *CheckVerdict) []check.Outcome {
	if r.format().NoReasons {
		return c.found().RecordedBeforeReasons()
	}
	return c.found().Recorded()
}

// effect returns the verdict that check c contributes to the run. That is c.Effect, except in an old report, which does not store it.
func (r *Report) effect(c *CheckVerdict, must map[spec.ID]bool) check.Verdict {
	if r.format().NoReasons {
		return c.onMusts(func(id spec.ID) bool { return must[id] })
	}
	return c.Effect
}

// wasRetried reports whether the check had an earlier attempt, which an old report records only in c.Evidence.
func (r *Report) wasRetried(c *CheckVerdict) bool {
	return len(c.Attempts) > 0 || r.format().NoReasons && slices.ContainsFunc(c.Evidence, func(e check.Evidence) bool { return e.Name == check.EarlierAttempt })
}

func (r *Report) failuresIfFactsRecorded(failures []failure) []failure {
	if r.format().NoFacts {
		return nil
	}
	return failures
}

func (r *Report) notApplicableRequirements() []RequirementVerdict {
	return slices.DeleteFunc(slices.Clone(r.Requirements), func(v RequirementVerdict) bool { return v.Verdict != check.NotApplicable || r.format().NoUntested })
}

// unstructuredSentence describes a failure without structured cases, as in older reports. Traffic failures still have their cases as text.
func (v *failureView) unstructuredSentence() string {
	text := v.message
	if f := v.Check.Failure; f.Message == v.message {
		for _, c := range f.Cases {
			if !c.Met {
				text = fmt.Sprintf("%s to %s: expected %s, observed %s", c.Clients, strings.Join(c.To, ", "), c.Expected, c.Observed)
				break
			}
		}
	}
	return visible(truncateText(strings.Join(strings.Fields(text), " "), 2*maxOneLineLength))
}

// legacyExemption returns why a check is out of scope, or "", under the rules of reports below revision 4. See Report.Exemption.
func (r *Report) legacyExemption(c *CheckVerdict, d *catalogues.Check) Exemption {
	switch x := r.singleClusterExemption(c, d); {
	case r.format().NoScope:
		return ""
	case r.format().NoSymptoms && x != "" && x != AfterKnownDeviation:
		return cmp.Or(r.capabilityExemption(d), r.rangeExemption(c, d))
	default:
		return x
	}
}

// blockedInBaselineReason is the default reason of a generated expectations entry with `inconclusive: true`.
const blockedInBaselineReason = "Another failure kept it from reaching a verdict in the baseline run."

// legacyBaseline generates an expectations file from an old report that describes failed cases only as text. It cannot update an existing file.
func (r *Report) legacyBaseline(data []byte) (text []byte, notes []string, err error) {
	if len(data) > 0 {
		return nil, nil, errors.New("the report is from an earlier release and does not identify bugs; repeat the run with this one")
	}
	failures := slices.DeleteFunc(r.outcomesIn(verdict.Violated, verdict.Inconclusive), func(f failure) bool {
		if known := f.knownDeviation(); known != nil {
			return !known.Own
		}
		return f.State == verdict.Inconclusive && len(f.check.BlockedBy) == 0 && (f.check.Failure == nil || !f.check.Failure.Diagnosed)
	})
	file := Expectations{Extends: extendsBuiltIn, Deviations: []Expectation{}}
	for _, e := range legacy.Baseline(legacyFailures(failures)) {
		x := Expectation{Requirement: e.Requirement, Check: e.Check, Symptom: e.Symptom, Cases: e.Cases, Intermittent: true, Reason: failedInBaselineReason}
		if e.Inconclusive {
			x.Inconclusive, x.Reason = true, blockedInBaselineReason
		}
		file.Deviations = append(file.Deviations, x)
	}
	text, err = yaml.Marshal(file)
	return append([]byte("# Known deviations, for --expectations. Remove \"intermittent\" from an entry to be told when it passes.\n"), text...),
		[]string{"the report is from an earlier release, so the entries name checks; repeat the run for a shorter file"}, err
}

func legacyFailures(failures []failure) (all []legacy.Failure) {
	for _, f := range failures {
		all = append(all, legacy.Failure{Outcome: f.Outcome, Result: &f.check.Result, ToGroup: toBugFailures([]failure{f})})
	}
	return all
}

func (x *Expectation) toLegacy() legacy.Entry {
	return legacy.Entry{Bug: x.bug(), Check: x.Check, Symptom: x.Symptom, Cases: x.Cases, Inconclusive: x.Inconclusive, Own: x.Own}
}

func (x *Expectation) isTextBased() bool { return x.toLegacy().TextBased() }

// hasLegacyFormat reports whether the expectations entry is in an earlier format: it matches text, or gives only the name of a generated check.
func (x *Expectation) hasLegacyFormat() bool {
	return x.isTextBased() || !x.Typed() && x.Check != "" && (x.Intermittent || x.Reason == failedInBaselineReason)
}

// inCurrentFormat returns a copy of the expectations entry in the current format, describing bug b in the given check.
func (x Expectation) inCurrentFormat(b bug.Bug, check string) Expectation {
	x.Requirement, x.Pattern, x.Check, x.Symptom, x.Cases = b.Requirement, b.Pattern, check, "", nil
	return x
}

// widenedLegacyEntries returns extra expectations entries, so that an old-format entry also covers its bug in checks that the entry does not list.
func (m *expectationMatcher) widenedLegacyEntries(run *Run) (implied []Expectation) {
	var matches []legacy.Match[Expectation]
	for _, x := range run.Expectations.Deviations {
		if x.Own && x.hasLegacyFormat() && !x.Inconclusive && !x.expired(run.Started) && x.excludes(&m.Candidate) == "" {
			ran := slices.ContainsFunc(m.Checks, func(c CheckVerdict) bool { return x.appliesTo(c.Check, &m.Candidate) })
			matches = append(matches, legacy.Match[Expectation]{Entry: x.toLegacy(), Origin: x, Covered: legacyFailures(m.outcomesCoveredBy(&x)), Ran: ran})
		}
	}
	legacy.Extend(matches, legacyFailures(m.failures()), m.passedIDs, func(origin Expectation, b bug.Bug, check string) {
		if x := origin.inCurrentFormat(b, check); !slices.Contains(implied, x) {
			implied = append(implied, x)
		}
	})
	return implied
}

// Provisional reports whether c's failure may still become a known deviation, because old-format entries are widened when the run ends.
func (l *Live) Provisional(c *CheckVerdict) bool {
	return slices.ContainsFunc(l.run.Expectations.Deviations, func(x Expectation) bool { return x.Own && x.hasLegacyFormat() }) && legacy.MayExtendTo(&c.Result)
}

// renamedEntries returns extra expectations entries for failed cases that the user's file lists under the requirement's former ID.
func (run *Run) renamedEntries(result *check.Result) (renamed []*Expectation) {
	for _, o := range result.Recorded() {
		for _, c := range o.Observations {
			i := slices.IndexFunc(run.Expectations.Deviations, func(x Expectation) bool { return !x.expired(run.Started) && x.coversUnderFormerID(run, result, &o, &c) })
			if i >= 0 {
				renamed = append(renamed, new(run.Expectations.Deviations[i].inCurrentFormat(bug.Bug{Requirement: o.Requirement, Pattern: c.Facts.Pattern()}, "")))
			}
		}
	}
	return renamed
}

func (x *Expectation) coversUnderFormerID(run *Run, result *check.Result, o *check.Outcome, c *verdict.Case) bool {
	if c.Met || !x.Own || x.Inconclusive || !x.bug().Reaches(o.Requirement) || x.excludes(&run.Candidate) != "" {
		return false
	}
	describes := x.Matches(c.Facts) && x.appliesTo(result.Check, &run.Candidate)
	return x.toLegacy().CoversRenamed(legacy.Failure{Outcome: o, Result: result}, c, describes, run.Expectations.Format >= currentExpectationsFormat)
}

// failsUnderFormerID reports whether expectations entry x covers a failure that earlier releases reported under x's requirement.
func (m *expectationMatcher) failsUnderFormerID(x *Expectation) bool {
	run := &Run{Candidate: m.Candidate}
	return slices.ContainsFunc(m.outcomes, func(f failure) bool {
		return slices.ContainsFunc(f.Observations, func(c verdict.Case) bool {
			return x.Matches(c.Facts) && x.coversUnderFormerID(run, &f.check.Result, f.Outcome, &c)
		})
	})
}

// asCopyOf upgrades an expectations entry that the user copied from an earlier release's built-in list: it gives x the current entry's bug pattern.
func (x Expectation) asCopyOf(published *Expectation) Expectation {
	if x.Typed() || x.Requirement != published.Requirement || x.Source != published.Source {
		return x
	}
	released := x.toLegacy().WasBuiltIn()
	if released && published.Check == "" && x.Check != "" {
		x.Check, x.Intermittent = "", published.Intermittent
	}
	if released || x.Symptom == "" {
		x.Symptom, x.Pattern = "", published.Pattern
	}
	return x
}
