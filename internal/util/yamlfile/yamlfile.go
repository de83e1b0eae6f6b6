// Package yamlfile reads the YAML files that users write. It never ignores part of a file: a second document, an
// unknown field and a duplicate key are errors. Parse rejects a file that exceeds a limit, so decoding what it accepts
// takes little time and memory.
package yamlfile

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
	k8syaml "sigs.k8s.io/yaml"
)

// Parse returns the root of the file's only document, or nil if the file is empty. Empty documents may follow it.
// An error is one line that starts with name. If the error is in a later document, Parse also returns the first document.
func Parse(name string, data []byte) (root *yaml.Node, err error) {
	if err := checkSize(name, data); err != nil {
		return nil, err
	}
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	for first := true; ; first = false {
		var document yaml.Node
		switch err := decoder.Decode(&document); {
		case errors.Is(err, io.EOF):
			return root, nil
		case err != nil:
			return root, syntaxError(name, data, err)
		case len(document.Content) == 0 || document.Content[0].Tag == "!!null":
		case first:
			root = document.Content[0]
			limits := limitChecker{fileName: name, bytesLeft: MaxSize - len(data)}
			if err := cmp.Or(limits.check(root, nil, 0), checkDuplicateKeys(name, root)); err != nil {
				return nil, err
			}
		default:
			return root, fmt.Errorf("%s:%d: a second YAML document starts here; remove the --- line and merge the two", name, document.Line)
		}
	}
}

// Unmarshal decodes the file's only document into a value with JSON field tags.
func Unmarshal(name string, data []byte, into any) error {
	_, _, err := Decode(name, data, into)
	return err
}

// Decode is like Unmarshal, but also returns the document's root node. It warns about each struct field, other than a list, that has no value, and
// about each field that is given twice by keys that differ only in case.
func Decode(name string, data []byte, into any) (root *yaml.Node, warnings []string, err error) {
	if root, err = Parse(name, data); err != nil || root == nil {
		return nil, nil, err
	}
	if hasMergeKey(root) {
		if err = root.Decode(new(any)); err == nil { // decoding validates the merges
			root = expandAliases(root)
			data, err = yaml.Marshal(root)
		}
	}
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %s", name, trimLibraryPrefix(err))
	}
	err = k8syaml.UnmarshalStrict(data, into)
	l := errorLocator{fileName: name, decodeValues: err != nil, visitedNodeTypePairs: map[[2]any]bool{}}
	if located := l.visit(root, reflect.TypeOf(into), "the file"); err != nil {
		return nil, nil, cmp.Or(located, fmt.Errorf("%s: %s", name, trimLibraryPrefix(err)))
	}
	restoreStrings(root, reflect.ValueOf(into))
	return root, l.warnings, nil
}

// Member returns the key and value nodes for name in a mapping, or nil if it is absent. Like Decode, it ignores case.
func Member(mapping *yaml.Node, name string) (key, value *yaml.Node) {
	for i := 0; mapping != nil && i+1 < len(mapping.Content); i += 2 {
		if strings.EqualFold(mapping.Content[i].Value, name) {
			return mapping.Content[i], mapping.Content[i+1]
		}
	}
	return nil, nil
}

func collapseWhitespace(text string) string { return strings.Join(strings.Fields(text), " ") }

func trimLibraryPrefix(err error) string {
	return libraryPrefixPattern.ReplaceAllString(collapseWhitespace(err.Error()), "")
}

var (
	libraryPrefixPattern = regexp.MustCompile(`^.*?(json|yaml): (unmarshal errors: )?`)
	tabIndentPattern     = regexp.MustCompile(`(?m)^ *\t`)
)

func syntaxError(name string, data []byte, err error) error {
	line, text := "1", strings.TrimPrefix(err.Error(), "yaml: ")
	if rest, ok := strings.CutPrefix(text, "line "); ok {
		line, text, _ = strings.Cut(rest, ": ")
	}
	switch {
	case strings.Contains(text, "UTF-8"), strings.Contains(text, "control characters"):
		text += "; save the file as UTF-8 text"
	case bytes.Contains(data, []byte(":\u00a0")):
		text += "; replace the non-breaking space after a colon with a plain space"
	case bytes.HasPrefix(data, []byte("```")):
		text += "; remove the Markdown code fence"
	case tabIndentPattern.Match(data):
		text += "; indent with spaces, not tabs"
	case strings.Contains(text, "cannot start any token"):
		text += "; quote a value that starts with @, % or `"
	}
	return fmt.Errorf("%s:%s: %s", name, line, text)
}
