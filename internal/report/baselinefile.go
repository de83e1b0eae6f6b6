package report

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

const emptyBaselineYAML = `# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 3
deviations: []
`

// baselineFile is an expectations file that is being updated, with its YAML nodes, which hold the user's comments.
type baselineFile struct {
	entries []*baselineEntry
	extends string
	// seed and catalogue are those of the run that the file was made from.
	seed      int64
	catalogue int

	text       []byte
	stored     expectationsFile
	document   yaml.Node
	root, list *yaml.Node
}

type baselineEntry struct {
	Expectation
	// node is nil for a new entry. A changed entry is written anew, with the comments of its old fields above it.
	node     *yaml.Node
	comments []string
	// added is set if this update wrote the conditions of the entry.
	changed, added bool
}

func openBaseline(name string, data []byte) (*baselineFile, error) {
	f := &baselineFile{text: data}
	if root, err := yamlfile.Parse(name, data); err == nil && root == nil { // the file is empty or has only comments
		f.text = bytes.TrimLeft(slices.Concat(data, []byte("\n"+emptyBaselineYAML)), "\n")
	}
	parsed, err := parseExpectations(name, f.text)
	if err = cmp.Or(err, yaml.Unmarshal(f.text, &f.document)); err != nil {
		return nil, err
	}
	f.root, f.stored = f.document.Content[0], parsed
	f.extends, f.seed, f.catalogue = parsed.Extends, parsed.Seed, parsed.Catalogue
	_, f.list = yamlfile.Member(f.root, "deviations")
	if f.list == nil {
		f.list = &yaml.Node{}
		f.root.Content = append(f.root.Content, yamlOf("deviations"), f.list)
	}
	if len(f.list.Content) != len(parsed.Deviations) {
		return nil, fmt.Errorf("%s: deviations must be a plain list to be updated", name)
	}
	for i, stored := range parsed.Deviations {
		stored.Own = true
		comments := commentsIn(f.list.Content[i])
		for _, x := range stored.migrated() {
			changed := stored.isEarlier() && !x.acceptsNothing()
			f.entries = append(f.entries, &baselineEntry{Expectation: x, node: f.list.Content[i], comments: comments, changed: changed})
			comments = nil
		}
	}
	return f, nil
}

// set gives a top-level field a value, and keeps its comments. A new field goes before the list of entries.
func (f *baselineFile) set(field string, value any) {
	if _, node := yamlfile.Member(f.root, field); node != nil {
		node.Kind, node.Tag, node.Style, node.Value, node.Content = yaml.ScalarNode, "", 0, fmt.Sprint(value), nil
		return
	}
	f.root.Content = slices.Insert(f.root.Content, slices.Index(f.root.Content, f.list)-1, yamlOf(field), yamlOf(value))
}

// encode returns the text of the file. That is the original if nothing has changed.
func (f *baselineFile) encode() ([]byte, error) {
	var nodes []*yaml.Node
	for _, e := range f.entries {
		nodes = append(nodes, e.toYAML())
	}
	if slices.Equal(nodes, f.list.Content) && (f.stored.Catalogue == 0 || f.stored.Catalogue == f.catalogue) {
		return f.text, nil
	}
	f.list.Kind, f.list.Tag, f.list.Style, f.list.Value, f.list.Content = yaml.SequenceNode, "", 0, "", nodes
	if key, run := yamlfile.Member(f.root, earlierRunField); key != nil {
		comments := slices.Concat([]string{f.document.HeadComment}, commentsIn(key), commentsIn(run))
		f.document.HeadComment = strings.TrimSpace(strings.Join(comments, "\n"))
		f.root.Content = slices.DeleteFunc(f.root.Content, func(n *yaml.Node) bool { return n == key || n == run })
	}
	if f.stored.Format != 0 {
		f.set("format", expectationsFormat)
	}
	if f.seed != 0 {
		f.set("seed", f.seed)
	}
	if f.catalogue != 0 {
		f.set("catalogue", f.catalogue)
	}
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	err := errors.Join(encoder.Encode(&f.document), encoder.Close())
	if err == nil {
		_, err = parseExpectations("the updated file", text.Bytes())
	}
	if err != nil {
		return nil, fmt.Errorf("%w; if the file has YAML anchors, write their values out and try again", err)
	}
	return text.Bytes(), nil
}

func (e *baselineEntry) toYAML() *yaml.Node {
	if !e.changed {
		return e.node
	}
	x := e.Expectation
	x.Own, x.Line, x.Check, x.Checks = false, 0, checkid.Of(x.Check), ""
	node := yamlOf(x)
	node.Style, node.HeadComment = 0, strings.Join(e.comments, "\n")
	if e.Checks != "" { // one to a line, so that a change is easy to review
		checks := &yaml.Node{Kind: yaml.SequenceNode}
		for _, id := range e.Checks.List() {
			checks.Content = append(checks.Content, yamlOf(id))
		}
		node.Content = append(node.Content, yamlOf("checks"), checks)
	}
	return node
}

// commentsIn returns the comments of a node and of all nodes below it.
func commentsIn(n *yaml.Node) []string {
	all := []string{n.HeadComment, n.LineComment}
	for _, child := range n.Content {
		all = append(all, commentsIn(child)...)
	}
	return slices.DeleteFunc(append(all, n.FootComment), func(comment string) bool { return comment == "" })
}

// yamlOf returns a value as YAML on one line, with its fields in the order of their declaration.
func yamlOf(value any) *yaml.Node {
	var document yaml.Node
	_ = yaml.Unmarshal(asJSON(value), &document) // JSON is YAML
	simplifyYAML(document.Content[0])
	return document.Content[0]
}

// simplifyYAML removes the quotes that a node does not need, and the brackets around a single value.
func simplifyYAML(n *yaml.Node) {
	for _, child := range n.Content {
		simplifyYAML(child)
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
