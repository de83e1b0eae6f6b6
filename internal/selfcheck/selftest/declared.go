package selftest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/framework/check"
	"github.com/service-conformance/conformance/framework/reference/fault"
	"github.com/service-conformance/conformance/framework/spec"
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

	// behaviors is what the reference does when it gets the faults. It is nil if the value also permits the reference's
	// own behavior, which has more that can go wrong.
	behaviors map[spec.Declarable]string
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

func (f *finding) consult(d spec.Declarable, runs ...string) {
	if f.consulted == nil {
		f.consulted = map[spec.Declarable][]string{}
	}
	f.consulted[d] = append(f.consulted[d], runs...)
}

// tryDeclarations finds the faults that each declared value hides.
func (s *session) tryDeclarations(ctx context.Context, card *Card) {
	var values []*DeclaredValue
	var jobs []*weighed
	for _, d := range s.Declarations {
		for _, value := range append(slices.Clone(spec.Declarables[d]), "") {
			if value != s.sound.Candidate.Declarations[d] {
				v := &DeclaredValue{Declaration: d, Value: value, Caught: []string{}, Hidden: []string{}}
				values, jobs = append(values, v), append(jobs, s.baselines(v)...)
			}
		}
	}
	s.judge(ctx, jobs)
	// One check usually settles that a fault is still caught, so all of its checks run only if that one passes.
	var first, rest []*weighed
	for _, v := range values {
		for _, x := range s.faultsAbout(v.Declaration) {
			caught := func() { v.Caught = append(v.Caught, x.Name) }
			all := s.declaredFaultJob(v, x, s.runsOf(func(d *check.Declaration) bool { return targets(x, d.Requirements) }), caught,
				func() { v.Hidden = append(v.Hidden, x.Name) })
			catchers := card.catchers(x)
			switch {
			case len(catchers) == 0:
				rest = append(rest, all)
			case v.behaviors == nil && slices.ContainsFunc(catchers, func(name string) bool { return !s.reads(name, v.Declaration) }):
				caught() // by a check that the declaration cannot change
			default:
				first = append(first, s.declaredFaultJob(v, x, catchers[:1], caught, func() { rest = append(rest, all) }))
			}
		}
	}
	s.judge(ctx, first)
	s.judge(ctx, rest)
	if ctx.Err() != nil {
		return
	}
	for _, v := range values {
		slices.Sort(v.Caught)
		slices.Sort(v.Hidden)
		if v.Problem == "" && len(v.Caught) == 0 && len(v.Hidden) > 0 && (s.All || len(s.Faults) == 0) {
			v.Problem = "it hides every fault"
		}
		card.Declared = append(card.Declared, *v)
		fmt.Fprintln(s.Out, v.line())
	}
}

// baselines run the checks that read a declaration without a fault. A reference that behaves as declared must pass
// them. If one that keeps its own behavior does not, the faults are injected into the former.
func (s *session) baselines(v *DeclaredValue) []*weighed {
	if len(s.readers[v.Declaration]) == 0 {
		return nil
	}
	declared := map[spec.Declarable]string{v.Declaration: v.Value}
	baseline := func(behaviors map[spec.Declarable]string, onFailure func(names []string)) *weighed {
		j := &weighed{job: job{Label: v.name(), Behaviors: behaviors, Declared: declared, Only: s.readers[v.Declaration]}}
		j.ended = func(f *finding) {
			if f.problem != "" {
				v.Problem = f.problem
			} else if bad := append(failed(f.report()), undecided(f.results)...); len(bad) > 0 {
				onFailure(bad)
			}
		}
		s.weigh(j)
		return j
	}
	unmet := func(names []string) { v.Problem = "the reference fails without a fault: " + strings.Join(names, "; ") }
	if v.Value == "" {
		return []*weighed{baseline(nil, unmet)}
	}
	return []*weighed{baseline(declared, unmet), baseline(nil, func([]string) { v.behaviors = declared })}
}

func (s *session) declaredFaultJob(v *DeclaredValue, x *fault.Fault, only []string, caught, missed func()) *weighed {
	j := &weighed{job: job{
		Label: v.name() + ", fault " + x.Name, Faults: []string{x.Name}, Slow: x.Slow, Only: only,
		Behaviors: v.behaviors, Declared: map[spec.Declarable]string{v.Declaration: v.Value},
	}}
	j.ended = func(f *finding) {
		if f.problem != "" {
			v.Problem = f.problem
			return
		}
		score := Score{Fault: x}
		if score.judge(f.reportOver(s.results)); len(score.CaughtBy) > 0 {
			caught()
		} else {
			missed()
		}
	}
	s.weigh(j)
	return j
}

// faultsAbout returns the faults of the requirements whose checks read a declaration. If the self-test is of some
// faults, it returns only those.
func (s *session) faultsAbout(d spec.Declarable) []*fault.Fault {
	var ids []spec.ID
	for i := range s.checks {
		if s.reads(s.checks[i].Name, d) {
			ids = append(ids, s.checks[i].Requirements[0])
		}
	}
	return slices.DeleteFunc(fault.All(), func(x *fault.Fault) bool {
		return !targets(x, ids) || len(s.Faults) > 0 && !slices.Contains(s.Faults, x)
	})
}

// reads reports whether a check reads a declaration. Only traffic checks do, and they name no Service CIDR.
func (s *session) reads(name string, d spec.Declarable) bool {
	return slices.Contains(s.readers[d], name)
}

func targets(x *fault.Fault, ids []spec.ID) bool {
	return slices.ContainsFunc(ids, func(id spec.ID) bool { return slices.Contains(x.Breaks, id) })
}

// catchers returns the checks that caught a fault with the reference's own declarations; none if it was not tried.
func (c *Card) catchers(x *fault.Fault) []string {
	if i := slices.IndexFunc(c.Faults, func(s Score) bool { return s.Fault == x }); i >= 0 {
		return c.Faults[i].CaughtBy
	}
	return nil
}

func (c *Card) testedValues() (n int) {
	for i := range c.Declared {
		if c.Declared[i].Problem == "" {
			n++
		}
	}
	return n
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

// writeDeclared writes the section of the scorecard on declarations.
func (c *Card) writeDeclared(w io.Writer) {
	if len(c.Declared) == 0 {
		return
	}
	fmt.Fprint(w, `
## Faults that declarations hide

Each row replaces one of the reference's declarations, and injects the faults of the requirements whose checks read it. A fault is hidden if the value permits it, or if it affects only what the value declares away.

| declaration | caught | hidden |
|---|--:|---|
`)
	for i := range c.Declared {
		v := &c.Declared[i]
		hidden := "none"
		if len(v.Hidden) > 0 {
			hidden = "`" + strings.Join(v.Hidden, "`, `") + "`"
		}
		fmt.Fprintf(w, "| `%s`: %s | %d | %s |\n", v.Declaration, cmp.Or(v.Value, "not declared"), len(v.Caught), hidden)
	}
}
