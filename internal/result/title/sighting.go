package title

import (
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/explain"
)

// sighting is what one failure shows: the cases that have the wrong result of its first case.
type sighting struct {
	explain.Failure
	observed, step string
	// traits are those that all the cases have, and from and to are the clients and addresses of any.
	traits   []Trait
	from, to bug.Set
	held     []bug.Facts
	// updates word the fields of a Service that the last step changed.
	updates []string
	// generated is set if the check's title and steps do not describe its cases. shrunk is set if the scenario needs all its settings.
	generated, shrunk bool
}

func sightingOf(f explain.Failure) *sighting {
	s := &sighting{Failure: f, observed: f.Cases[0].Observed, shrunk: f.Context != nil && len(f.Context.Needs) > 0}
	s.generated = strings.HasPrefix(f.Title, "generated: ") || strings.HasPrefix(f.Title, "explored: ")
	s.held = slices.DeleteFunc(f.Facts(true), func(c bug.Facts) bool { return c.From == "" })
	cases := slices.DeleteFunc(slices.Clone(f.Cases), func(c bug.Facts) bool { return c.Observed != s.observed })
	// A failure under a requirement about one kind of address can list the probes of other bugs too.
	if first := addressTraits(bug.Set(cases[0].To)); len(first) > 0 && slices.EqualFunc(subjectOf(f.Requirement).Services, Condition{first}, slices.Equal) {
		cases = slices.DeleteFunc(cases, func(c bug.Facts) bool { return c.To != f.Cases[0].To })
	}
	s.traits = traitsOf(cases[0].When)
	for _, c := range cases {
		s.traits, s.from, s.to = shared(s.traits, traitsOf(c.When)), bug.SetOf(s.from, bug.Set(c.From)), bug.SetOf(s.to, bug.Set(c.To))
	}
	if smallest := f.Facts(false)[0]; s.shrunk && smallest.Observed == s.observed { // a comparison of runs passes only the cases from before shrinking
		s.traits = shared(s.traits, traitsOf(smallest.When))
	}
	if f.Context != nil && len(f.Context.Steps) > 0 && s.has("updated=true") {
		s.updates = updatesIn(f.Context.Steps[len(f.Context.Steps)-1])
	}
	for i := range f.Observations {
		if c := &f.Observations[i]; !c.Met && s.step == "" {
			s.step = c.Step
		}
	}
	return s
}

func (s *sighting) has(t Trait) bool { return slices.Contains(s.traits, t) }

func (s *sighting) isChanged() bool { return s.has("updated=true") || s.has("endpointsChanged=true") }

// isOwn reports whether the check's title describes the failure: it is written for these cases, and did not fail on its way to them.
func (s *sighting) isOwn() bool {
	return !s.generated && !s.SetUp && (s.Main || !s.Incidental) && s.Title != ""
}

// suspects returns the traits that may have caused the failure. What most checks use anyway is among them only if shrinking kept it.
func (s *sighting) suspects() []Trait {
	premises := slices.Concat(subjectOf(s.Requirement).Services...)
	return slices.DeleteFunc(slices.Clone(s.traits), func(t Trait) bool {
		w, described := wordingOf(t)
		implied := slices.ContainsFunc(w.ImpliedBy, func(by Trait) bool {
			return s.has(by) && precedes(by, t) || slices.Contains(premises, by) || slices.Contains(addressTraits(s.to), by)
		})
		return !described || implied || slices.Contains(premises, t) || w.Common && (!s.shrunk || t.isState())
	})
}

// maxSuspects is the most suspects that a failure can have and still point to its trigger.
const maxSuspects = 2

func (s *sighting) isUnclear() bool { return !s.shrunk && len(s.suspects()) > maxSuspects }

// complexity is a sort key that puts the failure first that says most about the trigger.
func (s *sighting) complexity() []int {
	return []int{last(s.SetUp), len(s.suspects()), last(!s.isOwn()), last(s.isChanged()), last(!s.shrunk && s.generated), last(!s.Main), len(s.traits)}
}
