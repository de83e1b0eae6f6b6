// Package retest gives a requirement that only another, optional feature blocks a second chance: its checks run again
// as if that feature were not claimed. An implementation thus loses nothing by claiming a feature that it gets wrong.
package retest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/report"
	"github.com/service-conformance/conformance/framework/spec"
)

// Plan says which checks run again, and without which features.
type Plan struct {
	// Without are the features that failed, sorted.
	Without []string
	// Checks are the blocked results.
	Checks []*report.CheckVerdict
}

// For returns the plan for a report, or nil if nothing would be gained.
func For(r *report.Report) *Plan {
	catalogue, p := spec.Default(), &Plan{}
	blocked := map[spec.ID]bool{}
	for _, v := range r.Requirements {
		blocked[v.ID] = v.Verdict == check.Blocked
	}
	for i := range r.Checks {
		c, before := &r.Checks[i], len(p.Without)
		for id, roots := range c.BlockedBy {
			if blocked[id] && c.OnlyPathsLost(catalogue, id) {
				for _, root := range roots {
					p.Without = append(p.Without, catalogue.Get(root).Feature)
				}
			}
		}
		if len(p.Without) > before {
			p.Checks = append(p.Checks, c)
		}
	}
	if len(p.Checks) == 0 {
		return nil
	}
	slices.Sort(p.Without)
	p.Without = slices.Compact(p.Without)
	return p
}

// Features returns what is left of the claimed features. Empty claims all.
func (p *Plan) Features(claimed []string) []string {
	return slices.DeleteFunc(spec.Default().FeaturesWithout(p.Without...), func(f string) bool { return len(claimed) > 0 && !slices.Contains(claimed, f) })
}

// Merge returns the first results, amended by those of the second run that passed. Any other outcome of the second run
// leaves a requirement blocked.
func (p *Plan) Merge(first, second []check.Result) []check.Result {
	merged := slices.Clone(first)
	for _, c := range p.Checks {
		same := func(r check.Result) bool { return r.Check == c.Check && r.ServiceCIDR == c.ServiceCIDR }
		i, k := slices.IndexFunc(merged, same), slices.IndexFunc(second, same)
		if i >= 0 && k >= 0 && second[k].Verdict == check.Conformant {
			merged[i] = p.amend(c, merged[i], second[k])
		}
	}
	return merged
}

func (p *Plan) amend(c *report.CheckVerdict, first, second check.Result) check.Result {
	without := strings.Join(p.Without, ", ")
	omission := check.Omission{Path: "cases that use " + without, Reason: "the check was blocked by a failure there, and passed without them"}
	if c.Verdict == check.Blocked {
		second.Omitted = append(slices.Clip(second.Omitted), omission)
		second.Seconds += first.Seconds
		return second
	}
	// The first result also has a failure of its own, which must stay.
	passed := func(id spec.ID) bool {
		return len(c.BlockedBy[id]) > 0 && slices.Contains(second.Requirements, id) && second.VerdictOn(id) == check.Conformant
	}
	if first.Failure == nil || len(first.Failure.Violated) == 0 {
		return first
	}
	failure := *first.Failure
	failure.Violated = slices.DeleteFunc(slices.Clone(failure.Violated), passed)
	failure.Undecided = slices.DeleteFunc(slices.Clone(failure.Undecided), passed)
	if len(failure.Violated) == 0 { // which would stand for all
		return first
	}
	first.Failure, first.Omitted = &failure, append(slices.Clip(first.Omitted), omission)
	return first
}

func (p *Plan) String() string {
	return fmt.Sprintf("repeating %d blocked checks without %s", len(p.Checks), strings.Join(p.Without, ", "))
}
