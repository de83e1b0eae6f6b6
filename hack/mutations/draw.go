//go:build linux

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/service-conformance/conformance/internal/selfcheck/mutation"
)

// draw returns the first n mutations that change the rules, in a seeded random order.
func draw(ctx context.Context, write ruleWriter, from []*mutation.Mutation, n int, seed uint64) ([]*mutation.Mutation, map[*mutation.Mutation]effect, error) {
	rest := slices.Clone(from)
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(rest), func(i, j int) { rest[i], rest[j] = rest[j], rest[i] })
	var drawn []*mutation.Mutation
	effects := map[*mutation.Mutation]effect{}
	for len(drawn) < n {
		batch := rest[:min(n-len(drawn), len(rest))]
		if rest = rest[len(batch):]; len(batch) == 0 {
			return nil, nil, fmt.Errorf("--draw %d: only %d of the selected mutations have an effect", n, len(drawn))
		}
		compared, err := compareRules(ctx, write, batch)
		if err != nil {
			return nil, nil, err
		}
		for _, m := range batch {
			if compared[m].difference != "" {
				drawn, effects[m] = append(drawn, m), compared[m]
			}
		}
	}
	return drawn, effects, nil
}
