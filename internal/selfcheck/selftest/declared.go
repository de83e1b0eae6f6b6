package selftest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/durations"
)

// DeclaredValue says what the checks still catch when a declaration has another value than the reference's own.
type DeclaredValue struct {
	Declaration spec.Declarable `json:"declaration"`
	// Value is empty for a declaration that is left out.
	Value string `json:"value"`
	// Caught and Hidden divide the faults of the requirements whose checks read the declaration.
	Caught  []string `json:"caught"`
	Hidden  []string `json:"hidden"`
	Problem string   `json:"problem,omitempty"`
}

// declaring is a candidate with some declarations replaced. An empty value removes one.
type declaring struct {
	candidate.Candidate
	values map[spec.Declarable]string
}

func (c declaring) Describe() candidate.Description {
	what := c.Candidate.Describe()
	maps.Copy(what.Declarations, c.values) // the reference returns a new map
	maps.DeleteFunc(what.Declarations, func(_ spec.Declarable, value string) bool { return value == "" })
	return what
}

// tryDeclaration finds the faults that each value of a declaration hides, among those of the requirements whose checks read it.
func (s *session) tryDeclaration(ctx context.Context, d spec.Declarable) {
	readers := filter(s.checks, func(i durations.Item) bool { return slices.Contains(s.faultless().Readers[d], i.Key()) })
	all := filter(fault.All(), func(f *fault.Fault) bool {
		return slices.ContainsFunc(readers, func(i durations.Item) bool { return targets(f, i.Requirements[:1]) })
	})
	faults := filter(all, func(f *fault.Fault) bool { return s.Sharded || len(s.Faults) == 0 || slices.Contains(s.Faults, f) })
	others := filter(append(slices.Clone(spec.Declarables[d]), ""), func(value string) bool { return value != s.faultless().Run.Candidate.Declarations[d] })
	each(others, func(value string) {
		v := DeclaredValue{Declaration: d, Value: value, Caught: []string{}, Hidden: []string{}}
		own := job{Declared: map[spec.Declarable]string{d: value}, Only: keys(readers)}
		base := own
		if value != "" {
			base.Behaviors = own.Declared
		}
		if bad := notPassed(s.run(base).report(), false); len(bad) > 0 {
			v.Problem = "the reference fails without a fault: " + firstFew(bad)
		}
		if len(notPassed(s.run(own).report(), false)) == 0 { // prefer the reference's own behavior, which more faults can break
			base = own
		}
		each(faults, func(f *fault.Fault) {
			j, list := base, &v.Caught
			j.Faults, j.Slow, j.Until = []string{f.Name}, f.Slow, &goal{Violates: f.Breaks}
			if id, _ := s.search(j, f, s.checks, s.catcher(f), false); id == "" {
				list = &v.Hidden
			}
			s.note(ctx, "", func(*Card) { *list = slices.Sorted(slices.Values(append(*list, f.Name))) })
		})
		if len(v.Hidden) > 0 && len(v.Hidden) == len(all) {
			v.Problem = cmp.Or(v.Problem, "it hides every fault")
		}
		s.note(ctx, v.line(), func(c *Card) { c.Declared = append(c.Declared, v) })
	})
}

func (v *DeclaredValue) name() string {
	return string(v.Declaration) + ": " + cmp.Or(v.Value, "not declared")
}

func (v *DeclaredValue) line() string {
	if v.Problem != "" {
		return fmt.Sprintf("NOT TESTED  %-44s %s", v.name(), v.Problem)
	}
	return fmt.Sprintf("declared    %-44s %d faults caught; hides %s", v.name(), len(v.Caught), cmp.Or(strings.Join(v.Hidden, ", "), "none"))
}
