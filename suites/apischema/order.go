package apischema

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

// sortedByKey iterates over a map of test cases in key order, so that a failing check stops at the same case in every run. Users
// list the failures that they expect, and such a list matches only if a check fails the same way each time.
func sortedByKey[K cmp.Ordered, V any](cases map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, key := range slices.Sorted(maps.Keys(cases)) {
			if !yield(key, cases[key]) {
				return
			}
		}
	}
}
