package yamlfile

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// restoreStrings resets the strings in v to their original text in n. Decoding goes through JSON, which turns the unquoted values 2.10, 010 and no
// into "2.1", "8" and "false".
func restoreStrings(n *yaml.Node, v reflect.Value) {
	n, v = cmp.Or(n.Alias, n), reflect.Indirect(v)
	if !v.CanSet() || hasCustomUnmarshaler(v.Type()) {
		return
	}
	switch {
	case v.Kind() == reflect.String && n.Kind == yaml.ScalarNode && n.Style == 0 && n.Tag != "!!null":
		v.SetString(n.Value)
	case v.Kind() == reflect.Slice && n.Kind == yaml.SequenceNode && v.Len() == len(n.Content):
		for i, item := range n.Content {
			restoreStrings(item, v.Index(i))
		}
	case n.Kind == yaml.MappingNode:
		for pair := range slices.Chunk(n.Content, 2) {
			restoreMemberStrings(pair[0].Value, pair[1], v)
		}
	}
}

func restoreMemberStrings(name string, n *yaml.Node, v reflect.Value) {
	switch {
	case v.Kind() == reflect.Map && v.Type().Key().Kind() == reflect.String:
		key := reflect.ValueOf(name).Convert(v.Type().Key())
		if stored := v.MapIndex(key); stored.IsValid() {
			value := reflect.New(stored.Type()).Elem()
			value.Set(stored)
			restoreStrings(n, value)
			v.SetMapIndex(key, value)
		}
	case v.Kind() == reflect.Struct:
		for _, field := range jsonFieldsOf(v.Type()) {
			if value, err := v.FieldByIndexErr(field.Index); err == nil && strings.EqualFold(field.Name, name) {
				restoreStrings(n, value)
			}
		}
	}
}
