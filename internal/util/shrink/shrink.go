// Package shrink reduces an input that fails to a smaller one that still fails. Start at Minimize.
package shrink

import (
	"fmt"
	"maps"
	"slices"
)

// Minimize repeatedly replaces input with its first failing variant, until no variant fails. tryVariant may return an even smaller failing input.
func Minimize[T any](input T, variants func(T) []T, tryVariant func(T) (_ T, fails bool)) T {
	for _, variant := range variants(input) {
		if smaller, fails := tryVariant(variant); fails {
			return Minimize(smaller, variants, tryVariant)
		}
	}
	return input
}

// Shorter returns copies of list with consecutive elements removed, the largest removals first. The last element, the failing step, always stays.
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

// Path locates a map entry or list element in decoded JSON. Each step is a map key, a result of KeyOf, or Every.
type Path []any

// Every stands for all elements of a list in a Path.
type Every struct{}

// KeyOf returns the key of a list element: its "id" field, or else its index. The id is preferred because the index may differ between lists.
func KeyOf(index int, element any) any {
	if object, ok := element.(map[string]any); ok && object["id"] != nil {
		return fmt.Sprint("id ", object["id"])
	}
	return index
}

// Paths returns the path of every value below node, except under skippedKeys.
// It lists the elements of a list last to first, so that removing one element does not invalidate the paths that follow.
func Paths(node any, skippedKeys ...string) (all []Path) {
	add := func(step, child any) {
		all = append(all, Path{step})
		for _, path := range Paths(child, skippedKeys...) {
			all = append(all, append(Path{step}, path...))
		}
	}
	switch node := node.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(node)) {
			if !slices.Contains(skippedKeys, key) {
				add(key, node[key])
			}
		}
	case []any:
		for i, child := range slices.Backward(node) {
			add(KeyOf(i, child), child)
		}
	}
	return all
}

// Remove deletes the value at path p from node, in place, and returns the updated node.
func (p Path) Remove(node any) any {
	switch node := node.(type) {
	case map[string]any:
		key, _ := p[0].(string)
		if len(p) == 1 {
			delete(node, key)
		} else if child, ok := node[key]; ok {
			node[key] = p[1:].Remove(child)
		}
	case []any:
		for i := range node {
			switch key := KeyOf(i, node[i]); {
			case p[0] == key && len(p) == 1:
				return slices.Delete(node, i, i+1)
			case p[0] == key, p[0] == Every{}:
				node[i] = p[1:].Remove(node[i])
			}
		}
	}
	return node
}
