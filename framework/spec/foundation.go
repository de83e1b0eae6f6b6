package spec

import (
	"fmt"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/util/glob"
)

// Foundation is a requirement that another requirement depends on. If the foundation fails, the dependent requirement cannot be tested.
type Foundation struct {
	ID ID `json:"id"`
	// Reason explains why the dependency exists.
	Reason string `json:"because"`
}

// building is an entry of the buildsOn list in a catalogue file. It says that each of Requirements depends on each requirement in Upon.
type building struct {
	// Because explains why the dependency exists.
	Because string `json:"because"`
	// Requirements are IDs or globs. To avoid cycles, a glob skips the requirements in Upon and their dependencies.
	Requirements []string `json:"requirements"`
	Upon         []ID     `json:"upon"`
}

func (b *building) String() string { return fmt.Sprintf("buildsOn %q", b.Because) }

// build records the dependencies between requirements. It handles exact IDs first, so that globs can skip any match that would form a cycle.
func (c *Catalogue) build(all []building) (problems []error) {
	for i := range all {
		b := &all[i]
		bad := func(format string, args ...any) {
			problems = append(problems, fmt.Errorf("%s: %w", b, fmt.Errorf(format, args...)))
		}
		if b.Because == "" || len(b.Requirements) == 0 || len(b.Upon) == 0 {
			bad("the fields because, requirements and upon are required")
		}
		for _, on := range b.Upon {
			switch r := c.byID[on]; {
			case r == nil:
				bad("unknown requirement %q", on)
			case r.Unchecked != "":
				bad("no check tests %s", on)
			}
		}
		for _, pattern := range b.Requirements {
			if !strings.Contains(pattern, "*") && c.byID[ID(pattern)] == nil {
				bad("unknown requirement %q", pattern)
			}
		}
	}
	if len(problems) > 0 {
		return problems
	}
	for i := range all {
		for _, name := range all[i].Requirements {
			if strings.Contains(name, "*") {
				continue
			}
			for _, on := range all[i].Upon {
				if !c.addDependency(c.byID[ID(name)], Foundation{on, all[i].Because}) {
					problems = append(problems, fmt.Errorf("%s: dependency cycle between %s and %s", &all[i], name, on))
				}
			}
		}
	}
	for i := range all {
		for _, pattern := range all[i].Requirements {
			if !strings.Contains(pattern, "*") {
				continue
			}
			matched, matches := false, glob.Compile(pattern)
			for k := range c.Requirements {
				r := &c.Requirements[k]
				if r.Unchecked == "" && matches(string(r.ID)) {
					matched = true
					for _, on := range all[i].Upon {
						c.addDependency(r, Foundation{on, all[i].Because})
					}
				}
			}
			if !matched {
				problems = append(problems, fmt.Errorf("%s: no requirement with a check matches %q", &all[i], pattern))
			}
		}
	}
	c.foundations = map[ID][]ID{}
	for i := range c.Requirements {
		c.foundations[c.Requirements[i].ID] = c.foundationsOf(c.Requirements[i].ID)
	}
	return problems
}

// addDependency makes r depend on f. It returns false, and adds nothing, if that would form a cycle.
func (c *Catalogue) addDependency(r *Requirement, f Foundation) bool {
	if r.ID == f.ID || slices.Contains(c.foundationsOf(f.ID), r.ID) {
		return false
	}
	if !slices.ContainsFunc(r.BuildsOn, func(g Foundation) bool { return g.ID == f.ID }) {
		r.BuildsOn = append(r.BuildsOn, f)
	}
	return true
}

// Foundations returns the direct and transitive dependencies of a requirement. The caller must not modify the result.
func (c *Catalogue) Foundations(id ID) []ID { return c.foundations[id] }

// foundationsOf returns the transitive dependencies of a requirement, in topological order, with the most basic first.
func (c *Catalogue) foundationsOf(id ID) (all []ID) {
	seen := map[ID]bool{id: true}
	var walk func(ID)
	walk = func(id ID) {
		r := c.byID[id]
		if r == nil {
			return
		}
		for _, f := range r.BuildsOn {
			if !seen[f.ID] {
				seen[f.ID] = true
				walk(f.ID)
				all = append(all, f.ID)
			}
		}
	}
	walk(id)
	return all
}
