package bug

import (
	"cmp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/util/glob"
)

// SearchGlob matches the names of the random searches.
const SearchGlob = "*: explored: *"

// IsSearch reports whether the check with this name is a random search.
func IsSearch(check string) bool { return strings.Contains(check, ": explored: ") }

// Known is the part of a known deviation that says which failures it accepts.
type Known struct {
	Bug
	// Check limits the deviation to the checks that this glob matches.
	Check string `json:"check,omitempty"`
	// AlsoChecks names further checks that it applies to.
	AlsoChecks []string `json:"alsoChecks,omitempty"`
	// Own marks an entry from the user's expectations file.
	Own bool `json:"own,omitempty"`
	// Checks, if set, are the IDs of the checks in which it accepts any failure of its requirements. It accepts none in other checks.
	Checks Set `json:"checks,omitempty"`
	// SkipReason is set if the run skips those checks.
	SkipReason string `json:"skipReason,omitempty"`
}

// Case is a failed case, and where it failed.
type Case struct {
	Facts
	// Check is the name of the check, and Tests are its requirements.
	Check string
	Tests []spec.ID
	// Requirement is the one that the case is reported under.
	Requirement spec.ID
	// SetUp is set if the check failed before the change that it tests.
	SetUp bool
}

// Broken returns the requirement that the case broke when it was observed. The one that it is reported under can depend on how far it was shrunk.
func (c *Case) Broken() spec.ID {
	if c.SetUp {
		return c.Requirement
	}
	return cmp.Or(c.Breaks, c.Requirement)
}

// Trigger returns a pattern for the case without what is an accident of its check: the client, the address and the settings that add addresses.
func (c *Case) Trigger() Pattern {
	return Pattern{When: c.When.Defined().Triggering(), Field: Set(c.Field), Observed: Set(c.Observed)}
}

// Accepts reports whether the known deviation accepts a failed case. It is the only matcher: verdicts, baselines, comparisons of reports and the
// shortened waits of running checks all use it.
func (k *Known) Accepts(c *Case) bool {
	if !k.AppliesTo(c.Check) || !k.Matches(c.Facts) {
		return false
	}
	inOwnSetUp := c.SetUp && slices.ContainsFunc(c.Tests, k.Names)
	switch broken := c.Broken(); {
	case !k.Own: // a built-in entry is stricter, because a failure that it accepts still allows certification
		return k.Names(c.Requirement) || inOwnSetUp && (!k.Typed() || k.When != "")
	case k.Checks != "":
		return k.Names(broken) && !c.Invariant
	case k.Typed():
		return k.Covers(broken, c.Facts) || inOwnSetUp && k.Reaches(broken)
	default:
		return k.Names(broken) || (k.Names(c.Breaks) || inOwnSetUp) && k.Reaches(broken)
	}
}

// Lists reports whether the check with this name is among Checks.
func (k *Known) Lists(check string) bool { return k.Checks != "" && k.Checks.Has(checkid.Of(check)) }

// AppliesTo reports whether the deviation can accept a failure of the check with this name.
func (k *Known) AppliesTo(check string) bool {
	if k.Checks != "" {
		return k.Lists(check)
	}
	return k.Check == "" || glob.Compile(k.Check)(check) || slices.Contains(k.AlsoChecks, check)
}

// ExpectedIn reports whether the deviation says that a check with these requirements is likely to fail.
func (k *Known) ExpectedIn(check string, tests []spec.ID) bool {
	return (k.Checks != "" || slices.ContainsFunc(tests, k.Names)) && k.AppliesTo(check)
}
