package main

import (
	"os"
	"path/filepath"
	"testing"
)

func TestATypeBehindAnAliasIsStillCompared(t *testing.T) {
	dir := t.TempDir()
	put := func(name, text string) {
		path := filepath.Join(dir, name)
		_ = os.MkdirAll(filepath.Dir(path), 0o755)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	const field, method = "type T struct{ A int }\n", "func (*T) M() {}\n"
	put("go.mod", "module example.com/m\ngo 1.26\n")
	put("p/p.go", "package p\n"+field+method)
	snapshot := filepath.Join(dir, "api.zip")
	if err := writeSnapshot(dir, snapshot); err != nil {
		t.Fatal(err)
	}
	put("p/p.go", "package p\nimport \"example.com/m/internal/q\"\ntype T = q.T\n")
	for source, compatible := range map[string]bool{field + method: true, field: false, "type T struct{ A string }\n" + method: false} {
		put("internal/q/q.go", "package q\n"+source)
		if err := compareWithSnapshot(dir, snapshot); (err == nil) != compatible {
			t.Errorf("%s: got %v, want compatible=%t", source, err, compatible)
		}
	}
}
