package options

import (
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func exampleFlags() *pflag.FlagSet {
	flags := &pflag.FlagSet{}
	Table{{Name: "version", Value: new("")}, {Name: "slow", Value: new(false)}, {Name: "cidr", Value: new([]string), Traits: Repeated}}.Register(flags)
	return flags
}

var configFileCases = map[string]string{
	"version: 1.30\r\nslow: yes\r\n": "--slow --version 1.30",
	"slow: false\ncidr: ['a,b', c]":  "--cidr a,b --cidr c --slow=false",
	"slow: true\nrelease: 1":         `f:2: unknown option "release"`,
	"slow: true\n---\ncidr: a":       "document",
	"":                               "f is empty",
	"# slow: true\n---\n":            "f is empty",
	"{}":                             "f is empty",
	"cidr: []":                       "cidr is empty",
	"version: {name}":                "needs a plain value",
	"cidr:\n  team: net":             "write a label as KEY=VALUE",
	"slow: true\nslow: false":        "slow",
}

func TestApplyFile(t *testing.T) {
	for text, want := range configFileCases {
		applied, err := Table{}.ApplyFile(exampleFlags(), "f", []byte(text))
		if got := strings.Join(applied.Arguments, " "); got != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q gives %q, %v; want %q", text, got, err, want)
		}
	}
}

// FuzzApplyFile checks that parsing the returned arguments sets the same flag values as the file.
func FuzzApplyFile(f *testing.F) {
	for text := range configFileCases {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		fromFile, fromWords := exampleFlags(), exampleFlags()
		applied, err := Table{}.ApplyFile(fromFile, "f", data)
		if err != nil {
			return
		}
		if err := fromWords.Parse(applied.Arguments); err != nil {
			t.Fatal(err)
		}
		fromFile.VisitAll(func(flag *pflag.Flag) {
			if got := fromWords.Lookup(flag.Name).Value.String(); got != flag.Value.String() {
				t.Errorf("--%s is %q, but %q in the file", flag.Name, got, flag.Value)
			}
		})
	})
}
