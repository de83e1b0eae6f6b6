package yamlfile

import (
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	k8syaml "sigs.k8s.io/yaml"
)

// errorLocator finds the line of a decoding error, which the decoder omits, by walking the document along with its target type.
type errorLocator struct {
	fileName string
	// decodeValues makes the visit method also decode each leaf value, to find type errors. That is slow.
	decodeValues         bool
	warnings             []string
	visitedNodeTypePairs map[[2]any]bool
}

func (l *errorLocator) visit(n *yaml.Node, t reflect.Type, field string) error {
	for n = cmp.Or(n.Alias, n); t.Kind() == reflect.Pointer; {
		t = t.Elem()
	}
	if l.visitedNodeTypePairs[[2]any{n, t}] {
		return nil
	}
	l.visitedNodeTypePairs[[2]any{n, t}] = true
	switch {
	case hasCustomUnmarshaler(t):
	case n.Kind == yaml.ScalarNode && t.Kind() == reflect.String:
		return nil
	case n.Kind == yaml.MappingNode && (t.Kind() == reflect.Struct || t.Kind() == reflect.Map):
		return l.visitMapping(n, t)
	case n.Kind == yaml.SequenceNode && t.Kind() == reflect.Slice:
		for _, item := range n.Content {
			if err := l.visit(item, t.Elem(), "each item of "+field); err != nil {
				return err
			}
		}
		return nil
	}
	if !l.decodeValues {
		return nil
	}
	data, _ := yaml.Marshal(n) // a parsed node can be encoded
	var mismatch *json.UnmarshalTypeError
	switch err := k8syaml.Unmarshal(data, reflect.New(t).Interface()); {
	case errors.As(err, &mismatch) && !hasCustomUnmarshaler(t):
		found := cmp.Or(map[yaml.Kind]string{yaml.MappingNode: "a mapping", yaml.SequenceNode: "a list"}[n.Kind], fmt.Sprintf("%.40q", n.Value))
		if n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 {
			found = "the quoted text " + found
		}
		return fmt.Errorf("%s:%d: %s must be %s, not %s", l.fileName, n.Line, collapseWhitespace(field), cmp.Or(typeDescriptionsForErrors[t.Kind()], "a whole number"), found)
	case err != nil && yaml.Unmarshal(data, new(any)) == nil: // ignore errors caused by an alias to an anchor outside this node
		return fmt.Errorf("%s:%d: %s", l.fileName, n.Line, trimLibraryPrefix(err))
	}
	return nil
}

var typeDescriptionsForErrors = map[reflect.Kind]string{
	reflect.Bool: "true or false", reflect.String: "text", reflect.Slice: "a list", reflect.Struct: "a mapping", reflect.Map: "a mapping", reflect.Float64: "a number",
}

func (l *errorLocator) visitMapping(n *yaml.Node, t reflect.Type) error {
	var fields []reflect.StructField
	if t.Kind() == reflect.Struct {
		fields = jsonFieldsOf(t)
	}
	given := map[int]*yaml.Node{}
	for pair := range slices.Chunk(n.Content, 2) {
		key := pair[0]
		var member reflect.Type
		switch i := slices.IndexFunc(fields, func(f reflect.StructField) bool { return strings.EqualFold(f.Name, key.Value) }); {
		case t.Kind() == reflect.Map:
			member = t.Elem()
		case i < 0:
			return fmt.Errorf("%s:%d: unknown field %q; check its spelling and indentation", l.fileName, key.Line, key.Value)
		default:
			if first := given[i]; first != nil {
				l.warnings = append(l.warnings, fmt.Sprintf("%s:%d: %q repeats %q of line %d, and only one of them counts; remove the other", l.fileName, key.Line, key.Value, first.Value, first.Line))
			}
			member, given[i] = fields[i].Type, key
			if pair[1].Tag == "!!null" && member.Kind() != reflect.Slice {
				l.warnings = append(l.warnings, fmt.Sprintf("%s:%d: %s is empty, so it is ignored; give it a value, or remove it", l.fileName, key.Line, key.Value))
			}
		}
		if err := l.visit(pair[1], member, key.Value); err != nil {
			return err
		}
	}
	return nil
}

// jsonFieldsOf returns the JSON-visible fields of a struct, each with Name set to its key in YAML files.
func jsonFieldsOf(t reflect.Type) (fields []reflect.StructField) {
	for _, f := range reflect.VisibleFields(t) {
		if tag, _, _ := strings.Cut(f.Tag.Get("json"), ","); f.IsExported() && tag != "-" && (tag != "" || !f.Anonymous) {
			f.Name = cmp.Or(tag, f.Name)
			fields = append(fields, f)
		}
	}
	return fields
}

func hasCustomUnmarshaler(t reflect.Type) bool {
	t = reflect.PointerTo(t)
	return t.Implements(reflect.TypeFor[json.Unmarshaler]()) || t.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}
