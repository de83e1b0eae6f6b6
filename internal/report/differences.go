package report

import (
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/title"
)

// This file compares two reports as the users of Services see them. Package impact matches the result with their Services.

// The kinds of Difference.
const (
	NewBug         = "new"
	FixedBug       = "fixed"
	ChangeOfChoice = "behavior"
)

// Difference is something that works differently in the new implementation.
type Difference struct {
	Kind string
	// Titles describe it, the main one first. Each other one is about further Services.
	Titles []title.Title
}

// Differences returns the bugs that only one of two reports has, and the choices that the implementations make differently. Known
// deviations count like any other bug, since they affect Services all the same.
func Differences(old, now *Report) (all []Difference) {
	was, is := old.ByID(), now.ByID()
	before, after := old.titlesOf(old.claimedFailures()), now.titlesOf(notSeenIn(old.newRetester().failedCases, now.claimedFailures()))
	for _, titles := range after {
		// Another seed can show an old bug in another check.
		if titles = slices.DeleteFunc(titles, func(t title.Title) bool { return hasTitle(before, t) }); len(titles) > 0 {
			all = append(all, Difference{NewBug, titles})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(now.Candidate.Declarations)) {
		if from, to := old.Candidate.Declarations[name], now.Candidate.Declarations[name]; from != "" && from != to {
			t := title.OfDeclaration(name, to)
			if !slices.ContainsFunc(slices.Concat(after...), func(bug title.Title) bool { return bug.Requirement == t.Requirement && t.Requirement != "" }) {
				all = append(all, Difference{ChangeOfChoice, []title.Title{{Clause: t.Clause, Services: t.Services}}})
			}
		}
	}
	for _, q := range onlyInNewMode(old, now) {
		all = append(all, Difference{ChangeOfChoice, []title.Title{{Requirement: q.ID, Clause: strings.TrimSuffix(q.Statement, "."), Services: title.About(q.ID)}}})
	}
	for _, titles := range before {
		if id := titles[0].Requirement; is[id].Verdict == result.Conformant && !old.failsIntermittently(was[id]) {
			all = append(all, Difference{FixedBug, slices.DeleteFunc(titles, func(t title.Title) bool { return is[t.Requirement].Verdict != result.Conformant })})
		}
	}
	return all
}

func hasTitle(bugs [][]title.Title, t title.Title) bool {
	return slices.ContainsFunc(slices.Concat(bugs...), func(other title.Title) bool { return other.Requirement == t.Requirement && other.Clause == t.Clause })
}

func (r *Report) claimedFailures() []failure {
	verdicts := r.ByID()
	return slices.DeleteFunc(r.failures(), func(f failure) bool { return verdicts[f.Requirement].Verdict == result.NotApplicable })
}

// The reasons for a BlindSpot.
const (
	NotClaimed = "not claimed"
	NotTested  = "not tested"
)

// BlindSpot is a requirement of which the new report cannot say whether it holds.
type BlindSpot struct {
	Requirement spec.ID
	Reason      string
}

// BlindSpots returns the requirements that now did not test in full or does not claim. A suite other than that of the proxy is returned
// by name instead if now has no result of it.
func BlindSpots(old, now *Report) (spots []BlindSpot, suites []spec.Area) {
	was, is, catalogue := old.ByID(), now.ByID(), spec.Default()
	claim, skipped := now.claim(now.catalogue()), map[spec.ID]bool{}
	for i := range now.Checks {
		for _, id := range now.Checks[i].Requirements {
			skipped[id] = skipped[id] || now.Checks[i].wasSkipped()
		}
	}
	suites = slices.DeleteFunc([]spec.Area{spec.Allocation, spec.APISchema}, func(suite spec.Area) bool { return slices.Contains(now.suites(), string(suite)) })
	for i := range catalogue.Requirements {
		q := &catalogue.Requirements[i]
		v, testedBefore := is[q.ID], was[q.ID].isDecided()
		switch {
		case q.Unchecked != "", slices.Contains(suites, q.Area), v.Verdict == result.NonConformant, v.isDecided() && !v.InPart && !skipped[q.ID]:
		case strings.HasPrefix(q.Feature, "KubeProxy") && (!testedBefore || title.About(q.ID).Field() == ""): // about the program, and not about a Service
		case !claim.Includes(q):
			spots = append(spots, BlindSpot{q.ID, NotClaimed})
		case v.Verdict != result.NotApplicable || testedBefore:
			spots = append(spots, BlindSpot{q.ID, NotTested})
		}
	}
	return spots, suites
}

func (v RequirementVerdict) isDecided() bool {
	return v.Verdict == result.Conformant || v.Verdict == result.NonConformant
}
