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
	originalText   []byte
	existed        bool
	document       yaml.Node
	deviationsNode *yaml.Node
	// originalEntries and entryNodes hold the entries as they were read, before any update.
	originalEntries []Expectation
	entryNodes      []*yaml.Node
}

func openBaseline(name string, data []byte) (f *baselineFile, err error) {
	f = &baselineFile{originalText: data, existed: len(data) > 0}
	if root, err := yamlfile.Parse(name, data); err == nil && root == nil { // the file is empty or has only comments
		f.originalText = bytes.TrimLeft(slices.Concat(data, []byte("\n"+emptyBaselineYAML)), "\n")
	}
	if f.Expectations, err = parseExpectations(name, f.originalText); err != nil {
		return nil, err
	}
	if err := yaml.Unmarshal(f.originalText, &f.document); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	root := cmp.Or(cmp.Or(f.document.Content...), &yaml.Node{})
	_, f.deviationsNode = yamlfile.Member(root, "deviations")
	if f.deviationsNode == nil {
		f.deviationsNode = &yaml.Node{}
		root.Content = append(root.Content, yamlStringNode("deviations"), f.deviationsNode)
	}
	if root.Kind != yaml.MappingNode || len(f.deviationsNode.Content) != len(f.Deviations) {
		return nil, fmt.Errorf("%s: deviations must be a plain list to be updated", name)
	}
	f.originalEntries, f.entryNodes = slices.Clone(f.Deviations), f.deviationsNode.Content
	return f, nil
}

// encode returns the file's text with the given entries. It edits only the changed lines if it can, and otherwise sets reformatted.
func (f *baselineFile) encode(entries []baselineEntry) (text []byte, reformatted bool, err error) {
	var nodes []*yaml.Node
	byPlace := map[int][]*yaml.Node{}
	for _, e := range entries {
		nodes, byPlace[e.fileIndex] = append(nodes, e.node), append(byPlace[e.fileIndex], e.node)
	}
	if slices.Equal(nodes, f.deviationsNode.Content) {
		return f.originalText, false, nil
	}
	replaced := map[int][]*yaml.Node{}
	for i := range f.deviationsNode.Content {
		if !slices.Equal(byPlace[i], f.deviationsNode.Content[i:i+1]) {
			replaced[i] = byPlace[i]
		}
	}
	text = yamlfile.EditList(f.originalText, "deviations", replaced, byPlace[newEntryIndex])
	if f.verifyParsesTo(text, entries) == nil {
		return text, false, nil
	}
	f.deviationsNode.Kind, f.deviationsNode.Tag, f.deviationsNode.Style, f.deviationsNode.Value, f.deviationsNode.Content = yaml.SequenceNode, "", 0, "", nodes
	if text, err = yamlfile.Encode(&f.document); err == nil {
		err = f.verifyParsesTo(text, entries)
	}
	if err != nil {
		return nil, false, fmt.Errorf("%w; if the file has YAML anchors, write their values out and try again", err)
	}
	return text, true, nil
}

// verifyParsesTo returns an error unless text parses to exactly these entries, in any order.
func (f *baselineFile) verifyParsesTo(text []byte, entries []baselineEntry) error {
	read, err := parseExpectations("the updated file", text)
	if err != nil {
		return err
	}
	var got, want []string
	key := func(x Expectation) string {
		x.Own, x.Reason = false, strings.TrimSpace(x.Reason)
		return string(asJSON(x))
	}
	for _, x := range read.Deviations {
		got = append(got, key(x))
	}
	for _, e := range entries {
		if e.fileIndex != newEntryIndex && e.node == f.entryNodes[e.fileIndex] {
			e.Expectation = f.originalEntries[e.fileIndex]
		}
		want = append(want, key(e.Expectation))
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) || read.Extends != f.Extends {
		return errors.New("the update would change the meaning of an entry")
	}
	return nil
}

// newEntryIndex is the baselineEntry.fileIndex of a new entry, which is appended to the file.
const newEntryIndex = -1

type baselineEntry struct {
	Expectation
	node *yaml.Node
	// fileIndex is the index in the file of this entry, or of the entry that it replaces.
	fileIndex int
}

func (f *baselineFile) entry(i int) baselineEntry {
	return baselineEntry{f.Deviations[i], f.entryNodes[i], i}
}

func newBaselineEntry(b bug.Bug) baselineEntry {
	node := &yaml.Node{Content: []*yaml.Node{yamlStringNode("reason"), yamlStringNode(failedInBaselineReason)}}
	return baselineEntry{Expectation{Reason: failedInBaselineReason}, node, newEntryIndex}.withBug(b, false)
}

func (e *baselineEntry) markIntermittent() {
	e.Intermittent = true
	e.node.Content = append(e.node.Content, yamlStringNode("intermittent"), &yaml.Node{Kind: yaml.ScalarNode, Value: "true"})
}

// isUnedited reports whether the entry is still as it was generated: it has the default reason and no field that a user added.
func (e baselineEntry) isUnedited() bool {
	return (e.Reason == failedInBaselineReason || e.Reason == blockedInBaselineReason) && e.Versions+e.ProxyMode+string(e.Class)+e.Source+e.Link+e.WaitsFor+e.Expires == ""
}

// withBug returns a copy of the entry that describes the bug b. It keeps the other fields, such as the reason.
func (e baselineEntry) withBug(b bug.Bug, withComments bool) baselineEntry {
	old, replaced := cmp.Or(e.node.Alias, e.node), []string{"also"}
	if e.hasLegacyFormat() {
		replaced = []string{"check", "symptom", "cases", "inconclusive", "intermittent"}
		e.Check, e.Symptom, e.Cases, e.Inconclusive, e.Intermittent = "", "", nil, false, false
	}
	var document yaml.Node
	_ = yaml.Unmarshal(asJSON(b), &document) // parse the JSON as YAML, which keeps the order of the fields
	e.Requirement, e.Pattern, e.node = b.Requirement, b.Pattern, document.Content[0]
	applyPlainYAMLStyle(e.node)
	e.node.Style = 0
	for pair := range slices.Chunk(e.node.Content, 2) {
		replaced = append(replaced, pair[0].Value)
	}
	if withComments {
		e.moveCommentsFrom(&yaml.Node{HeadComment: old.HeadComment, LineComment: old.LineComment, FootComment: old.FootComment})
	}
	for pair := range slices.Chunk(old.Content, 2) {
		if !slices.Contains(replaced, strings.ToLower(pair[0].Value)) {
			e.node.Content = append(e.node.Content, pair...)
		} else if withComments {
			e.moveCommentsFrom(pair...)
		}
	}
	return e
}

// moveCommentsFrom adds the YAML comments of the given nodes, which are being removed, to the comment above the entry.
func (e baselineEntry) moveCommentsFrom(nodes ...*yaml.Node) {
	for _, n := range nodes {
		for _, comment := range []string{n.HeadComment, n.LineComment, n.FootComment} {
			e.node.HeadComment = strings.TrimSpace(e.node.HeadComment + "\n" + comment)
		}
		e.moveCommentsFrom(n.Content...)
	}
}

// applyPlainYAMLStyle converts nodes parsed from JSON to plain YAML style: no quotes, no brackets around one value, and long lists line by line.
func applyPlainYAMLStyle(n *yaml.Node) {
	width := 0
	for _, child := range n.Content {
		applyPlainYAMLStyle(child)
		width += len(child.Value) + 2
	}
	switch {
	case n.Kind == yaml.SequenceNode && len(n.Content) == 1:
		*n = *n.Content[0]
	case n.Value == "true" || n.Value == "false" || n.Tag == "!!int":
		n.Style, n.Tag = 0, ""
	case n.Kind == yaml.ScalarNode:
		*n = *yamlStringNode(n.Value)
	case width > 110:
		n.Style = 0
	}
}

// yamlStringNode returns a YAML node for value. The value is quoted only if it would otherwise not be parsed as this string.
func yamlStringNode(value string) *yaml.Node {
	var n yaml.Node
	_ = n.Encode(value) // a string always encodes
	return &n
}
