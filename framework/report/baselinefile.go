package report

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/service-conformance/conformance/internal/result/bug"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// baselineFile is an expectations file with its YAML nodes, which hold the user's comments.
type baselineFile struct {
	Expectations
	original []byte
	existed  bool
	document yaml.Node
	list     *yaml.Node
}

func openBaseline(name string, data []byte) (f *baselineFile, err error) {
	f = &baselineFile{original: data, existed: len(data) > 0}
	if root, err := yamlfile.Parse(name, data); err == nil && root == nil { // it has comments at most
		f.original = bytes.TrimLeft(slices.Concat(data, []byte("\n"+emptyBaseline)), "\n")
	}
	if f.Expectations, err = parseExpectations(name, f.original); err != nil {
		return nil, err
	}
	if err := yaml.Unmarshal(f.original, &f.document); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	root := cmp.Or(cmp.Or(f.document.Content...), &yaml.Node{})
	for pair := range slices.Chunk(root.Content, 2) {
		if strings.EqualFold(pair[0].Value, "deviations") {
			f.list = pair[1]
		}
	}
	if f.list == nil {
		f.list = &yaml.Node{}
		root.Content = append(root.Content, yamlText("deviations"), f.list)
	}
	if root.Kind != yaml.MappingNode || len(f.list.Content) != len(f.Deviations) {
		return nil, fmt.Errorf("%s: deviations must be a plain list to be updated", name)
	}
	return f, nil
}

// encode returns the file with other entries. If they are the same, so are its bytes.
func (f *baselineFile) encode(entries []baselineEntry) ([]byte, error) {
	var nodes []*yaml.Node
	for _, e := range entries {
		nodes = append(nodes, e.node)
	}
	if slices.Equal(nodes, f.list.Content) {
		return f.original, nil
	}
	f.list.Kind, f.list.Tag, f.list.Style, f.list.Value, f.list.Content = yaml.SequenceNode, "", 0, "", nodes
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	if err := errors.Join(encoder.Encode(&f.document), encoder.Close()); err != nil {
		return nil, err
	}
	if _, err := parseExpectations("the updated file", out.Bytes()); err != nil {
		return nil, fmt.Errorf("%w; if the file has YAML anchors, write their values out and try again", err)
	}
	return out.Bytes(), nil
}

type baselineEntry struct {
	Expectation
	node *yaml.Node
}

func (f *baselineFile) entry(i int) baselineEntry {
	return baselineEntry{f.Deviations[i], f.list.Content[i]}
}

func newBaselineEntry(b bug.Bug) baselineEntry {
	node := &yaml.Node{Content: []*yaml.Node{yamlText("reason"), yamlText(failedInBaseline)}}
	return baselineEntry{Expectation{Reason: failedInBaseline}, node}.describing(b, false)
}

// unedited reports whether the entry has no field that a user wrote.
func (e baselineEntry) unedited() bool {
	return (e.Reason == failedInBaseline || e.Reason == blockedInBaseline) && e.Versions+e.ProxyMode+string(e.Class)+e.Source+e.Link+e.WaitsFor+e.Expires == ""
}

// describing returns the entry with the description of a bug in place of its own.
func (e baselineEntry) describing(b bug.Bug, withComments bool) baselineEntry {
	old, replaced := cmp.Or(e.node.Alias, e.node), []string{}
	if e.legacy() {
		replaced = []string{"check", "symptom", "cases", "inconclusive", "intermittent"}
		e.Check, e.Symptom, e.Cases, e.Inconclusive, e.Intermittent = "", "", nil, false, false
	}
	var document yaml.Node
	_ = yaml.Unmarshal(asJSON(b), &document) // JSON is YAML, and keeps the order of the fields
	e.Requirement, e.Pattern, e.node = b.Requirement, b.Pattern, document.Content[0]
	restyle(e.node)
	e.node.Style = 0
	for pair := range slices.Chunk(e.node.Content, 2) {
		replaced = append(replaced, pair[0].Value)
	}
	if withComments {
		e.takeComments(&yaml.Node{HeadComment: old.HeadComment, LineComment: old.LineComment, FootComment: old.FootComment})
	}
	for pair := range slices.Chunk(old.Content, 2) {
		if !slices.Contains(replaced, strings.ToLower(pair[0].Value)) {
			e.node.Content = append(e.node.Content, pair...)
		} else if withComments {
			e.takeComments(pair...)
		}
	}
	return e
}

// takeComments puts the comments of nodes that are dropped above the entry.
func (e baselineEntry) takeComments(nodes ...*yaml.Node) {
	for _, n := range nodes {
		for _, comment := range []string{n.HeadComment, n.LineComment, n.FootComment} {
			e.node.HeadComment = strings.TrimSpace(e.node.HeadComment + "\n" + comment)
		}
		e.takeComments(n.Content...)
	}
}

// restyle writes what came from JSON as a person would: without quotes, one value without brackets, and a long list line by line.
func restyle(n *yaml.Node) {
	width := 0
	for _, child := range n.Content {
		restyle(child)
		width += len(child.Value) + 2
	}
	switch {
	case n.Kind == yaml.SequenceNode && len(n.Content) == 1:
		*n = *n.Content[0]
	case n.Value == "true" || n.Value == "false":
		n.Style, n.Tag = 0, ""
	case n.Kind == yaml.ScalarNode:
		*n = *yamlText(n.Value)
	case width > 110:
		n.Style = 0
	}
}

// yamlText quotes a string only if it would be read as something else.
func yamlText(value string) *yaml.Node {
	var n yaml.Node
	_ = n.Encode(value) // a string always encodes
	return &n
}
