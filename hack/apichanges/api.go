package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// rootTypes are the API types that the requirements cover. The types of their fields are compared too.
var rootTypes = []string{
	"io.k8s.api.core.v1.Service", "io.k8s.api.core.v1.Endpoints", "io.k8s.api.discovery.v1.EndpointSlice",
	"io.k8s.api.networking.v1.ServiceCIDR", "io.k8s.api.networking.v1.IPAddress",
}

// apiDeclarations maps the name of each type and field, such as "io.k8s.api.core.v1.ServiceSpec.clusterIP", to its declaration.
type apiDeclarations map[string]declaration

// declaration is a type or a field. schema holds one line per OpenAPI keyword, and doc holds one line per sentence.
type declaration struct{ schema, doc []string }

type object = map[string]any

var definitionRefPattern = regexp.MustCompile(`"#/definitions/([^"]+)"`)

// parseOpenAPI reads the given types, and those that they refer to, from an OpenAPI 2 document.
func parseOpenAPI(document []byte, types []string) (apiDeclarations, error) {
	var swagger struct{ Definitions map[string]json.RawMessage }
	if err := json.Unmarshal(document, &swagger); err != nil {
		return nil, err
	}
	all := apiDeclarations{}
	for queue := slices.Clone(types); len(queue) > 0; queue = queue[1:] {
		name := queue[0]
		if _, done := all[name]; done {
			continue
		}
		var definition object
		if err := json.Unmarshal(swagger.Definitions[name], &definition); err != nil {
			return nil, fmt.Errorf("the OpenAPI document does not define %s: %w", name, err)
		}
		fields, _ := definition["properties"].(object)
		delete(definition, "properties")
		all[name] = newDeclaration(definition)
		for field, schema := range fields {
			keywords, _ := schema.(object)
			all[name+"."+field] = newDeclaration(keywords)
		}
		for _, m := range definitionRefPattern.FindAllSubmatch(swagger.Definitions[name], -1) {
			queue = append(queue, string(m[1]))
		}
	}
	return all, nil
}

func newDeclaration(keywords object) (d declaration) {
	for _, key := range slices.Sorted(maps.Keys(keywords)) {
		if text, ok := keywords[key].(string); ok && key == "description" {
			d.doc = strings.SplitAfter(strings.Join(strings.Fields(text), " "), ". ")
			continue
		}
		value, _ := json.Marshal(keywords[key]) // cannot fail, because the value was decoded from JSON
		d.schema = append(d.schema, key+": "+string(value))
	}
	for i := range d.doc {
		d.doc[i] = strings.TrimSpace(d.doc[i])
	}
	return d
}

// compareAPIs returns a Markdown section for each type or field that differs, with the lines that were removed and added.
// It ignores white space, the order of sentences, and the words that stripIntro removes.
func compareAPIs(before, after apiDeclarations) (sections []string) {
	both := maps.Clone(before)
	maps.Copy(both, after)
	for _, name := range slices.Sorted(maps.Keys(both)) {
		old, existed := before[name]
		now, exists := after[name]
		schema := diffLines(old.schema, now.schema, func(line string) string { return line })
		doc := diffLines(old.doc, now.doc, func(sentence string) string { return stripIntro(name, sentence) })
		var change string
		switch {
		case !existed:
			change = "added"
		case !exists:
			change = "removed"
		case schema != "":
			change = "schema changed"
		case doc != "":
			change = "documentation changed"
		default:
			continue
		}
		sections = append(sections, fmt.Sprintf("`%s`: %s\n\n```diff\n%s%s```\n", name, change, schema, doc))
	}
	return sections
}

// stripIntro removes the opening words of a sentence that only introduce the named field. Kubernetes rewords those in bulk, for example from "The
// port" to "nodePort is the port", and such changes would bury the ones that matter.
func stripIntro(name, sentence string) string {
	filler := []string{strings.ToLower(name[strings.LastIndex(name, ".")+1:]), "is", "the"}
	words := strings.Fields(sentence)
	for len(words) > 0 && slices.Contains(filler, strings.ToLower(words[0])) {
		words = words[1:]
	}
	if len(words) > 0 {
		words[0] = strings.ToLower(words[0])
	}
	return strings.Join(words, " ")
}

// diffLines returns the removed and added lines, compared by key(line). Each gets a "- " or "+ " prefix, so none can close a Markdown code block.
func diffLines(before, after []string, key func(string) string) string {
	var b strings.Builder
	only := func(prefix string, these, others []string) {
		for _, line := range these {
			if !slices.ContainsFunc(others, func(other string) bool { return key(other) == key(line) }) {
				b.WriteString(prefix + line + "\n")
			}
		}
	}
	only("- ", before, after)
	only("+ ", after, before)
	return b.String()
}
