package quickscore

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEvidencePageHasTheCommittedScore(t *testing.T) {
	text, err := os.ReadFile("../../../../" + pageFile)
	if want := Committed().Section(); err != nil || !json.Valid(committed) || !strings.Contains(string(text), want) {
		t.Errorf("%s (%v) lacks:\n%s", pageFile, err, want)
	}
}

func TestWrite(t *testing.T) {
	root := t.TempDir()
	if CanWrite(root) == nil {
		t.Error("an empty directory passes for the repository")
	}
	card, data := filepath.Join(root, pageFile), filepath.Join(root, dataFile)
	os.MkdirAll(filepath.Dir(card), 0o700)
	os.MkdirAll(filepath.Dir(data), 0o700)
	os.WriteFile(card, []byte("before\n"+heading+"old\n\n## After\n"), 0o600)
	s := &Score{Mutations: []Mutation{{Group: "a", CaughtBy: "c"}, {Group: "a", Unobservable: "why"}, {Group: "b"}}}
	if err := s.Write(root); err != nil {
		t.Fatal(err)
	}
	var stored Score
	content, _ := os.ReadFile(data)
	json.Unmarshal(content, &stored)
	text, _ := os.ReadFile(card)
	const rows = "| `a` | 1 of 2 | 1 of 1 |\n| `b` | 0 of 1 | 0 of 1 |\n| all | 1 of 3 | 1 of 2 |\n"
	if got := string(text); got != "before\n"+stored.Section()+"\n## After\n" || !strings.Contains(got, rows) {
		t.Errorf("got:\n%s", got)
	}
}
