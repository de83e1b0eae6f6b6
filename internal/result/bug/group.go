package bug

import (
	"cmp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/spec"
)

// Failure holds the cases with which one check failed one requirement.
type Failure struct {
	Requirement spec.ID
	// Failed and Held are the cases that failed and passed, respectively. Both come only from assertions that failed.
	Failed, Held []Facts
	// Check identifies the check. Failures of the same check have the same number.
	Check int
	// Incidental is set if the check was testing another requirement.
	Incidental bool
}

// group holds the cases that violated one requirement with the same wrong result.
type group struct {
	Bug
	failedCases, passedCases []Facts
	checkIndexes             []int
	// directCaseCount counts the failed cases that come from checks dedicated to this requirement.
	directCaseCount int
	// requirementPassed is set if the requirement passed in some check, or if no check tests it directly.
	requirementPassed bool
}

// Group groups failures into bugs, for display. The parameter passed is the set of requirements that passed in some check.
func Group(failures []Failure, passed map[spec.ID]bool) (bugs []Bug) {
	groups, hasOwnCheck := groupCases(failures), map[spec.ID]bool{}
	for _, f := range failures { // a requirement that no check tests directly cannot pass, so it is treated as passed below
		hasOwnCheck[f.Requirement] = hasOwnCheck[f.Requirement] || !f.Incidental
	}
	for _, g := range groups {
		g.requirementPassed = passed[g.Requirement] || !hasOwnCheck[g.Requirement]
		g.derivePattern()
	}
	slices.SortFunc(groups, func(a, b *group) int {
		return cmp.Or(slices.Compare(a.sortKey(), b.sortKey()), cmp.Compare(a.Requirement, b.Requirement), cmp.Compare(a.Describe(), b.Describe()))
	})
	var roots []*group
	for _, g := range groups {
		if i := slices.IndexFunc(roots, func(root *group) bool { return root.explains(g) && root.sharesTrigger(g) }); i >= 0 {
			roots[i].merge(g)
		} else {
			roots = append(roots, g)
		}
	}
	for _, g := range roots {
		bugs = append(bugs, g.Bug)
	}
	return bugs
}

// groupCases groups the failed cases by requirement, wrong result and API field. A case goes under the requirement that it breaks directly (Evident, then
// Breaks) if that requirement also failed and its level is not lower. Otherwise it stays under the requirement of its Failure.
func groupCases(failures []Failure) (groups []*group) {
	failed := map[spec.ID]bool{}
	for _, f := range failures {
		failed[f.Requirement] = true
	}
	for _, f := range failures {
		for _, c := range f.Failed {
			ids := []spec.ID{c.Evident(), c.Breaks, f.Requirement}
			id := ids[slices.IndexFunc(ids, func(id spec.ID) bool {
				return id == f.Requirement || failed[id] && Level(id) >= Level(cmp.Or(c.Breaks, f.Requirement))
			})]
			i := slices.IndexFunc(groups, func(g *group) bool {
				return g.Requirement == id && g.failedCases[0].Observed == c.Observed && g.failedCases[0].Field == c.Field
			})
			if i < 0 {
				i, groups = len(groups), append(groups, &group{Bug: Bug{Requirement: id}})
			}
			g := groups[i]
			c.When = c.When.Defined()
			g.failedCases = append(g.failedCases, c)
			if !slices.Contains(g.checkIndexes, f.Check) {
				g.checkIndexes, g.passedCases = append(g.checkIndexes, f.Check), append(g.passedCases, f.Held...)
			}
			if id == f.Requirement && !f.Incidental {
				g.directCaseCount++
			}
		}
	}
	return groups
}

// derivePattern sets g.Pattern to what all failed cases share. Unless something passed for comparison, nothing suggests that the bug depends on the client, the
// destination, or settings that checks use for unrelated reasons (isIncidental), so the pattern may omit those.
func (g *group) derivePattern() {
	g.Pattern = g.failedCases[0].Pattern()
	for _, f := range g.failedCases {
		g.Widen(f.Pattern())
	}
	heldWithout := func(p Pattern) bool {
		return slices.ContainsFunc(g.passedCases, func(f Facts) bool { return !p.Matches(f) })
	}
	matters := func(p Pattern) bool { return g.requirementPassed || heldWithout(p) }
	isAPI := !strings.HasPrefix(string(g.Requirement), "proxy-")
	g.When = g.When.filter(func(name, value string) bool {
		switch {
		case name == "type" && (g.To == "loadBalancerIP" || g.To == "healthCheckNodePort" || g.To == "nodePort" && value == "NodePort"),
			name == "externalIPs" && g.To == "externalIP":
			return false // the destination already implies this setting
		case name == "ports" && !isAPI: // nearly all test Services have several ports, so keep "ports=several" only with evidence that it matters
			return heldWithout(Pattern{When: "ports=several"}) || slices.ContainsFunc(g.failedCases, func(f Facts) bool { return f.Breaks != "" })
		}
		return !settingDefinitions[name].Incidental || isAPI || matters(Pattern{When: Settings(name + "=" + value)})
	})
	if !matters(Pattern{From: g.From}) {
		g.From = ""
	}
	if !matters(Pattern{To: g.To}) && g.failedCases[0].Evident() != "" {
		g.To = ""
	}
}

// Widen extends the pattern so that it also matches the cases of q.
func (p *Pattern) Widen(q Pattern) {
	union := func(a, b Set) Set {
		if a == "" || b == "" {
			return ""
		}
		return SetOf(a, b)
	}
	p.When = Common(p.When, q.When)
	p.From, p.To, p.Request = union(p.From, q.From), union(p.To, q.To), union(p.Request, q.Request)
	p.Field, p.Value, p.Observed = union(p.Field, q.Field), union(p.Value, q.Value), union(p.Observed, q.Observed)
	if len(p.From.List()) == len(validClients) {
		p.From = ""
	}
	if len(p.Value.List()) > 2 { // with this many values, the bug does not depend on the value
		p.Value = ""
	}
}

// sortKey returns a sort key that puts the most general description of a bug first.
func (g *group) sortKey() []int {
	return []int{-Level(g.Requirement), len(Set(g.When).List()), -min(1, g.directCaseCount), len(spec.Default().Foundations(g.Requirement)), -len(g.failedCases)}
}

// explains reports whether the other group shows the same bug as g. The other group's cases must have g's settings, and the two groups must
// be linked, for example by a check, an API field or a dependency.
func (g *group) explains(other *group) bool {
	a, b := g.failedCases[0], other.failedCases[0]
	if (a.From == "") != (b.From == "") || a.Field != b.Field || slices.ContainsFunc(other.failedCases, func(f Facts) bool { return !g.When.areSatisfiedBy(f.When) }) {
		return false
	}
	together := slices.ContainsFunc(other.checkIndexes, func(c int) bool { return slices.Contains(g.checkIndexes, c) })
	if !g.Observed.Has(b.Observed) {
		return a.From != "" && together && g.Names(other.Requirement)
	}
	if !slices.ContainsFunc(other.failedCases, func(f Facts) bool { return g.Request.isEmptyOrHas(f.Request) && g.To.isEmptyOrHas(f.To) }) {
		return together && g.When != ""
	}
	return together || slices.ContainsFunc(spec.Default().Foundations(other.Requirement), g.Names) || a.Field != "" || a.From != "" && g.When != ""
}

// sharesTrigger reports whether each failed case of other has the triggering settings, such as protocol=UDP, of some case of g. It guards against a traffic
// group g whose cases share no such setting, because g's pattern would match every group. For any other g, or if g's requirement never passed, it returns true.
func (g *group) sharesTrigger(other *group) bool {
	if g.failedCases[0].From == "" || !g.requirementPassed || g.When.triggeringSettings() != "" {
		return true
	}
	var triggers []Settings
	for _, f := range g.failedCases {
		if !slices.ContainsFunc(triggers, func(s Settings) bool { return s.areSatisfiedBy(f.When) }) {
			triggers = append(triggers, f.When.triggeringSettings())
		}
	}
	return !slices.ContainsFunc(other.failedCases, func(f Facts) bool {
		return !slices.ContainsFunc(triggers, func(s Settings) bool { return s.areSatisfiedBy(f.When) })
	})
}

func (g *group) merge(other *group) {
	for _, f := range other.failedCases {
		g.Widen(f.Pattern())
	}
	g.checkIndexes = append(g.checkIndexes, other.checkIndexes...)
	if other.Requirement != g.Requirement {
		g.Also = SetOf(g.Also, Set(other.Requirement))
	}
}
