package options

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

const (
	// maxValueBytes is Linux's limit on the size of one argument. It applies because options are passed as arguments to other processes.
	maxValueBytes = 128 << 10
	// maxListItems limits the length of a list, counting each comma-separated item. It is large enough to list every check.
	maxListItems = 5000
)

// Applied is the result of applying a configuration file.
type Applied struct {
	// Names are the options that the file set. Arguments holds the same options and their values as command-line arguments.
	Names, Arguments []string
	// Warnings name the options that were ignored because a conflicting flag was given.
	Warnings []string
}

// ApplyFile sets flags from data, a YAML mapping of flag names to values. file is used in messages. The command line takes
// precedence: a flag overrides the file's option of the same name, and any option that it cannot be combined with.
func (t Table) ApplyFile(flags *pflag.FlagSet, file string, data []byte) (applied Applied, err error) {
	settings, err := readSettings(flags, file, data)
	if err != nil {
		return applied, err
	}
	given := map[string]bool{} // maps each flag on the command line to whether its value differs from the default
	flags.Visit(func(flag *pflag.Flag) { given[flag.Name] = flag.Value.String() != flag.DefValue })
	otherTier := ""
	for _, s := range settings {
		if s.flag.Name == "tier" && s.flag.Changed && !slices.Equal(s.values, []string{s.flag.Value.String()}) {
			otherTier = s.flag.Value.String()
		}
	}
	for _, s := range settings {
		if s.flag.Changed {
			continue
		}
		if winner := t.overridingFlag(s.flag.Name, given, otherTier); winner != "" && !s.isDefault() {
			applied.Warnings = append(applied.Warnings, fmt.Sprintf("%s:%d: %s is ignored, because of --%s", file, s.line, s.flag.Name, winner))
			continue
		}
		for _, value := range s.values {
			if err := flags.Set(s.flag.Name, value); err != nil {
				return applied, fmt.Errorf("%s:%d: %w", file, s.line, err)
			}
		}
		applied.Names, applied.Arguments = append(applied.Names, s.flag.Name), append(applied.Arguments, flagArguments(s.flag)...)
	}
	return applied, nil
}

// overridingFlag returns the command-line flag that overrides the named option of the configuration file, or "".
// The tier parameter is the value of --tier if that differs from the tier in the file, and "" otherwise.
func (t Table) overridingFlag(name string, given map[string]bool, tier string) string {
	for _, o := range t {
		switch {
		case o.Name != name:
			if given[o.Name] && slices.Contains(o.Excludes, name) {
				return o.Name
			}
		case tier != "" && len(o.Tiers) > 0 && !slices.Contains(o.Tiers, tier):
			return "tier " + tier
		default:
			if i := slices.IndexFunc(o.Excludes, func(other string) bool { return given[other] }); i >= 0 {
				return o.Excludes[i]
			}
		}
	}
	return ""
}

type fileSetting struct {
	flag   *pflag.Flag
	line   int
	values []string
}

func (s *fileSetting) isDefault() bool { return len(s.values) == 1 && s.values[0] == s.flag.DefValue }

// readSettings returns the options of a file, sorted by name. It changes no flag.
func readSettings(flags *pflag.FlagSet, file string, data []byte) (settings []fileSetting, err error) {
	root, err := yamlfile.Parse(file, data)
	if err != nil {
		return nil, err
	}
	if root == nil || root.Kind == yaml.MappingNode && len(root.Content) == 0 {
		return nil, fmt.Errorf("%s is empty; add flag names and their values, such as `tier: kind`", file)
	}
	var nodes map[string]yaml.Node
	if err := root.Decode(&nodes); err != nil {
		return nil, fmt.Errorf("%s:%d: expected flag names and their values, such as `tier: kind`", file, root.Line)
	}
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		node := nodes[name]
		s := fileSetting{flag: flags.Lookup(name), line: node.Line}
		if s.flag == nil || name == "config" || name == "help" {
			return nil, fmt.Errorf("%s:%d: unknown option %.80q; use the name of a flag without its leading dashes", file, s.line, name)
		}
		if s.values, err = readFlagValues(s.flag, cmp.Or(node.Alias, &node)); err != nil && !s.flag.Changed {
			return nil, fmt.Errorf("%s:%d: %w", file, s.line, err)
		}
		settings = append(settings, s)
	}
	return settings, nil
}

func readFlagValues(flag *pflag.Flag, node *yaml.Node) (values []string, err error) {
	items := []*yaml.Node{node}
	_, isList := flag.Value.(pflag.SliceValue)
	if isList && node.Kind == yaml.SequenceNode {
		items = node.Content
	}
	if len(items) == 0 || node.Tag == "!!null" {
		return nil, fmt.Errorf("%s is empty; give it a value, or remove it to use the default", flag.Name)
	}
	count := 0
	for _, item := range items {
		item = cmp.Or(item.Alias, item)
		count += 1 + strings.Count(item.Value, ",")
		switch {
		case item.Kind != yaml.ScalarNode:
			return nil, fmt.Errorf(`%s needs a plain value; write a label as KEY=VALUE, and quote text that contains ": " or starts with a bracket or a brace`, flag.Name)
		case len(item.Value) > maxValueBytes:
			return nil, fmt.Errorf("a value of %s is longer than the limit of %d KiB", flag.Name, maxValueBytes>>10)
		case isList && count > maxListItems:
			return nil, fmt.Errorf("%s has more items than the limit of %d", flag.Name, maxListItems)
		}
		text, enabled := item.Value, false
		if flag.Value.Type() == "bool" && item.Decode(&enabled) == nil { // YAML also has yes and no
			text = strconv.FormatBool(enabled)
		}
		values = append(values, text)
	}
	return values, nil
}
