// Package explain groups the failures of a run into bugs, and orders them so that the most likely cause comes first. It is pure, and changes
// no verdict. Start with Group.
package explain

import (
	"cmp"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/sixbehaviors"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/verdict"
)

// Failure is the outcome with which one check failed one requirement.
type Failure struct {
	*verdict.Outcome
	// Check identifies the run of the check, and ServiceCIDR is the range that it used.
	Check       int
	ServiceCIDR string
	// Title is that of the check.
	Title string
	// Cases are the failed cases to explain. There is at least one, and the first says what went wrong.
	Cases []bug.Facts
	// Main is set if the check is named after the requirement.
	Main bool
}

// Passes maps a requirement to the Service CIDR of each check that it passed in.
type Passes map[spec.ID][]string

// Bug is a group of failures that probably have one cause. Its Requirement is the one that is most likely broken, and has the highest
// level in the group. Its Pattern matches all failed cases.
type Bug struct {
	bug.Bug
	// Symptom describes only the main wrong result of Requirement.
	Symptom bug.Pattern
	// Failures has at least one failure of Requirement.
	Failures []Failure
}

// Group returns the bugs behind the failures, MUSTs first. Each failure belongs to exactly one.
func Group(failures []Failure, passes Passes, catalogue *spec.Catalogue) (bugs []Bug) {
	for open := rank(symptomsOf(failures, passes, catalogue)); len(open) > 0; {
		group := []*symptom{open[0]}
		open = open[1:]
		for i := 0; i < len(group); i++ {
			member := group[i]
			open = slices.DeleteFunc(open, func(s *symptom) bool {
				joins := !s.crashed && member.drawsIn(s, group[0])
				if joins {
					group = append(group, s)
				}
				return joins
			})
		}
		bugs = append(bugs, bugOf(group))
	}
	return bugs
}

// rank sorts symptoms so that the best name for a bug comes first. At each level, that is the requirement that accounts for the most failed
// checks: its own, and those of the requirements that fail because they build on it.
func rank(symptoms []*symptom) []*symptom {
	keys := map[*symptom][]int{}
	for _, s := range symptoms {
		accounted, undermined := slices.Clone(s.requirement.checks), 0
		for _, other := range symptoms {
			if s.declared && s.undermines(other) {
				accounted = append(accounted, other.checks...)
			}
			if other.declared && other.undermines(s) {
				undermined = 1
			}
		}
		slices.Sort(accounted)
		main := slices.IndexFunc(s.failures, func(f Failure) bool { return f.Main && f.Requirement == s.ID })
		defines := slices.IndexFunc(sixbehaviors.All(), func(b sixbehaviors.Behavior) bool { return slices.Contains(b.DefinedBy, s.ID) })
		keys[s] = []int{
			-level(s.Requirement), -len(slices.Compact(accounted)),
			// Of equals, prefer a foundation, one that defines a behavior, one whose own check failed, one that never passed, and a basic one.
			undermined, -min(0, defines), -min(0, main), min(1, len(s.passes)), len(s.foundations), -len(s.cases),
		}
	}
	slices.SortStableFunc(symptoms, func(a, b *symptom) int {
		return cmp.Or(slices.Compare(keys[a], keys[b]), cmp.Compare(a.ID, b.ID), cmp.Compare(a.pattern.Describe(), b.pattern.Describe()))
	})
	return symptoms
}

func bugOf(group []*symptom) Bug {
	lead := group[0]
	b := Bug{Bug: bug.Bug{Requirement: lead.ID, Pattern: lead.pattern}, Symptom: lead.pattern}
	for _, s := range group {
		b.Widen(s.pattern)
		b.Failures = append(b.Failures, s.failures...)
		for _, f := range s.failures {
			if f.Requirement != b.Requirement {
				b.Also = bug.SetOf(b.Also, bug.Set(f.Requirement))
			}
		}
	}
	return b
}

// Causes returns the requirements whose failure probably caused outcome o of a check, which failed or is unknown. They name bugs, and
// have at least the level of o's requirement.
func Causes(bugs []Bug, check int, o *verdict.Outcome, catalogue *spec.Catalogue) (causes []spec.ID) {
	q := requirementOf(catalogue, o.Requirement)
	for _, b := range bugs {
		if b.Requirement != q.ID && level(requirementOf(catalogue, b.Requirement)) >= level(q) && b.caused(check, o, catalogue) {
			causes = append(causes, b.Requirement)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(causes)))
}

func (b *Bug) caused(check int, o *verdict.Outcome, catalogue *spec.Catalogue) bool {
	has := func(matches func(Failure) bool) bool { return slices.ContainsFunc(b.Failures, matches) }
	switch {
	case o.State == verdict.Violated: // but of two requirements that one assertion fails, neither is the cause
		return has(func(f Failure) bool { return f.Check == check && f.Requirement == o.Requirement }) &&
			!has(func(f Failure) bool {
				return f.Check == check && f.Requirement == b.Requirement && slices.Equal(f.Facts(false), o.Facts(false))
			})
	case o.State == verdict.NotReached: // the failure ended the check
		return has(func(f Failure) bool { return f.Check == check })
	}
	return o.Reason != verdict.Interrupted &&
		has(func(f Failure) bool {
			return !f.Incidental && slices.Contains(catalogue.Foundations(o.Requirement), f.Requirement)
		})
}
