package bug

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
)

// Entries returns expectations-file entries that match all failed cases and, where possible, no passed case. Each describes one kind of wrong result.
func Entries(failures []Failure, e *Evidence) (all []Bug) {
	for _, root := range mergeGroups(failures, e.passedRequirements, (*group).sharesTrigger) {
		var entries []Bug
		for _, part := range root.mergedGroups {
			left := slices.DeleteFunc(slices.Clone(part.attributedCases), func(c attributedCase) bool { return slices.ContainsFunc(entries, c.matchesBug) })
			if len(left) == 0 {
				continue
			}
			patterns := e.patternsFor(root, part, left)
			if feature := part.featurePattern(); len(patterns) >= EntriesSuggestingChance && feature.Typed() {
				entries = append(entries, Bug{Pattern: feature, Erratic: true})
				continue
			}
			for _, p := range patterns {
				entries = append(entries, Bug{Pattern: p})
			}
		}
		for _, b := range entries {
			all = append(all, root.withRequirements(b, len(e.passedKinds) > 0))
		}
	}
	return all
}

// EntriesSuggestingChance is the number of entries for one wrong result at which chance or timing explains a bug better than settings do.
// Such entries fit only the run that they come from.
const EntriesSuggestingChance = 6

// featurePattern returns what the failed cases of a traffic group share, if that is confined to a feature, by a setting or by the wrong
// result. Otherwise it returns the zero Pattern, because such an entry would hide bugs in any Service.
func (g *group) featurePattern() Pattern {
	p := g.failedCases[0].Pattern()
	for _, f := range g.failedCases {
		p.widen(f.Pattern())
	}
	if p.When = p.When.triggeringSettings(); p.When == "" && p.Observed != AffinityLost || !g.isTraffic() {
		return Pattern{}
	}
	return p
}

// attributedCase is a failed case with all its settings, and the requirement that it is attributed to.
type attributedCase struct {
	Facts
	requirement spec.ID
	// resultDiffers is set if the check listed this case under a failure whose first case has a different result.
	resultDiffers bool
}

func (c attributedCase) matchesBug(b Bug) bool { return b.Matches(c.Facts) }

// withRequirements returns b with the requirements of the cases that b matches. narrowedByPasses means that passed cases were available to narrow b. If so, b
// also gets the requirement that each case breaks directly, which a generated check may report in another run, depending on what else fails.
func (g *group) withRequirements(b Bug, narrowedByPasses bool) Bug {
	add := func(id spec.ID) {
		b.Requirement = cmp.Or(b.Requirement, id)
		if !b.Names(id) {
			b.Also = SetOf(b.Also, Set(id))
		}
	}
	for _, part := range g.mergedGroups {
		for _, c := range part.attributedCases {
			if !c.matchesBug(b) {
				continue
			}
			if !narrowedByPasses || !c.resultDiffers {
				add(c.requirement)
			}
			if narrowedByPasses && c.Breaks != "" {
				add(cmp.Or(c.Evident(), c.Breaks))
			}
			if !b.Reaches(c.Breaks) {
				add(c.Breaks)
			}
		}
	}
	return b
}

// patternsFor returns patterns that match the failed cases in left. root is a merged group of failures, and part is the subgroup that these cases are in.
func (e *Evidence) patternsFor(root, part *group, left []attributedCase) []Pattern {
	chance := Always
	for _, other := range root.mergedGroups {
		if other.Observed == part.Observed {
			chance = max(chance, other.chance)
		}
	}
	certain, doubtful := e.passedCasesRulingOut(left[0].Observed, chance)
	if len(certain)+len(doubtful) == 0 || !part.isTraffic() {
		return part.patternsByTrigger(left)
	}
	s := patternSearch{basePattern: part.Pattern, surelyPassedCases: certain, possiblyLuckyCases: doubtful}
	for _, other := range root.mergedGroups {
		if other.Observed == part.Observed && other.isTraffic() {
			s.basePattern.widen(other.Pattern)
			s.cases = append(s.cases, other.attributedCases...)
		}
	}
	return slices.DeleteFunc(s.run(), func(p Pattern) bool {
		return !slices.ContainsFunc(left, func(c attributedCase) bool { return p.Matches(c.Facts) })
	})
}

func (g *group) isTraffic() bool {
	return !slices.ContainsFunc(g.failedCases, func(f Facts) bool { return f.From == "" || f.To == "" })
}

// patternsByTrigger returns patterns for failed cases when there are no passed cases to compare them with. If no single setting triggers all
// the cases, it returns one pattern for each set of triggering settings, starting with the simplest case.
func (g *group) patternsByTrigger(left []attributedCase) (all []Pattern) {
	if !g.isTraffic() || g.When.triggeringSettings() != "" || !g.requirementPassed {
		return []Pattern{g.Pattern}
	}
	for sortBySimplicity(left); len(left) > 0; {
		trigger, alike := left[0].When.triggeringSettings(), group{Bug: g.Bug, passedCases: g.passedCases, requirementPassed: true}
		left = slices.DeleteFunc(left, func(c attributedCase) bool {
			c.When = c.When.WithoutDetails()
			if trigger.areSatisfiedBy(c.When) {
				alike.failedCases = append(alike.failedCases, c.Facts)
			}
			return trigger.areSatisfiedBy(c.When)
		})
		alike.derivePattern()
		all = append(all, alike.Pattern)
	}
	return all
}

func sortBySimplicity(cases []attributedCase) {
	slices.SortStableFunc(cases, func(a, b attributedCase) int {
		return strings.Count(string(a.When), "=") - strings.Count(string(b.When), "=")
	})
}

// patternSearch finds patterns that match the failed cases but no passed case, by sequential covering. It repeatedly takes the simplest uncovered failed
// case, and narrows the base pattern by the properties of that case that best separate the failed cases from the passed ones.
type patternSearch struct {
	basePattern                           Pattern
	cases                                 []attributedCase
	surelyPassedCases, possiblyLuckyCases []caseBitSet
}

// condition is one way to narrow a pattern: it requires a setting, such as protocol=UDP, or excludes one kind of client or destination.
type condition struct {
	excluded caseBitSet
	setting  Settings
	// weight is lower for a setting that is less likely to trigger a bug.
	weight float64
}

func (s *patternSearch) run() (all []Pattern) {
	sortBySimplicity(s.cases)
	s.surelyPassedCases, s.possiblyLuckyCases = s.basePattern.excludedBits().filter(s.surelyPassedCases), s.basePattern.excludedBits().filter(s.possiblyLuckyCases)
	kinds := make([]caseBitSet, len(s.cases))
	for i, c := range s.cases {
		kinds[i] = c.caseBits()
	}
	left := slices.Clone(kinds)
	for len(left) > 0 {
		seed := s.cases[slices.Index(kinds, left[0])]
		p := s.patternOf(chooseConditions(conditionsOf(seed.Facts), left, s.surelyPassedCases), kinds)
		excluded := p.excludedBits()
		all, left = append(all, p), slices.DeleteFunc(left[1:], func(kind caseBitSet) bool { return !excluded.overlaps(kind) })
	}
	return all
}

// unlikelyTriggers lists settings that rarely trigger a bug. Most are side effects of other settings, or of how a check is written.
var unlikelyTriggers = []string{
	"afterFirstNode", "afterSecondNode", "annotations", "endpointOnNode", "endpointOnOtherNode", "nodePorts", "portName", "protocols", "slicePorts", "unsetConditions",
	"afterFirstClient", "afterSecondClient", "emptySlice", "externalAddresses", "fixedPort", "fixedTargetPort", "manyEndpoints", "manyPorts",
}

// conditionsOf returns all conditions that case f meets, starting with those most likely to trigger a bug.
func conditionsOf(f Facts) (all []condition) {
	for _, name := range SettingNames {
		value, weight := f.When.Get(name), 1.0
		if settingDefinitions[name].isDetail {
			weight *= 0.9
		}
		if slices.Contains(unlikelyTriggers, name) {
			weight *= 0.8
		}
		if value == settingDefinitions[name].values[0] {
			weight *= 0.5
		}
		all = append(all, condition{bitsOtherThan(name, value), Settings(name + "=" + value), weight})
	}
	for _, word := range slices.Concat(validClients, validDestinations) {
		if word != f.From && word != f.To {
			all = append(all, condition{excluded: bitOf("from", word).with(bitOf("to", word)), weight: 1})
		}
	}
	slices.SortStableFunc(all, func(a, b condition) int { return cmp.Compare(b.weight, a.weight) })
	return all
}

// chooseConditions greedily picks the conditions with the highest information gain until they exclude all passed cases, but few failed ones.
func chooseConditions(candidates []condition, failures, passes []caseBitSet) (chosen []condition) {
	precision := func(failures, passes int) float64 { return math.Log(float64(failures) / float64(failures+passes)) }
	for left := passes; len(left) > 0; {
		best, most := condition{}, math.Inf(-1)
		for _, c := range candidates {
			f, p := c.excluded.countNotExcluded(failures), c.excluded.countNotExcluded(left)
			if gain := c.weight * float64(f) * (precision(f, p) - precision(len(failures), len(left))); p < len(left) && gain > most {
				best, most = c, gain
			}
		}
		if best.weight == 0 { // no condition helps: the cases differ only in settings that this release does not know
			break
		}
		chosen, failures, left = append(chosen, best), best.excluded.filter(failures), best.excluded.filter(left)
	}
	slices.SortStableFunc(chosen, func(a, b condition) int { return cmp.Compare(b.weight, a.weight) })
	for i := range slices.Backward(chosen) { // later choices can make an earlier one redundant
		if rest := slices.Concat(chosen[:i], chosen[i+1:]); bitsExcludedBy(rest).countNotExcluded(passes) == 0 {
			chosen = rest
		}
	}
	return chosen
}

func bitsExcludedBy(conditions []condition) (t caseBitSet) {
	for _, c := range conditions {
		t = t.with(c.excluded)
	}
	return t
}

// patternOf returns the base pattern narrowed by the conditions. It also adds any setting that all failed cases share, if that excludes at least half of
// the cases that may have passed only by chance.
func (s *patternSearch) patternOf(conditions []condition, failures []caseBitSet) Pattern {
	p, excluded := s.basePattern, bitsExcludedBy(conditions)
	for _, c := range conditions {
		p.When.Add(c.setting)
	}
	var from, to Set
	for i, c := range s.cases {
		if !excluded.overlaps(failures[i]) && !(from.Has(c.From) && to.Has(c.To)) {
			from, to = SetOf(from, Set(c.From)), SetOf(to, Set(c.To))
		}
	}
	if excluded.overlaps(bitsByName["from"]) {
		p.From = from
	}
	if excluded.overlaps(bitsByName["to"]) {
		p.To = to
	}
	for doubtful := p.excludedBits().filter(s.possiblyLuckyCases); ; {
		best, fewest := Pattern{}, len(doubtful)/2+1
		for name, value := range s.cases[0].When.all {
			if t := bitsOtherThan(name, value); !slices.Contains(unlikelyTriggers, name) && t.countNotExcluded(doubtful) < min(fewest, len(doubtful)) && t.countNotExcluded(failures) == len(failures) {
				best.When, fewest = Settings(name+"="+value), t.countNotExcluded(doubtful)
			}
		}
		if best.When == "" {
			return p
		}
		p.When.Add(best.When)
		doubtful = best.excludedBits().filter(doubtful)
	}
}
