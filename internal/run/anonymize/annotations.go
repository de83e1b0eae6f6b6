package anonymize

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/service-conformance/conformance/framework/candidate"
	"github.com/service-conformance/conformance/internal/report"
	"github.com/service-conformance/conformance/internal/report/bundle"
	"github.com/service-conformance/conformance/internal/util/redact"
	"github.com/service-conformance/conformance/internal/util/yamlfile"
)

// hideAnnotation registers the value of an annotation, which a webhook may quote, and returns its placeholder.
func (b *Bundle) hideAnnotation(value string) string {
	hidden := redact.Value(value)
	for _, text := range append(strings.Split(value, ","), value) { // a long list is wrapped after a comma
		if _, err := strconv.ParseUint(text, 10, 16); err != nil && hidden != value { // a small number could be any port or count
			b.values.Add(text, hidden)
		}
	}
	return hidden
}

// hideLoadBalancerAnnotations removes the values of the load balancer's annotations from r, and returns the implementation file without them.
func (b *Bundle) hideLoadBalancerAnnotations(r *report.Report, file []byte) ([]byte, error) {
	root, err := yamlfile.Parse(bundle.ImplementationFile, file)
	if err != nil || root == nil || field(root, "loadBalancer") == nil {
		return file, err
	}
	settings := &r.Candidate.LoadBalancer
	for key, reported := range map[string]map[string]string{"annotations": settings.Annotations, "singleAddressPool": settings.SingleAddressPool} {
		for pair := range slices.Chunk(cmp.Or(field(field(root, "loadBalancer"), key), &yaml.Node{}).Content, 2) {
			hidden := b.hideAnnotation(cmp.Or(pair[1].Alias, pair[1]).Value)
			*pair[1] = yaml.Node{Kind: yaml.ScalarNode, Style: yaml.DoubleQuotedStyle, Anchor: pair[1].Anchor, Value: hidden}
			if reported != nil {
				reported[pair[0].Value] = hidden
			}
		}
	}
	return yaml.Marshal(root)
}

// field returns the value of a key in a YAML mapping, or nil.
func field(mapping *yaml.Node, key string) *yaml.Node {
	for pair := range slices.Chunk(mapping.Content, 2) {
		if pair[0].Value == key {
			return cmp.Or(pair[1].Alias, pair[1])
		}
	}
	return nil
}

// foreignAnnotations returns the keys of the annotations that the user and admission control put on the checks' Services.
func foreignAnnotations(c *candidate.Description) []string {
	keys := slices.AppendSeq(slices.Collect(maps.Keys(c.LoadBalancer.Annotations)), maps.Keys(c.LoadBalancer.SingleAddressPool))
	if c.Admission != nil {
		keys = append(keys, c.Admission.Annotations...)
	}
	return keys
}

// These match a string and a map in JSON or flow-style YAML. Either may be quoted for a shell, or cut short.
const (
	stringSyntax = `"(?:'"'"'|[^"\\]|\\.)*"?`
	mapSyntax    = `\{(?:` + stringSyntax + `|[^"{}])*\}?`
)

// valueHider returns a function that replaces the values of the given keys in each map with the given field name, as requests, responses
// and the steps of a failure show it.
func valueHider(fieldName string, keys []string) func(string) string {
	if len(keys) == 0 {
		return func(text string) string { return text }
	}
	fields := regexp.MustCompile(`(?i:` + fieldName + `)"?:\s*(?:unset|` + mapSyntax + `)(?: \(was ` + mapSyntax + `)?`)
	pairs := regexp.MustCompile(`([{,]\s*"?(?:` + strings.Join(redact.Record(keys, regexp.QuoteMeta), "|") + `)"?:\s*)` +
		`(?:a string of \d+ characters that starts with )?(` + stringSyntax + `|[^,}]*)`)
	return func(text string) string {
		if !strings.Contains(text, fieldName[1:]) {
			return text
		}
		return fields.ReplaceAllStringFunc(text, func(entries string) string {
			return pairs.ReplaceAllStringFunc(entries, func(pair string) string {
				m := pairs.FindStringSubmatch(pair)
				if value := strings.Trim(m[2], `"`); value == "null" || redact.Value(value) == value {
					return pair
				}
				return m[1] + strconv.Quote(redact.Placeholder)
			})
		})
	}
}
