package bug

import (
	"cmp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/util/glob"
)

// Invariants takes the place of a check's ID for the cases with Facts.Invariant.
const Invariants = "invariants"

// Searches takes the place of a check's ID for the cases of a random search (--explore).
const Searches = "searches"

// isSearch reports whether the check with this name is a random search.
func isSearch(check string) bool { return strings.Contains(check, ": explored: ") }

// Known is the part of a known deviation that says which failures it accepts.
type Known struct {
	Bug
	// Check limits the deviation to the checks that this glob matches. If Listed is set, it is the ID of one check.
	Check string `json:"check,omitempty"`
	// AlsoChecks names further checks that it applies to.
	AlsoChecks []string `json:"alsoChecks,omitempty"`
	// Own marks an entry from the user's expectations file. Listed marks one of the failures that a baseline lists for a bug.
	Own    bool `json:"own,omitempty"`
	Listed bool `json:"listed,omitempty"`
}

// Case is a failed case, and where it failed.
type Case struct {
	Facts
	// Check is the name of the check, and Tests are its requirements.
	Check string
	Tests []spec.ID
	// Requirement is the one that the case is reported under.
	Requirement spec.ID
	// SetUp is set if the check failed before the change that it tests, and Incidental if it blames a requirement that it was not testing.
	SetUp, Incidental bool
}

// Listed returns the narrowest listed failure that accepts the case. It names the requirement that the case broke when it was
// observed, because the one that it is reported under can depend on shrinking and on other failures.
func (c *Case) Listed() Known {
	k := Known{Bug: Bug{Requirement: cmp.Or(c.Breaks, c.Requirement), Pattern: c.Pattern()}, Check: Invariants, Own: true, Listed: true}
	if isSearch(c.Check) && !c.Invariant {
		k.Check = Searches
	} else if !c.Invariant {
		k.Check = checkid.Of(c.Check)
	}
	return k
}

// Accepts reports whether the known deviation accepts a failed case. It is the only matcher: verdicts, baselines, comparisons of reports and the
// shortened waits of running checks all use it.
func (k *Known) Accepts(c *Case) bool {
	if k.Listed && isSearch(c.Check) {
		return k.Requirement == cmp.Or(c.Breaks, c.Requirement) && k.forSearch().Matches(c.Facts)
	}
	if k.Listed {
		return k.Requirement == cmp.Or(c.Breaks, c.Requirement) && k.Matches(c.Facts) && k.Check == c.Listed().Check
	}
	if !k.Matches(c.Facts) || !k.AppliesTo(c.Check) {
		return false
	}
	tested := slices.ContainsFunc(c.Tests, k.Names)
	if k.Own && k.Typed() { // it follows its bug to other requirements
		return k.Covers(c.Requirement, c.Facts) || tested && (c.SetUp || c.Incidental) && k.Reaches(c.Requirement)
	}
	// A built-in entry is stricter, because a failure that it accepts still allows certification.
	return k.Names(c.Requirement) || tested && c.SetUp && (!k.Typed() || k.When != "") && (!k.Own || k.Reaches(c.Requirement))
}

// forSearch returns the pattern of a listed failure without what is an accident of its check.
func (k *Known) forSearch() Pattern {
	p := k.Pattern
	p.When = p.When.triggeringSettings()
	return p
}

// AppliesTo reports whether the deviation can accept a failure of the check with this name.
func (k *Known) AppliesTo(check string) bool {
	if k.Listed {
		return k.Check == checkid.Of(check) || isSearch(check)
	}
	return k.Check == "" || glob.Compile(k.Check)(check) || slices.Contains(k.AlsoChecks, check)
}

// ExpectedIn reports whether the deviation says that a check with these requirements is likely to fail.
func (k *Known) ExpectedIn(check string, tests []spec.ID) bool {
	return (k.Listed || slices.ContainsFunc(tests, k.Names)) && k.AppliesTo(check)
}
