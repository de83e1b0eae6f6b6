// Package shrink reduces an input that fails to a smaller one that still fails. Start at Minimize.
package shrink

import "slices"

// Minimize replaces an input with the first of its variants that fails, until none does. try may cut a failing variant further.
func Minimize[T any](input T, variants func(T) []T, try func(T) (_ T, fails bool)) T {
	for _, variant := range variants(input) {
		if smaller, fails := try(variant); fails {
			return Minimize(smaller, variants, try)
		}
	}
	return input
}

// Shorter returns the variants of a list that lack a run of elements, the longest runs first. All keep the last element, which failed.
func Shorter[E any](list []E) (variants [][]E) {
	for size := len(list) - 1; size > 0; size /= 2 {
		for end := len(list) - 1; end >= size; end -= size {
			variants = append(variants, slices.Delete(slices.Clone(list), end-size, end))
		}
	}
	return variants
}

// Simpler returns the variants of a list in which one element is replaced with a simpler one, starting at the end.
func Simpler[E any](list []E, simpler func(E) []E) (variants [][]E) {
	for i, element := range slices.Backward(list) {
		for _, replacement := range simpler(element) {
			variants = append(variants, slices.Replace(slices.Clone(list), i, i+1, replacement))
		}
	}
	return variants
}
