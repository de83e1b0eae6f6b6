package main

import (
	"os"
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
	t.Chdir(t.TempDir())
	for text, want := range map[string]string{
		figuresStartMarker + "3 checks\n" + figuresEndMarker: "README.md is stale",
		"# Another project\n":                                "no place for the figures",
	} {
		if err := os.WriteFile("README.md", []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := run(false); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}
