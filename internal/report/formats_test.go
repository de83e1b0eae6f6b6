package report

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/service-conformance/conformance/internal/util/owned"
)

// No pattern in package owned recognizes the file of this format.
func TestANewFormatNeedsOnlyItsRow(t *testing.T) {
	const file = "report.csv"
	before := Formats
	t.Cleanup(func() { Formats = before })
	Formats = append(slices.Clip(before), Format{Name: "csv", File: file, Default: true, Render: func(*Report) ([]byte, error) { return []byte("ours"), nil }})
	run := func(dir string) error {
		folder, err := OpenFolder(dir)
		if err == nil {
			_, err = folder.Finish(Build(Run{}, nil))
		}
		return err
	}
	expectContent := func(path, want string) {
		t.Helper()
		if data, err := os.ReadFile(path); string(data) != want {
			t.Errorf("%s has %q, want %q: %v", path, data, want, err)
		}
	}

	dir := t.TempDir()
	if err := errors.Join(run(dir), run(dir), run(dir)); err != nil {
		t.Fatal(err)
	}
	expectContent(filepath.Join(dir, file), "ours")
	expectContent(filepath.Join(dir, PreviousFolder, file), "ours")

	dir = t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, file), []byte("theirs"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, refused := errors.AsType[*owned.ForeignError](run(dir)); !refused {
		t.Error("the run did not refuse to replace the user's file")
	}
	expectContent(filepath.Join(dir, file), "theirs")
}
