package yamlfile

import (
	"strings"
	"testing"
)

type sampleConfig struct {
	Workers int `json:"workers"`
}

func TestCommonSpellingsAreRead(t *testing.T) {
	for _, text := range []string{"workers: 2", "# head\n---\nworkers: 2\n...\n", "workers: 2\n---\n# nothing\n", "\ufeffworkers: 2\r\n", `{"workers": 2}`,
		"<<: {workers: 3}\nworkers: 2", "workers: 2\n<<: {workers: 3}", "<<: [{workers: 2}, {workers: 3}]"} {
		var got sampleConfig
		if err := Unmarshal("f", []byte(text), &got); err != nil || got.Workers != 2 {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
}

func TestErrorsNameTheCause(t *testing.T) {
	for text, want := range map[string]string{
		"workers: 2\n---\nworkers: 3":  "f:2: a second YAML document",
		"---\n---\nworkers: 3":         "f:2: a second YAML document",
		"worker: 2":                    `f:1: unknown field "worker"`,
		"workers: 2\nworkers: 3":       "f:2: workers appears twice, first on line 1",
		"workers: many":                `f:1: workers must be a whole number, not "many"`,
		`workers: "3"`:                 `not the quoted text "3"`,
		"- 1":                          "f:1: the file must be a mapping, not a list",
		"&a {<<: *a}":                  "refer to themselves",
		"a:\n\tb: 1":                   "spaces, not tabs",
		"a:\u00a01\nb: 2":              "non-breaking space",
		"```yaml\na: 1\n```":           "code fence",
		"a: [@me]":                     "quote a value",
		"a: caf\xe9 x":                 "as UTF-8",
		strings.Repeat("#", MaxSize+1): "limit of 1 MiB",
	} {
		if err := Unmarshal("f", []byte(text), &sampleConfig{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.40q: %v, want %q", text, err, want)
		}
	}
}

func FuzzUnmarshal(f *testing.F) {
	f.Add([]byte("workers: 2\n---\n- &a [*a]"))
	f.Fuzz(func(t *testing.T, data []byte) {
		if err := Unmarshal("f", data, &sampleConfig{}); err != nil && (!strings.HasPrefix(err.Error(), "f:") || strings.Contains(err.Error(), "\n")) {
			t.Errorf("not one line that names the file: %q", err)
		}
	})
}

func TestTextStaysAsWritten(t *testing.T) {
	type entry struct {
		WaitsFor string `json:"waitsFor,omitempty"`
		Count    int
	}
	for _, text := range []string{"2.10", "1.0", "010", "0x1F", "1e3", "no", "True", "1_000", "plain text"} {
		var got struct {
			WaitsFor string            `json:"waitsFor"`
			List     []entry           `json:"list"`
			Map      map[string]string `json:"map"`
			Pointer  *string           `json:"pointer"`
		}
		file := strings.ReplaceAll("waitsFor: &a X\nlist: [{waitsFor: X, count: 0x10}]\nmap: {k: *a}\npointer: X", "X", text)
		if err := Unmarshal("f", []byte(file), &got); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		if got.WaitsFor != text || got.List[0] != (entry{text, 16}) || got.Map["k"] != text || *got.Pointer != text {
			t.Errorf("%s was read as %+v and %q", text, got, *got.Pointer)
		}
	}
}

func TestAFieldWithoutAValueGetsAWarning(t *testing.T) {
	var into struct {
		Check string
		List  []string
	}
	_, warnings, err := Decode("f", []byte("list:\ncheck:"), &into)
	if err != nil || len(warnings) != 1 || !strings.HasPrefix(warnings[0], "f:2: check is empty") {
		t.Errorf("warnings %q, error %v", warnings, err)
	}
}
