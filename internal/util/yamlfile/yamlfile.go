// Package yamlfile reads the YAML files that users write. It never ignores part of a file: a second document, an
// unknown field and a duplicate key are errors.
package yamlfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
	k8syaml "sigs.k8s.io/yaml"
)

// MaxSize is the size limit of a file, in bytes.
const MaxSize = 1 << 20

// Parse returns the root of the file's only document, or nil if the file is empty. Empty documents may follow it.
// An error is one line that starts with name. If it concerns a later document, the first is returned with it.
func Parse(name string, data []byte) (root *yaml.Node, err error) {
	if len(data) > MaxSize {
		return nil, fmt.Errorf("%s: larger than the limit of %d MiB", name, MaxSize>>20)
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
		default:
			return root, fmt.Errorf("%s:%d: a second YAML document starts here; remove the --- line and merge the two", name, document.Line)
		}
	}
}

// Unmarshal decodes the file's only document into a value with JSON field tags.
func Unmarshal(name string, data []byte, into any) error {
	root, err := Parse(name, data)
	if err != nil {
		return err
	}
	if err := k8syaml.UnmarshalStrict(data, into); err != nil {
		text := libraryPrefix.ReplaceAllString(strings.Join(strings.Fields(err.Error()), " "), "")
		return fmt.Errorf("%s: %s", name, wrongType.ReplaceAllString(text, "$2 has the wrong type: found $1, expected $3"))
	}
	if root != nil {
		keepText(root, reflect.ValueOf(into))
	}
	return nil
}

var (
	libraryPrefix = regexp.MustCompile(`^.*?(json|yaml): (unmarshal errors: )?`)
	wrongType     = regexp.MustCompile(`cannot unmarshal (.+) into Go struct field \w*\.(\S+) of type (\S+)`)
	tabIndent     = regexp.MustCompile(`(?m)^ *\t`)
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
	case tabIndent.Match(data):
		text += "; indent with spaces, not tabs"
	case strings.Contains(text, "cannot start any token"):
		text += "; quote a value that starts with @, % or `"
	}
	return fmt.Errorf("%s:%s: %s", name, line, text)
}
