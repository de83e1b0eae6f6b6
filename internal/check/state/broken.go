package state

import (
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/check/harness"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// An assertion gets its requirements here, at the moment when it fails. Nothing changes them afterward.

// NoteCases records the expected and observed values of an assertion that is about to fail, and the requirements that it counts
// against. If several assertions fail, only the first is kept, as in Ginkgo.
func NoteCases(cases ...verdict.Case) {
	note(func(r *running) {
		if r.cases != nil {
			return
		}
		r.cases = cases
		r.broken, r.brokenInSetUp = r.brokenBy(cases)
		for i := range cases {
			// A known deviation from an address's reachability covers the set-up of whichever check uses that address.
			if f := &cases[i].Facts; r.brokenInSetUp && f.Observed == bug.NoAnswer {
				f.Breaks = reachabilityRequirements[f.To]
			}
		}
	})
}

// reachabilityRequirements has the requirement that each kind of address answers, apart from the cluster IP.
var reachabilityRequirements = map[string]spec.ID{
	"nodePort": spec.ProxyNodePortReachable, "externalIP": spec.ProxyExternalIPReachable, "loadBalancerIP": spec.ProxyLoadBalancerReachable,
}

// brokenBy returns the requirements that an assertion with these cases breaks, if it fails at this point of the check.
func (r *running) brokenBy(cases []verdict.Case) (ids []spec.ID, inSetUp bool) {
	ids = r.requirementsUnderTest()
	if id := setUpRequirementOf(ids); id != "" && !r.pastSetUp && !r.usedDeciding {
		return []spec.ID{id}, true
	}
	if id := evidentRequirement(cases); id != "" && allInOtherBehavior(ids, id) && harness.Active.CanTest(id) {
		return []spec.ID{id}, false
	}
	return ids, false
}

// setUpRequirementOf returns the requirement that the set-up of the given requirements relies on (Requirement.SetUp). It returns ""
// if any of them has no SetUp that the run can test.
func setUpRequirementOf(subject []spec.ID) (setUpID spec.ID) {
	for _, id := range subject {
		setUpID = spec.Default().Get(id).SetUp
		if setUpID == "" || !harness.Active.CanTest(setUpID) {
			return ""
		}
	}
	return setUpID
}

// evidentRequirement returns what the first failed case clearly violates, if all failed cases clearly violate one behavior, or else "".
// For example, a session affinity check may see a remote endpoint respond despite a Local traffic policy.
func evidentRequirement(cases []verdict.Case) (first spec.ID) {
	for i := range cases {
		id := cases[i].Facts.Evident()
		switch {
		case cases[i].Met:
		case sixbehaviors.Of(id) == "", first != "" && sixbehaviors.Of(id) != sixbehaviors.Of(first):
			return ""
		case first == "":
			first = id
		}
	}
	return first
}

// allInOtherBehavior reports whether each of ids has the level of other, and belongs to a different behavior.
func allInOtherBehavior(ids []spec.ID, other spec.ID) bool {
	return !slices.ContainsFunc(ids, func(id spec.ID) bool {
		return sixbehaviors.Of(id) == "" || sixbehaviors.Of(id) == sixbehaviors.Of(other) || bug.Level(id) != bug.Level(other)
	})
}

// TakeCases returns and forgets the cases of a failed assertion that does not end the check.
func TakeCases() (cases []verdict.Case) {
	note(func(r *running) { cases, r.cases = r.cases, nil })
	return cases
}

// WouldBreak returns the requirements that a failed assertion would count against, at this point of the check.
func WouldBreak() (ids []spec.ID) {
	note(func(r *running) { ids, _ = r.brokenBy(nil) })
	return ids
}

// FailedByAssertion returns the requirements under test if an assertion has failed.
func FailedByAssertion() (ids []spec.ID) {
	note(func(r *running) {
		if r.cases != nil {
			ids = r.requirementsUnderTest()
		}
	})
	return ids
}
