package main

import (
	"testing"
	"testing/fstest"
)

func TestEditsGoBelowTheirLinesOfTheOriginalFile(t *testing.T) {
	source := fstest.MapFS{"a/a.go": {Data: []byte("package a\nfunc f() {\n}\nfunc g() {\n}\n")}}
	files, err := applyEdits(source, []bug{
		{Name: "x", Edits: []sourceEdit{{File: "a/a.go", After: "f()", Insert: "g()\n"}}},
		{Name: "y", Edits: []sourceEdit{{File: "a/a.go", In: "g(", After: "{", Insert: "return\n"}}},
	})
	const want = "package a\nfunc f() {\nif injected(\"x\") {\ng()\n}\n}\nfunc g() {\nif injected(\"y\") {\nreturn\n}\n}\n"
	if err != nil || files["a/a.go"] != want || files["a/injected.go"] != "package a"+bugSwitchSource {
		t.Errorf("files %q, error %v", files, err)
	}
	if _, err := applyEdits(source, []bug{{Edits: []sourceEdit{{File: "a/a.go", After: "h()"}}}}); err == nil {
		t.Error("an edit without its line was accepted")
	}
}
