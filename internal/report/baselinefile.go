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
	"github.com/service-conformance/conformance/internal/result/bug"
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
	// seed, without and catalogue are those of Expectations.
	seed      int64
	without   bug.Set
	catalogue int

	text       []byte
	stored     expectationsFile
	document   yaml.Node
	root, list *yaml.Node
}

type baselineEntry struct {
	Expectation
	// node is nil for a new entry. One of an earlier format is written anew, with the comments of its old fields above it.
	node     *yaml.Node
	comments []string
	// added is set if this update wrote the conditions of the entry.
	changed, added, earlier bool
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
	f.extends, f.seed, f.without, f.catalogue = parsed.Extends, parsed.Seed, parsed.Without, parsed.Catalogue
	_, f.list = yamlfile.Member(f.root, "deviations")
	if f.list == nil {
		f.list = &yaml.Node{}
		f.root.Content = append(f.root.Content, yamlfile.NodeOf("deviations"), f.list)
	}
	if len(f.list.Content) != len(parsed.Deviations) {
		return nil, fmt.Errorf("%s: deviations must be a plain list to be updated", name)
	}
	for i, stored := range parsed.Deviations {
		stored.Own = true
		var comments []string
		if stored.isEarlier() {
			comments = yamlfile.CommentsIn(f.list.Content[i])
		}
		for _, x := range stored.migrated() {
			changed := stored.isEarlier() && !x.acceptsNothing()
			f.entries = append(f.entries, &baselineEntry{Expectation: x, node: f.list.Content[i], comments: comments, changed: changed, earlier: stored.isEarlier()})
			comments = nil
		}
	}
	return f, nil
}

// encode returns the text of the file. That is the original if nothing has changed.
func (f *baselineFile) encode() ([]byte, error) {
	var nodes []*yaml.Node
	changed := f.stored.Catalogue != 0 && f.stored.Catalogue != f.catalogue
	for _, e := range f.entries {
		nodes, changed = append(nodes, e.toYAML()), changed || e.changed
	}
	if !changed && slices.Equal(nodes, f.list.Content) {
		return f.text, nil
	}
	removed := slices.DeleteFunc(slices.Clone(f.list.Content), func(n *yaml.Node) bool { return slices.Contains(nodes, n) })
	yamlfile.SetField(f.root, "deviations", &yaml.Node{Kind: yaml.SequenceNode, Content: nodes})
	if key, run := yamlfile.Member(f.root, earlierRunField); key != nil {
		comments := slices.Concat([]string{f.document.HeadComment}, yamlfile.CommentsIn(key), yamlfile.CommentsIn(run))
		f.document.HeadComment = strings.TrimSpace(strings.Join(comments, "\n"))
		f.root.Content = slices.DeleteFunc(f.root.Content, func(n *yaml.Node) bool { return n == key || n == run })
	}
	if f.stored.Format != 0 {
		yamlfile.SetField(f.root, "format", yamlfile.NodeOf(expectationsFormat))
	}
	if f.seed != 0 {
		yamlfile.SetField(f.root, "seed", yamlfile.NodeOf(f.seed))
		yamlfile.SetField(f.root, "without", yamlfile.NodeOf(f.without))
	}
	if f.catalogue != 0 {
		yamlfile.SetField(f.root, "catalogue", yamlfile.NodeOf(f.catalogue))
	}
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	err := errors.Join(encoder.Encode(&f.document), encoder.Close())
	updated := yamlfile.RestoreComments(f.text, text.Bytes(), removed)
	if err == nil {
		_, err = parseExpectations("the updated file", updated)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; if the file has YAML anchors, write their values out and try again", err)
	}
	if bytes.Contains(f.text, []byte("\r\n")) {
		return bytes.ReplaceAll(updated, []byte("\n"), []byte("\r\n")), nil
	}
	return updated, nil
}

// toYAML returns the node of the entry. An entry of the file keeps its node, where an update changes only the fields checks and also.
func (e *baselineEntry) toYAML() *yaml.Node {
	if !e.changed {
		return e.node
	}
	node := e.node
	if node == nil || e.earlier || node.Kind != yaml.MappingNode {
		x := e.Expectation
		x.Own, x.Line, x.Check, x.Checks = false, 0, checkid.Of(x.Check), ""
		node = yamlfile.NodeOf(x)
		node.Style, node.HeadComment = 0, strings.Join(e.comments, "\n")
		if e.Checks != "" {
			node.Content = append(node.Content, yamlfile.NodeOf("checks"), &yaml.Node{})
		}
	}
	yamlfile.SetField(node, "also", yamlfile.NodeOf(e.Also))
	if _, old := yamlfile.Member(node, "checks"); old != nil {
		var checks []*yaml.Node // one to a line, so that a change is easy to review
		for _, id := range e.Checks.List() {
			checks = append(checks, yamlfile.NodeOf(id))
			if i := slices.IndexFunc(old.Content, func(n *yaml.Node) bool { return n.Value == id }); i >= 0 {
				checks[len(checks)-1] = old.Content[i]
			}
		}
		yamlfile.SetField(node, "checks", &yaml.Node{Kind: yaml.SequenceNode, Content: checks})
	}
	return node
}
