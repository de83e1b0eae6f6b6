package selftest

import (
	"fmt"
	"io"
	"slices"

	"github.com/service-conformance/conformance/framework/spec"
)

// Two properties keep a verdict fair: a fault in an optional feature costs no core requirement, and a fault in creation
// is never blamed on update or deletion.

// coreCost returns the core requirements that fail or are blocked by a fault that targets only optional features.
func (s *Score) coreCost(c *spec.Catalogue) []spec.ID {
	if slices.ContainsFunc(s.Breaks, func(id spec.ID) bool { return !spec.IsOptional(c.Get(id).Feature) }) {
		return nil
	}
	return slices.DeleteFunc(slices.Concat(s.Red, s.Blocked), func(id spec.ID) bool { return c.Get(id).Profile != spec.ProfileCore })
}

// blamedOnChange returns the requirements about an update or deletion that fail, although the fault targets their set-up.
func (s *Score) blamedOnChange(c *spec.Catalogue) []spec.ID {
	return slices.DeleteFunc(s.others(), func(id spec.ID) bool {
		setUp := c.Get(id).SetUp
		return setUp == "" || !slices.ContainsFunc(s.Breaks, func(target spec.ID) bool {
			return target == setUp || slices.Contains(c.Foundations(setUp), target)
		})
	})
}

// unfair returns a line for each fault that violates one of the properties. A quick self-test cannot tell.
func (c *Card) unfair() (lines []string) {
	if c.quick {
		return nil
	}
	for i := range c.Faults {
		s := &c.Faults[i]
		if ids := s.coreCost(spec.Default()); len(ids) > 0 {
			lines = append(lines, fmt.Sprintf("%s is in an optional feature, but costs core requirements: %s", s.Name, joined(ids)))
		}
		if ids := s.blamedOnChange(spec.Default()); len(ids) > 0 {
			lines = append(lines, fmt.Sprintf("%s is in creation, but is blamed on an update or deletion: %s", s.Name, joined(ids)))
		}
	}
	return lines
}

func (c *Card) writeUnfair(out io.Writer) {
	for _, line := range c.unfair() {
		fmt.Fprintf(out, "UNFAIR      %s\n", line)
	}
}
