package apischema

import (
	"cmp"
	"iter"
	"maps"
	"slices"
)

// sortedByKey yields the cases sorted by key, so that a failing check stops at the same case in every run. Expected-failure entries rely on that.
func sortedByKey[K cmp.Ordered, V any](cases map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, key := range slices.Sorted(maps.Keys(cases)) {
			if !yield(key, cases[key]) {
				return
			}
		}
	}
}
