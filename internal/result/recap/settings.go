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
)

// settings are the fields of an object as YAML, by their path without "spec." or "metadata.".
type settings map[string]string

// Strings and lists beyond these lengths are abbreviated.
const (
	longString = 70
	longList   = 6
)

// bookkeeping lists the fields that do not affect a Service's behavior.
var bookkeeping = []string{
	"apiVersion", "kind", "name", "namespace", "uid", "resourceVersion", "generation", "creationTimestamp", "managedFields", "deletionGracePeriodSeconds",
}

// defaults are the values that the API server gives a Service, and that a check gives an endpoint.
var defaults = settings{
	"type": "ClusterIP", "sessionAffinity": "None", "sessionAffinityConfig.clientIP.timeoutSeconds": "10800", "internalTrafficPolicy": "Cluster",
	"externalTrafficPolicy": "Cluster", "ipFamilyPolicy": "SingleStack", "ipFamilies": "[IPv4]", "allocateLoadBalancerNodePorts": "true",
	"ready": "true", "serving": "true", "terminating": "false", "addressType": "IPv4",
}

// settingsOf returns the settings of an object or a merge patch in JSON, or nil for anything else.
func settingsOf(data []byte) settings {
	var object map[string]any
	if decode(data, &object) != nil {
		return nil
	}
	s := settings{}
	s.add("", object)
	maps.DeleteFunc(s, func(key, _ string) bool { return slices.Contains(bookkeeping, key) })
	if s["clusterIPs"] == "["+s["clusterIP"]+"]" {
		delete(s, "clusterIPs")
	}
	if s["deletionTimestamp"] != "" {
		s["deletionTimestamp"] = "set"
	}
	return s
}

func decode(data []byte, into any) error {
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
			maps.DeleteFunc(inner, func(name string, _ any) bool { return name == candidate.RunLabel || name == candidate.CheckAnnotation })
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

// plain matches the strings that need no quotes to be read as strings.
var plain = regexp.MustCompile(`^[\w:][\w.:/-]*$`)

// flowYAML returns a JSON value in YAML's flow style, without TCP and an unset targetPort.
func flowYAML(value any) string {
	var parts []string
	switch v := value.(type) {
	case nil:
		return "null"
	case string:
		if runes := []rune(v); len(runes) > longString {
			return fmt.Sprintf("a string of %d characters that starts with %q", len(runes), string(runes[:longString/4]))
		} else if !plain.MatchString(v) || strings.Trim(v, "0123456789") == "" {
			return fmt.Sprintf("%q", v)
		}
		return v
	case []any:
		for i, item := range v {
			if i == 2 && len(v) > longList {
				parts = append(parts, fmt.Sprintf("%d more", len(v)-i-1), flowYAML(v[len(v)-1]))
				break
			}
			parts = append(parts, flowYAML(item))
		}
		return "[" + strings.Join(parts, ", ") + "]"
	case map[string]any:
		for i, key := range sortedKeys(v) {
			if i == 2*longList {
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

// list returns each setting as "field: value", with or without those that have their default.
func (s settings) list(withDefaults bool) (all []string) {
	for _, key := range sortedKeys(s) {
		if withDefaults || s[key] != defaults[key] && s[key] != "null" {
			all = append(all, key+": "+s[key])
		}
	}
	return all
}

// changesSince returns the settings that differ from earlier ones, each with its former value.
func (s settings) changesSince(old settings) (changes []string) {
	both := settings{}
	maps.Copy(both, s)
	maps.Copy(both, old)
	for _, key := range sortedKeys(both) {
		if now, was := cmp.Or(s[key], defaults[key], "unset"), cmp.Or(old[key], defaults[key], "unset"); now != was {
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
	data, _ := json.Marshal(proxy) // it always encodes
	return joinWithPrefix(" with the proxy settings ", settingsOf(data).list(true))
}

// joinWithPrefix joins a list after a prefix. It is empty if the list is.
func joinWithPrefix(prefix string, list []string) string {
	if len(list) == 0 {
		return ""
	}
	return prefix + strings.Join(list, ", ")
}
