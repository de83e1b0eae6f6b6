package selftest

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/run/durations"
	"github.com/service-conformance/conformance/internal/tier/reference/fault"
)

// DeclaredValue records which injected faults the checks still catch when the reference declares a non-default choice for an unspecified behavior.
type DeclaredValue struct {
	Declaration spec.Declarable `json:"declaration"`
	// Value is empty for a declaration that is left out.
	Value string `json:"value"`
	// Caught and Hidden list the faults that are caught and missed. Each breaks the main requirement of a check that reads the declaration.
	Caught  []string `json:"caught"`
	Hidden  []string `json:"hidden"`
	Problem string   `json:"problem,omitempty"`
}

// overriddenDeclarations wraps a candidate, and overrides some of its declarations. An empty value in the map removes the declaration.
type overriddenDeclarations struct {
	candidate.Candidate
	values map[spec.Declarable]string
}

func (c overriddenDeclarations) Describe() candidate.Description {
	what := c.Candidate.Describe()
	maps.Copy(what.Declarations, c.values) // safe to modify, because the reference returns a new map each time
	maps.DeleteFunc(what.Declarations, func(_ spec.Declarable, value string) bool { return value == "" })
	return what
}

// testDeclaredValues sets the declaration d to each non-default value and also omits it. It records which faults the checks then no longer catch.
func (s *session) testDeclaredValues(ctx context.Context, d spec.Declarable) {
	readers := filter(s.checks, func(i durations.Item) bool { return slices.Contains(s.faultlessRun().Readers[d], i.Key()) })
	all := filter(fault.All(), func(f *fault.Fault) bool {
		return slices.ContainsFunc(readers, func(i durations.Item) bool { return breaksAny(f, i.Requirements[:1]) })
	})
	faults := filter(all, func(f *fault.Fault) bool { return s.Sharded || len(s.Faults) == 0 || slices.Contains(s.Faults, f) })
	others := filter(append(slices.Clone(spec.Declarables[d]), ""), func(value string) bool { return value != s.faultlessRun().Run.Candidate.Declarations[d] })
	forEachConcurrently(others, func(value string) {
		v := DeclaredValue{Declaration: d, Value: value, Caught: []string{}, Hidden: []string{}}
		own := job{Declared: map[spec.Declarable]string{d: value}, Only: itemKeys(readers)}
		base := own
		if value != "" {
			base.Behaviors = own.Declared
		}
		if bad := describeNotPassed(s.run(base).report(), false); len(bad) > 0 {
			v.Problem = "the reference fails without a fault: " + joinFirstFew(bad)
		}
		if len(describeNotPassed(s.run(own).report(), false)) == 0 { // keep the reference's default behavior if that passes too, because more faults affect it
			base = own
		}
		forEachConcurrently(faults, func(f *fault.Fault) {
			j, list := base, &v.Caught
			j.Faults, j.Slow, j.Until = []string{f.Name}, f.Slow, &stopCondition{Violates: f.Breaks}
			if id, _ := s.findCatchingCheck(j, f, s.checks, s.catchingCheckID(f), false); id == "" {
				list = &v.Hidden
			}
			s.recordResult(ctx, "", func(*Card) { *list = slices.Sorted(slices.Values(append(*list, f.Name))) })
		})
		if len(v.Hidden) > 0 && len(v.Hidden) == len(all) {
			v.Problem = cmp.Or(v.Problem, "it hides every fault")
		}
		s.recordResult(ctx, v.summaryLine(), func(c *Card) { c.Declared = append(c.Declared, v) })
	})
}

func (v *DeclaredValue) name() string {
	return string(v.Declaration) + ": " + cmp.Or(v.Value, "not declared")
}

func (v *DeclaredValue) summaryLine() string {
	if v.Problem != "" {
		return fmt.Sprintf("NOT TESTED  %-44s %s", v.name(), v.Problem)
	}
	return fmt.Sprintf("declared    %-44s %d faults caught; hides %s", v.name(), len(v.Caught), cmp.Or(strings.Join(v.Hidden, ", "), "none"))
}
