package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/explain"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Root is a failed requirement that no other failure explains.
type Root struct {
	Requirement spec.ID `json:"requirement"`
	// Blocks is the number of requirements that are blocked by this one.
	Blocks int `json:"blocks"`
}

// VerdictOn returns the check's verdict on one of its requirements. A requirement that the check did not reach because it stopped at a known
// deviation is not tested, rather than unknown, since other checks may still test it.
func (c *CheckVerdict) VerdictOn(id spec.ID) result.Verdict {
	on := c.Result.VerdictOn(id)
	if on == result.Unknown && c.endedAtKnownDeviation() && !slices.ContainsFunc(c.Outcomes, func(o result.Outcome) bool { return o.State == verdict.Inconclusive }) {
		return result.NotJudged
	}
	return on
}

// For returns the result narrowed to the failure message and known deviation of requirement id. It returns c itself unless several requirements
// failed.
func (c *CheckVerdict) For(id spec.ID) *CheckVerdict {
	i := slices.IndexFunc(c.Outcomes, func(o result.Outcome) bool { return o.Requirement == id && o.State == verdict.Violated })
	if i < 0 || c.Failure == nil || len(c.Failure.Violated) < 2 {
		return c
	}
	one, failure := *c, *c.Failure
	one.Failure, failure.Message = &failure, c.Outcomes[i].Evidence
	if context := c.Outcomes[i].Context; context != nil && len(context.Commands) > 0 {
		failure.Reproduce = context.Commands
	}
	one.Requirements = slices.DeleteFunc(slices.Clone(c.Requirements), func(other spec.ID) bool {
		return slices.ContainsFunc(c.Outcomes, func(o result.Outcome) bool {
			return o.Requirement == other && o.State == verdict.Violated && o.Evidence != failure.Message
		})
	})
	if x, ok := c.Excused[id]; ok {
		one.KnownDeviation = &x
	}
	return &one
}

func (c *CheckVerdict) endedAtKnownDeviation() bool {
	return c.KnownDeviation != nil && c.Result.Verdict == result.NonConformant
}

// onMusts returns the check's worst verdict on a MUST requirement, ignoring known deviations. It is NotApplicable if the check tests no MUST.
func (c *CheckVerdict) onMusts(isMust func(spec.ID) bool) result.Verdict {
	worst := result.NotApplicable
	for _, id := range c.Requirements {
		if on, x := c.VerdictOn(id), c.For(id).KnownDeviation; isMust(id) && (x == nil || on != result.NonConformant && c.Failure != nil) {
			worst = verdict.Worse(worst, on)
		}
	}
	return worst
}

// annotateCauses sets r.Roots, and BlockedBy in checks and requirements. The requirements' verdicts must already be set.
func (r *Report) annotateCauses(catalogue *spec.Catalogue, decisions [][]verdict.Decision) {
	bugs, causes, isRoot := r.unexpectedBugs(catalogue), map[spec.ID][]spec.ID{}, map[spec.ID]bool{}
	for i := range r.Checks {
		c := &r.Checks[i]
		c.BlockedBy = blockedBy(bugs, i, c.Recorded(), decisions[i], catalogue)
		for k, o := range c.Recorded() {
			causes[o.Requirement] = append(causes[o.Requirement], c.BlockedBy[o.Requirement]...)
			isRoot[o.Requirement] = isRoot[o.Requirement] || decisions[i][k].Verdict == verdict.Failed && c.BlockedBy[o.Requirement] == nil
		}
	}
	blocks := map[spec.ID]int{}
	for i := range r.Requirements {
		if v := &r.Requirements[i]; !isRoot[v.ID] {
			v.BlockedBy = union(causes[v.ID])
			for _, root := range v.BlockedBy {
				blocks[root]++
			}
		}
	}
	for _, b := range bugs {
		for _, id := range slices.Concat([]string{string(b.Requirement)}, b.Also.List()) {
			if id := spec.ID(id); isRoot[id] {
				r.Roots, isRoot[id] = append(r.Roots, Root{id, blocks[id]}), false
			}
		}
	}
}

// blockedBy returns the probable causes of the failed and inconclusive outcomes of one check, or nil if none has any.
func blockedBy(bugs []explain.Bug, check int, outcomes []result.Outcome, decisions []verdict.Decision, catalogue *spec.Catalogue) map[spec.ID][]spec.ID {
	all := map[spec.ID][]spec.ID{}
	for k, o := range outcomes {
		if on := decisions[k].Verdict; on != verdict.Failed && on != verdict.Unknown {
			continue
		}
		if causes := explain.Causes(bugs, check, &o, catalogue); len(causes) > 0 {
			all[o.Requirement] = causes
		}
	}
	if len(all) == 0 {
		return nil
	}
	return all
}

const maxShownRootCauses = 5

// RootsLine names the root causes of the run's failures in one line. It returns "" if there is no unexpected failure.
func (r *Report) RootsLine() string {
	if len(r.Roots) == 0 {
		return ""
	}
	var names []string
	for _, x := range r.Roots[:min(len(r.Roots), maxShownRootCauses)] {
		name := string(x.Requirement)
		if x.Blocks > 0 && len(r.Roots) > 1 {
			name += fmt.Sprintf(" (blocks %d)", x.Blocks)
		}
		names = append(names, name)
	}
	if more := len(r.Roots) - len(names); more > 0 {
		names = append(names, fmt.Sprintf("%d more", more))
	}
	text := counted(len(r.Roots), "requirement") + " failed"
	if n := len(slices.DeleteFunc(slices.Clone(r.Requirements), func(v RequirementVerdict) bool { return len(v.BlockedBy) == 0 })); n > 0 {
		text += fmt.Sprintf(", blocking %d more", n)
	}
	return text + ": " + strings.Join(names, ", ")
}

func blockedText(c *CheckVerdict) string {
	var by []spec.ID
	for _, roots := range c.BlockedBy {
		by = append(by, roots...)
	}
	return "probably because of " + plaintext.List(union(by))
}

// isExplained reports whether each failed or inconclusive outcome of the check has a probable cause in another requirement.
func (c *CheckVerdict) isExplained() bool {
	return len(c.BlockedBy) > 0 && !slices.ContainsFunc(c.Requirements, func(id spec.ID) bool {
		on := c.VerdictOn(id)
		return (on == result.NonConformant || on == result.Unknown) && len(c.BlockedBy[id]) == 0
	})
}
