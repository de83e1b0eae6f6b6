package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

func TestGeneratedFileIsCurrent(t *testing.T) {
	const root = "../../../../framework/reference"
	want, err := generate(root)
	if err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(filepath.Join(root, outputPath)); string(got) != string(want) {
		t.Errorf("%s is stale: run go generate ./internal/tier/rulebook", outputPath)
	}
}

func TestGenerate(t *testing.T) {
	for declarations, want := range map[string]string{
		`rulebook.Fault("old", "Changed.", spec.A)`:                            `var Released = New("old", "Changed.", spec.A)`,
		`rulebook.SlowFault("dns-late", "Late.", spec.A, spec.B)`:              `var DNSLate = NewSlow("dns-late", "Late.", spec.A, spec.B)`,
		`rulebook.Fault("a", "A.", spec.A), rulebook.Fault("a", "B.", spec.A)`: "fault a is declared twice",
		`rulebook.Fault(name, "A.", spec.A)`:                                   "a fault needs a literal",
		`rulebook.Fault("a", "A.")`:                                            "a fault needs a literal",
	} {
		root := t.TempDir()
		if err := os.CopyFS(root, fstest.MapFS{
			outputPath:      {Data: []byte(`var Released = New("old", "Old.", spec.A)`)},
			"dns/faults.go": {Data: []byte("package dns\nvar _ = []any{" + declarations + "}")},
		}); err != nil {
			t.Fatal(err)
		}
		got, err := generate(root)
		if err != nil {
			got = []byte(err.Error())
		}
		if !strings.Contains(string(got), want) {
			t.Errorf("%s: got %s, want %s", declarations, got, want)
		}
	}
}
