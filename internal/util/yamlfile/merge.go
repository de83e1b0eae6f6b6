package yamlfile

import (
	"cmp"
	"slices"

	"go.yaml.in/yaml/v3"
)

func hasMergeKey(n *yaml.Node) bool {
	return n.Tag == "!!merge" || slices.ContainsFunc(n.Content, hasMergeKey)
}

// expandAliases returns a copy of n with aliases and merge keys (<<) resolved. Without this step, the strict decoder would report a key that
// overrides a merged key as a duplicate. The recursion ends, because Parse has already rejected cycles.
func expandAliases(n *yaml.Node) *yaml.Node {
	n = cmp.Or(n.Alias, n)
	out := &yaml.Node{Kind: n.Kind, Style: n.Style &^ yaml.FlowStyle, Tag: n.Tag, Value: n.Value, Line: n.Line}
	var sources []*yaml.Node
	for i := 0; i < len(n.Content); i++ {
		if n.Kind != yaml.MappingNode || i%2 == 1 || n.Content[i].Tag != "!!merge" {
			out.Content = append(out.Content, expandAliases(n.Content[i]))
			continue
		}
		i++
		if source := expandAliases(n.Content[i]); source.Kind == yaml.SequenceNode {
			sources = append(sources, source.Content...)
		} else {
			sources = append(sources, source)
		}
	}
	if len(sources) == 0 {
		return out
	}
	present := map[string]bool{}
	for pair := range slices.Chunk(out.Content, 2) {
		present[pair[0].Value] = true
	}
	for _, source := range sources {
		for pair := range slices.Chunk(source.Content, 2) {
			if len(pair) == 2 && !present[pair[0].Value] {
				out.Content, present[pair[0].Value] = append(out.Content, pair...), true
			}
		}
	}
	return out
}
