package yamlfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// Encode writes a node in the style of Kubernetes manifests.
func Encode(n *yaml.Node) ([]byte, error) {
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	encoder.CompactSeqIndent()
	err := errors.Join(encoder.Encode(n), encoder.Close())
	return out.Bytes(), err
}

// EditList edits the list under the top-level key keyName, and preserves all other lines. replacements maps an item's index to the items that replace
// it. newItems are added to the list. It returns nil if the file's formatting prevents the edit. The caller should verify the result.
func EditList(data []byte, keyName string, replacements map[int][]*yaml.Node, newItems []*yaml.Node) []byte {
	root, err := Parse("", data)
	if err != nil || root == nil || !utf8.Valid(data) || unsupportedLineBreakPattern.Match(data) {
		return nil
	}
	text, hasBOM := strings.CutPrefix(string(data), byteOrderMark)
	e := lineEditor{newline: "\n", indent: root.Column - 1}
	if strings.Contains(text, "\r\n") {
		e.newline = "\r\n"
	}
	if !strings.HasSuffix(text, "\n") {
		text += e.newline
	}
	e.lines = strings.SplitAfter(text, "\n")
	key, list := Member(root, keyName)
	switch inFlow := root.Style&yaml.FlowStyle != 0; {
	case inFlow || key != nil && list.Style&yaml.FlowStyle != 0 && len(list.Content) > 0:
		if key == nil || len(replacements) > 0 {
			return nil
		}
		e.prependInFlow(list, newItems)
	case key == nil:
		e.lines[e.endOfNode(root.Line-1, len(e.lines))-1] += strings.Repeat(" ", e.indent) + keyName + ":" + e.newline + e.renderItems(newItems)
	case len(list.Content) == 0:
		at := min(list.Line, len(e.lines)) - 1
		e.lines[at] = emptyValuePattern.ReplaceAllString(e.lines[at], "$1") + e.renderItems(newItems)
	default:
		limit := len(e.lines)
		if next := slices.Index(root.Content, key) + 2; next < len(root.Content) {
			limit = root.Content[next].Line - 1
		}
		e.editBlock(list, limit, replacements, newItems)
	}
	if hasBOM {
		e.lines[0] = byteOrderMark + e.lines[0]
	}
	return []byte(strings.Join(e.lines, ""))
}

// SetMember sets the top-level key keyName to value, and preserves all other lines. A new key is inserted above the key nextKey. It returns nil
// if the file's formatting prevents the edit. The caller should verify the result.
func SetMember(data []byte, keyName string, value *yaml.Node, nextKey string) []byte {
	root, err := Parse("", data)
	if err != nil || root == nil || root.Style&yaml.FlowStyle != 0 || !utf8.Valid(data) || unsupportedLineBreakPattern.Match(data) {
		return nil
	}
	member, err := Encode(&yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: keyName}, value}})
	key, old := Member(root, keyName)
	next, _ := Member(root, nextKey)
	if err != nil || key == nil && next == nil {
		return nil
	}
	text, hasBOM := strings.CutPrefix(string(data), byteOrderMark)
	e := lineEditor{lines: strings.SplitAfter(text, "\n"), newline: "\n", indent: root.Column - 1}
	if strings.Contains(text, "\r\n") {
		e.newline = "\r\n"
	}
	added := ""
	for line := range strings.Lines(string(member)) {
		added += strings.Repeat(" ", e.indent) + strings.TrimSuffix(line, "\n") + e.newline
	}
	if key == nil {
		e.lines = slices.Insert(e.lines, next.Line-1, added)
	} else {
		limit := len(e.lines)
		if i := slices.Index(root.Content, key) + 2; i < len(root.Content) {
			limit = root.Content[i].Line - 1
		}
		start, end := key.Line-1, e.endOfNode(key.Line-1, limit)
		comments := e.lostComments(&yaml.Node{Content: []*yaml.Node{key, old}}, e.lines[start:end], added)
		e.lines = slices.Replace(e.lines, start, end, comments+added)
	}
	if hasBOM {
		e.lines[0] = byteOrderMark + e.lines[0]
	}
	return []byte(strings.Join(e.lines, ""))
}

const byteOrderMark = "\ufeff"

var (
	unsupportedLineBreakPattern = regexp.MustCompile("\r([^\n]|$)|[\u0085\u2028\u2029]")
	emptyValuePattern           = regexp.MustCompile(`^([^#]*?)[ \t]*(\[\s*\]|~|null)`)
	documentEndPattern          = regexp.MustCompile(`^(---|\.\.\.)\s`)
)

type lineEditor struct {
	lines   []string
	newline string
	// indent is the column of the list's dashes.
	indent int
}

// editBlock edits a block-style list, which ends before the line at index limit.
func (e *lineEditor) editBlock(list *yaml.Node, limit int, replacements map[int][]*yaml.Node, added []*yaml.Node) {
	for i, item := range slices.Backward(list.Content) {
		start := min(item.Line, len(e.lines)) - 1
		for start > 0 && !strings.HasPrefix(strings.TrimSpace(e.lines[start]), "-") {
			start--
		}
		e.indent = indentOf(e.lines[start])
		end := e.endOfNode(start, limit)
		if successors, ok := replacements[i]; ok {
			text := e.renderItems(successors)
			text = e.lostComments(item, e.lines[start:end], text) + text
			clear(e.lines[start:end])
			e.lines[start] = text
		}
		limit = start
		if i == len(list.Content)-1 {
			e.lines[end-1] += e.renderItems(added)
		}
	}
}

// endOfNode returns the index after the last line of the node that begins at start, excluding trailing blank lines and comments.
func (e *lineEditor) endOfNode(start, limit int) int {
	end := start + 1
	for i := end; i < limit && !documentEndPattern.MatchString(e.lines[i]); i++ {
		if text := strings.TrimSpace(e.lines[i]); text != "" && (text[0] != '#' || indentOf(e.lines[i]) > e.indent) {
			end = i + 1
		}
	}
	return end
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " ")) }

// lostComments returns the YAML comments that would be lost if the text replacement took the place of item, one comment per line.
// It looks for comments in the nodes of item, and in lines, which is the source text of item.
func (e *lineEditor) lostComments(item *yaml.Node, lines []string, replacement string) string {
	var out strings.Builder
	for _, comment := range append(slices.Clone(lines), item.LineComment) {
		comment = strings.TrimSpace(comment)
		if strings.HasPrefix(comment, "#") && !strings.Contains(replacement, comment) {
			out.WriteString(strings.Repeat(" ", e.indent) + comment + e.newline)
		}
	}
	for _, child := range item.Content {
		out.WriteString(e.lostComments(child, nil, replacement))
	}
	return out.String()
}

func (e *lineEditor) renderItems(items []*yaml.Node) string {
	if len(items) == 0 {
		return ""
	}
	data, _ := Encode(withoutCommentLines(&yaml.Node{Kind: yaml.SequenceNode, Content: items})) // ignore the error, because the caller verifies the result
	var out strings.Builder
	for line := range strings.Lines(string(data)) {
		out.WriteString(strings.Repeat(" ", e.indent) + strings.TrimSuffix(line, "\n") + e.newline)
	}
	return out.String()
}

func withoutCommentLines(n *yaml.Node) *yaml.Node {
	out := *n
	out.HeadComment, out.FootComment, out.Content = "", "", nil
	for _, child := range n.Content {
		out.Content = append(out.Content, withoutCommentLines(child))
	}
	return &out
}

// prependInFlow adds items, encoded as JSON, to the start of a [flow-style] list. It cannot append, because the parser does not report where a list ends.
func (e *lineEditor) prependInFlow(list *yaml.Node, added []*yaml.Node) {
	var items []string
	for _, n := range added {
		var value any
		_ = n.Decode(&value) // ignore the error, because the caller verifies the edited file
		data, _ := json.Marshal(value)
		items = append(items, e.newline+"    "+string(data))
	}
	if len(list.Content) > 0 {
		items = append(items, "")
	}
	line := []rune(e.lines[list.Line-1])
	at := min(list.Column, len(line))
	e.lines[list.Line-1] = string(line[:at]) + strings.Join(items, ",") + string(line[at:])
}
