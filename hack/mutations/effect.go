//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

// caseCounts are how many cases are compared in each round. Most mutations show their effect in the first.
var caseCounts = []int{2, 12, 64, 256}

// effect is what a mutation does to the rules of kube-proxy.
type effect struct {
	// cases is how many cases were compared, up to the first with different rules.
	cases int
	// difference is the first line of rules that differs, or "".
	difference string
}

// none reports whether the rules were the same in the full number of cases. A mutation with fewer cases is taken to have an effect.
func (e effect) none() bool { return e.difference == "" && e.cases >= slices.Max(caseCounts) }

func (e effect) String() string {
	switch {
	case e.difference != "":
		return fmt.Sprintf("the rules differ in case %d: %s", e.cases, e.difference)
	case e.none():
		return fmt.Sprintf("the rules are the same in %d cases", e.cases)
	case e.cases == 0:
		return "the rules were not compared, because it alters no sample"
	default:
		return fmt.Sprintf("the samples have %d cases, too few to rule out an effect", e.cases)
	}
}

// ruleWriter returns the rules that kube-proxy writes for each state, in a form that can be compared.
type ruleWriter func(context.Context, []mutation.State) ([]string, error)

// compareRules finds the effect of each mutation.
func compareRules(ctx context.Context, write ruleWriter, mutations []*mutation.Mutation) (map[*mutation.Mutation]effect, error) {
	effects, rules := map[*mutation.Mutation]effect{}, map[mutation.State]string{}
	for _, count := range caseCounts {
		cases, missing := map[*mutation.Mutation][]mutation.Case{}, map[mutation.State]bool{}
		for _, m := range mutations {
			if effects[m].difference != "" {
				continue
			}
			for c := range mutation.Cases(ctx, m) {
				for _, state := range []mutation.State{c.Original, c.Mutated} {
					if _, known := rules[state]; !known {
						missing[state] = true
					}
				}
				if cases[m] = append(cases[m], c); len(cases[m]) == count {
					break
				}
			}
		}
		for states := range slices.Chunk(slices.Collect(maps.Keys(missing)), maxStates) {
			written, err := write(ctx, states)
			if err != nil {
				return nil, fmt.Errorf("compare the rules of kube-proxy: %w", err)
			}
			for i, state := range states {
				rules[state] = written[i]
			}
		}
		for m, list := range cases {
			e := effect{cases: len(list)}
			if i := slices.IndexFunc(list, func(c mutation.Case) bool { return rules[c.Original] != rules[c.Mutated] }); i >= 0 {
				e = effect{i + 1, firstDifference(rules[list[i].Original], rules[list[i].Mutated])}
			}
			effects[m] = e
		}
	}
	return effects, nil
}

// firstDifference describes the first line in which two different texts differ.
func firstDifference(original, mutated string) string {
	a, b := strings.Split(original+"(no more rules)", "\n"), strings.Split(mutated+"(no more rules)", "\n")
	i := 0
	for a[i] == b[i] {
		i++
	}
	return fmt.Sprintf("%q becomes %q", strings.TrimSpace(a[i]), strings.TrimSpace(b[i]))
}

func printEffects(out io.Writer, mutations []*mutation.Mutation, effects map[*mutation.Mutation]effect) {
	counts := map[string]int{}
	for _, m := range mutations {
		label := "undecided"
		if effects[m].none() {
			label = "no effect"
		} else if effects[m].difference != "" {
			label = "effect"
		}
		counts[label]++
		fmt.Fprintf(out, "%-12s %s\n             %s\n", label, labelled(m), effects[m])
	}
	fmt.Fprintf(out, "%d mutations: %d with an effect, %d with no effect, %d undecided\n", len(mutations), counts["effect"], counts["no effect"], counts["undecided"])
}
