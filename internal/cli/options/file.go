package options

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// ApplyFile sets flags from a YAML mapping of flag names to values. Flags given on the command line take precedence.
// It returns what it has set as command-line arguments.
func ApplyFile(flags *pflag.FlagSet, file string, data []byte) (words []string, err error) {
	root, err := yamlfile.Parse(file, data)
	if err != nil {
		return nil, err
	}
	if root == nil || root.Kind == yaml.MappingNode && len(root.Content) == 0 {
		return nil, fmt.Errorf("%s is empty; add flag names and their values, such as `tier: kind`", file)
	}
	var values map[string]yaml.Node
	if err := root.Decode(&values); err != nil {
		return nil, fmt.Errorf("%s: %w; expected flag names and their values, such as `tier: kind`", file, err)
	}
	for _, name := range slices.Sorted(maps.Keys(values)) {
		value, flag := values[name], flags.Lookup(name)
		if flag == nil || name == "config" || name == "help" {
			return nil, fmt.Errorf("%s:%d: unknown option %q; use the name of a flag without its leading dashes", file, value.Line, name)
		}
		if flag.Changed {
			continue
		}
		if err := set(flags, flag, &value); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", file, value.Line, err)
		}
		words = append(words, arguments(flag)...)
	}
	return words, nil
}

func set(flags *pflag.FlagSet, flag *pflag.Flag, value *yaml.Node) error {
	items := []*yaml.Node{value}
	if _, list := flag.Value.(pflag.SliceValue); list && value.Kind == yaml.SequenceNode {
		items = value.Content
	}
	if len(items) == 0 || value.Tag == "!!null" {
		return fmt.Errorf("%s is empty; give it a value, or remove it to use the default", flag.Name)
	}
	for _, item := range items {
		if item = cmp.Or(item.Alias, item); item.Kind != yaml.ScalarNode {
			return fmt.Errorf(`%s needs a plain value; write a label as KEY=VALUE, and quote text that contains ": " or starts with a bracket or a brace`, flag.Name)
		}
		text, enabled := item.Value, false
		if flag.Value.Type() == "bool" && item.Decode(&enabled) == nil { // YAML also has yes and no
			text = strconv.FormatBool(enabled)
		}
		if err := flags.Set(flag.Name, text); err != nil {
			return err
		}
	}
	return nil
}
