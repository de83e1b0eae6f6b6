package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result"
	"github.com/service-conformance/conformance/internal/result/verdict"
	"github.com/service-conformance/conformance/internal/util/plaintext"
)

// Root is a root cause: a failed requirement that depends on no other failed requirement. Failures that it probably causes are marked blocked.
type Root struct {
	Requirement spec.ID `json:"requirement"`
	// Blocks is the number of requirements that are blocked by this one.
	Blocks int `json:"blocks"`
}

// VerdictOn returns the check's verdict on one of its requirements, or Blocked if another failure explains it. A requirement that the check did not reach
// because it stopped at a known deviation is not tested, rather than unknown, since other checks may still test it.
func (c *CheckVerdict) VerdictOn(id spec.ID) result.Verdict {
	if len(c.BlockedBy[id]) > 0 {
		return result.Blocked
	}
	on := c.found().VerdictOn(id)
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
			worst = result.Worse(worst, on)
		}
	}
	return worst
}

// Violates reports whether the check failed one of the requirements, and no other requirement's failure explains that.
func (c *CheckVerdict) Violates(ids ...spec.ID) bool {
	return slices.ContainsFunc(ids, func(id spec.ID) bool {
		return slices.Contains(c.Requirements, id) && c.VerdictOn(id) == result.NonConformant
	})
}

// found returns the result as the check reported it, undoing any later change of its verdict from non-conformant or unknown to "blocked".
func (c *CheckVerdict) found() *result.Result {
	r := c.Result
	switch {
	case r.Verdict != result.Blocked:
	case r.Failure != nil:
		r.Verdict = result.NonConformant
	default:
		r.Verdict = result.Unknown
	}
	return &r
}

var weightByLevel = map[spec.Level]int{spec.May: 1, spec.Should: 2, spec.Must: 3}

// findRootCauses sets r.Roots (the root causes of the failures) and each requirement's BlockedBy. The requirements' verdicts must already be set.
func (r *Report) findRootCauses() {
	by := map[spec.ID][]spec.ID{}
	for _, x := range r.Checks {
		for id, roots := range x.BlockedBy {
			by[id] = append(by[id], roots...)
		}
	}
	blocks := map[spec.ID]int{}
	for i := range r.Requirements {
		v := &r.Requirements[i]
		if v.Verdict != result.Blocked {
			continue
		}
		v.BlockedBy = union(by[v.ID])
		for _, root := range v.BlockedBy {
			blocks[root]++
		}
	}
	for _, v := range r.Requirements {
		if v.Verdict == result.NonConformant && !v.KnownDeviation {
			r.Roots = append(r.Roots, Root{v.ID, blocks[v.ID]})
		}
	}
	slices.SortStableFunc(r.Roots, func(a, b Root) int { return cmp.Compare(b.Blocks, a.Blocks) })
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
	if n := r.Summary.Requirements.Blocked; n > 0 {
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
