package main

import (
	"strings"
	"testing"
)

const sampleOpenAPI = `{"definitions": {
	"Service": {"properties": {"ports": {"type": "array", "items": {"$ref": "#/definitions/Port"}}}},
	"Port": {"required": ["port"], "properties": {
		"port": {"type": "integer", "description": "The port. It is immutable."},
		"owner": {"$ref": "#/definitions/Service"}}},
	"Pod": {"properties": {"image": {"type": "string"}}}}}`

func TestCompare(t *testing.T) {
	section := func(heading string, lines ...string) string {
		return heading + "\n\n```diff\n" + strings.Join(lines, "\n") + "\n```\n"
	}
	before, err := parseOpenAPI([]byte(sampleOpenAPI), []string{"Service"})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ old, replacement, want string }{
		"an unrelated type": {`"image"`, `"picture"`, ""},
		"white space":       {"The port. ", `The  port.\n\n`, ""},
		"the opening words": {"The port.", "port is the port.", ""},
		"a value's case":    {"immutable.", "Immutable.", section("`Port.port`: documentation changed", "- It is immutable.", "+ It is Immutable.")},
		"a sentence":        {"immutable.", "mutable.", section("`Port.port`: documentation changed", "- It is immutable.", "+ It is mutable.")},
		"a field's type":    {"integer", "string", section("`Port.port`: schema changed", `- type: "integer"`, `+ type: "string"`)},
		"required fields":   {`"required": ["port"],`, "", section("`Port`: schema changed", `- required: ["port"]`)},
		"a renamed field": {`"owner"`, `"parent"`, section("`Port.owner`: removed", `- $ref: "#/definitions/Service"`) +
			section("`Port.parent`: added", `+ $ref: "#/definitions/Service"`)},
	} {
		after, err := parseOpenAPI([]byte(strings.Replace(sampleOpenAPI, c.old, c.replacement, 1)), []string{"Service"})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(compareAPIs(before, after), ""); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
	}
}

func TestMissingTypeIsAnError(t *testing.T) {
	if _, err := parseOpenAPI([]byte(sampleOpenAPI), []string{"ServiceCIDR"}); err == nil || !strings.Contains(err.Error(), "does not define ServiceCIDR") {
		t.Errorf("error %v", err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(sampleOpenAPI))
	f.Fuzz(func(t *testing.T, text []byte) {
		if a, err := parseOpenAPI(text, []string{"Service"}); err == nil && len(compareAPIs(a, a)) > 0 {
			t.Error("an API differs from itself")
		}
	})
}
