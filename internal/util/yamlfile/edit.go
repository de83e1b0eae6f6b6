package yamlfile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// This file edits the nodes of a user's file without losing their comments.

// SetField gives a field of a mapping a value, and keeps its comments. A new field goes before the last one, and a nil value removes the field.
func SetField(mapping *yaml.Node, field string, value *yaml.Node) {
	switch key, old := Member(mapping, field); {
	case value == nil:
		mapping.Content = slices.DeleteFunc(mapping.Content, func(n *yaml.Node) bool { return n == key || n == old })
	case old == nil:
		mapping.Content = slices.Insert(mapping.Content, len(mapping.Content)-2, NodeOf(field), value)
	default:
		if value.Kind == yaml.SequenceNode && value.Style != yaml.FlowStyle { // such a list cannot have a comment on its line
			key.LineComment, old.LineComment = cmp.Or(key.LineComment, old.LineComment), ""
		}
		old.Kind, old.Tag, old.Style, old.Value, old.Content = value.Kind, value.Tag, value.Style, value.Value, value.Content
	}
}

// RestoreComments returns the edited text with the comment lines of the original that it has lost, apart from those right above the removed nodes.
// The parser may attach a comment to either of its neighbors.
func RestoreComments(original, edited []byte, removed []*yaml.Node) []byte {
	isComment := func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), "#") }
	before, after := strings.Split(strings.ReplaceAll(string(original), "\r", ""), "\n"), strings.Split(string(edited), "\n")
	for i, line := range before {
		if !isComment(line) || bytes.Contains(edited, []byte(strings.TrimSpace(line))) {
			continue
		}
		below := i + 1 + slices.IndexFunc(before[i:], func(l string) bool { return !isComment(l) })
		if slices.ContainsFunc(removed, func(n *yaml.Node) bool { return n.Line == below }) {
			continue
		}
		at := len(after) - 1
		for _, above := range slices.Backward(before[:i]) { // put it below the nearest line that is still there, and is unique
			if k := slices.Index(after, above); above != "" && k >= 0 && !slices.Contains(after[k+1:], above) {
				at = k + 1
				break
			}
		}
		after = slices.Insert(after, at, line)
	}
	return []byte(strings.Join(after, "\n"))
}

// CommentsIn returns the comments of a node and of all nodes below it.
func CommentsIn(n *yaml.Node) []string {
	all := []string{n.HeadComment, n.LineComment}
	for _, child := range n.Content {
		all = append(all, CommentsIn(child)...)
	}
	return slices.DeleteFunc(append(all, n.FootComment), func(comment string) bool { return comment == "" })
}

// NodeOf returns a value as YAML on one line, with its fields in the order of their declaration. It returns nil for an empty list.
func NodeOf(value any) *yaml.Node {
	data, _ := json.Marshal(value) // the caller's types always encode
	if string(data) == "[]" {
		return nil
	}
	var document yaml.Node
	escape := func(character []byte) []byte { return fmt.Appendf(nil, `\u%04x`, bytes.Runes(character)[0]) }
	_ = yaml.Unmarshal(unprintablePattern.ReplaceAllFunc(data, escape), &document) // JSON is YAML, apart from these characters
	simplify(document.Content[0])
	return document.Content[0]
}

var unprintablePattern = regexp.MustCompile(`[\x7f-\x9f\x{fffe}\x{ffff}]`)

// simplify removes the quotes that a node does not need, and the brackets around a single value.
func simplify(n *yaml.Node) {
	for _, child := range n.Content {
		simplify(child)
	}
	switch {
	case n.Kind == yaml.SequenceNode && len(n.Content) == 1:
		*n = *n.Content[0]
	case n.Value == "true" || n.Value == "false" || n.Tag == "!!int":
		n.Style, n.Tag = 0, ""
	case n.Kind == yaml.ScalarNode:
		_ = n.Encode(n.Value) // a string always encodes
	}
}
