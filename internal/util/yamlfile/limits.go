package yamlfile

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"go.yaml.in/yaml/v3"
)

const (
	// MaxSize is the size limit of a file in bytes. An alias counts as the size of the value that it refers to.
	MaxSize = 1 << 20
	// maxKeys limits the keys of one mapping, because the decoder takes quadratic time to look for duplicates.
	maxKeys = 1000
	// maxItems limits the length of one list. It is high enough that a user's list of expected failures reaches MaxSize first.
	maxItems = 30_000
	maxDepth = 100
)

// ErrLimit is wrapped by the error for a file that exceeds a limit.
var ErrLimit = errors.New("the limit")

// ReadFile returns the content of a file. It stops reading at MaxSize, so the file may be a pipe or a device.
func ReadFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return Read(path, file)
}

// Read is like ReadFile, but reads from file. name is used in errors.
func Read(name string, file io.Reader) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(file, MaxSize+1))
	if err != nil {
		return nil, err
	}
	return data, checkSize(name, data)
}

func checkSize(name string, data []byte) error {
	if len(data) > MaxSize {
		return fmt.Errorf("%s: larger than %w of %d MiB", name, ErrLimit, MaxSize>>20)
	}
	return nil
}

// limitChecker walks a document, following aliases as a decoder would, and stops as soon as the document exceeds a limit.
type limitChecker struct {
	fileName string
	// bytesLeft is how many bytes aliases may still add to the file.
	bytesLeft int
}

// check returns an error if n or a node below it exceeds a limit. alias is the outermost alias that led to n, or nil.
func (l *limitChecker) check(n, alias *yaml.Node, depth int) error {
	if n.Alias != nil {
		alias, n = cmp.Or(alias, n), n.Alias
	}
	if alias != nil {
		l.bytesLeft -= len(n.Value) + len(", ")
	}
	switch {
	case alias != nil && (l.bytesLeft < 0 || depth > maxDepth):
		return fmt.Errorf("%s:%d: aliases refer to themselves or expand the file beyond %w of %d MiB; remove some",
			l.fileName, alias.Line, ErrLimit, MaxSize>>20)
	case depth > maxDepth:
		return fmt.Errorf("%s:%d: nested deeper than %w of %d levels", l.fileName, n.Line, ErrLimit, maxDepth)
	case n.Kind == yaml.MappingNode && len(n.Content) > 2*maxKeys:
		return fmt.Errorf("%s:%d: a mapping has more keys than %w of %d", l.fileName, n.Line, ErrLimit, maxKeys)
	case len(n.Content) > maxItems:
		return fmt.Errorf("%s:%d: a list has more items than %w of %d", l.fileName, n.Line, ErrLimit, maxItems)
	}
	for _, child := range n.Content {
		if err := l.check(child, alias, depth+1); err != nil {
			return err
		}
	}
	return nil
}

// checkDuplicateKeys returns an error for the first duplicate key. It exists because the YAML decoder's error lists every pair of duplicates.
func checkDuplicateKeys(name string, n *yaml.Node) error {
	if n.Kind == yaml.MappingNode {
		lines := map[string]int{}
		for pair := range slices.Chunk(n.Content, 2) {
			key := pair[0]
			if first, ok := lines[key.Value]; ok {
				return fmt.Errorf("%s:%d: %.80s appears twice, first on line %d; remove one", name, key.Line, collapseWhitespace(key.Value), first)
			}
			lines[key.Value] = key.Line
		}
	}
	for _, child := range n.Content {
		if err := checkDuplicateKeys(name, child); err != nil {
			return err
		}
	}
	return nil
}
