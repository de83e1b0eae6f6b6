package main

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCatalogueChecksFaultsAndGeneratedFilesAgree(t *testing.T) {
	t.Chdir("../..")
	if err := run(false); err != nil {
		t.Error(err)
	}
}

func TestStaleFiguresAreRefused(t *testing.T) {
	t.Chdir("../..")
	readme, readmeErr := os.ReadFile("README.md")
	evidence, evidenceErr := os.ReadFile(evidencePath)
	reports, reportsErr := filepath.Abs("reports")
	t.Chdir(t.TempDir())
	if err := errors.Join(readmeErr, evidenceErr, reportsErr, os.Symlink(reports, "reports"), os.MkdirAll(filepath.Dir(evidencePath), 0o700)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ old, new, want string }{
		{" checks**", "0 checks**", "README.md is stale"},
		{"--tier kind --smoke` | ", "--tier kind --smoke` | 1", "README.md is stale"},
		{"| failed |", "| passed |", "README.md is stale"},
		{"<!-- end of figures -->", "", "no place for the figures"},
		{"| Tests |", "| Suites |", "lacks the scores"},
	} {
		edit := func(text []byte) []byte { return bytes.ReplaceAll(text, []byte(c.old), []byte(c.new)) }
		if err := errors.Join(os.WriteFile("README.md", edit(readme), 0o600), os.WriteFile(evidencePath, edit(evidence), 0o600)); err != nil {
			t.Fatal(err)
		}
		if err := run(false); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("after replacing %q: got %v, want an error with %q", c.old, err, c.want)
		}
	}
}
