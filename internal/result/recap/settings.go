package recap

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/catalogue/servicefield"
	"github.com/service-conformance/conformance/internal/util/testobjects"
)

// settings maps the field paths of an object, without the "spec." or "metadata." prefix, to their values in flow-style YAML.
type settings map[string]string

// Strings and lists beyond these lengths are abbreviated.
const (
	maxStringLength = 70
	maxListLength   = 6
)

// bookkeepingFields are left out of settings, because they do not affect a Service's behavior.
var bookkeepingFields = []string{
	"apiVersion", "kind", "name", "namespace", "uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "deletionGracePeriodSeconds",
}

// defaultSettings are the values that the API server defaults in a Service, and the values that checks normally set in an endpoint.
var defaultSettings = func() settings {
	defaults := settings{"ready": "true", "serving": "true", "terminating": "false", "addressType": "IPv4"}
	for _, f := range servicefield.All {
		defaults[strings.TrimPrefix(f.Path, "spec.")] = f.Default
	}
	return defaults
}()

// settingsOf returns the settings of an object or a merge patch in JSON, or nil for anything else.
func settingsOf(data []byte) settings {
	var object map[string]any
	if decodeJSON(data, &object) != nil {
		return nil
	}
	s := settings{}
	s.add("", object)
	maps.DeleteFunc(s, func(key, _ string) bool { return slices.Contains(bookkeepingFields, key) })
	if s["clusterIPs"] == "["+s["clusterIP"]+"]" {
		delete(s, "clusterIPs")
	}
	if s["deletionTimestamp"] != "" {
		s["deletionTimestamp"] = "set"
	}
	return s
}

func decodeJSON(data []byte, into any) error {
	decoder := json.NewDecoder(strings.NewReader(string(data)))
	decoder.UseNumber()
	return decoder.Decode(into)
}

func (s settings) add(prefix string, object map[string]any) {
	for key, value := range object {
		inner, nested := value.(map[string]any)
		switch {
		case !nested:
			s[prefix+key] = flowYAML(value)
		case key == "labels" || key == "annotations" || key == "selector":
			maps.DeleteFunc(inner, func(name string, _ any) bool {
				return name == testobjects.RunLabel || name == testobjects.CheckAnnotation
			})
			if len(inner) > 0 || key == "selector" {
				s[prefix+key] = flowYAML(inner)
			}
		case prefix == "" && (key == "spec" || key == "metadata" || key == "conditions"):
			s.add("", inner)
		default:
			s.add(prefix+key+".", inner)
		}
	}
}

// leadingKeys are the keys that come first, in the order in which manifests usually have them.
var leadingKeys = []string{"type", "name", "ip", "clusterIP", "clusterIPs", "selector", "ports", "port", "protocol", "targetPort", "nodePort"}

func sortedKeys[V any](m map[string]V) []string {
	rank := func(key string) uint { return uint(slices.Index(leadingKeys, key)) } // -1 wraps around, so other keys come last
	return slices.SortedFunc(maps.Keys(m), func(a, b string) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b)) })
}

// unquotedStringPattern matches the strings that need no quotes to be read as strings.
var unquotedStringPattern = regexp.MustCompile(`^[\w:][\w.:/-]*$`)

// flowYAML formats a decoded JSON value as flow-style YAML. It leaves out "protocol: TCP" and "targetPort: 0".
func flowYAML(value any) string {
	var parts []string
	switch v := value.(type) {
	case nil:
		return "null"
	case string:
		if runes := []rune(v); len(runes) > maxStringLength {
			return fmt.Sprintf("a string of %d characters that starts with %q", len(runes), string(runes[:maxStringLength/4]))
		} else if !unquotedStringPattern.MatchString(v) || strings.Trim(v, "0123456789") == "" {
			return fmt.Sprintf("%q", v)
		}
		return v
	case []any:
		for i, item := range v {
			if i == 2 && len(v) > maxListLength {
				parts = append(parts, fmt.Sprintf("%d more", len(v)-i-1), flowYAML(v[len(v)-1]))
				break
			}
			parts = append(parts, flowYAML(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case map[string]any:
		for i, key := range sortedKeys(v) {
			if i == 2*maxListLength {
				parts = append(parts, fmt.Sprintf("and %d more", len(v)-i))
				break
			}
			if pair := key + ": " + flowYAML(v[key]); pair != "protocol: TCP" && pair != "targetPort: 0" {
				parts = append(parts, pair)
			}
		}
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return fmt.Sprint(value)
}

// list returns each setting as "field: value". It includes settings that have their default value only if withDefaults is set.
func (s settings) list(withDefaults bool) (all []string) {
	for _, key := range sortedKeys(s) {
		if withDefaults || s[key] != defaultSettings[key] && s[key] != "null" {
			all = append(all, key+": "+s[key])
		}
	}
	return all
}

// changesSince returns the settings that differ between old and s, each as "field: new (was old)".
func (s settings) changesSince(old settings) (changes []string) {
	both := settings{}
	maps.Copy(both, s)
	maps.Copy(both, old)
	for _, key := range sortedKeys(both) {
		if now, was := cmp.Or(s[key], defaultSettings[key], "unset"), cmp.Or(old[key], defaultSettings[key], "unset"); now != was {
			changes = append(changes, fmt.Sprintf("%s: %s (was %s)", key, now, was))
		}
	}
	return changes
}

// ProxySettings describes the configuration of a proxy as the end of a sentence. It returns "" for the default configuration.
func ProxySettings(proxy candidate.ProxyConfiguration) string {
	if proxy.Absent {
		return " without a proxy"
	}
	proxy.Rewrite = false
	data, _ := json.Marshal(proxy) // this type cannot fail to encode
	return joinWithPrefix(" with the proxy settings ", settingsOf(data).list(true))
}

func joinWithPrefix(prefix string, list []string) string {
	if len(list) == 0 {
		return ""
	}
	return prefix + strings.Join(list, ", ")
}
