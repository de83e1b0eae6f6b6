//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

// In an isolated search, a lab runs one mutation at a time. Checks of one run share their failures, which shortens their waits,
// and runs in one lab share the proxies and the static node ports.

const (
	// controlPrefix turns the name of a mutation into that of its control, in plans and in the journal.
	controlPrefix = "control of "
	// controlInterval says which mutations get a control although they split no Service. Those show whether checks fail under the load.
	controlInterval = 10
	// runSeconds is roughly what a run costs besides its checks, for ordering them.
	runSeconds = 20
	// isolatedWorkers limits the load of a run that tries all remaining checks.
	isolatedWorkers = 6
)

// tryIsolated takes mutations from the queue, and tries each in one lab until it is caught or has no checks left.
func (s *search) tryIsolated(ctx context.Context, run runner, queue <-chan *mutation.Mutation, checks []string) error {
	for m := range queue {
		for {
			s.mu.Lock()
			p := s.isolatedPlan(m, checks)
			if len(p) > 0 {
				fmt.Fprintf(s.out, "mutation %d of %d, in %d checks: %s\n", slices.Index(s.mutations, m)+1, len(s.mutations), len(p), p.only())
			}
			s.mu.Unlock()
			if len(p) == 0 {
				break
			}
			if err := s.execute(ctx, run, p); err != nil {
				return err
			}
		}
	}
	return nil
}

// only returns the mutation of a plan that has just one.
func (p plan) only() string {
	for _, name := range p {
		return name
	}
	return ""
}

// isolatedPlan returns the next run for m: the most promising check, then the next three, then the rest.
func (s *search) isolatedPlan(m *mutation.Mutation, checks []string) plan {
	if s.catcher(m) != "" {
		return nil
	}
	candidates := s.candidates(m, checks)
	tried := len(candidates)
	candidates = slices.DeleteFunc(candidates, func(name string) bool { return s.verdict(m, name) != "" })
	tried -= len(candidates)
	promise := map[string]float64{}
	for _, name := range candidates {
		if s.trialVerdict(m, name) == failed {
			return plan{name: controlPrefix + m.Name}
		}
		if len(s.trials[reach{name, m.Name}]) > 0 { // a failure to confirm
			return plan{name: m.Name}
		}
		promise[name] = s.chance(m, name) / (s.baselines[name].Seconds + runSeconds)
	}
	slices.SortStableFunc(candidates, func(a, b string) int { return cmp.Compare(promise[b], promise[a]) })
	width := len(candidates)
	if tried < 2 {
		width = min(width, 1+2*tried)
	}
	p := plan{}
	for _, name := range candidates[:max(0, min(width, s.limit(m, checks)-tried))] {
		p[name] = m.Name
	}
	return p
}

// chance estimates how likely a check is to catch m, from its trials of the same family. Before any, it is the share of the
// family that the check reaches.
func (s *search) chance(m *mutation.Mutation, check string) float64 {
	var size, reached, tried, catches float64
	for _, other := range s.mutations {
		if familyOf(other) != familyOf(m) {
			continue
		}
		if size++; slices.Contains(s.baselines[check].Reached, other.Name) {
			reached++
		}
		if v := s.verdict(other, check); v != "" {
			if tried++; v == failed {
				catches++
			}
		}
	}
	return (catches + reached/size) / (tried + 1)
}

// verdict is trialVerdict, but if m has a control, a failure counts only once the check has passed that.
func (s *search) verdict(m *mutation.Mutation, check string) outcome {
	v := s.trialVerdict(m, check)
	if v != failed || !s.isolated || !m.Splits() && slices.Index(s.mutations, m)%controlInterval != controlInterval/2 {
		return v
	}
	switch s.control(m, check) {
	case "":
		return ""
	case passed:
		return failed
	default:
		return inconclusive
	}
}

// control returns the outcome of the control of m in a check, or "".
func (s *search) control(m *mutation.Mutation, check string) outcome {
	return cmp.Or(s.trials[reach{check, controlPrefix + m.Name}]...)
}
