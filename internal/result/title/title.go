// Package title words a bug as an engineer would title its issue: which Services, after what, and who sees what. It also says which
// Services can meet the bug. Both come from the record of the failures, so stored reports get them too. Start with Of.
package title

import (
	"cmp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/result/explain"
)

// Title describes one way in which a bug shows.
type Title struct {
	Requirement spec.ID
	// Clause is the sentence without its capital and its period.
	Clause string
	// Services is what a Service needs in order to meet the bug.
	Services Condition
	// Checks are the explain.Failure.Check of the failures that it describes.
	Checks []int
	// Distinct is set if it is the first, or tells of something else going wrong, as when a group of failures has two causes.
	Distinct bool
}

// String returns the sentence.
func (t Title) String() string {
	if t.Clause == "" {
		return ""
	}
	return strings.ToUpper(t.Clause[:1]) + t.Clause[1:] + "."
}

// Of returns the title of a bug. One follows for each further way in which the bug showed, such as with other settings.
func Of(b *explain.Bug, passes explain.Passes) (titles []Title) {
	open := make([]*sighting, len(b.Failures))
	for i, f := range b.Failures {
		open[i] = sightingOf(f)
	}
	slices.SortStableFunc(open, func(a, b *sighting) int { return slices.Compare(a.complexity(), b.complexity()) })
	var ways []*way
	for len(open) > 0 {
		var w *way
		w, open = takeWay(open)
		w.sometimes = len(passes[w.Requirement]) > 0 || w.Incidental && !w.Main
		ways = append(ways, w)
	}
	rank := func(w *way) []int {
		return []int{last(w.Requirement != b.Requirement), -bug.Level(w.Requirement), last(w.isUnclear()), last(!w.isOwn()), -len(w.checks)}
	}
	slices.SortStableFunc(ways, func(a, b *way) int { return slices.Compare(rank(a), rank(b)) })
	var kept []*way
	for _, w := range ways {
		if slices.ContainsFunc(kept, w.repeats) {
			continue
		}
		titles, kept = append(titles, Title{w.Requirement, w.clause(), w.services(), w.checks, w.isDistinctFrom(kept)}), append(kept, w)
	}
	return titles
}

// last is a sort key that puts what is true last.
func last(is bool) int {
	if is {
		return 1
	}
	return 0
}

// way is a group of failures with one requirement, wrong result and trigger. It is described by the simplest of them, reduced to what they all share.
type way struct {
	sighting
	checks []int
	// The sighting has the addresses of most of its failures. anyTo adds those of the others, unless one of them saw the address work.
	anyTo bug.Set
	// sometimes is set if the requirement holds in other circumstances, or may do so.
	sometimes bool
}

// takeWay groups the first sighting with those that its trigger explains, and returns the others.
func takeWay(open []*sighting) (w *way, rest []*sighting) {
	w = &way{sighting: *open[0]}
	like := func(s *sighting) bool {
		return s.Requirement == w.Requirement && s.observed == w.observed && (s.to == w.to || len(shared(s.to.List(), w.to.List())) > 0)
	}
	trigger := w.suspects()
	if w.isUnclear() { // go by the suspect that the most failures have
		count := func(t Trait) (n int) {
			for _, s := range open {
				n += last(like(s) && slices.Contains(s.traits, t))
			}
			return n
		}
		trigger = []Trait{slices.MaxFunc(trigger, func(a, b Trait) int { return cmp.Compare(count(a), count(b)) })}
	}
	var members []*sighting
	for _, s := range open {
		if like(s) && len(shared(trigger, s.traits)) == len(trigger) {
			members = append(members, s)
		} else {
			rest = append(rest, s)
		}
	}
	w.reduceTo(members)
	return w, rest
}

// reduceTo keeps what all members share.
func (w *way) reduceTo(members []*sighting) {
	var from, to []string
	changed := w.isChanged()
	for _, s := range members {
		w.traits, w.updates, w.held = shared(w.traits, s.traits), shared(w.updates, s.updates), slices.Concat(w.held, s.held)
		w.checks, from, to = append(w.checks, s.Check), append(from, s.from.List()...), append(to, s.to.List()...)
	}
	usual := func(kinds []string, own bug.Set) bug.Set {
		return bug.SetOf(slices.DeleteFunc(slices.Clone(kinds), func(kind string) bool {
			return !own.Has(kind) && 2*len(shared(kinds, []string{kind})) < len(members)
		})...)
	}
	w.from, w.to = usual(from, w.from), usual(to, w.to)
	w.anyTo = bug.SetOf(slices.DeleteFunc(to, func(kind string) bool {
		return !w.to.Has(kind) && w.heldWith(func(c bug.Facts) bool { return c.To == kind })
	})...)
	if changed && !w.isChanged() { // the bug does not need the step
		w.step = ""
	}
}

// isDistinctFrom reports whether w may have another cause than the earlier ways of its bug. Under another requirement, a broad bug
// soon leads to missing or odd answers, so that takes a specific wrong result.
func (w *way) isDistinctFrom(earlier []*way) bool {
	if len(earlier) == 0 {
		return true
	}
	newResult := !slices.ContainsFunc(earlier, func(other *way) bool { return other.observed == w.observed })
	if w.Requirement == earlier[0].Requirement {
		return !w.isUnclear() && (newResult || !w.generated)
	}
	return !w.isUnclear() && newResult && !w.isVague() && w.observed != bug.NoAnswer
}

// repeats reports whether w is probably the earlier way again, in a generated scenario that has further settings.
func (w *way) repeats(earlier *way) bool {
	service := slices.Concat(w.traits, addressTraits(w.anyTo), slices.Concat(w.premises()...), []Trait{proxied})
	return w.generated && (w.isUnclear() || w.observed == earlier.observed) && earlier.services().Matches(service)
}

// settings returns the settings beyond the requirement's own that the failures point to. None is suspect if the requirement never held.
func (w *way) settings() []Trait {
	return slices.DeleteFunc(w.suspects(), func(t Trait) bool { return t.isState() || !w.sometimes && !w.proves(t) })
}

// proves reports whether the run showed that the failure needs a trait: the same case passed without it.
func (w *way) proves(t Trait) bool {
	return w.shrunk || w.heldWith(func(c bug.Facts) bool {
		return w.from.Has(c.From) && w.to.Has(c.To) && !slices.Contains(traitsOf(c.When), t)
	})
}

func (w *way) heldWith(matches func(bug.Facts) bool) bool {
	return slices.ContainsFunc(w.held, matches)
}

// needsAddress reports whether the failure is confined to its kinds of address. A generated scenario tries all kinds, and other checks only some.
func (w *way) needsAddress() bool {
	return w.to != "" && !w.to.Has("clusterIP") &&
		(w.generated || w.observed == bug.NoAnswer || w.heldWith(func(c bug.Facts) bool { return !w.to.Has(c.To) }))
}

// premises returns what the requirement is about, without what the failed Services did not have.
func (w *way) premises() Condition {
	return slices.DeleteFunc(slices.Clone(subjectOf(w.Requirement).Services), func(anyOf []Trait) bool {
		return !slices.ContainsFunc(anyOf, func(t Trait) bool {
			return w.from == "" || !t.isRecorded() || t.isAddress() || slices.Contains(w.traits, t)
		})
	})
}

// services returns the condition for a Service to meet the bug. Of settings that the run could not tell apart, any one is enough.
func (w *way) services() Condition {
	c := w.premises()
	for i, anyOf := range c { // of two traffic policies, for example, only the one that the failed Services had
		if had := shared(anyOf, w.traits); len(had) > 0 {
			c[i] = had
		}
	}
	var unproven []Trait
	for _, t := range w.settings() {
		if w.proves(t) {
			c = append(c, []Trait{t})
		} else {
			unproven = append(unproven, t)
		}
	}
	if len(unproven) > 0 {
		c = append(c, unproven)
	}
	if addresses := addressTraits(w.anyTo); w.needsAddress() && !w.anyTo.Has("clusterIP") && len(addresses) > 0 {
		c = append(c, addresses)
	}
	for i, anyOf := range c {
		if slices.Equal(anyOf, []Trait{"ipFamily=IPv6"}) {
			c[i] = []Trait{anyOf[0], familyUnset}
		}
	}
	return c.ofRequirement(w.Requirement)
}

// shared returns the elements of a that b has too.
func shared[T comparable](a, b []T) []T {
	return slices.DeleteFunc(slices.Clone(a), func(x T) bool { return !slices.Contains(b, x) })
}
