package report

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/report/catalogues"
	"github.com/service-conformance/conformance/internal/result"
)

// ChangesRequiringComplete is like Changes, but also reports a regression for each check that passed or failed in the old report and is no longer
// tested, even if another check still covers its requirement. If both reports name the check's Service CIDRs, each CIDR is compared separately.
func ChangesRequiringComplete(old, now *Report) (all []Change) {
	type key struct{ check, cidr string }
	const anyCIDR = "*"
	tested, results := map[key]bool{}, map[string]*CheckVerdict{}
	for i := range now.Checks {
		c := &now.Checks[i]
		name := catalogues.StableName(now.Catalogue, c.Check)
		if c.passedOrFailed() {
			tested[key{name, c.ServiceCIDR}], tested[key{name, anyCIDR}] = true, true
		} else {
			results[name] = c
		}
	}
	was, lost := old.ByID(), map[spec.ID]bool{}
	for i := range old.Checks {
		c := &old.Checks[i]
		name := catalogues.StableName(old.Catalogue, c.Check)
		if !c.passedOrFailed() || tested[key{name, cmp.Or(c.ServiceCIDR, anyCIDR)}] || tested[key{name, ""}] {
			continue
		}
		id := c.Requirements[0]
		change := Change{Requirement: id, Level: was[id].Level, Kind: Regression, New: verdictNotInReport, Why: "check no longer tested: " + c.DisplayName()}
		_, change.Old = cssClassAndResult(c.Verdict, c.KnownDeviation != nil)
		if result := results[name]; result != nil {
			change.New, change.Why = string(result.Verdict), change.Why+": "+result.Line()
		}
		all, lost[id] = append(all, change), true
	}
	return append(all, slices.DeleteFunc(Changes(old, now), func(c Change) bool { return c.Kind == Gone && lost[c.Requirement] })...)
}

func (c *CheckVerdict) passedOrFailed() bool {
	return c.Verdict == result.Conformant || c.Failure != nil
}
