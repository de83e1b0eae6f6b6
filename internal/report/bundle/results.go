package bundle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// resultVerifier compares the results in a submitted report with the checks and requirements of the suite release that wrote the report.
type resultVerifier struct {
	*report.Report
	index     *catalogues.Index
	selection *report.Selection
	claim     verdict.Claim
	// unverifiableCount counts the "not applicable" results whose reason can be confirmed only by repeating the run.
	unverifiableCount int
	findings          []string
	cidrsByCheck      map[string][]string
}

func (a *resultVerifier) addFinding(format string, args ...any) {
	a.findings = append(a.findings, plaintext.Line(fmt.Sprintf(format, args...)))
}

// VerifyResults verifies a decoded report against its catalogue: every check exists and tests the right requirements,
// every known deviation was published, "not applicable" follows from the claim, and a complete run lacks no check.
func VerifyResults(r *report.Report) (findings, notes []string) {
	a := &resultVerifier{Report: r, selection: cmp.Or(r.Selection, &report.Selection{}), cidrsByCheck: map[string][]string{}}
	a.claim = verdict.Claim{Profiles: a.selection.Profiles, Features: a.selection.Features, Unserved: r.Candidate.Unserved}
	for _, c := range r.Checks {
		a.cidrsByCheck[c.Check] = append(a.cidrsByCheck[c.Check], c.ServiceCIDR)
	}
	a.index = catalogues.Lookup(r.Catalogue)
	if a.index == nil {
		a.addFinding("cannot be verified: this binary does not know catalogue %q; use the binary that wrote the report, or repeat the run with a release", r.Catalogue)
		return a.findings, nil
	}
	for _, feature := range r.Candidate.Unserved {
		if !a.mayBeUnserved(feature) {
			a.addFinding("feature %s was left out as not served, but the claim requires it", feature)
		}
	}
	for i := range r.Checks {
		a.verifyResult(&r.Checks[i])
	}
	if r.Selection != nil && !r.Selection.Partial() && !r.Interrupted && r.NotRun == 0 {
		a.verifyCompleteness()
	}
	if r.Migrated() {
		for _, line := range r.Overstatements() {
			a.addFinding("%s", line)
		}
		notes = append(notes, "an earlier release wrote it, so its verdicts were compared with its check results, but not recomputed")
	}
	if a.unverifiableCount > 0 {
		notes = append(notes, fmt.Sprintf("\"not applicable\" results that fit the claim, but that only repeating the run can confirm: %d", a.unverifiableCount))
	}
	return truncateFindings(a.findings), notes
}

func (a *resultVerifier) verifyResult(c *report.CheckVerdict) {
	known := a.index.Checks[c.Check]
	matching := slices.DeleteFunc(slices.Clone(known), func(d catalogues.Check) bool {
		return d.Suite != c.Suite || !a.hasDeclaredRequirements(d.Requirements, c)
	})
	switch {
	case len(known) == 0:
		a.addFinding("check %q is not in the catalogue", c.Check)
	case len(matching) == 0:
		a.addFinding("check %q has a different suite or different requirements in the catalogue", c.Check)
	case !isEmptyOrContains(a.selection.ClaimedSuites, c.Suite):
		a.addFinding("check %q belongs to suite %s, which is not claimed", c.Check, c.Suite)
	case a.Migrated(): // the other rules are those of the current revision
	case c.Verdict == result.NotApplicable:
		if !slices.ContainsFunc(matching, func(d catalogues.Check) bool { return a.isSkipJustified(c, &d) }) {
			a.addFinding("check %q is not applicable for a reason that does not follow from the claim: %s", c.DisplayName(), c.Reason)
		}
	case c.Verdict == result.Conformant && !slices.ContainsFunc(c.Requirements, a.claimsRequirement):
		a.addFinding("check %q passed, but the claim excludes it", c.DisplayName())
	case c.Failure == nil && slices.ContainsFunc(c.Outcomes, a.isWronglyInapplicable):
		a.addFinding("check %q calls a claimed requirement not applicable", c.DisplayName())
	case c.Failure != nil && len(c.Failure.Violated) > 0 && !slices.ContainsFunc(c.Failure.Violated, func(id spec.ID) bool { return slices.Contains(c.Requirements, id) }):
		a.addFinding("check %q failed without violating any of its requirements", c.DisplayName())
	}
	if c.OutOfScope != "" && !a.Migrated() && !slices.ContainsFunc(matching, func(d catalogues.Check) bool { return a.Exemption(c, &d) == c.OutOfScope }) {
		a.addFinding("check %q is out of scope for a reason that does not follow from the catalogue and the cluster: %s", c.DisplayName(), c.OutOfScope)
	}
	for _, x := range c.Deviations() {
		if (!x.Own || a.selection.Expectations == "published") && !a.isPublishedDeviation(c, *x) {
			a.addFinding("no published known deviation of %s covers check %q", x.Requirement, c.DisplayName())
		}
	}
}

// isWronglyInapplicable reports whether an outcome calls a claimed requirement not applicable, although its check ran.
func (a *resultVerifier) isWronglyInapplicable(o result.Outcome) bool {
	return o.State == verdict.Inapplicable && a.claimsRequirement(o.Requirement) && a.rejectionMessage(a.index.Requirements.Get(o.Requirement).Feature) == ""
}

// hasDeclaredRequirements reports whether result c lists the requirements in its check's definition (declared), followed only by requirements that the check
// found failed or inconclusive at run time.
func (a *resultVerifier) hasDeclaredRequirements(declared []spec.ID, c *report.CheckVerdict) bool {
	n := min(len(declared), len(c.Requirements))
	return slices.Equal(declared, c.Requirements[:n]) && !slices.ContainsFunc(c.Requirements[n:], func(id spec.ID) bool {
		failed := c.Failure != nil && c.Failure.Diagnosed && slices.Contains(c.Failure.Violated, id)
		return !failed && c.Result.VerdictOn(id) != result.Unknown || a.index.Requirements.Get(id) == nil
	})
}

// isEmptyOrContains reports whether the claimed list contains name. An empty list allows every name.
func isEmptyOrContains[T comparable](claim []T, name T) bool {
	return len(claim) == 0 || slices.Contains(claim, name)
}

// isPublishedDeviation reports whether the known deviation x was built into the report's catalogue, and applies to check c. report.Decode has
// already matched it with the failed cases.
func (a *resultVerifier) isPublishedDeviation(c *report.CheckVerdict, x report.Expectation) bool {
	q := a.index.Requirements.Get(x.Requirement)
	if q == nil || c.Failure == nil || x.Checks != "" || !x.AppliesTo(&a.Candidate) {
		return false
	}
	implementation := a.Candidate.Implementation
	if q.Part() == spec.DataPlanePart {
		implementation = a.Candidate.DataPlane.Name
	}
	return slices.ContainsFunc(a.index.Deviations, func(d catalogues.Deviation) bool {
		return d.Requirement == x.Requirement && d.HasCheck(x.Check) && d.Versions == x.Versions && d.Pattern == x.Pattern &&
			(x.Universal && d.Default() || d.Implementation == implementation && d.ProxyMode == x.ProxyMode && !x.Universal)
	})
}

func (a *resultVerifier) verifyCompleteness() {
	claimed, planned := map[spec.ID]bool{}, verdict.Claim{Profiles: a.selection.Profiles, Features: a.selection.Features}
	for _, c := range a.Checks {
		for _, id := range c.Requirements {
			if q := a.index.Requirements.Get(id); q != nil && planned.Includes(q) {
				claimed[id] = true
			}
		}
	}
	// Checks run on their own declared Service CIDRs only on the lab and reference tiers without --service-cidr. Otherwise they use the cluster's.
	ownCIDRs := len(a.selection.ServiceCIDRs) == 0 && (a.Candidate.Tier == "lab" || a.Candidate.Tier == "reference")
	for _, name := range slices.Sorted(maps.Keys(a.index.Checks)) {
		definitions := a.index.Checks[name]
		covered := func(d catalogues.Check) bool {
			return !slices.ContainsFunc(d.ServiceCIDRs, func(cidr string) bool { return !slices.Contains(a.cidrsByCheck[name], cidr) })
		}
		switch {
		case !isEmptyOrContains(a.selection.ClaimedSuites, definitions[0].Suite):
		case len(a.cidrsByCheck[name]) == 0:
			a.addFinding("check %q has no result", name)
		case ownCIDRs && !slices.ContainsFunc(definitions, covered):
			a.addFinding("check %q needs a result for each of %v", name, definitions[0].ServiceCIDRs)
		}
	}
	if len(a.findings) == 0 && a.selection.Claimed != len(claimed) {
		a.addFinding("selection.claimed is %d, but the claim covers %d requirements", a.selection.Claimed, len(claimed))
	}
}

// maxFindings is how many findings one stage of verification lists.
const maxFindings = 10

func truncateFindings(findings []string) []string {
	if n := len(findings) - maxFindings; n > 0 {
		return append(findings[:maxFindings:maxFindings], fmt.Sprintf("and %d more findings", n))
	}
	return findings
}
