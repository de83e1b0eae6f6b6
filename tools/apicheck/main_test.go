package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyIncompatibleChangesFail(t *testing.T) {
	dir := t.TempDir()
	snapshot := filepath.Join(dir, "api.zip")
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("go.mod", "module example.com/m\ngo 1.26\n")
	write("m.go", "package m; func F(int) {}")
	if err := writeSnapshot(dir, snapshot); err != nil {
		t.Fatal(err)
	}
	for source, want := range map[string]string{
		"func F(int) {}; func G() {}": "",
		"func G() {}":                 "F: removed",
		"func F(string) {}":           "F: changed",
	} {
		write("m.go", "package m; "+source)
		if err := compareWithSnapshot(dir, snapshot); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", source, err, want)
		}
	}
}
