//go:build linux

package main

import (
	_ "embed" // for survivors.yaml
	"errors"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/internal/mutation"
	"github.com/service-conformance/conformance/internal/yamlfile"
)

// goalPercent is the share of the mutations with an observable effect that the suite must catch.
const goalPercent = 98

const survivorsName = "hack/mutations/survivors.yaml"

//go:embed survivors.yaml
var survivorsFile []byte

// explanation says why mutations survive. It has either NoEffect or Gap.
type explanation struct {
	Mutations []string `json:"mutations"`
	NoEffect  string   `json:"noEffect"`
	Gap       string   `json:"gap"`
}

// parseExplanations returns the first explanation that matches each mutation.
func parseExplanations(content []byte) (map[*mutation.Mutation]*explanation, error) {
	var entries []explanation
	if err := yamlfile.Unmarshal(survivorsName, content, &entries); err != nil {
		return nil, err
	}
	explained := map[*mutation.Mutation]*explanation{}
	for i, e := range slices.Backward(entries) {
		if len(e.Mutations) == 0 || (e.NoEffect == "") == (e.Gap == "") {
			return nil, fmt.Errorf("%s: entry %d needs mutations, and either noEffect or gap", survivorsName, i+1)
		}
		matched, _, err := partition(mutation.All(), e.Mutations, mutationNames)
		if err != nil {
			return nil, fmt.Errorf("%s: entry %d: %w; --list prints the names", survivorsName, i+1, err)
		}
		for _, m := range matched {
			explained[m] = &e
		}
	}
	return explained, nil
}

// score prints the fate of each mutation. It fails if a survivor is unexplained or the score is below the goal.
func (s *search) score() error {
	var caught, noEffect, gaps, unexplained int
	checks := slices.Concat(s.stages...)
	for _, m := range s.mutations {
		e := s.explained[m]
		if name := s.catcher(m); name != "" {
			caught++
			fmt.Fprintf(s.out, "caught       %s\n             by %s\n", m.Name, name)
			if e != nil {
				fmt.Fprintf(s.out, "             remove its explanation from %s\n", survivorsName)
			}
			continue
		}
		fate := "no effect"
		switch {
		case e == nil:
			fate = "unexplained"
			unexplained++
		case e.Gap != "":
			fate = "gap"
			gaps++
		default:
			noEffect++
		}
		candidates, verdicts := s.candidates(m, checks), map[outcome]int{}
		for _, name := range candidates {
			verdicts[s.verdict(m, name)]++
		}
		fmt.Fprintf(s.out, "%-12s %s\n             reaches %d checks: %d passed, %d inconclusive, %d not tried\n",
			fate, m.Name, len(candidates), verdicts[passed], verdicts[inconclusive], verdicts[""])
	}
	observable := caught + gaps + unexplained
	fmt.Fprintf(s.out, "kube-proxy %s, %d mutations: %d caught, %d with no effect, %d gaps, %d unexplained\n", s.proxy, len(s.mutations), caught, noEffect, gaps, unexplained)
	if observable > 0 {
		fmt.Fprintf(s.out, "score: %d of %d (%.1f%%)\n", caught, observable, 100*float64(caught)/float64(observable))
	}
	var errs []error
	if unexplained > 0 {
		errs = append(errs, fmt.Errorf("unexplained survivors: %d; add a check that catches each, or explain it in %s", unexplained, survivorsName))
	}
	if 100*caught < goalPercent*observable {
		errs = append(errs, fmt.Errorf("the score is below %d%%", goalPercent))
	}
	return errors.Join(errs...)
}
