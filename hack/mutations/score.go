//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"text/tabwriter"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

// fate is what became of a mutation.
type fate string

const (
	caught      fate = "caught"
	noEffect    fate = "no effect"
	gap         fate = "gap"
	unexplained fate = "unexplained"
)

// tally counts the mutations of one row of the score.
type tally struct {
	mutations int
	fates     map[fate]int
	caughtBy  [origins]int
}

func (t *tally) add(f fate, by origin) {
	t.mutations++
	if t.fates[f]++; f == caught {
		t.caughtBy[by]++
	}
}

// row returns the cells from the number of mutations to the score.
func (t *tally) row() string {
	counted := t.mutations - t.fates[noEffect]
	share := func(n int) string {
		if counted == 0 {
			return "-"
		}
		return fmt.Sprintf("%d/%d (%.1f%%)", n, counted, 100*float64(n)/float64(counted))
	}
	return fmt.Sprintf("%d\t%d\t%s\t+%d\t+%d\t%s", t.mutations, t.fates[noEffect], share(t.caughtBy[generated]), t.caughtBy[targeted], t.caughtBy[handWritten], share(t.fates[caught]))
}

// score prints the fate of each mutation, and the score by kind. It fails if a kind that has a baseline has got worse.
func (s *search) score(known survivors) error {
	checks := slices.Concat(s.stages...)
	slices.SortStableFunc(checks, func(a, b string) int { return int(originOf(a) - originOf(b)) })
	generatedChecks := slices.DeleteFunc(slices.Clone(checks), func(name string) bool { return originOf(name) != generated })
	total, byKind, cutShort := &tally{fates: map[fate]int{}}, map[mutation.Kind]*tally{}, 0
	for _, m := range s.mutations {
		f, by := s.printFate(m, checks, known.gaps[m])
		if byKind[m.Kind] == nil {
			byKind[m.Kind] = &tally{fates: map[fate]int{}}
		}
		byKind[m.Kind].add(f, by)
		total.add(f, by)
		if f != noEffect && (f != caught || by != generated) && s.hasUntried(m, generatedChecks) {
			cutShort++
		}
	}

	fmt.Fprintf(s.out, "\nkube-proxy %s, %d checks, of which %d are generated\n", s.proxy, len(checks), len(generatedChecks))
	table := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "KIND\tMUTATIONS\tNO EFFECT\tGENERATED CHECKS\tWRITTEN FOR MUTATIONS\tOTHER CHECKS\tALL CHECKS\tBASELINE")
	var errs []error
	var notes []string
	for _, kind := range mutation.Kinds() {
		t := byKind[kind]
		if t == nil {
			continue
		}
		baseline, gated := known.baseline[kind]
		if !gated {
			fmt.Fprintf(table, "%s\t%s\tnone\n", kind, t.row())
			notes = append(notes, fmt.Sprintf("%s has no baseline in %s, so it cannot fail this command; unexplained survivors: %d", kind, survivorsName, t.fates[unexplained]))
			continue
		}
		fmt.Fprintf(table, "%s\t%s\t%d\n", kind, t.row(), baseline)
		if n := t.fates[unexplained]; n > 0 {
			errs = append(errs, fmt.Errorf("%s: unexplained survivors: %d; add a check that catches each, or list it as a gap in %s", kind, n, survivorsName))
		}
		whole := !slices.ContainsFunc(mutation.All(), func(m *mutation.Mutation) bool { return m.Kind == kind && !slices.Contains(s.mutations, m) })
		if whole && t.fates[caught] < baseline {
			errs = append(errs, fmt.Errorf("%s: the suite catches %d, below the baseline of %d", kind, t.fates[caught], baseline))
		}
	}
	fmt.Fprintf(table, "total\t%s\t\n", total.row())
	errs = append(errs, table.Flush())
	if cutShort > 0 {
		notes = append(notes, fmt.Sprintf("the score of the generated checks is a lower bound; mutations that were not tried in all that they reach: %d", cutShort))
	}
	for _, note := range notes {
		fmt.Fprintln(s.out, note)
	}
	return errors.Join(errs...)
}

// hasUntried reports whether one of the checks might still catch m.
func (s *search) hasUntried(m *mutation.Mutation, checks []string) bool {
	return slices.ContainsFunc(checks, func(name string) bool { return s.baselines[name].Outcome == "" }) ||
		slices.ContainsFunc(s.candidates(m, checks), func(name string) bool { return s.verdict(m, name) == "" })
}

const indent = "             "

// labelled returns the name of m, with the reason if a short run cannot observe it.
func labelled(m *mutation.Mutation) string {
	if why := m.Unobservable(); why != "" {
		return m.Name + " (unobservable: " + why + ")"
	}
	return m.Name
}

// printFate prints and returns what became of m, with the origin of the first of the checks that caught it.
func (s *search) printFate(m *mutation.Mutation, checks []string, isGap bool) (fate, origin) {
	if name := s.catcherAmong(m, checks); name != "" {
		fmt.Fprintf(s.out, "%-12s %s\n%sby %s\n", caught, labelled(m), indent, name)
		if isGap {
			fmt.Fprintf(s.out, "%sremove it from the gaps in %s\n", indent, survivorsName)
		}
		if s.hasNoEffect(m) {
			fmt.Fprintf(s.out, "%salthough %s\n", indent, s.effects[m])
		}
		return caught, originOf(name)
	}
	f := unexplained
	if s.hasNoEffect(m) {
		f = noEffect
	} else if isGap {
		f = gap
	}
	candidates, verdicts := s.candidates(m, checks), map[outcome]int{}
	for _, name := range candidates {
		verdicts[s.verdict(m, name)]++
	}
	fmt.Fprintf(s.out, "%-12s %s\n%s%s\n%sreaches %d checks: %d passed, %d inconclusive, %d not tried\n",
		f, labelled(m), indent, s.effects[m], indent, len(candidates), verdicts[passed], verdicts[inconclusive], verdicts[""])
	return f, 0
}
