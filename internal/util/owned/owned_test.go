package owned

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"
)

const samplePage = `<!DOCTYPE html><html lang="en" data-language="en">`

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func writeFile(name, content string) error {
	return errors.Join(os.MkdirAll(filepath.Dir(name), 0o755), os.WriteFile(name, []byte(content), 0o644))
}

// expectFiles fails the test unless the regular files under the working directory, except RecordFile, have the names and contents in want.
func expectFiles(t *testing.T, want map[string]string) {
	t.Helper()
	got := map[string]string{}
	must(t, fs.WalkDir(os.DirFS("."), ".", func(name string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && entry.Name() != RecordFile {
			data, _ := os.ReadFile(name)
			got[name] = string(data)
		}
		return err
	}))
	if !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func writePages(names ...string) error {
	files := map[string][]byte{}
	for _, name := range names {
		files[name] = []byte(samplePage)
	}
	return Site.Update("out", func(d *Dir) error { return d.Write(files) })
}

func removeAll() error {
	return Site.Update("out", func(d *Dir) error { return d.Remove(d.Files("")...) })
}

func TestEditedAndCopiedFilesSurvive(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, writePages("index.html", "a.log", "b.log"))
	must(t, writeFile("out/index.html", samplePage+"note"), writeFile("out/a.log", "mine"), writeFile("out/requirements/copy.html", samplePage))
	must(t, writePages("index.html"), removeAll())
	expectFiles(t, map[string]string{"out/index.html.edited": samplePage + "note", "out/a.log": "mine", "out/requirements/copy.html": samplePage})
}

func TestFilesAreRecognizedWithoutARecord(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, writeFile("out/requirements/old.html", samplePage), writeFile("out/requirements/mine.html", "mine"), removeAll())
	expectFiles(t, map[string]string{"out/requirements/mine.html": "mine"})
}

func TestOneConflictPreventsAllWrites(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, writeFile("out/site.js", "mine"))
	if foreign := (*ForeignError)(nil); !errors.As(writePages("index.html", "site.js"), &foreign) {
		t.Error("no ForeignError")
	}
	expectFiles(t, map[string]string{"out/site.js": "mine"})
}

func TestNothingOutsideTheDirectoryIsTouched(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, writeFile("other/a.html", samplePage), os.Mkdir("out", 0o755), os.Symlink("../other", "out/requirements"))
	sum := checksum("other/a.html")
	must(t, writeRecord("out", map[string]string{"../other/a.html": sum, "requirements/a.html": sum}), removeAll())
	if writePages("requirements/b.html") == nil || writePages("../b.html") == nil {
		t.Error("no error")
	}
	expectFiles(t, map[string]string{"other/a.html": samplePage})
}

func TestSingleFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	draft := string(Stamp([]byte("draft")))
	must(t, writeFile("empty", ""), writeFile("ours", draft), writeFile("edited", "my "+draft), writeFile("extended", draft+"more"), writeFile("page", samplePage))
	must(t, writeFile("target", draft), os.Symlink("target", "link"))
	for name, allowed := range map[string]bool{"new": true, "empty": true, "ours": true, "link": true, "edited": false, "extended": false, "page": false, ".": false} {
		if err := Defect.Write(name, []byte("x")); (err == nil) != allowed {
			t.Errorf("%s: %v", name, err)
		}
	}
	expectFiles(t, map[string]string{"new": "x", "empty": "x", "ours": "x", "target": "x", "edited": "my " + draft, "extended": draft + "more", "page": samplePage})
}

func TestGeneratedFilesOfTheRepositoryAreRecognized(t *testing.T) {
	for pattern, kind := range map[string]*Kind{
		"reports/README.md": Index, "reports/EARLIER.md": Index, "reports/*/*/*/report.md": Markdown, "reports/*/*/*/badge.svg": Badge, "reports/calico/*/*/bundle.tar.gz": Bundle,
	} {
		paths, _ := filepath.Glob("../../../" + pattern)
		if len(paths) == 0 {
			t.Errorf("nothing matches %s", pattern)
		}
		for _, path := range paths {
			must(t, kind.Check(path))
		}
	}
}
