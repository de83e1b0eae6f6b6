package report

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/utils/ptr"

	"github.com/service-conformance/conformance/framework/spec"
	"github.com/service-conformance/conformance/internal/catalogue/checkid"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

const emptyBaselineYAML = `# Known bugs, for --expectations. Replace each reason with a link to your issue.
format: 2
deviations: []
`

// baselineFile is an expectations file that is being updated, with its YAML nodes, which hold the user's comments.
type baselineFile struct {
	entries []*baselineEntry
	run     *Experiment
	extends string

	text       []byte
	storedRun  *Experiment
	document   yaml.Node
	root, list *yaml.Node
}

type baselineEntry struct {
	fileEntry
	lines []*baselineLine
	// node is nil for a new entry. A changed entry is written anew, with the comments of its old fields above it.
	node     *yaml.Node
	comments []string
	changed  bool
	// described holds the conditions of an entry that is being converted to a list of failures.
	converting bool
	described  Expectation
}

// baselineLine is one of the failures that an entry lists.
type baselineLine struct {
	Expectation
	entry   *baselineEntry
	seenIn  []*retester
	node    *yaml.Node
	changed bool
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
	f.root, f.run, f.storedRun, f.extends = f.document.Content[0], parsed.Run, parsed.Run, parsed.Extends
	_, f.list = yamlfile.Member(f.root, "deviations")
	if f.list == nil {
		f.list = &yaml.Node{}
		f.root.Content = append(f.root.Content, yamlOf("deviations"), f.list)
	}
	if len(f.list.Content) != len(parsed.Deviations) {
		return nil, fmt.Errorf("%s: deviations must be a plain list to be updated", name)
	}
	for i, stored := range parsed.Deviations {
		e := &baselineEntry{fileEntry: stored, node: f.list.Content[i]}
		e.Own, e.Listed = true, e.Failures != nil
		_, lines := yamlfile.Member(e.node, "failures")
		for k, failure := range ptr.Deref(e.Failures, nil) {
			if lines == nil || k >= len(lines.Content) {
				return nil, fmt.Errorf("%s:%d: failures must be a plain list to be updated", name, e.Line)
			}
			l := &baselineLine{Expectation: e.expectationFor(&failure), entry: e, node: lines.Content[k]}
			l.Intermittent = failure.Intermittent
			e.lines = append(e.lines, l)
		}
		e.comments = commentsIn(e.node, lines)
		f.entries = append(f.entries, e)
	}
	return f, nil
}

func (f *baselineFile) newEntry(id spec.ID, symptom string) *baselineEntry {
	e := &baselineEntry{changed: true}
	e.Expectation = Expectation{Requirement: id, Reason: strings.TrimSuffix("Not triaged: "+symptom, ": "), Own: true, Listed: true}
	f.entries = append(f.entries, e)
	return e
}

// adopt adds a line to the entry. It does nothing if e is nil.
func (e *baselineEntry) adopt(l *baselineLine) {
	if e != nil {
		l.entry, l.Intermittent, e.lines = e, e.described.Intermittent, append(e.lines, l)
	}
}

// deviations returns what accepts the failures of the entry: its listed failures, or else the entry itself.
func (e *baselineEntry) deviations() (all []*Expectation) {
	if !e.Listed {
		return []*Expectation{&e.Expectation}
	}
	for _, l := range e.lines {
		all = append(all, new(e.expectationFor(l.listed())))
	}
	return all
}

// isDisposable reports whether the entry holds nothing that a user wrote.
func (e *baselineEntry) isDisposable() bool {
	return e.hasGeneratedReason() && len(e.comments) == 0 && e.Versions+e.ProxyMode+string(e.Class)+e.Source+e.Link+e.WaitsFor+e.Expires == ""
}

func (l *baselineLine) listed() *listedFailure {
	f := &listedFailure{Check: l.Check, Pattern: l.Pattern, Intermittent: l.Intermittent}
	if l.Requirement != l.entry.Requirement {
		f.Requirement = l.Requirement
	}
	return f
}

// encode returns the text of the file. That is the original if nothing has changed.
func (f *baselineFile) encode() ([]byte, error) {
	var nodes []*yaml.Node
	for _, e := range f.entries {
		nodes = append(nodes, e.toYAML())
	}
	sameRun := f.run == nil || ptr.Equal(f.run, f.storedRun)
	if sameRun && slices.Equal(nodes, f.list.Content) {
		return f.text, nil
	}
	f.list.Kind, f.list.Tag, f.list.Style, f.list.Value, f.list.Content = yaml.SequenceNode, "", 0, "", nodes
	if _, stored := yamlfile.Member(f.root, "run"); !sameRun && stored != nil {
		run := yamlOf(f.run)
		run.LineComment = strings.Join(commentsIn(stored, nil), " ")
		*stored = *run
	} else if !sameRun {
		f.root.Content = slices.Insert(f.root.Content, slices.Index(f.root.Content, f.list)-1, yamlOf("run"), yamlOf(f.run))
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
	if !e.changed && !slices.ContainsFunc(e.lines, func(l *baselineLine) bool { return l.changed }) {
		return e.node
	}
	x := e.Expectation
	x.Own, x.Listed, x.Line, x.Check = false, false, 0, checkid.Of(x.Check)
	node := yamlOf(x)
	node.Style, node.HeadComment = 0, strings.Join(e.comments, "\n")
	if _, blocks := yamlfile.Member(node, "blocks"); blocks != nil {
		blocks.Style = 0
	}
	if !e.Listed {
		return node
	}
	slices.SortStableFunc(e.lines, func(a, b *baselineLine) int {
		return cmp.Or(cmp.Compare(a.Check, b.Check), cmp.Compare(a.Requirement, b.Requirement), cmp.Compare(a.Observed, b.Observed), cmp.Compare(a.Field, b.Field))
	})
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, l := range e.lines {
		line := l.node
		if l.changed {
			line = yamlOf(l.listed())
			line.HeadComment = strings.Join(commentsIn(l.node, nil), "\n")
		}
		list.Content = append(list.Content, line)
	}
	node.Content = append(node.Content, yamlOf("failures"), list)
	return node
}

// commentsIn returns the comments of a node and of all nodes below it, but not of the items of the list except.
func commentsIn(n, except *yaml.Node) (all []string) {
	if n == nil {
		return nil
	}
	all = []string{n.HeadComment, n.LineComment}
	for _, child := range n.Content {
		if n != except {
			all = append(all, commentsIn(child, except)...)
		}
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
