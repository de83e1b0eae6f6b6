package apischema

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

// inOrder yields cases sorted by key. A check then stops at the same case in every run, which a baseline relies on.
func inOrder[K cmp.Ordered, V any](cases map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, key := range slices.Sorted(maps.Keys(cases)) {
			if !yield(key, cases[key]) {
				return
			}
		}
	}
}
