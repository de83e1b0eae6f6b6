//go:build linux

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

// noEffectTries is how many checks try a mutation that has no effect on the rules, in case the samples missed it.
const noEffectTries = 2

// search looks for a check that catches each mutation.
//
// A baseline run records which mutations would alter the objects of each check. No other check can catch a mutation, so only
// those are tried. Each check has its own namespace, so one run tries a different mutation in each check. Many mutations
// need the same few checks, so they are divided among labs that run side by side.
type search struct {
	*journal
	mu        sync.Mutex // guards the journal and out while labs run
	labs      []runner
	out       io.Writer
	mutations []*mutation.Mutation
	stages    [][]string // names of checks
	effects   map[*mutation.Mutation]effect
	tries     int // 0 is unlimited
	confirm   bool
	isolated  bool // see isolated.go
}

// runner runs the checks of a plan, and returns one result for each.
type runner func(context.Context, plan) ([]result, error)

func (s *search) complete(ctx context.Context) error {
	for _, checks := range s.stages {
		baseline := plan{}
		for _, name := range checks {
			if _, recorded := s.baselines[name]; !recorded {
				baseline[name] = ""
			}
		}
		open := func(m *mutation.Mutation) bool { return s.catcher(m) == "" && !s.hasNoEffect(m) }
		if len(baseline) > 0 && (len(s.baselines) == 0 || slices.ContainsFunc(s.mutations, open)) {
			fmt.Fprintf(s.out, "recording %d checks without a mutation\n", len(baseline))
			if err := s.execute(ctx, s.labs[0], baseline); err != nil {
				return err
			}
		}
		labs, ctx := errgroup.WithContext(ctx)
		queue := make(chan *mutation.Mutation, len(s.mutations))
		for _, m := range s.mutations {
			queue <- m
		}
		close(queue)
		for lab, run := range s.labs {
			labs.Go(func() error {
				if s.isolated {
					return s.tryIsolated(ctx, run, queue, checks)
				}
				return s.try(ctx, lab, checks)
			})
		}
		if err := labs.Wait(); err != nil {
			return err
		}
	}
	return nil
}

// try runs trials in one lab until its share of the mutations has none left.
func (s *search) try(ctx context.Context, lab int, checks []string) error {
	for {
		s.mu.Lock()
		p := s.nextPlan(lab, checks)
		if len(p) > 0 {
			fmt.Fprintf(s.out, "running %d trials\n", len(p))
		}
		s.mu.Unlock()
		if len(p) == 0 {
			return nil
		}
		if err := s.execute(ctx, s.labs[lab], p); err != nil {
			return err
		}
	}
}

func (s *search) execute(ctx context.Context, run runner, p plan) error {
	results, err := run(ctx, p)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range results {
		if r.Outcome != passed && (r.Mutation != "" || r.Outcome == failed) {
			fmt.Fprintf(s.out, "  %s: %s\n    %s\n    %s\n", r.Outcome, cmp.Or(r.Mutation, "without a mutation, so it is not used"), r.Check, r.Detail)
		}
		if err := s.add(r); err != nil {
			return err
		}
	}
	return nil
}

func (s *search) hasNoEffect(m *mutation.Mutation) bool { return s.effects[m].none() }

// limit returns how many of the checks may try m.
func (s *search) limit(m *mutation.Mutation, checks []string) int {
	limit := cmp.Or(s.tries, len(checks))
	if s.hasNoEffect(m) {
		return min(limit, noEffectTries)
	}
	return limit
}

// candidates returns those of the checks that pass without a mutation and have an object that m alters.
func (s *search) candidates(m *mutation.Mutation, checks []string) []string {
	return slices.DeleteFunc(slices.Clone(checks), func(name string) bool {
		return s.baselines[name].Outcome != passed || !slices.Contains(s.baselines[name].Reached, m.Name)
	})
}

// trialVerdict returns what the trials of m in a check have shown, or "" if it needs another.
func (s *search) trialVerdict(m *mutation.Mutation, check string) outcome {
	unconfirmed := s.confirm
	for _, o := range s.trials[reach{check, m.Name}] {
		if o == failed && unconfirmed {
			unconfirmed = false
		} else if o != disturbed {
			return o
		}
	}
	return ""
}

// catcher returns a selected check that has caught m, or "".
func (s *search) catcher(m *mutation.Mutation) string {
	return s.catcherAmong(m, slices.Concat(s.stages...))
}

// catcherAmong returns the first of the checks that has caught m, or "".
func (s *search) catcherAmong(m *mutation.Mutation, checks []string) string {
	for _, name := range checks {
		if s.verdict(m, name) == failed && s.baselines[name].Outcome == passed {
			return name
		}
	}
	return ""
}

// nextPlan assigns a lab's uncaught mutations to their most promising checks. It is empty when there is nothing left to try.
func (s *search) nextPlan(lab int, checks []string) plan {
	p := plan{}
	catches := map[family]map[string]int{}
	var open []*mutation.Mutation
	for i, m := range s.mutations {
		if catches[familyOf(m)] == nil {
			catches[familyOf(m)] = map[string]int{}
		}
		if name := s.catcher(m); name != "" {
			catches[familyOf(m)][name]++
		} else if i%len(s.labs) == lab {
			open = append(open, m)
		}
	}
	for _, m := range open {
		candidates := s.candidates(m, checks)
		tried := len(candidates)
		candidates = slices.DeleteFunc(candidates, func(name string) bool { return s.verdict(m, name) != "" })
		tried -= len(candidates)
		promise := map[string]int{}
		for _, name := range candidates {
			promise[name] = 2*mentions(name, m.Field) + mentions(name, m.When) + min(catches[familyOf(m)][name], 1)
			if earlier := s.trials[reach{name, m.Name}]; len(earlier) > 0 {
				if earlier[len(earlier)-1] == disturbed {
					return plan{name: m.Name}
				}
				promise[name] = math.MaxInt // a failure to confirm
			}
		}
		slices.SortStableFunc(candidates, func(a, b string) int {
			return cmp.Or(cmp.Compare(promise[b], promise[a]), cmp.Compare(s.baselines[a].Seconds, s.baselines[b].Seconds))
		})
		// A mutation waits for a promising check that is taken. The longer it survives, the more checks it gets in one run.
		width := min(max(1, tried/2), s.limit(m, checks)-tried)
		for i, name := range candidates {
			if width <= 0 || i > tried/2 && promise[name] < promise[candidates[0]] {
				break
			}
			if p[name] == "" {
				p[name] = m.Name
				width--
			}
		}
	}
	return p
}

// family is what mutations share that the same checks tend to catch: their field, or else the event that they drop.
type family struct {
	field *mutation.Field
	event string
}

func familyOf(m *mutation.Mutation) family {
	if m.Field != nil {
		return family{field: m.Field}
	}
	return family{event: string(m.Kind) + " " + m.Object}
}

// mentions rates how clearly the name of a check refers to a field: by its path, by its name, or by some words of its name.
func mentions(check string, f *mutation.Field) int {
	if f == nil {
		return 0
	}
	if strings.Contains(check, f.Path+"]") {
		return 8
	}
	name := strings.TrimSuffix(f.Path[strings.LastIndexAny(f.Path, "./")+1:], "]")
	text := strings.ToLower(check)
	if strings.Contains(text, strings.ToLower(name)) {
		return 4
	}
	found := 0
	for _, word := range words.FindAllString(name, -1) {
		if strings.Contains(text, strings.ToLower(word)) {
			found++
		}
	}
	return min(found, 3)
}

// words matches the longer words of a camelCase or hyphenated name.
var words = regexp.MustCompile(`[A-Za-z][a-z]{3,}`)
